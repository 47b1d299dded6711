// Request bodies: a text becomes a specification, then a document, then the same specification
// again. If the leader accepts a specification, it can also read it from its log.

#include "core/base/base64.h"
#include "core/model/placeholders.h"
#include "core/orchestrator/commands/command.h"
#include "core/orchestrator/commands/validate.h"
#include "core/wire/codec.h"
#include "services/daemon/api/documents/documents.h"
#include "services/shared/specs/service_spec.h"
#include "tests/fuzz/input.h"

namespace {

using namespace es;

template <class Spec, class Read, class Write>
void round_trip(const json::Json& body, Read read, Write write) {
  const Result<Spec> spec = read(body);
  if (!spec.ok()) {
    ES_ASSERT(!spec.error().message.empty());
    return;
  }
  const auto printed = json::parse(json::print(write(*spec)));
  ES_ASSERT(printed.ok());
  const Result<Spec> again = read(*printed);
  ES_ASSERT(again.ok() && *again == *spec);
  if (!orchestrator::validate(*spec).ok()) return;
  const auto decoded = wire::decode<Spec>(wire::encode(*spec));
  ES_ASSERT(decoded.ok() && *decoded == *spec);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  fuzz::Input input(data, size);
  const uint8_t kind = input.byte();
  // The content of a secret or config
  if (const auto bytes = from_base64(input.view())) ES_ASSERT(from_base64(base64(*bytes)) == bytes);
  static_cast<void>(check_template(input.view()).ok());
  const auto body = json::parse(input.view());
  if (!body.ok()) return 0;
  const auto again = json::parse(json::print(*body));
  ES_ASSERT(again.ok() && json::print(*again) == json::print(*body));
  if (kind % 3 == 0) {
    const auto read = [](const json::Json& document) {
      json::UnknownNames unknown;
      return specs::read_service_spec(document, unknown);
    };
    round_trip<ServiceSpec>(*body, read, [](const ServiceSpec& spec) {
      Service service;
      service.spec = spec;
      return daemon::api::service_document(service)["Spec"];
    });
  } else if (kind % 3 == 1) {
    round_trip<NodeSpec>(*body, daemon::api::read_node_spec, [](const NodeSpec& spec) {
      Node node;
      node.spec = spec;
      return daemon::api::node_document(node, {})["Spec"];
    });
  } else {
    round_trip<ClusterSpec>(*body, daemon::api::read_cluster_spec,
                            daemon::api::cluster_spec_document);
  }
  return 0;
}
