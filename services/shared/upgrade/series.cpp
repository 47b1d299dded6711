#include "services/shared/upgrade/series.h"

#include "core/base/amount.h"
#include "core/base/text.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"

namespace es::upgrade {

std::string series_record(const bundle::Header& header) {
  const uint64_t list_version = header.manifest.key_list.version;
  return std::to_string(header.manifest.sequence) + " " + header.digest +
         (list_version == 0 ? "" : " " + std::to_string(list_version));
}

Status check_sequence(const bundle::Header& header, const std::string& last_record,
                      const std::string& subject, const char* owner) {
  if (last_record.empty() || last_record == series_record(header)) return {};
  const bundle::Manifest& manifest = header.manifest;
  const auto [sequence, rest] = cut_at(last_record, ' ');
  const uint64_t last = parse_count(sequence).value_or(0);
  const uint64_t list_version = parse_count(cut_at(rest, ' ').second).value_or(0);
  if (manifest.key_list.version < list_version)
    return precondition(subject + " lacks key list " + std::to_string(list_version) + ", which " +
                        owner + " has; create it again, with the newest --key-list");
  if (manifest.key_list.version > list_version || manifest.sequence > last) return {};
  return precondition(subject + " has sequence " + std::to_string(manifest.sequence) + ", but " +
                      owner + " already has sequence " + std::to_string(last) + " of bundle \"" +
                      manifest.name + "\"; to go back to older stacks, put them into a new bundle");
}

Result<std::string> read_series_record(const std::string& data_dir, const std::string& name) {
  auto record = os::read_small_file(data_dir + "/bundles/" + name);
  return !record.ok() && record.error().code == Errc::kNotFound ? std::string() : record;
}

Status write_series_record(const std::string& data_dir, const std::string& name,
                           const std::string& record) {
  ES_CHECK(os::make_directories(data_dir + "/bundles", 0700));
  return os::write_file_atomically(data_dir + "/bundles/" + name, record, 0600);
}

}  // namespace es::upgrade
