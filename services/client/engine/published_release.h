#pragma once
// PublishedRelease: a version of edgeswarm on a web server. It runs download.sh, as the install
// script does, because the client has no HTTPS, and curl knows the user's proxies and CAs.

#include "core/base/result.h"

namespace es::client {

class PublishedRelease {
 public:
  PublishedRelease() = default;
  PublishedRelease(const PublishedRelease&) = delete;
  ~PublishedRelease();  // Removes directory().

  // Errors: kUnavailable if this build has no release key or no URL, and so downloads nothing; kIo.
  Status check_enabled() const;
  // Verifies the signature, and returns the version; "" selects the latest. Call it once, before
  // fetch(). Errors: kUnavailable, kIo.
  Result<std::string> open(const std::string& version);
  // Downloads and checks a file, and returns its path. Unpacks an archive into directory().
  Result<std::string> fetch(const std::string& name) const { return run("fetch \"$4\"", name); }
  const std::string& directory() const { return directory_; }

 private:
  Result<std::string> run(const std::string& call, const std::string& word = {}) const;

  std::string version_, directory_;
};

}  // namespace es::client
