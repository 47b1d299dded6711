#include "services/shared/upgrade/series.h"

#include "core/wire/codec.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"

namespace es::upgrade {

Status check_sequence(const bundle::Header& header, const BundleId& last,
                      const std::string& subject, const char* owner) {
  return es::check_sequence(header.manifest.name, bundle_id(header), last, subject, owner);
}

std::string series_record(const bundle::Header& header) { return wire::encode(bundle_id(header)); }

Result<BundleId> read_series_record(const std::string& data_dir, const std::string& name) {
  const auto record = os::read_small_file(data_dir + "/bundles/" + name);
  if (record.ok()) return wire::decode<BundleId>(*record).value_or({});
  if (record.error().code == Errc::kNotFound) return BundleId();
  return record.error();
}

Status write_series_record(const std::string& data_dir, const std::string& name,
                           const std::string& record) {
  ES_CHECK(os::make_directories(data_dir + "/bundles", 0700));
  return os::write_file_atomically(data_dir + "/bundles/" + name, record, 0600);
}

}  // namespace es::upgrade
