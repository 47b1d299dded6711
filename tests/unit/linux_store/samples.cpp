#include "tests/unit/linux_store/samples.h"

#include <algorithm>
#include <map>

namespace es::store {

namespace {

std::string random_bytes(Prng& prng, uint64_t length) {
  std::string bytes(length, '\0');
  for (char& byte : bytes) byte = static_cast<char>(prng.next());
  return bytes;
}

std::vector<ports::Batch> sample_batches(size_t last_bytes) {
  std::vector<ports::Batch> batches{entries(1, 60, 1, 300), {}};
  for (int i = 0; i < 20; ++i)
    batches[0].records["task/" + std::to_string(i)] = std::string(150, 'f');
  batches[0].hard_state = {4, 2};
  batches[1].snapshot = ports::StoredSnapshot{30, 1, "managers", std::string(3000, 's')};
  batches[1].compact_to = 20;
  for (uint64_t index = 61; index <= 70; ++index)
    batches.push_back(entries(index, index, 4, index < 66 ? 300 : last_bytes));
  return batches;
}

}  // namespace

const crypto::Aead& key(int number) {
  static std::map<int, crypto::Aead> keys;
  auto found = keys.find(number);
  if (found == keys.end()) {
    auto aead = crypto::Aead::make(crypto::Cipher::kChaCha20Poly1305,
                                   std::string(32, static_cast<char>(number)));
    found = keys.emplace(number, std::move(aead).value()).first;
  }
  return found->second;
}

ports::Batch entries(uint64_t first, uint64_t last, uint64_t term, size_t bytes) {
  ports::Batch batch;
  for (uint64_t index = first; index <= last; ++index) {
    std::string data = "entry " + std::to_string(index) + " of term " + std::to_string(term);
    data.resize(bytes, '.');
    batch.entries.push_back({index, term, 0, std::move(data)});
  }
  return batch;
}

ports::Batch random_batch(const ports::Loaded& model, Prng& prng) {
  ports::Batch batch;
  const uint64_t choice = prng.below(16);
  uint64_t last = last_index(model);
  const uint64_t term = std::max<uint64_t>(1, model.hard_state.term) + (choice == 0 ? 1 : 0);
  if (choice == 0) batch.hard_state = {term, 1 + prng.below(3)};
  if (choice == 1 && model.entries.size() > 4) batch.truncate_from = last - prng.below(3);
  if (batch.truncate_from) last = *batch.truncate_from - 1;
  if (choice == 2 && model.entries.size() > 10) {
    batch.snapshot = ports::StoredSnapshot{
        last - 3, term, "conf", random_bytes(prng, prng.below(prng.chance(1, 4) ? 150'000 : 5000))};
    batch.compact_to = last - 5;
  }
  if (choice == 3) {
    last += 100;
    batch.snapshot = ports::StoredSnapshot{last, term, "installed", random_bytes(prng, 1000)};
  }
  for (uint64_t count = prng.chance(1, 6) ? prng.below(12) : 1 + prng.below(2); count > 0;
       --count) {
    batch.entries.push_back({++last, term, 0, random_bytes(prng, 40 + prng.below(600))});
  }
  if (choice > 10) batch.records["task/" + std::to_string(prng.below(8))] = random_bytes(prng, 200);
  if (choice == 15) batch.records["task/" + std::to_string(prng.below(8))] = std::nullopt;
  return batch;
}

void apply_to(ports::Loaded& model, const ports::Batch& batch) {
  auto& log = model.entries;
  const auto first_above = [&](uint64_t index) {
    return std::find_if(log.begin(), log.end(),
                        [&](const auto& entry) { return entry.index > index; });
  };
  if (batch.snapshot) model.snapshot = batch.snapshot;
  if (batch.truncate_from) log.erase(first_above(*batch.truncate_from - 1), log.end());
  log.insert(log.end(), batch.entries.begin(), batch.entries.end());
  if (batch.snapshot) log.erase(log.begin(), first_above(batch.snapshot->index));
  if (batch.hard_state) {
    model.hard_state = *batch.hard_state;
    model.lost.reset();
  }
  for (const auto& [name, value] : batch.records) {
    if (value)
      model.records[name] = *value;
    else
      model.records.erase(name);
  }
}

bool same(const ports::Loaded& a, const ports::Loaded& b) {
  return a.hard_state == b.hard_state && a.snapshot == b.snapshot && a.entries == b.entries &&
         a.records == b.records && a.lost == b.lost;
}

uint64_t last_index(const ports::Loaded& model) {
  if (!model.entries.empty()) return model.entries.back().index;
  return model.snapshot ? model.snapshot->index : 0;
}

Result<std::unique_ptr<EdgeDb>> open_on(Disk& disk, ports::Loaded& loaded,
                                        const Geometry& geometry) {
  ES_TRY(auto edge, EdgeDb::open(disk, key(1), geometry, loaded));
  ES_CHECK(edge->make_writable());
  return edge;
}

Sample crashed_sample(size_t last_bytes) {
  PowerDisk disk;
  Sample sample;
  const auto store = open_on(disk, sample.content).value();
  for (const ports::Batch& batch : sample_batches(last_bytes)) {
    if (last_index(sample.content) == 65) ES_ASSERT(store->checkpoint().ok());
    ES_ASSERT(store->commit({&batch}).ok());
    apply_to(sample.content, batch);
  }
  sample.files = disk.files;
  return sample;
}

bool reports_loss(const ports::Loaded& found, const ports::Loaded& was) {
  const ports::StoredEntry& last = was.entries.back();
  if (found.lost != ports::LostEntries{last.index, last.term}) return false;
  if (found.hard_state != was.hard_state || found.records != was.records) return false;
  if (!found.snapshot) return found.entries.empty();
  return found.snapshot == was.snapshot && found.entries.size() < was.entries.size() &&
         std::equal(found.entries.begin(), found.entries.end(), was.entries.begin());
}

}  // namespace es::store
