#include "services/client/stack/merge_decision.h"

#include <algorithm>
#include <iterator>

#include "platform/linux/os/file.h"

namespace es::client {

namespace {

using Paths = std::vector<std::string>;

std::string files_text(int64_t count) {
  return std::to_string(count) + (count == 1 ? " file" : " files");
}

class MergeJudge {
 public:
  explicit MergeJudge(const MergeQuestion& question) : question_(question) {}

  Status judge(const CopyFacts& copy) {
    if (!copy.preview.ok()) {
      decision_.warnings.push_back(source_.location + "cannot compare " + source_.name +
                                   " with its volume (" + copy.preview.error().message +
                                   "); what a container has changed stays, and no file is removed");
      kept_.insert("");
      return {};
    }
    if (copy.preview->changed_files > 0)
      decision_.lines.push_back("updates " + files_text(copy.preview->changed_files) + " on " +
                                copy.node);
    ES_CHECK(judge_conflicts(copy, *copy.preview));
    return judge_missing_files(copy, *copy.preview);
  }

  MergeDecision finish() && {
    const bool lacks_way_back = removes_ && !question_.is_deployed;
    if (lacks_way_back)
      decision_.lines.push_back("sets the removed files aside as volume " + question_.old_copy);
    // Without choices, a node takes nothing from a source that has no file.
    const bool is_empty = std::ranges::all_of(files_, [](const auto& one) {
      return one.second.kind == layers::TarEntry::Kind::kDirectory;
    });
    if (!chosen_.empty() || lacks_way_back || (is_empty ? removes_ : !kept_.empty()))
      decision_.choices = MergeChoices{
          0, {kept_.begin(), kept_.end()}, {chosen_.begin(), chosen_.end()}, lacks_way_back};
    return std::move(decision_);
  }

 private:
  // `count` may be higher than the number of `paths`.
  std::string names_of(const Paths& paths, int64_t count) const {
    constexpr int64_t kMaxNamedFiles = 20;
    const int64_t named = std::min<int64_t>(std::ssize(paths), kMaxNamedFiles);
    if (named == 0) return files_text(count);
    std::string text;
    for (int64_t i = 0; i < named; ++i)
      text.append(i == 0 ? "" : ", ").append(source_.title_of(paths[static_cast<size_t>(i)]));
    return count > named ? text + " and " + files_text(count - named) + " more" : text;
  }

  // A bundle goes on, and the node keeps what it has.
  Status ask_user(const std::string& text) {
    if (question_.can_ask) return conflict(source_.location + text);
    decision_.warnings.push_back(source_.location + text);
    return {};
  }

  Status judge_conflicts(const CopyFacts& copy, const schema::MergePreview& preview) {
    const auto first_data =
        preview.left_out.begin() +
        std::clamp<int64_t>(preview.conflict_count, 0, std::ssize(preview.left_out));
    const Paths conflicts(preview.left_out.begin(), first_data);
    Paths tracked;
    Paths held;
    for (auto path = first_data; path != preview.left_out.end(); ++path)
      (std::ranges::binary_search(source_.content.tracked_data, *path) ? tracked : held)
          .push_back(*path);
    for (const std::string& path : preview.obsolete) {
      const bool is_tracked = copy.git && !copy.git->missing.contains(path);
      (is_tracked ? tracked : held).push_back(path);
      removes_ = removes_ || (is_tracked && choice_ == ConflictChoice::kProject);
    }

    const int64_t held_count = preview.left_out_count - preview.conflict_count +
                               preview.obsolete_files - std::ssize(tracked);
    if (held_count > 0)
      decision_.warnings.push_back(
          "a container on " + copy.node + " has its own data in " + source_.name +
          ", so these data files neither arrive nor go: " + names_of(held, held_count) +
          "; `edgeswarm cp` replaces one file, and --replace-files all relative paths");
    if (preview.conflict_count > 0)
      ES_CHECK(choose_version("both the project and a container on " + copy.node + " have changed ",
                              names_of(conflicts, preview.conflict_count)));
    if (tracked.empty()) return {};
    if (choice_ != ConflictChoice::kNone) chosen_.insert(tracked.begin(), tracked.end());
    return choose_version("a container on " + copy.node + " has its own data in " + source_.name +
                              ", and the project has changed the data in ",
                          names_of(tracked, std::ssize(tracked)));
  }

  Status choose_version(const std::string& cause, const std::string& names) {
    if (choice_ == ConflictChoice::kNone)
      return ask_user(cause + names +
                      "; `--on-conflict project` sets the container's version aside, and "
                      "`--on-conflict board` keeps it; `edgeswarm cp` fetches it");
    decision_.lines.push_back(choice_ == ConflictChoice::kBoard
                                  ? "keeps the container's version of " + names
                                  : "takes the project's version of " + names +
                                        ", and sets what a container has written there aside as "
                                        "volume " +
                                        question_.old_copy);
    return {};
  }

  // A file may be missing because the user has deleted it, or because this checkout has never had it.
  Status judge_missing_files(const CopyFacts& copy, const schema::MergePreview& preview) {
    if (preview.dropped_files == 0) return {};
    const bool is_listed = std::ssize(preview.dropped) == preview.dropped_files;
    const std::string names = names_of(preview.dropped, preview.dropped_files);
    if (copy.git && is_listed) {
      Paths kept;
      if (!preview.is_unwritten || !copy.git->has_others)
        std::ranges::copy_if(preview.dropped, std::back_inserter(kept),
                             [&](const auto& path) { return copy.git->missing.contains(path); });
      if (!kept.empty())
        decision_.lines.push_back("keeps what git ignores, and this checkout lacks: " +
                                  names_of(kept, std::ssize(kept)));
      kept_.insert(kept.begin(), kept.end());
      note_removal(preview.dropped_files - std::ssize(kept));
      return {};
    }
    const bool has_files = std::ranges::any_of(
        files_, [](const auto& one) { return is_real_file(one.first, one.second); });
    const bool has_word = choice_ == ConflictChoice::kProject ||
                          (choice_ == ConflictChoice::kNone && source_.content.is_forced);
    if (has_files && (preview.is_unwritten || has_word)) {
      note_removal(preview.dropped_files);
      return {};
    }
    kept_.insert("");
    if (has_files && choice_ == ConflictChoice::kNone)
      return ask_user(source_.name + " no longer has " + names + ", but a container on " +
                      copy.node + " has written to it; `--on-conflict project` removes " +
                      "them, and `--on-conflict board` keeps them");
    if (has_files) chosen_.insert(preview.dropped.begin(), preview.dropped.end());
    decision_.lines.push_back("keeps what " + source_.name + " no longer has: " + names);
    return {};
  }

  void note_removal(int64_t count) {
    if (count == 0) return;
    removes_ = true;
    decision_.lines.push_back("removes " + files_text(count) + " that " + source_.name +
                              " no longer has");
  }

  const MergeQuestion& question_;
  const BoundPath& source_ = question_.source;
  const ConflictChoice choice_ = source_.content.on_conflict;
  const layers::FileList files_ = source_.content.file_list();
  std::set<std::string> kept_;
  std::set<std::string> chosen_;
  bool removes_ = false;
  MergeDecision decision_;
};

}  // namespace

bool is_real_file(const std::string& path, const layers::ListedFile& file) {
  return file.kind != layers::TarEntry::Kind::kDirectory &&
         !os::matches_any(".*keep .gitignore .DS_Store", path.substr(path.rfind('/') + 1));
}

Result<MergeDecision> decide_merge(const MergeQuestion& question,
                                   const std::vector<CopyFacts>& copies) {
  MergeJudge judge(question);
  for (const CopyFacts& copy : copies) ES_CHECK(judge.judge(copy));
  return std::move(judge).finish();
}

}  // namespace es::client
