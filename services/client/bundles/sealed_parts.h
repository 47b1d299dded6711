#pragma once
// Seals the stacks, the alerts and the schedule of backups to the key of a site, and has a manager open them.

#include "services/client/bundles/packing.h"
#include "services/client/engine/engine_client.h"
#include "services/shared/bundle/bundle_file.h"
#include "services/shared/bundle/sealing.h"
#include "services/shared/schema/alerts.h"
#include "services/shared/schema/backup.h"

namespace es::client::bundles {

// `text` is the value of --site: a file with the site's public key, or only its name. Errors:
// kInvalid, kNotFound, kIo, kLimit.
Result<Recipient> read_recipient(const std::string& text);

// The results must pass through address_to_site(), with a key.
Content pack_alerts(const std::vector<schema::AlertRequest>& alerts);
Content pack_backup_schedule(const schema::BundledSchedule& schedule);

// Names `site` in the manifest, and seals the parts if its key is known. Pre: the name and the
// sequence are final, and `key` will sign. Errors: kInvalid for alerts or a schedule without a key; kLimit.
Status address_to_site(const Recipient& site, const crypto::PrivateKey& key, Manifest& manifest,
                       std::vector<Content>& contents);

// Returns the text of a stack or of the alerts. Pre: the signer is trusted; for a sealed part,
// `engine` is a manager. Errors: kInvalid if the site cannot open it; those of `file` and the daemon.
Result<std::string> read_text_part(EngineClient& engine, const BundleFile& file, const Part& part);

// Replaces the alerts of the bundle's series, unless it has no such part. The conditions and the
// errors are those of read_text_part().
Status apply_alerts(const Console& console, EngineClient& engine, const BundleFile& file);

// The same for the schedule of backups. One that has not changed starts no backup. With
// `keeps_existing`, any schedule stays. Errors: also kPrecondition if the site lacks its node.
Status apply_backup_schedule(const Console& console, EngineClient& engine, const BundleFile& file,
                             bool keeps_existing);

}  // namespace es::client::bundles
