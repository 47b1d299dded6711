#include "platform/linux/runtime/resolv_conf_updater.h"

#include <fcntl.h>
#include <unistd.h>

#include <utility>

#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/runtime/container_files.h"

namespace es::runtime {

namespace {

constexpr const char* kHostResolvConf = "/etc/resolv.conf";

// The container has mounted this very file, so it cannot be replaced. It is truncated last, so that
// no reader finds it empty.
Status overwrite_in_place(const std::string& path, std::string_view text) {
  ES_TRY(const os::FileHandle file, os::open_file(path, O_WRONLY));
  if (!os::write_all(file.get(), text) ||
      ftruncate(file.get(), static_cast<off_t>(text.size())) != 0)
    return os::os_error("cannot write " + path);
  return {};
}

}  // namespace

Status write_resolv_conf(const TaskDirectory& directory, const ports::ContainerConfig& config) {
  const std::string text = resolv_conf(config, os::read_small_file(kHostResolvConf).value_or(""));
  ES_CHECK(directory.write("etc/resolv.conf", text, 0644));
  if (config.network != ports::NetworkMode::kHost) return {};
  ES_CHECK(directory.write(kWrittenResolvConfFile, text, 0600));
  return directory.write(kOwnResolvConfFile, resolv_conf(config, ""), 0600);
}

ResolvConfUpdater::ResolvConfUpdater(loop::Loop& loop, Logger log)
    : log_(std::move(log)), watch_(loop, kHostResolvConf, [this] {
        for (const std::string& directory : directories_) update(directory);
      }) {}

void ResolvConfUpdater::add(const TaskDirectory& directory) {
  if (!os::exists(directory.path() + "/" + kOwnResolvConfFile)) return;
  directories_.insert(directory.path());
  if (const Status started = watch_.start(); !started.ok())
    log_.warn("tasks in the host's network will not get new name servers",
              {{"error", started.error()}});
  update(directory.path());
}

void ResolvConfUpdater::remove(const TaskDirectory& directory) {
  directories_.erase(directory.path());
  if (directories_.empty()) watch_.stop();
}

void ResolvConfUpdater::update(const std::string& directory) const {
  const std::string mounted = directory + "/etc/resolv.conf";
  const std::string copy = directory + "/" + kWrittenResolvConfFile;
  const auto own = os::read_small_file(directory + "/" + kOwnResolvConfFile);
  const auto written = os::read_small_file(copy);
  const auto host = os::read_small_file(kHostResolvConf);
  if (!own.ok() || !written.ok() || !host.ok()) return;
  const std::string text = merge_resolv_conf(*own, *host);
  if (text == *written) return;
  // It already has the new text if an earlier daemon ended between the two writes.
  const auto present = os::read_small_file(mounted);
  if (!present.ok() || (*present != *written && *present != text)) return;
  Status updated = overwrite_in_place(mounted, text);
  if (updated.ok()) updated = overwrite_in_place(copy, text);
  if (!updated.ok())
    log_.warn("cannot update the name servers of a task", {{"error", updated.error()}});
}

}  // namespace es::runtime
