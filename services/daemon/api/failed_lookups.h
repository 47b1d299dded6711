#pragma once
// FailedLookups: the images for which a client has just asked in vain. Docker's clients then send the
// service without a digest, exactly as with --no-resolve-image, so only this tells the two apart.

#include <deque>
#include <string>

namespace es::daemon::api {

class FailedLookups {
 public:
  void add(std::string image) {
    forget(image);
    if (images_.size() == kMaxImages) images_.pop_front();
    images_.push_back(std::move(image));
  }

  // Returns true if the last lookup of the image has failed. Clients look up once for each service.
  bool forget(const std::string& image) { return std::erase(images_, image) > 0; }

 private:
  // A client sends its service at once, so this is more than the clients that can wait together.
  static constexpr size_t kMaxImages = 64;

  std::deque<std::string> images_;
};

}  // namespace es::daemon::api
