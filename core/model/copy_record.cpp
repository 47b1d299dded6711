#include "core/model/copy_record.h"

#include <algorithm>

#include "core/base/hash.h"

namespace es {

uint64_t image_hash(std::string_view reference) {
  Hash64 hash;
  hash.add(reference);
  return record_number(hash.value());
}

CopyRecord opened_by(CopyRecord record, const CopyUser& user, uint64_t entropy) {
  Lineage& lineage = record.lineage;
  if (lineage.data != 0 && !lineage.is_opened) {
    lineage.generations.insert(lineage.generations.begin(), record_number(entropy));
    lineage.generations.resize(std::min(lineage.generations.size(), kMaxGenerations));
    lineage.is_opened = true;
    lineage.stamp = 0;
  }
  const auto known = std::ranges::find(record.users, user.claim, &CopyUser::claim);
  if (known != record.users.end())
    known->image = user.image;
  else if (!user.claim.service.empty() && record.users.size() < kMaxCopyUsers)
    record.users.push_back(user);
  return record;
}

CopyRecord completed_by(CopyRecord record, const CopyRecord& from_leader) {
  if (from_leader.mirror) record.mirror = from_leader.mirror;
  if (record.lineage.data != 0) return record;
  record.lineage = from_leader.lineage;
  for (const CopyUser& user : from_leader.users) {
    if (record.users.size() < kMaxCopyUsers &&
        std::ranges::count(record.users, user.claim, &CopyUser::claim) == 0)
      record.users.push_back(user);
  }
  return record;
}

}  // namespace es
