#include "services/client/stack/git_files.h"

#include <algorithm>
#include <set>

#include "core/base/text.h"
#include "platform/linux/os/local_program.h"

namespace es::client {

namespace {

// The input of one call must fit into a pipe, also with one more path, and also on macOS.
constexpr size_t kMaxGitInputBytes = 8 << 10;

// Returns those of `paths` that git ignores. It never ignores a file that it tracks.
std::optional<std::set<std::string>> check_ignore(const std::string& directory,
                                                  const std::vector<std::string>& paths,
                                                  bool stops_at_first) {
  std::set<std::string> ignored;
  for (auto next = paths.begin(); next != paths.end() && !(stops_at_first && !ignored.empty());) {
    std::string input;
    // After "./", no name can be taken for the magic of a pathspec.
    for (; next != paths.end() && input.size() < kMaxGitInputBytes; ++next)
      input.append(".").append(*next).push_back('\0');
    const auto answer =
        os::ask_program({"git", "-C", directory, "check-ignore", "--stdin", "-z"}, {input});
    if (!answer.ok() || answer->exit_code > 1) return std::nullopt;
    for (const std::string_view path : split_nonempty(answer->output, '\0'))
      ignored.emplace(path.substr(1));
  }
  return ignored;
}

}  // namespace

std::vector<std::string> tracked_data_of(const ProjectPath& source, const layers::FileList& files) {
  std::vector<std::string> data;
  for (const auto& [path, file] : files) {
    if (layers::counts_as_data(path, file)) data.push_back(path);
  }
  if (data.empty()) return data;
  const size_t slash = source.is_file() ? source.path.rfind('/') : source.path.size();
  const std::string listed =
      os::output_of_program({"git", "--literal-pathspecs", "-C", source.path.substr(0, slash) + "/",
                             "ls-files", "-z", "--", "." + source.path.substr(slash)})
          .value_or("");
  const std::vector<std::string_view> names = split_nonempty(listed, '\0');
  const std::set<std::string_view> tracked(names.begin(), names.end());
  std::erase_if(data, [&](std::string_view path) {
    return source.is_file() ? tracked.empty() : !tracked.contains(path.substr(1));
  });
  return data;
}

std::optional<IgnoredFiles> find_ignored_files(const ProjectPath& source,
                                               const std::vector<std::string>& missing) {
  auto ignored = check_ignore(source.path, missing, false);
  if (!ignored) return std::nullopt;
  std::vector<std::string> present;
  if (!ignored->empty()) {
    for (const auto& [path, file] : source.file_list()) {
      if (is_real_file(path, file)) present.push_back(path);
    }
  }
  const auto others = check_ignore(source.path, present, true);
  return IgnoredFiles{std::move(*ignored), others && !others->empty()};
}

}  // namespace es::client
