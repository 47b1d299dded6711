#include <algorithm>

#include "services/cli/args/common_flags.h"
#include "services/cli/args/image_name.h"
#include "services/cli/client/document.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/commands/all.h"
#include "services/cli/format/human.h"
#include "services/cli/format/listing.h"
#include "services/json/json.h"

namespace es::cli {

namespace {

std::vector<ImageName> names_of(const Json& image) {
  std::vector<ImageName> names;
  for (const Json& tag : value_at(image, "/RepoTags"))
    names.push_back(split_image_name(text_of(tag)));
  if (names.empty()) names.push_back({"<none>", "<none>"});
  return names;
}

}  // namespace

Result<int> image_ls(Call& call) {
  ListOptions options;
  std::vector<std::string> references;
  Syntax syntax(call,
                {"image ls", "image ls busybox", "image ls --format '{{.Repository}}:{{.Tag}}'"});
  options.declare(syntax);
  syntax.flag(options.no_trunc, "no-trunc", "Do not shorten IDs");
  syntax.arguments(references, 0, 1);
  if (const auto code = syntax.parse()) return *code;
  if (!references.empty()) options.filters.push_back("reference=" + references.front());

  EngineClient engine(call.endpoint);
  Listing listing;
  listing.columns = {{"Repository", "REPOSITORY", true, 16, false, true},
                     {"Tag", "TAG", true, 8},
                     {"ID", "IMAGE ID"},
                     {"CreatedSince", "CREATED"},
                     {"Size", "SIZE"}};
  std::string ids;
  const std::string target =
      "/images/json" + query({{"filters", filters_document(options.filters)}});
  ES_CHECK(engine.for_each(target, [&](const Json& image) -> Status {
    const std::string id =
        options.no_trunc ? text_at(image, "/Id") : short_id(text_at(image, "/Id"));
    const WallTime created{seconds(std::max<int64_t>(number_at(image, "/Created"), 0)).ns};
    const std::string since =
        created == WallTime{} ? "N/A" : human_duration(call.console.now() - created) + " ago";
    ids += id + "\n";
    for (ImageName& name : names_of(image)) {
      listing.rows.push_back({std::move(name.repository), std::move(name.tag), id, since,
                              human_size(static_cast<uint64_t>(number_at(image, "/Size")))});
    }
    return {};
  }));
  if (options.quiet)
    call.console.out(ids);
  else
    ES_CHECK(listing.print(call.console, options.format));
  return kExitSuccess;
}

}  // namespace es::cli
