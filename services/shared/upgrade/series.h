#pragma once
// Bundles with the same name form a series. A node records the last bundle of every series, and
// refuses older ones. The record of the cluster is a Channel.

#include <string>

#include "core/model/channel.h"
#include "services/shared/bundle/manifest.h"

namespace es::upgrade {

inline BundleId bundle_id(const bundle::Header& header) {
  return {header.manifest.sequence, header.digest, header.manifest.key_list.version};
}

// See es::check_sequence().
Status check_sequence(const bundle::Header& header, const BundleId& last,
                      const std::string& subject, const char* owner);

// Returns the content of the record for this bundle, which is its encoded BundleId.
std::string series_record(const bundle::Header& header);

// The record of a node; empty if it has none, or a damaged one. Errors of both: kIo.
Result<BundleId> read_series_record(const std::string& data_dir, const std::string& name);
Status write_series_record(const std::string& data_dir, const std::string& name,
                           const std::string& record);

}  // namespace es::upgrade
