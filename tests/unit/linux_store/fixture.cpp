#include "tests/unit/linux_store/fixture.h"

#include <doctest.h>
#include <unistd.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <iterator>

namespace es::store {

TempDir::TempDir() {
  std::string name = (std::filesystem::temp_directory_path() / "es-store-XXXXXX").string();
  REQUIRE(mkdtemp(name.data()) != nullptr);
  path_ = name;
}

TempDir::~TempDir() {
  std::error_code ignored;
  std::filesystem::remove_all(path_, ignored);
}

std::function<void(std::function<void()>)> Loop::poster() {
  return [this](std::function<void()> function) {
    {
      const std::lock_guard lock(mutex_);
      functions_.push_back(std::move(function));
    }
    posted_.notify_one();
  };
}

void Loop::run_until(const std::function<bool()>& condition) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(1);
  while (!condition()) {
    std::unique_lock lock(mutex_);
    REQUIRE(posted_.wait_until(lock, deadline, [this] { return !functions_.empty(); }));
    const std::function<void()> function = std::move(functions_.front());
    functions_.pop_front();
    lock.unlock();
    function();
  }
}

OpenStore::OpenStore(const std::string& dir, StoreOptions given) : options(std::move(given)) {
  options.dir = dir;
  options.aead = &key(1);
  options.post = loop.poster();
  reopen();
}

void OpenStore::reopen() {
  store.reset();
  store = std::make_unique<SqliteStore>(options);
  auto result = store->load();
  if (!result.ok()) FAIL(result.error().message);
  loaded = std::move(result).value();
}

Status OpenStore::write(ports::Batch batch) {
  std::optional<Status> result;
  store->write(std::move(batch), [&](Status status) { result = std::move(status); });
  loop.run_until([&] { return result.has_value(); });
  return *result;
}

Result<ports::Loaded> try_load(const std::string& dir, StoreOptions options) {
  Loop loop;
  options.dir = dir;
  options.aead = &key(1);
  options.post = loop.poster();
  SqliteStore store(options);
  return store.load();
}

std::string read_all(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), {}};
}

void write_all(const std::string& path, const std::string& bytes) {
  std::ofstream(path, std::ios::binary | std::ios::trunc) << bytes;
}

}  // namespace es::store
