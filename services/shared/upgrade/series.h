#pragma once
// Bundles with the same name form a series. A node, and the cluster, each record the last bundle of
// every series, and refuse older ones. Bundles are ordered by the version of their key list, and
// then by their sequence.

#include <string>

#include "services/shared/bundle/manifest.h"

namespace es::upgrade {

// Returns "SEQUENCE DIGEST", and the version of its key list as a third word, if it has one.
std::string series_record(const bundle::Header& header);

// Accepts the bundle of `last_record` itself, and any bundle if that is empty. The message begins
// with `subject`, the bundle, and names the `owner` of the record. Errors: kPrecondition.
Status check_sequence(const bundle::Header& header, const std::string& last_record,
                      const std::string& subject, const char* owner);

// The record of a node; empty if it has none. Errors of both: kIo.
Result<std::string> read_series_record(const std::string& data_dir, const std::string& name);
Status write_series_record(const std::string& data_dir, const std::string& name,
                           const std::string& record);

}  // namespace es::upgrade
