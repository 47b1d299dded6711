#pragma once
// Handles POST /images/load.

#include <memory>

#include "services/api/call.h"
#include "services/http/handler.h"

namespace es::api {

std::unique_ptr<http::BodySink> upload_image(const CallPtr& call);

}  // namespace es::api
