#include "services/client/progress/admission.h"

#include "platform/linux/os/cancellation.h"
#include "services/client/console/document.h"
#include "services/client/progress/wait.h"

namespace es::client {

Result<schema::Admission> await_admission(EngineClient& board, Duration timeout) {
  for (const Instant end = os::steady_now() + timeout;; sleep_for(milliseconds(200))) {
    ES_TRY(auto admission, read_as<schema::Admission>(board.get("/edgeswarm/v1/admission")));
    const bool is_decided = admission.is_admitted || admission.is_fenced || admission.node.empty();
    if (is_decided || os::steady_now() >= end) return admission;
  }
}

}  // namespace es::client
