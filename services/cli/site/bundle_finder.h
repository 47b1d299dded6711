#pragma once
// BundleFinder: looks for the bundle of a site beside edgeswarm.conf, and then on USB sticks. It
// mounts those read-only, in a mount namespace that it gives this process. So the process must have
// only one thread, and whatever ends it leaves no mount behind.

#include <string>

#include "services/bundle/bundle_file.h"
#include "services/config/settings.h"

namespace es::cli::site {

class BundleFinder {
 public:
  // `settings` must outlive this object.
  explicit BundleFinder(const config::Settings& settings) : settings_(settings) {}

  // The file can be read until the next call. Errors: kNotFound, with the remedy; those of
  // BundleFile::open() for a file with the right name; kIo.
  Result<es::bundle::BundleFile> find();

 private:
  Status prepare_mount_point(const std::string& path);

  const config::Settings& settings_;
  bool has_namespace_ = false;
};

}  // namespace es::cli::site
