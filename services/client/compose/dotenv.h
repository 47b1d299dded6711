#pragma once
// Parses `.env`, and the files of env_file and label_file, as Compose does (Compose specification,
// "Env_file format"): with "export", quotes, comments at the end of a line, and variables.

#include <string>
#include <string_view>
#include <vector>

#include "services/client/compose/interpolation.h"

namespace es::client::compose {

// Adds the variables of `text`, an os::plain_text(), to `parsed`. References are looked up in `outer`,
// and then in `parsed`; a name without a value is copied from `outer`. `file` is the name in messages.
// Errors: kInvalid, for each line that it cannot read, because a default would replace its value.
Status parse_dotenv(std::string_view text, const std::string& file, const Variables& outer,
                    Variables& parsed, std::vector<std::string>& warnings);

}  // namespace es::client::compose
