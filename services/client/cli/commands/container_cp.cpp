#include <fcntl.h>
#include <signal.h>

#include "core/base/text.h"
#include "platform/linux/layers/packed_tree.h"
#include "platform/linux/layers/rooted_dir.h"
#include "platform/linux/layers/tree_extractor.h"
#include "platform/linux/loop/jobs.h"
#include "platform/linux/loop/mailbox.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "services/client/cli/args/project_names.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/engine/engine_client.h"
#include "services/client/engine/task_target.h"
#include "services/shared/json/json.h"

namespace es::client::cli {

namespace {

struct CopyLocation {
  std::string container;  // empty: this machine
  std::string path;

  explicit CopyLocation(const std::string& text) : path(text) {
    if (text.find(':') >= text.find('/')) return;
    container = cut_at(text, ':').first;
    path = cut_at(text, ':').second;
  }

  std::string trimmed_path() const { return path.substr(0, path.find_last_not_of('/') + 1); }
  std::string name() const {
    const std::string last = trimmed_path().substr(trimmed_path().rfind('/') + 1);
    return last.empty() || last == ".." ? "." : last;
  }
  std::string parent() const {
    return trimmed_path().substr(0, trimmed_path().rfind('/') + 1) + ".";
  }
  http::ClientRequest request(const char* method, const std::string& at) const {
    http::ClientRequest result;
    result.method = method;
    result.target = "/containers/" + path_escape(container) + "/archive" + query({{"path", at}});
    return result;
  }
};

// Runs "write | read" as a shell would. An error of `write` takes precedence.
Status through_pipe(const std::function<Status(int)>& write,
                    const std::function<Status(int)>& read) {
  int ends[2];
  if (pipe(ends) != 0) return os::os_error("cannot create a pipe");
  signal(SIGPIPE, SIG_IGN);
  os::FileHandle files[] = {os::FileHandle(ends[0]), os::FileHandle(ends[1])};
  Status was_read;
  Status written;
  loop::Loop loop;
  loop::Mailbox mailbox(loop, 2);
  loop::Jobs jobs([&](std::function<void()> work) { mailbox.post(std::move(work)); }, 2);
  // Each end is closed when its job has ended, or could not start. That ends the other job.
  const auto start = [&](const std::function<Status(int)>& work, size_t end, Status& result) {
    jobs.start([&, end](const loop::Job&) { return work(ends[end]); },
               [&, end](const Status& status) {
                 result = status;
                 files[end] = os::FileHandle();
                 if (jobs.count() == 0) loop.stop();
               });
  };
  start(read, 0, was_read);
  start(write, 1, written);
  loop.run();
  return written.ok() ? was_read : written;
}

// Replaces the first part of `path` with `top`. The result is inside `top`, or an invalid path.
std::string moved_below(const std::string& top, const std::string& path) {
  if (top == ".") return path;
  const std::string rest(cut_at(path, '/').second);
  const Result<std::string> clean = layers::RootedDir::clean(rest);
  if (!clean.ok()) return rest;
  return clean->empty() ? top : top + "/" + *clean;
}

// As with cp(1), a target that is not a directory is the new name.
Status copy_from_container(EngineClient& engine, const CopyLocation& from, const CopyLocation& to) {
  const auto download = [&](int pipe) -> Status {
    http::ClientRequest request = from.request("GET", from.path);
    Status written;
    request.on_body = [&](std::string_view chunk) {
      if (os::write_all(pipe, chunk)) return true;
      if (errno != EPIPE) written = os::os_error("cannot write the archive");
      return false;
    };
    ES_CHECK(engine.request(std::move(request)));
    return written;
  };
  if (to.path == "-") return download(STDOUT_FILENO);
  const bool is_directory = to.path.ends_with('/') || os::exists(to.path + "/.");
  ES_TRY(const os::FileHandle directory,
         os::open_file(is_directory ? to.path : to.parent(), O_RDONLY | O_DIRECTORY));
  // The archive may come from a hostile worker, which must reach no other file of the directory.
  const std::string top = (is_directory ? from : to).name();
  return through_pipe(download, [&](int pipe) {
    layers::FilePart archive{os::FileHandle(dup(pipe))};
    return layers::extract_tree(
        archive, directory.get(), "", os::Links::kRefused, [&](layers::TarEntry& entry) {
          entry.path = moved_below(top, entry.path);
          if (entry.kind == layers::TarEntry::Kind::kHardLink)
            entry.target = moved_below(top, entry.target);
          // The files belong to this user, so a container must not choose set-ID bits.
          entry.uid = entry.gid = UINT32_MAX;
          entry.mode =
              (entry.mode & 0777) | (entry.kind == layers::TarEntry::Kind::kDirectory ? 0700 : 0);
        });
  });
}

Status copy_to_container(EngineClient& engine, const CopyLocation& from, const CopyLocation& to) {
  const bool is_directory = from.path == "-" || to.path.ends_with('/') ||
                            engine.request(to.request("HEAD", to.path + "/")).ok();
  http::ClientRequest request = to.request("PUT", is_directory ? to.path : to.parent());
  std::optional<layers::PackedTree> archive;
  if (from.path == "-") {
    request.upload_fd = STDIN_FILENO;
  } else {
    if (struct stat info{}; lstat(from.path.c_str(), &info) != 0)
      return os::os_error("cannot open " + from.path);
    archive.emplace(layers::SortedWalk::exact(from.path), true, (is_directory ? from : to).name());
    request.upload = [&archive] { return archive->next(); };
  }
  ES_CHECK(engine.request(std::move(request)));
  return {};
}

}  // namespace

Result<int> container_cp(Call& call) {
  Syntax syntax(
      call, {"cp web.1:/var/log/app .", "cp site.conf web.2:/etc/", "cp shop_db:/data - | tar -t"});
  auto& words = syntax.arguments(2, 2);
  if (const auto code = syntax.parse()) return *code;
  CopyLocation from(words[0]);
  CopyLocation to(words[1]);
  if (from.container.empty() == to.container.empty())
    return syntax.usage_error("exactly one of the two paths must begin with TASK:");

  std::string& name = (to.container.empty() ? from : to).container;
  name = expand_service_name(call, name);
  ES_TRY(const auto tasks, find_tasks(call.endpoint, name));
  // Each task has its own files, so a copy from or to any one of them would mislead.
  if (tasks.size() > 1 && tasks.front().name != name)
    return invalid(name + " has " + std::to_string(tasks.size()) + " tasks; name one, such as " +
                   tasks.front().name);
  name = tasks.front().id;
  EngineClient engine = tasks.front().client("cp");
  ES_CHECK(to.container.empty() ? copy_from_container(engine, from, to)
                                : copy_to_container(engine, from, to));
  return kExitSuccess;
}

}  // namespace es::client::cli
