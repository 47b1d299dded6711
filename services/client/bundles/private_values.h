#pragma once
// PrivateValues: finds the places where a stack has a value from `.env`, from an env_file or from the
// command's environment. Most passwords are kept there, and anybody can read what is not sealed.

#include <string>
#include <vector>

#include "services/client/compose/stack.h"
#include "services/client/stack/project_path.h"

namespace es::client::bundles {

constexpr const char* kPublicValuesFlag = "--public-env";

class PrivateValues {
 public:
  // `project` must not be planned yet, and outlives this object. `env_files`: those of --env-file.
  explicit PrivateValues(const compose::Project& project);

  // Checks the planned stack. A value that only chooses an image, a port or a path is public.
  // `builds`: the bundle has the images of the key `build`. Errors: kInvalid, which names the place,
  // but never the value.
  Status check_public(const ProjectStack& planned, bool builds) const;

 private:
  // Returns the name of a file of variables in a bind source, such as "./app/.env"; empty if there
  // is none.
  std::string find_file(const BoundPath& source) const;
  const compose::Value* find_in_service(const compose::Value& service, bool builds) const;
  const compose::Value* find_in_definitions(const Stack& stack) const;
  bool is_passed_on(const compose::Value& list, const compose::Value& entry) const;
  std::string read_listed_file(const compose::Value& entry) const;

  const compose::Project& project_;
  const compose::Value document_;      // a copy, because planning rewrites that of the project
  std::vector<std::string> contents_;  // of the files of variables
};

}  // namespace es::client::bundles
