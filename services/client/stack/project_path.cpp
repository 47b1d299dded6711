#include "services/client/stack/project_path.h"

#include "core/base/base64.h"

namespace es::client {

layers::FileList ProjectPath::file_list() const {
  return layers::parse_file_list(from_base64(files).value_or("")).value_or({});
}

}  // namespace es::client
