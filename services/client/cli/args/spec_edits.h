#pragma once
// SpecEdits: the changes that the flags of a command line make to a service's specification.

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "services/client/cli/args/syntax.h"
#include "services/client/spec/flag.h"

namespace es::client::cli {

class SpecEdits {
 public:
  SpecEdits();
  ~SpecEdits();
  SpecEdits(const SpecEdits&) = delete;
  SpecEdits& operator=(const SpecEdits&) = delete;

  // Declare the flags of `service create` and `service update`; this object must outlive `syntax`.
  // While the command line is parsed, each value is applied to an empty specification. This reports
  // an invalid value with the name of its flag, before any request to the daemon.
  void declare_create(Syntax& syntax);
  void declare_update(Syntax& syntax);

  bool empty() const { return edits_.empty(); }
  // Returns the flag that set the value at `pointer` (RFC 6901) in the specification, or "" if none
  // did.
  std::string flag_of(const std::string& pointer) const;
  // Returns an empty specification with the edits applied.
  const Json& initial_spec() const { return *scratch_; }
  // Returns the values of a flag such as "--network-rm", to look them up and replace them.
  std::vector<std::string*> values_of(std::string_view flag);
  // Applies the edits in the order of the tables, so removals come before additions. Errors:
  // kInvalid (an edit is not possible for this specification), kIo.
  Status apply(Json& spec) const;

 private:
  void declare(Syntax& syntax, const SpecFlag& flag);
  void declare_common(Syntax& syntax, bool is_update);

  struct Edit {
    std::string flag;  // "--env"
    ApplyToSpec apply;
    std::string text;
  };
  std::vector<Edit> edits_;
  std::unique_ptr<Json> scratch_;
};

}  // namespace es::client::cli
