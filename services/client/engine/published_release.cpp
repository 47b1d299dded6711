#include "services/client/engine/published_release.h"

#include <unistd.h>

#include <csignal>

#include "core/base/text.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/local_program.h"
#include "services/client/engine/archive_upload.h"
#include "services/shared/version/release_key.h"
#include "services/shared/version/version.h"

extern "C" const char es_embedded_download_begin[];

namespace es::client {

PublishedRelease::~PublishedRelease() {
  if (!directory_.empty()) os::output_of_program({"rm", "-rf", directory_});
}

Result<std::string> PublishedRelease::run(const std::string& call, const std::string& word) const {
  const auto script =
      "default_url=$1 version=$2 work=$3 key=$5\n" + (es_embedded_download_begin + call);
  const char* const key = version::kReleaseKey;
  ES_TRY(const os::FileHandle output, open_temporary_file());
  ES_TRY(const int pid, os::spawn_program({"sh", "-c", script, "sh", version::kReleaseUrl, version_,
                                           directory_, word, key},
                                          -1, output.get(), output.get()));
  // Ctrl-C ends only the script, so that the destructor removes its large files.
  const auto handler = std::signal(SIGINT, SIG_IGN);
  const int exit_code = os::wait_for_program(pid);
  std::signal(SIGINT, handler);
  lseek(output.get(), 0, SEEK_SET);
  ES_TRY(const std::string text, os::read_rest(output.get(), "sh", os::kSmallFileBytes));
  // Earlier lines are warnings, for example about the locale.
  const std::string line(trimmed(text).substr(trimmed(text).rfind('\n') + 1));
  if (exit_code == 0) return line;
  return unavailable(line.empty() ? "the download was interrupted" : line);
}

Status PublishedRelease::check_enabled() const {
  ES_CHECK(run("check_enabled"));
  return {};
}

Result<std::string> PublishedRelease::open(const std::string& version) {
  ES_TRY(directory_, run(R"(mktemp -d "${TMPDIR:-/var/tmp}/edgeswarm.XXXXXX")"));
  ES_TRY(version_, run("version=${4#v}; open_release; echo $version", version));
  return version_;
}

}  // namespace es::client
