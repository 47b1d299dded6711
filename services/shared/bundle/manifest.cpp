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
constexpr std::string_view kFirstLine = "edgeswarm bundle 1\n";
// Versions that do not know delta bundles refuse this line.
constexpr std::string_view kFirstLineOfDelta = "edgeswarm bundle 2\n";
constexpr size_t kMaxBundleNameBytes = 63;  // as for the name of a service

}  // namespace

bool Manifest::is_delta() const {
  return std::ranges::any_of(parts, [](const Part& part) { return !part.base_layers.empty(); });
}

bool Manifest::has(PartKind kind) const { return std::ranges::count(parts, kind, &Part::kind) > 0; }

Status check_bundle_name(std::string_view name) {
  const auto is_allowed = [](char c) { return is_alphanumeric(c) || c == '-' || c == '_'; };
  if (!name.empty() && name.size() <= kMaxBundleNameBytes && std::ranges::all_of(name, is_allowed))
    return {};
  return invalid("the name of a bundle must have 1 to 63 letters, digits, '-' and '_'");
}

std::string signer_of(const crypto::PrivateKey& key) { return layers::digest_of(key.public_key()); }

std::string serialize_header(const Manifest& manifest, const crypto::PrivateKey& key) {
  const std::string signed_lines =
      std::string(manifest.is_delta() ? kFirstLineOfDelta : kFirstLine) +
      json::print(json::write(manifest)) + "\n";
  return signed_lines + base64(key.public_key()) + " " + base64(key.sign(signed_lines)) + "\n";
}

Result<Header> parse_header(std::string_view start, const std::vector<std::string>* trusted) {
  if (!start.starts_with(kMagic))
    return invalid("is not a bundle; `edgeswarm bundle create` makes one");
  if (!start.starts_with(kFirstLine) && !start.starts_with(kFirstLineOfDelta))
    return unsupported("has a newer format; update edgeswarm first");
  const auto [text, rest] = cut_at(start.substr(kFirstLine.size()), '\n');
  const std::string_view signed_lines = start.substr(0, kFirstLine.size() + text.size() + 1);
  const std::string_view last_line = cut_at(rest, '\n').first;
  const std::string key = from_base64(cut_at(last_line, ' ').first).value_or("");
  const std::string signature = from_base64(cut_at(last_line, ' ').second).value_or("");
  // Does not print the line to add: it must come from the owner of the key, not from this file.
  if (trusted != nullptr && !key.empty() &&
      std::ranges::count(*trusted, layers::digest_of(key)) == 0)
    return Error{Errc::kUnauthorized,
                 "is signed with a key that this board does not trust; run `edgeswarm node "
                 "add` for the board, or add the line of `edgeswarm bundle key` to edgeswarm.conf"};
  if (key.empty() || !rest.starts_with(base64(key) + " " + base64(signature) + "\n") ||
      !crypto::verify_signature(key, signed_lines, signature))
    return corrupt("is damaged or was changed: its signature does not match");
  Header header{{},
                layers::digest_of(signed_lines),
                layers::digest_of(key),
                signed_lines.size() + last_line.size() + 1};
  const auto document = json::parse(text);
  Status read = document.ok() ? json::read(*document, header.manifest) : document.error();
  if (read.ok()) read = check_bundle_name(header.manifest.name);
  if (read.ok() && header.manifest.parts.size() > kMaxParts)
    read = invalid("it has too many parts");
  if (!read.ok()) return invalid("has an invalid manifest: " + read.error().message);
  return header;
}

}  // namespace es::bundle
