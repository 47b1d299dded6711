#include "services/shared/yaml/yaml.h"

#include <yaml.h>

#include <algorithm>
#include <map>
#include <ranges>
#include <set>
#include <span>

#include "core/base/ascii.h"
#include "core/base/printable.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "services/shared/json/json.h"

namespace es::yaml {

namespace {

using enum Value::Kind;

// Bounds the tree in memory, against alias expansion ("billion laughs"): 16 times kMaxFileBytes.
constexpr size_t kMaxTreeBytes = 16 << 20;
// Bounds the recursion. The deepest compose key is at level 9. The error message names this limit.
constexpr size_t kMaxNestingDepth = 32;
// Bounds lookups and merges, which search linearly. The error message names this limit.
constexpr size_t kMaxChildren = 4'096;

std::string text_from(const yaml_char_t* text) {
  return text == nullptr ? "" : reinterpret_cast<const char*>(text);
}

class YamlReader {
 public:
  YamlReader(std::string_view text, const std::string& file, std::vector<std::string>* repeated)
      : text_(text), file_(std::make_shared<const std::string>(file)), repeated_(repeated) {
    ES_ASSERT(yaml_parser_initialize(&parser_) != 0);
    yaml_parser_set_input_string(
        &parser_, reinterpret_cast<const unsigned char*>(text.empty() ? "" : text.data()),
        text.size());
  }
  ~YamlReader() {
    yaml_event_delete(&event_);
    yaml_parser_delete(&parser_);
  }

  Status read(Value& document) {
    document.file = file_;
    for (int documents = 0; event_.type != YAML_STREAM_END_EVENT;) {
      ES_CHECK(advance());
      if (event_.type != YAML_DOCUMENT_START_EVENT) continue;
      ES_CHECK(advance());
      if (event_.type == YAML_SCALAR_EVENT && event_.data.scalar.length == 0)
        continue;  // only "---"
      if (++documents > 1) return make_error("the file must have only one YAML document");
      ES_CHECK(read_value(document, 0));
    }
    return {};
  }

 private:
  Error make_error(const std::string& message) const {
    const yaml_mark_t& mark = parser_.problem != nullptr ? parser_.problem_mark : event_.start_mark;
    return invalid(*file_ + ":" + std::to_string(mark.line + 1) + ": " + message);
  }

  // A copy from a web page has these in place of spaces, where no editor shows them. A no-break space
  // is part of a word for YAML, so it may also turn a key into another without a syntax error.
  Status check_white_space(const yaml_mark_t& first, const yaml_mark_t& last,
                           bool has_failed) const {
    constexpr std::string_view kNoBreakSpace = "\u00a0";
    size_t number = 0;
    for (const auto part : std::views::split(text_, '\n')) {
      if (number > last.line) break;
      if (number++ < first.line) continue;
      const std::string_view line(part);
      const size_t at = line.find(kNoBreakSpace);
      const std::string_view before = line.substr(0, at);
      const bool is_no_break = at != line.npos && (before.find_first_not_of(" -") == line.npos ||
                                                   before.ends_with(':') || before.ends_with(": "));
      const bool is_tab =
          has_failed && line.substr(0, line.find_first_not_of(" -\t")).contains('\t');
      if (is_no_break || is_tab)
        return invalid(*file_ + ":" + std::to_string(number) + ": invalid YAML: the line has a " +
                       (is_no_break ? "no-break space (U+00A0)" : "tab") +
                       "; replace it with spaces");
    }
    return {};
  }

  // A space or a comment ends a plain value, but these do not. With one behind `data:/data`, the volume
  // would be at another path, and the program's data in no volume.
  Status check_ends(std::string_view text) const {
    for (const auto& [character, name] : {std::pair("\u00a0", "no-break space (U+00A0)"),
                                          {"\u200b", "zero-width space (U+200B)"}}) {
      if (text.starts_with(character) || text.ends_with(character) ||
          text.contains(std::string(character) + "#"))
        return make_error(std::string("the line has a ") + name +
                          " beside a value; remove it, or put the value in quotes");
    }
    return {};
  }

  Status advance() {
    yaml_event_delete(&event_);
    if (yaml_parser_parse(&parser_, &event_) != 0) return {};
    // The reader decodes ahead of the parser, and so knows only the offset of a wrong byte.
    if (parser_.error == YAML_READER_ERROR) {
      parser_.problem_mark.line =
          static_cast<size_t>(std::ranges::count(text_.substr(0, parser_.problem_offset), '\n'));
      return make_error(std::string("invalid YAML: ") + parser_.problem +
                        "; save the file as UTF-8, without control characters");
    }
    ES_CHECK(
        check_white_space(parser_.context != nullptr ? parser_.context_mark : parser_.problem_mark,
                          parser_.problem_mark, /*has_failed=*/true));
    return make_error(std::string("invalid YAML: ") +
                      (parser_.problem != nullptr ? parser_.problem : "out of memory"));
  }

  // Charges a value against kMaxTreeBytes and kMaxNestingDepth before it is copied.
  Status charge_size(const Value& value, size_t depth) {
    bytes_ += sizeof value + value.key.size() + value.text.size();
    if (bytes_ > kMaxTreeBytes)
      return make_error("the file has too many values after expanding its aliases");
    if (depth > kMaxNestingDepth) return make_error("values are nested more than 32 levels deep");
    for (const Value& child : value.children) ES_CHECK(charge_size(child, depth + 1));
    return {};
  }

  // Begins at the current event, and ends at the last event of the value.
  Status read_value(Value& value, size_t depth) {
    // The events of all four kinds of values begin with an anchor, and three of them continue with
    // a tag.
    const std::string anchor = text_from(event_.data.alias.anchor);
    if (event_.type == YAML_ALIAS_EVENT) {
      const auto known = anchors_.find(anchor);
      if (known == anchors_.end())
        return make_error("the anchor &" + shortened(anchor) +
                          " must be complete before this alias");
      ES_CHECK(charge_size(known->second, depth));
      value = known->second;
      return {};
    }
    const std::string tag = text_from(event_.data.scalar.tag);
    value.overrides = tag == "!override" || tag == "!reset";
    if (tag.starts_with('!') && !value.overrides)
      return make_error("the tag " + shortened(tag) + " is not supported");
    value.file = file_;
    value.line = static_cast<uint32_t>(event_.start_mark.line + 1);
    if (event_.type == YAML_SCALAR_EVENT) read_scalar(value, tag);
    if (!value.is_quoted && value.text.contains("\u00a0"))
      ES_CHECK(check_white_space(event_.start_mark, event_.end_mark, /*has_failed=*/false));
    if (!value.is_quoted) ES_CHECK(check_ends(value.text));
    ES_CHECK(charge_size(value, depth));
    if (event_.type != YAML_SCALAR_EVENT) ES_CHECK(read_children(value, depth + 1));
    if (tag == "!reset") {
      value.kind = kNull;
      value.text.clear();
      value.children.clear();
    }
    if (anchor.empty()) return {};
    ES_CHECK(charge_size(value, depth));
    anchors_[anchor] = value;
    return {};
  }

  void read_scalar(Value& value, const std::string& tag) const {
    const auto& scalar = event_.data.scalar;
    const std::string_view text(reinterpret_cast<const char*>(scalar.value), scalar.length);
    value.is_quoted = scalar.style != YAML_PLAIN_SCALAR_STYLE || tag == YAML_STR_TAG;
    if (!value.is_quoted && (text.empty() || text == "~" || equal_ignoring_case(text, "null")))
      return;
    value.kind = kScalar;
    value.text = text;
  }

  Status read_children(Value& value, size_t depth) {
    value.kind = event_.type == YAML_MAPPING_START_EVENT ? kMapping : kSequence;
    for (std::set<std::string> keys;;) {
      ES_CHECK(advance());
      if (event_.type == YAML_SEQUENCE_END_EVENT) return {};
      if (event_.type == YAML_MAPPING_END_EVENT) return merge(value, keys);
      if (value.children.size() == kMaxChildren)
        return make_error("a list or mapping has more than 4096 entries");
      Value key;
      if (value.kind == kMapping) {
        ES_CHECK(read_value(key, depth));
        if (key.kind != kScalar) return make_error("a key must be a string");
        if (key.text != "<<" && !keys.insert(key.text).second) {
          const Error error = make_error("the key " + shortened(key.text) + " is defined twice");
          if (repeated_ == nullptr || depth < 3) return error;
          repeated_->push_back(error.message);
          value.erase(key.text);
        }
        ES_CHECK(advance());
      }
      Value& child = value.children.emplace_back();
      ES_CHECK(read_value(child, depth));
      child.key = std::move(key.text);
      if (key) child.line = key.line;
    }
  }

  // yaml.org/type/merge.html: the mapping's own keys win, and then the earlier ones.
  Status merge(Value& map, std::set<std::string>& keys) const {
    for (Value& child : std::exchange(map.children, {})) {
      if (child.key != "<<") {
        map.children.push_back(std::move(child));
        continue;
      }
      for (Value& other :
           child.kind == kSequence ? std::span(child.children) : std::span(&child, 1)) {
        if (other.kind != kMapping)
          return child.make_error("<< needs a mapping, or a list of mappings");
        for (Value& one : other.children) {
          if (keys.insert(one.key).second) map.children.push_back(std::move(one));
        }
      }
    }
    return {};
  }

  std::string_view text_;
  std::shared_ptr<const std::string> file_;
  std::vector<std::string>* repeated_;
  yaml_parser_t parser_{};
  yaml_event_t event_{};
  std::map<std::string, Value> anchors_;
  size_t bytes_ = 0;
};

void add_paths(Value& value) {
  for (Value& child : value.children) {
    child.path = value.kind == kSequence
                     ? value.path
                     : shortened(value.path + (value.path.empty() ? "" : ".") + child.key);
    add_paths(child);
  }
}

// Quotes as JSON where needed: a JSON string is also a YAML scalar.
std::string scalar_text(const std::string& text, bool is_quoted) {
  const bool is_plain =
      !is_quoted && !text.empty() && !text.ends_with(':') && text != "-" &&
      !equal_ignoring_case(text, "null") && std::ranges::all_of(text, [](char c) {
        return is_alphanumeric(c) || std::string_view("_-./:=").find(c) != std::string_view::npos;
      });
  return is_plain ? text : printable_json(json::print(text));
}

void write_children(const Value& value, const std::string& indent, std::string& out) {
  for (const Value& child : value.children) {
    out += indent + (value.kind == kSequence ? "-" : scalar_text(child.key, false) + ":");
    std::string text;
    for (const char c : child.text) text.append(c == '$' ? 2 : 1, c);
    if (child.kind == kScalar) out += " " + scalar_text(text, child.is_quoted);
    if (child.kind > kScalar && child.children.empty())
      out += child.kind == kSequence ? " []" : " {}";
    out += '\n';
    write_children(child, indent + "  ", out);
  }
}

}  // namespace

const Value* Value::find(std::string_view name) const {
  const auto found = std::ranges::find(children, name, &Value::key);
  return kind == kMapping && found != children.end() ? &*found : nullptr;
}

Value* Value::find(std::string_view name) {
  const auto found = std::ranges::find(children, name, &Value::key);
  return kind == kMapping && found != children.end() ? &*found : nullptr;
}

void Value::erase(std::string_view name) {
  if (const Value* const child = find(name))
    children.erase(children.begin() + (child - children.data()));
}

const Value& Value::operator[](std::string_view names) const {
  static const Value kMissing;
  const auto [first, rest] = cut_at(names, '.');
  const Value* const child = find(first);
  if (child == nullptr) return kMissing;
  return rest.empty() ? *child : (*child)[rest];
}

std::string Value::diagnostic(std::string_view message) const {
  std::string location = file ? *file + ":" + std::to_string(std::max(line, 1u)) + ": " : "";
  if (!path.empty()) location += path + ": ";
  return location.append(message);
}

Result<Value> read_yaml(std::string_view text, const std::string& file,
                        std::vector<std::string>* repeated) {
  if (text.size() > kMaxFileBytes) return invalid(file + " is larger than 1 MiB");
  Value document;
  ES_CHECK(YamlReader(text, file, repeated).read(document));
  add_paths(document);
  return document;
}

std::string write_yaml(const Value& document) {
  std::string out;
  write_children(document, "", out);
  return out;
}

}  // namespace es::yaml
