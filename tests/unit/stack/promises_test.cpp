// The promises for a project's files (docs/internals/design/releases.md#project-files) hold in random
// lives of a bound directory. The client's decision and the node's merge are the real ones.

#include <algorithm>
#include <map>
#include <set>

#include "core/base/base64.h"
#include "core/base/prng.h"
#include "core/base/text.h"
#include "core/wire/codec.h"
#include "platform/linux/volumes/volume_store.h"
#include "services/client/stack/merge_decision.h"
#include "services/daemon/container_api/merge_preview.h"
#include "tests/unit/linux_layers/temp_dir.h"

namespace es::client {

namespace {

namespace fs = std::filesystem;
using Tree = std::map<std::string, std::string>;  // contents by path; each content occurs once

constexpr const char* kPaths[] = {"/flows.json", "/page.html", "/firmware.bin", "/run.log",
                                  "/up/app.db",  "/up/a.jpg",  "/up/b.jpg"};
constexpr const char* kVolume = "shop_data";

bool git_ignores(const std::string& path) { return path.starts_with("/up/"); }
bool is_database(const std::string& path) {
  return path.ends_with(".db") || path.ends_with(".bin");
}

Tree tree_in(const std::string& directory) {
  Tree tree;
  for (const auto& one : fs::recursive_directory_iterator(directory)) {
    if (one.is_regular_file())
      tree[one.path().string().substr(directory.size())] = layers::read_file(one.path());
  }
  return tree;
}

std::string content_at(const Tree& tree, const std::string& path) {
  return tree.contains(path) ? tree.at(path) : "";
}

// An empty content deletes the file.
void put_file(const std::string& path, const std::string& content) {
  fs::remove(path);
  if (content.empty()) return;
  fs::create_directories(fs::path(path).parent_path());
  std::ofstream(path) << content;
}

class Life {
 public:
  explicit Life(uint64_t seed) : dice_(seed), has_git_(seed % 3 != 0) {
    put_file(project_ + "/.gitkeep", "\n");
    for (const char* path : kPaths) put_file(project_ + path, new_content(path));
    deploy(ConflictChoice::kNone);
  }

  void take_step() {
    const std::string path = kPaths[dice_.below(std::size(kPaths))];
    const uint64_t event = dice_.below(16);
    if (event < 4) return put_file(project_ + path, dice_.chance(1, 3) ? "" : new_content(path));
    if (event < 6) return write_in_container(path);
    if (event < 11) return deploy(static_cast<ConflictChoice>(dice_.below(3)));
    if (event == 11 && has_git_) return static_cast<void>(fs::remove_all(project_ + "/up"));
    if (event == 12 || event == 13) return roll_back();
    if (event == 14) return move_volume();
    if (event == 15) remove_stack();
  }

 private:
  struct Release {
    ports::VolumeContent content;
    Tree files;
  };

  // The sizes differ, because a write within one tick of the clock keeps the time of a file.
  std::string new_content(const std::string& path) {
    return std::string(is_database(path) ? 1 : 0, '\0') + std::string(++count_, 'x');
  }

  void write_in_container(const std::string& path) {
    const std::string content = dice_.chance(1, 4) ? "" : new_content(path);
    if (releases_.empty() || (content.empty() && !fs::exists(data_ + path))) return;
    put_file(data_ + path, content);
    written_[path] = content;
    was_ever_written_ = true;
    has_written_data_ = has_written_data_ || is_database(path);
  }

  std::set<std::string> saved_contents() const {
    std::set<std::string> saved;
    for (const Volume& volume : store_.list().value()) {
      if (volume.name == kVolume) continue;
      CHECK(volume.set_aside == SetAside{SetAsideReason::kDisplaced, kVolume});
      for (const auto& [path, content] : tree_in(store_.data_path(volume.name)))
        saved.insert(content);
    }
    return saved;
  }

  // Only a command that names data deletes it.
  void start(const Release& release) {
    const Tree before = fs::exists(data_) ? tree_in(data_) : Tree();
    const size_t saved_before = saved_contents().size();
    const Mount mount{MountType::kVolume, kVolume, "/data"};
    const auto attached = store_.attach(mount, root_, {{{kVolume, release.content}}});
    REQUIRE_MESSAGE(attached.ok(), attached.error().message);
    const Tree after = tree_in(data_);
    const std::set<std::string> saved = saved_contents();
    bool is_ordinary = !releases_.empty();
    for (const auto& [path, content] : before) {
      if (content_at(after, path) == content) continue;
      CAPTURE(path);
      const bool is_in_release =
          !releases_.empty() && content_at(releases_.back().files, path) == content;
      const bool is_older_edition = after.contains(path) && content_at(written_, path) != content;
      CHECK((is_in_release || is_older_edition || saved.contains(content)));
      is_ordinary = is_ordinary && is_in_release;
    }
    if (is_ordinary) CHECK(saved.size() == saved_before);
    std::erase_if(written_,
                  [&](const auto& one) { return content_at(after, one.first) != one.second; });
    releases_.push_back(release);
  }

  Result<MergeDecision> decide(ConflictChoice choice, const Tree& files) const {
    MergeQuestion question{{"./data", "", {}}, "old", true, !releases_.empty()};
    ProjectPath& source = question.source.content;
    const layers::FileList list = layers::list_files({project_, {}}).value();
    source.files = base64(layers::print_file_list(list));
    source.on_conflict = choice;
    if (has_git_ && files.contains("/firmware.bin")) source.tracked_data = {"/firmware.bin"};
    CopyFacts copy{"pi",
                   daemon::container_api::preview_of_merge(store_.directory_of(kVolume), list)};
    REQUIRE(copy.preview.ok());
    if (has_git_) {
      IgnoredFiles& git = copy.git.emplace();
      for (const char* path : kPaths) {
        if (!git_ignores(path)) continue;
        git.has_others = git.has_others || files.contains(path);
        if (!files.contains(path)) git.missing.insert(path);
      }
    }
    return decide_merge(question, {copy});
  }

  void deploy(ConflictChoice choice) {
    Release release{{}, tree_in(project_)};
    Result<MergeDecision> decision = decide(choice, release.files);
    if (!decision.ok()) {
      CHECK(choice == ConflictChoice::kNone);
      CHECK(decision.error().message.contains("--on-conflict"));
      return;
    }
    release.content.archive = layers::pack_tree({project_, {}}).value();
    release.content.serial = ++count_;
    release.content.on_conflict = choice;
    if (decision->choices) {
      decision->choices->serial = release.content.serial;
      release.content.choices = wire::encode(*decision->choices);
    }
    const Tree before = fs::exists(data_) ? tree_in(data_) : Tree();
    start(release);
    check_delivery(release, before,
                   joined_with(decision->lines, "\n") + joined_with(decision->warnings, "\n"));
  }

  // A deploy that is accepted has delivered the project, or names the file and has a reason.
  void check_delivery(const Release& release, const Tree& before, const std::string& said) {
    const Tree after = tree_in(data_);
    const bool is_fresh_clone =
        std::ranges::none_of(release.files, [](const auto& one) { return git_ignores(one.first); });
    for (const std::string path : kPaths) {
      CAPTURE(path);
      CAPTURE(said);
      const std::string wanted = content_at(release.files, path);
      const bool is_ignored = has_git_ && git_ignores(path);
      if (is_ignored && is_fresh_clone) CHECK(content_at(after, path) == content_at(before, path));
      if (content_at(after, path) == wanted) continue;
      const bool is_named = said.contains("./data" + path);
      if (is_named && release.content.on_conflict == ConflictChoice::kBoard) declined_.insert(path);
      if (written_.contains(path) || declined_.contains(path)) continue;
      CHECK(is_named);
      const bool is_held = is_database(path) && (!has_git_ || is_ignored) &&
                           (has_written_data_ || !declined_.empty());
      CHECK((is_held || (wanted.empty() && (is_ignored || release.files.size() == 1))));
    }
  }

  void roll_back() {
    constexpr size_t kKeptReleases = 5;
    if (releases_.empty()) return;
    const Release earlier =
        releases_[releases_.size() - 1 - dice_.below(std::min(releases_.size(), kKeptReleases))];
    start(earlier);
  }

  // A move takes only the data and the records along.
  void move_volume() const {
    for (const auto& one : fs::directory_iterator(store_.directory_of(kVolume))) {
      if (!std::set<std::string>{"_data", "merged", "volume"}.contains(one.path().filename()))
        fs::remove_all(one.path());
    }
  }

  // A prune or `stack rm --volumes` would now take the volume unless it has the project's data.
  void remove_stack() {
    releases_.clear();
    if (std::ranges::any_of(written_, [](const auto& one) { return !one.second.empty(); }))
      CHECK(store_.has_project_data(kVolume));
    if (!was_ever_written_) CHECK(!store_.has_project_data(kVolume));
  }

  const layers::TempDir top_;
  const std::string project_ = top_.make("project");
  const std::string root_ = top_.make("root");
  const volumes::VolumeStore store_{top_.path() + "/volumes"};
  const std::string data_ = store_.data_path(kVolume);
  Prng dice_;
  const bool has_git_;
  size_t count_ = 0;
  std::vector<Release> releases_;
  Tree written_;                    // The volume still has these writes of the container.
  std::set<std::string> declined_;  // The user has once chosen the board's version of these.
  bool was_ever_written_ = false;
  bool has_written_data_ = false;
};

}  // namespace

TEST_CASE("no deploy, rollback, move or prune loses a file, and a deploy delivers the project") {
  if (!layers::is_root()) return;
  // Each merge syncs its whole file system.
  if (fs::is_directory("/dev/shm")) setenv("TMPDIR", "/dev/shm", 1);
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    Life life(seed);
    for (int step = 0; step < 40; ++step) {
      CAPTURE(step);
      life.take_step();
    }
  }
}

TEST_CASE("the files that an earlier version has set aside become an old copy") {
  const layers::TempDir top;
  const volumes::VolumeStore store(top.path() + "/volumes");
  REQUIRE(store.create({kVolume, {}, {}}).ok());
  for (const std::string copy : {"shop_data.replaced-0", "shop_data.replaced-0-2"}) {
    put_file(store.directory_of(kVolume) + "/replaced/a/flows.json", copy);
    const std::vector<VolumeSummary> reported = store.summarize().value();
    CHECK(reported.back().name == copy);
    CHECK(reported.back().set_aside == SetAside{SetAsideReason::kDisplaced, kVolume});
    CHECK(tree_in(store.data_path(copy)) == Tree{{"/a/flows.json", copy}});
    CHECK(!fs::exists(store.directory_of(kVolume) + "/replaced"));
  }
}

}  // namespace es::client
