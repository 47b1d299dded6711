#include "tests/unit/linux_store/power_disk.h"

#include <algorithm>

namespace es::store {

namespace {

constexpr uint64_t kSectorBytes = 512;

bool fails(int& countdown) { return countdown > 0 && --countdown == 0; }

void overwrite(std::string& bytes, size_t offset, std::string_view with) {
  if (bytes.size() < offset + with.size()) bytes.resize(offset + with.size());
  bytes.replace(offset, with.size(), with);
}

void change(std::string& bytes, const Operation& operation) {
  if (operation.kind == Operation::Kind::kTruncate)
    bytes.resize(operation.offset);
  else
    overwrite(bytes, operation.offset, operation.bytes);
}

std::string garbage(size_t length, Prng& prng) {
  std::string bytes(length, '\0');
  for (size_t at = 0; at < length; at += 8) {
    const uint64_t word = prng.next();
    std::copy_n(reinterpret_cast<const char*>(&word), 8, bytes.data() + at);
  }
  return bytes;
}

void tear(std::string& bytes, const Operation& write, Cut how, Prng& prng) {
  const uint64_t end = write.offset + write.bytes.size();
  for (uint64_t from = write.offset; from < end;) {
    const uint64_t to = std::min(end, round_up(from + 1, kSectorBytes));
    if (prng.chance(2, 3))
      overwrite(bytes, from, std::string_view(write.bytes).substr(from - write.offset, to - from));
    from = to;
  }
  if (how.kind != Cut::kGarbage) return;
  for (uint64_t at = write.offset - write.offset % how.unit_bytes; at < end; at += how.unit_bytes) {
    if (prng.chance(1, 2)) overwrite(bytes, at, garbage(how.unit_bytes, prng));
  }
}

// A file during a power cut: the synced content, and what may or may not be on the medium.
struct Medium {
  bool is_named = false;  // on the medium
  bool is_removed = false;
  std::string bytes = {};
  std::vector<const Operation*> pending = {};

  // The file keeps its size, but the other writes are forgotten.
  void fail_sync(uint64_t surviving_writes) {
    for (size_t i = 0; i < pending.size(); ++i) {
      const Operation& operation = *pending[i];
      if (i < surviving_writes || operation.kind == Operation::Kind::kTruncate)
        change(bytes, operation);
      else
        bytes.resize(std::max<size_t>(bytes.size(), operation.offset + operation.bytes.size()));
    }
    pending.clear();
  }

  // Returns false if the file is not there afterwards.
  bool lose_power(Cut how, Prng& prng) {
    const auto survives = [&] {
      return how.kind == Cut::kKeepAll || (how.kind != Cut::kLoseAll && prng.chance(1, 2));
    };
    if ((!is_named && !survives()) || (is_removed && survives())) return false;
    for (const Operation* operation : pending) {
      if (how.kind >= Cut::kTorn && operation->kind == Operation::Kind::kWrite)
        tear(bytes, *operation, how, prng);
      else if (survives())
        change(bytes, *operation);
    }
    return true;
  }
};

}  // namespace

Outage Trace::cut(size_t upto, Cut how, Prng& prng) const {
  Outage outage{{}, start.begun, start.acknowledged};
  std::map<std::string, Medium> media;
  for (const auto& [name, bytes] : start.files) media[name] = {true, false, bytes};
  for (size_t i = 0; i < upto; ++i) {
    const Operation& operation = operations[i];
    switch (operation.kind) {
      case Operation::Kind::kWrite:
      case Operation::Kind::kTruncate:
        if (media[operation.name].is_removed) media[operation.name] = {};
        media[operation.name].pending.push_back(&operation);
        break;
      case Operation::Kind::kRemove:
        media[operation.name].is_removed = true;
        break;
      case Operation::Kind::kSync: {
        Medium& medium = media[operation.name];
        for (const Operation* pending : medium.pending) change(medium.bytes, *pending);
        medium.pending.clear();
        break;
      }
      case Operation::Kind::kFailedSync:
        media[operation.name].fail_sync(operation.offset);
        break;
      case Operation::Kind::kSyncDirectory:
        std::erase_if(media, [](const auto& named) { return named.second.is_removed; });
        for (auto& [name, medium] : media) medium.is_named = true;
        break;
      case Operation::Kind::kBegin:
        outage.begun = operation.offset;
        break;
      case Operation::Kind::kAcknowledged:
        outage.acknowledged = operation.offset;
        break;
    }
  }
  for (auto& [name, medium] : media) {
    if (medium.lose_power(how, prng)) outage.files[name] = std::move(medium.bytes);
  }
  return outage;
}

PowerDisk::PowerDisk(const Trace& before, size_t upto) : trace(before) {
  Prng unused(0);
  files = before.cut(upto, {Cut::kKeepAll}, unused).files;
  trace.operations.resize(upto);
}

uint64_t PowerDisk::used_bytes() const {
  uint64_t sum = 0;
  for (const auto& [name, bytes] : files) sum += bytes.size();
  return sum;
}

Result<uint64_t> PowerDisk::size(const std::string& name) {
  if (!files.contains(name)) return not_found(name + " is gone");
  return uint64_t{files.at(name).size()};
}

Result<std::string> PowerDisk::read(const std::string& name, uint64_t offset, size_t length) {
  for (const auto& [file, at] : unreadable) {
    if (fail_reads == 0 || file != name || at < offset || at >= offset + length) continue;
    if (fail_reads > 0) --fail_reads;
    return Error{Errc::kIo, "the data disk fails"};
  }
  const std::string& bytes = files.at(name);
  return offset < bytes.size() ? bytes.substr(offset, length) : std::string();
}

uint64_t PowerDisk::free_bytes() {
  return capacity_bytes == 0 ? UINT64_MAX : capacity_bytes - std::min(capacity_bytes, used_bytes());
}

void PowerDisk::drop_cache(const std::string& name) {
  if (only_cached_.erase(name) == 0 || !files.contains(name)) return;
  Prng unused(0);
  files[name] = trace.cut(trace.operations.size(), {Cut::kKeepAll}, unused).files.at(name);
}

Status PowerDisk::probe() {
  for (const auto& [name, bytes] : files) drop_cache(name);
  return fail_probe ? Status(Error{Errc::kIo, "the data disk fails"}) : Status();
}

Status PowerDisk::perform(Operation operation) {
  change(files[operation.name], operation);
  trace.operations.push_back(std::move(operation));
  return {};
}

Status PowerDisk::truncate(const std::string& name, uint64_t size_bytes) {
  return perform({Operation::Kind::kTruncate, name, size_bytes});
}

Status PowerDisk::do_write(const std::string& name, uint64_t offset, std::string_view bytes) {
  if (fails(fail_write)) return Error{Errc::kIo, "the data disk fails"};
  const uint64_t before = size(name).value_or(0);
  const uint64_t growth = std::max(offset + bytes.size(), before) - before;
  if (capacity_bytes != 0 && growth > 0 && used_bytes() + growth > capacity_bytes)
    return Error{Errc::kIo, "the data disk is full"};
  return perform({Operation::Kind::kWrite, name, offset, std::string(bytes)});
}

Status PowerDisk::do_sync(const std::string& name) {
  if (fails(fail_sync)) {
    if (name != ".") {
      trace.operations.push_back({Operation::Kind::kFailedSync, name, surviving_writes});
      only_cached_.insert(name);
    }
    return Error{Errc::kIo, "the data disk fails"};
  }
  if (name == never_synced) return {};
  trace.operations.push_back(
      {name == "." ? Operation::Kind::kSyncDirectory : Operation::Kind::kSync, name});
  return {};
}

Status PowerDisk::do_remove(const std::string& name) {
  files.erase(name);
  trace.operations.push_back({Operation::Kind::kRemove, name});
  return {};
}

}  // namespace es::store
