#pragma once
// A store in its own directory, with a loop that runs its callbacks on the test's thread.

#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <string>

#include "core/ports/store.h"
#include "platform/linux/store/sqlite_store.h"
#include "tests/unit/linux_store/samples.h"

namespace es::store {

class TempDir {
 public:
  TempDir();
  ~TempDir();
  TempDir(const TempDir&) = delete;
  TempDir& operator=(const TempDir&) = delete;
  const std::string& path() const { return path_; }

 private:
  std::string path_;
};

class Loop {
 public:
  std::function<void(std::function<void()>)> poster();
  // Runs posted functions until the condition holds. Fails the test after a minute.
  void run_until(const std::function<bool()>& condition);

 private:
  std::mutex mutex_;
  std::condition_variable posted_;
  std::deque<std::function<void()>> functions_;
};

struct OpenStore {
  explicit OpenStore(const std::string& dir,
                     StoreOptions options = {});  // fails the test if load() fails
  Status write(ports::Batch batch);               // waits for the result
  void reopen();
  SqliteStore* operator->() { return store.get(); }

  StoreOptions options;
  Loop loop;
  std::unique_ptr<SqliteStore> store;
  ports::Loaded loaded;
};

// Opens, loads and closes the store.
Result<ports::Loaded> try_load(const std::string& dir, StoreOptions options = {});

std::string read_all(const std::string& path);
void write_all(const std::string& path, const std::string& bytes);

}  // namespace es::store
