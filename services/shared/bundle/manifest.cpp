#include "services/shared/bundle/manifest.h"

#include <algorithm>

#include "core/base/base64.h"
#include "core/base/text.h"
#include "platform/linux/layers/layer_store.h"
#include "services/shared/json/read.h"
#include "services/shared/json/write.h"

namespace es::bundle {

namespace {

constexpr std::string_view kMagic = "edgeswarm bundle ";
constexpr std::string_view kBundleFormat = "1";

// The bundle of a later version may have the program that understands it.
Status read_manifest(const json::Json& document, Header& header) {
  Manifest strict;
  if (const Status known = json::read(document, strict); !known.ok())
    header.unknown = known.error().message;
  return json::read(document, header.manifest, json::Path::lenient());
}

Result<KeyList> accepted_key_list(std::string_view text, const std::string& signer,
                                  const Trust* trust) {
  if (trust != nullptr) return trust->check(signer, text);
  if (text.empty()) return KeyList();
  ES_TRY(const KeyList list, parse_key_list(text, ""));
  return Trust{{}, list.root_key}.check(signer, text);
}

}  // namespace

bool Manifest::is_delta() const { return std::ranges::any_of(parts, &Part::is_delta); }

bool Manifest::has(PartKind kind) const { return std::ranges::count(parts, kind, &Part::kind) > 0; }

std::string signer_of(const crypto::PrivateKey& key) { return layers::digest_of(key.public_key()); }

std::string serialize_header(const Manifest& manifest, const crypto::PrivateKey& key) {
  std::string first_line(kMagic);
  first_line += kBundleFormat;
  if (manifest.key_list.version != 0) first_line += " " + manifest.key_list.text;
  const std::string signed_lines = first_line + "\n" + json::print(json::write(manifest)) + "\n";
  return signed_lines + base64(key.public_key()) + " " + base64(key.sign(signed_lines)) + "\n";
}

std::string_view key_list_text(std::string_view start) {
  if (!start.starts_with(kMagic)) return {};
  return cut_at(cut_at(start.substr(kMagic.size()), '\n').first, ' ').second;
}

Result<Header> parse_header(std::string_view start, const Trust* trust) {
  if (!start.starts_with(kMagic))
    return invalid("is not a bundle; `edgeswarm bundle create` makes one");
  const auto [first_line, later_lines] = cut_at(start, '\n');
  const std::string_view format = cut_at(first_line.substr(kMagic.size()), ' ').first;
  if (format != kBundleFormat) return unsupported("has a newer format; update edgeswarm first");
  const auto [text, rest] = cut_at(later_lines, '\n');
  const std::string_view signed_lines = start.substr(0, start.size() - rest.size());
  const std::string_view last_line = cut_at(rest, '\n').first;
  const std::string key = from_base64(cut_at(last_line, ' ').first).value_or("");
  const std::string signature = from_base64(cut_at(last_line, ' ').second).value_or("");
  const Error damaged = corrupt("is damaged or was changed: its signature does not match");
  if (key.empty()) return damaged;
  ES_TRY(KeyList key_list, accepted_key_list(key_list_text(start), layers::digest_of(key), trust));
  if (!rest.starts_with(base64(key) + " " + base64(signature) + "\n") ||
      !crypto::verify_signature(key, signed_lines, signature))
    return damaged;
  Header header{{},
                layers::digest_of(signed_lines),
                layers::digest_of(key),
                signed_lines.size() + last_line.size() + 1};
  const auto document = json::parse(text);
  Status read = document.ok() ? read_manifest(*document, header) : document.error();
  if (read.ok()) read = check_bundle_name(header.manifest.name);
  if (read.ok() && header.manifest.parts.size() > kMaxParts)
    read = invalid("it has too many parts");
  if (!read.ok()) return invalid("has an invalid manifest: " + read.error().message);
  header.manifest.key_list = std::move(key_list);
  return header;
}

}  // namespace es::bundle
