#pragma once
// Chooses the programs of a bundle for a node, and compares them with those that it has.

#include <compare>
#include <optional>
#include <string>
#include <string_view>

#include "services/shared/bundle/manifest.h"

namespace es::upgrade {

// A program may be held in memory. This must fit a build with debug information.
#ifdef __SANITIZE_ADDRESS__
constexpr size_t kMaxProgramBytes = 1 << 30;  // the sanitizers' tables alone have 360 MB
#else
constexpr size_t kMaxProgramBytes = 256 << 20;
#endif

// Returns the time of the commit that an edgeswarm executable was built from; nothing for any other
// bytes.
std::optional<WallTime> commit_time_of(std::string_view program);

// Returns the version of an edgeswarm executable; empty if it does not state one.
std::string version_of_program(std::string_view program);

// Compares a build with the executable `program`. A repair of an old release may be committed after
// a new release, so the times decide only if the versions are equal, or if one is unknown.
std::weak_ordering compare_builds(std::string_view version, std::optional<WallTime> commit_time,
                                  std::string_view program);

// Returns the feature level of an edgeswarm executable; nothing if it does not state one.
std::optional<uint32_t> feature_level_of_program(std::string_view program);

// Returns the part of this kind that suits the node best; null if none runs natively on it.
const bundle::Part* best_part(const bundle::Manifest& manifest, bundle::PartKind kind,
                              const Platform& node);

// Both point into the manifest; null: it has none.
struct Programs {
  const bundle::Part* edgeswarm = nullptr;
  const bundle::Part* crun = nullptr;
};

// Errors: kInvalid if the bundle has edgeswarm only for other processors; the caller puts the name
// of the bundle before the message.
Result<Programs> programs_for(const bundle::Manifest& manifest, const Platform& node);

// Returns true if the bundle has edgeswarm or a system; the second, if it has nothing else.
bool has_upgrade(const bundle::Manifest& manifest);
bool has_only_upgrade(const bundle::Header& header);

// Checks that the bundle has edgeswarm or a system, and neither images nor stacks. Errors: kInvalid,
// as above.
Status check_is_upgrade(const bundle::Manifest& manifest);

enum class ProgramAge { kOlder, kSame, kNewer };
// Compares `programs` with the edgeswarm at the path `installed`, and its crun. Another build of the
// same commit is newer. An older program must not be installed, because it may be unable to read
// the store. Pre: `programs` has an edgeswarm.
ProgramAge compare_programs(const Programs& programs, const std::string& installed);

}  // namespace es::upgrade
