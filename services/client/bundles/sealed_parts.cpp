#include "services/client/bundles/sealed_parts.h"

#include <sys/stat.h>

#include <algorithm>

#include "core/base/printable.h"
#include "core/model/site.h"
#include "platform/linux/crypto/hpke.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/text_file.h"
#include "services/client/bundles/own_site.h"
#include "services/client/console/document.h"
#include "services/shared/json/write.h"

namespace es::client::bundles {

// Spaces fill the JSON up to a multiple of this, which blurs the length of a password.
constexpr size_t kSealedBlockBytes = 256;
constexpr size_t kMaxRecipientBytes = 4 << 10;

Result<Recipient> read_recipient(const std::string& text) {
  // A directory with the site's files may well have its name.
  struct stat info{};
  const bool is_file = stat(text.c_str(), &info) == 0 && !S_ISDIR(info.st_mode);
  if (!is_file && !text.ends_with(".pub") && text.find('/') == text.npos) {
    ES_CHECK(check_site_name(text));
    return Recipient{text, ""};
  }
  ES_TRY(const std::string line, os::read_text_file(text, kMaxRecipientBytes));
  Result<Recipient> site = Recipient::parse(line);
  if (!site.ok()) return prefixed("the file ", site.error());
  return site;
}

Content pack_alerts(const std::vector<schema::AlertRequest>& alerts) {
  Content content;
  content.part.kind = PartKind::kAlerts;
  content.part.name = "alerts";
  content.bytes = json::print(json::write(alerts));
  return content;
}

Content pack_backup_schedule(const schema::BundledSchedule& schedule) {
  Content content;
  content.part.kind = PartKind::kBackup;
  content.part.name = "schedule";
  content.bytes = json::print(json::write(schedule));
  return content;
}

Status address_to_site(const Recipient& site, const crypto::PrivateKey& key, Manifest& manifest,
                       std::vector<Content>& contents) {
  manifest.site = site.name;
  if (!site.public_key.empty()) manifest.site_key = layers::digest_of(site.public_key);
  for (Content& content : contents) {
    Part& part = content.part;
    if (part.kind == PartKind::kAlerts && site.public_key.empty())
      return invalid("a bundle cannot contain alerts unless it is sealed; add --site SITE.pub");
    if (part.kind == PartKind::kBackup && site.public_key.empty())
      return invalid("--backup needs a sealed bundle, for its passphrase; add --site SITE.pub");
    if (!is_sealed(manifest, part)) continue;
    content.bytes.append(kSealedBlockBytes - content.bytes.size() % kSealedBlockBytes, ' ');
    const std::string info = seal_info(manifest, signer_of(key), part);
    ES_TRY(content.bytes, crypto::hpke::seal(site.public_key, {info}, content.bytes));
    if (content.bytes.size() > kMaxStackBytes)
      return over_limit("stack " + part.name + " has more than 4 MiB when it is sealed");
    // With the digest of the plain text, anybody could test a guess.
    part.digest = layers::digest_of(content.bytes);
    part.size_bytes = content.bytes.size();
  }
  return {};
}

Result<std::string> read_text_part(EngineClient& engine, const BundleFile& file, const Part& part) {
  ES_TRY(const auto source, file.read(part));
  ES_TRY(std::string bytes, layers::read_all(*source, kMaxStackBytes));
  const Header& header = file.header();
  if (!is_sealed(header.manifest, part)) return bytes;
  http::ClientRequest request;
  request.method = "POST";
  request.target = std::string(kSiteTarget) + "/open" +
                   query({{"key", header.manifest.site_key},
                          {"info", seal_info(header.manifest, header.signer, part)}});
  request.body = std::move(bytes);
  ES_TRY(http::Response response, engine.request(std::move(request)));
  return std::move(response.body);
}

Status apply_alerts(const Console& console, EngineClient& engine, const BundleFile& file) {
  for (const Part& part : file.parts()) {
    if (part.kind != PartKind::kAlerts) continue;
    ES_TRY(const std::string text, read_text_part(engine, file, part));
    ES_TRY(const Json alerts, json::parse(text));
    ES_TRY(const Json response,
           engine.post("/edgeswarm/v1/bundles/" + file.header().manifest.name + "/alerts", alerts));
    for (const Json& warning : value_at(response, "/Warnings"))
      console.warn("WARNING: " + one_line(text_of(warning)) + "\n");
  }
  return {};
}

Status apply_backup_schedule(const Console& console, EngineClient& engine, const BundleFile& file,
                             bool keeps_existing) {
  constexpr const char* kTarget = "/edgeswarm/v1/backup/schedule";
  const auto part = std::ranges::find(file.parts(), PartKind::kBackup, &Part::kind);
  if (part == file.parts().end()) return {};
  const Result<Json> known = engine.get(kTarget);
  if (!known.ok() && known.error().code != Errc::kNotFound) return known.error();
  if (known.ok() && keeps_existing) return {};
  ES_TRY(const std::string text, read_text_part(engine, file, *part));
  ES_TRY(auto wanted, read_as<schema::BundledSchedule>(json::parse(text)));
  if (!wanted.spec) {
    if (!known.ok()) return {};
    ES_CHECK(engine.remove(kTarget));
    console.out("Removed the schedule of backups. The files stay.\n");
    return {};
  }
  // A board that was flashed again may have left a dead node with its name.
  ES_CHECK(engine.for_each("/nodes", [&](const Json& node) {
    const bool is_better = wanted.spec->node.empty() || text_at(node, "/Status/State") == "ready";
    if (text_at(node, "/Description/Hostname") == wanted.node && is_better)
      wanted.spec->node = NodeId::parse(text_at(node, "/ID")).value_or(NodeId());
    return Status();
  }));
  if (wanted.spec->node.empty())
    return precondition("the site has no node " + wanted.node +
                        " for its backups; name another one in --backup");
  ES_CHECK(engine.post(
      kTarget, json::write(schema::BackupScheduleRequest{*wanted.spec, wanted.passphrase, true})));
  return {};
}

}  // namespace es::client::bundles
