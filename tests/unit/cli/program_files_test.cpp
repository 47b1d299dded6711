// The files of a change of the program. tests/e2e runs real trials.

#include "services/shared/upgrade/program_files.h"

#include <sys/stat.h>
#include <unistd.h>

#include "doctest/doctest.h"
#include "platform/linux/layers/layer_store.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
#include "services/client/bundles/packing.h"
#include "tests/unit/linux_layers/temp_dir.h"

namespace es::client::bundles {
namespace {

// The programs are scripts, whose last word is their version.
struct ProgramRig {
  ProgramRig() { REQUIRE(os::write_file_atomically(program, script("old"), 0755).ok()); }

  static std::string script(const std::string& word) { return "#!/bin/sh\n: " + word; }
  // Each call reads the record again, as after a restart.
  upgrade::ProgramFiles files() const { return upgrade::ProgramFiles(directory.path()); }
  Status stage(const std::string& word, bool with_crun = true) const {
    const std::string bytes = script(word);
    std::vector<Content> contents;
    for (const PartKind kind : {PartKind::kProgram, PartKind::kCrun})
      contents.push_back({{kind, "p", bytes.size(), layers::digest_of(bytes), {}, {}}, {}, bytes});
    const std::string path = directory.path() + "/a.bundle";
    REQUIRE(write_bundle(path, {"field", 7, {}}, contents, crypto::PrivateKey::generate()).ok());
    const BundleFile file = BundleFile::open(path).value();
    return files().stage(file, {&file.parts()[0], with_crun ? &file.parts()[1] : nullptr}, program,
                         1, config::Settings(), os::Cancellation());
  }
  // Of edgeswarm and crun; "-" if there is no such file.
  std::string versions(const std::string& suffix = "") const {
    const auto word = [&](const std::string& path) {
      const std::string text = os::read_small_file(path + suffix).value_or(" -");
      return text.substr(text.rfind(' ') + 1);
    };
    return word(program) + " " + word(crun);
  }

  const layers::TempDir directory;
  const std::string program = directory.path() + "/edgeswarm";
  const std::string crun = directory.path() + "/crun";
};

TEST_CASE("the old program stays until the new one has passed, and a rollback restores it") {
  const ProgramRig rig;
  REQUIRE(rig.stage("new").ok());
  CHECK(rig.files().begin_trial().value() == rig.program + ".next");
  CHECK(rig.versions() == "old -");
  REQUIRE(rig.files().keep_new().ok());
  CHECK(rig.versions() == "new new");
  CHECK(rig.files().record().report == UpgradeReport{1, UpgradeState::kCompleted, "", ""});

  const std::string bundle = rig.files().record().bundle;
  CHECK_FALSE(rig.files().stage_previous("another bundle", rig.program, 2).value());
  REQUIRE(rig.files().stage_previous(bundle, rig.program, 2).value());
  REQUIRE(rig.files().keep_new().ok());
  CHECK(rig.versions() == "old -");
  CHECK_FALSE(rig.files().stage_previous(bundle, rig.program, 3).value());
  CHECK(rig.files().record().rejected_programs ==
        std::vector{layers::digest_of(rig.script("new"))});
}

TEST_CASE("a program is rejected if it is broken, but not if its trial was interrupted") {
  const ProgramRig rig;
  REQUIRE(rig.stage("unlucky").ok());
  REQUIRE(rig.files().go_back("the power has failed", UpgradeFault::kInterrupted).ok());
  REQUIRE(rig.stage("bad").ok());
  REQUIRE(rig.files().go_back("it crashed").ok());
  CHECK(rig.files().record().rejected_programs ==
        std::vector{layers::digest_of(rig.script("bad"))});
}

TEST_CASE("a program that has failed leaves the one before it, also if it was in place") {
  for (const bool is_in_place : {false, true}) {
    for (const bool with_crun : {false, true}) {
      const ProgramRig rig;
      REQUIRE(rig.stage("good").ok());
      REQUIRE(rig.files().keep_new().ok());
      REQUIRE(rig.stage("bad", with_crun).ok());
      if (is_in_place) REQUIRE(rig.files().request_trial_in_place().ok());
      CHECK(rig.versions().starts_with(is_in_place ? "bad" : "good"));
      REQUIRE(rig.files().go_back("it crashed").ok());
      CHECK(rig.versions() == "good good");
      CHECK(rig.versions(".previous") == "old ");  // for a rollback; there was no crun
      CHECK(rig.versions(".earlier") == "- -");
      CHECK(rig.versions(".next") == "- -");
      CHECK(rig.files().record().report.error == "it crashed");
    }
  }
}

TEST_CASE("a change that a power cut has interrupted is completed") {
  const ProgramRig rig;
  REQUIRE(os::write_file_atomically(rig.crun, rig.script("old"), 0755).ok());
  REQUIRE(rig.stage("new").ok());
  // crun is in place, and edgeswarm has only got its second name.
  REQUIRE(os::rename_durably(rig.crun, rig.crun + ".previous").ok());
  REQUIRE(os::rename_durably(rig.crun + ".next", rig.crun).ok());
  REQUIRE(link(rig.program.c_str(), (rig.program + ".previous").c_str()) == 0);
  REQUIRE(rig.files().keep_new().ok());
  CHECK(rig.versions() == "new new");
  CHECK(rig.versions(".previous") == "old old");
}

TEST_CASE("a rollback withdraws a program that has passed, but could not be installed") {
  const ProgramRig rig;
  REQUIRE(rig.stage("new").ok());
  const std::string bundle = rig.files().record().change->bundle;
  const std::string obstacle = rig.program + ".previous";
  REQUIRE(mkdir(obstacle.c_str(), 0700) == 0);
  REQUIRE_FALSE(rig.files().keep_new().ok());
  CHECK_FALSE(rig.files().stage_previous(bundle, rig.program, 2).ok());
  REQUIRE(rmdir(obstacle.c_str()) == 0);
  REQUIRE(rig.files().stage_previous(bundle, rig.program, 3).value());
  REQUIRE(rig.files().keep_new().ok());
  CHECK(rig.versions() == "old -");
}

TEST_CASE("a trial has the feature level of the installed program, not of the one that stages") {
  const ProgramRig rig;
  REQUIRE(os::write_file_atomically(rig.program, "edgeswarm feature level: 5", 0755).ok());
  REQUIRE(rig.stage("new").ok());
  CHECK(rig.files().record().change->feature_level == 5);
}

TEST_CASE("nothing is staged if the program does not run, or during a trial") {
  const ProgramRig rig;
  CHECK(rig.stage("; exit 1").error().code == Errc::kInvalid);
  REQUIRE(rig.files().make_directory().ok());
  const auto supervisor = rig.files().lock_trial();
  CHECK(rig.stage("new").error().code == Errc::kUnavailable);
  CHECK(rig.versions(".next") == "- -");
  CHECK_FALSE(rig.files().record().change);
}

}  // namespace
}  // namespace es::client::bundles
