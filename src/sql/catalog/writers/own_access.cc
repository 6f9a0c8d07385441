// Roles and rights as a transaction sees and changes them. The row of AccessDescriptor is locked by the first change,
// so changes come one after the other; readers do not wait for the lock.
#include <algorithm>
#include <utility>

#include "orrery/base/wire.h"
#include "sql/catalog/catalog_txn.h"

namespace orrery::sql {

AccessPtr CatalogTxnBase::OwnAccess() const {
  for (auto change = changes_.rbegin(); change != changes_.rend(); ++change)
    if (change->access) return change->access;
  return nullptr;
}

StatusOr<AccessPtr> CatalogTxnBase::FindAccess(const runtime::Context& context) {
  if (AccessPtr own = OwnAccess()) return own;
  return catalog_.FindAccess(context);
}

StatusOr<AccessPtr> CatalogTxnBase::FindAccessForChange(const runtime::Context& context) {
  if (AccessPtr own = OwnAccess()) return own;
  if (!catalog_.has_access()) {
    return Status(Code::kFailedPrecondition, "55000",
                  "roles and privileges have to wait until every node runs this release")
        .WithHint("A node of an older release would let everybody do everything.");
  }
  AccessPtr found;
  RETURN_IF_ERROR(WaitForLocks(context, [&](const runtime::Context& limited) -> Status {
    ASSIGN_OR_RETURN(found, ReadAccess(nullptr, kv::LockStrength::kExclusive,
                                       [&](kv::Batch& batch) { return txn_->Run(limited, batch); }));
    return OkStatus();
  }));
  return found;
}

namespace {

// The records that differ between `before` and `after`: locks for them, and what is written.
template <class Records, class KeyOf>
void AddChanges(const Records& before, const Records& after, const KeyOf& key_of, kv::Batch& lock, kv::Batch& write) {
  const auto find = [](const Records& records, const auto& id) {
    const auto it = std::find_if(records.begin(), records.end(), [&](const auto& record) { return record.id == id; });
    return it == records.end() ? nullptr : &*it;
  };
  for (const auto& record : after) {
    const auto* const old = find(before, record.id);
    const std::string bytes = wire::Encode(record);
    if (old != nullptr && wire::Encode(*old) == bytes) continue;
    lock.Get(key_of(record.id), kv::LockStrength::kExclusive);
    write.Put(key_of(record.id), bytes);
  }
  for (const auto& record : before) {
    if (find(after, record.id) != nullptr) continue;
    lock.Get(key_of(record.id), kv::LockStrength::kExclusive);
    write.Delete(key_of(record.id));
  }
}

}  // namespace

Status CatalogTxnBase::PublishAccess(const runtime::Context& context, const Access& before, AccessDescriptor descriptor,
                                     std::vector<RoleDescriptor> roles, std::vector<TypeDescriptor> types) {
  descriptor.version = std::max(before.version(), descriptor.version) + 1;  // a restored one may be ahead
  auto after = std::make_shared<const Access>(std::move(descriptor), std::move(roles), std::move(types));
  // What was read under a lock is written with the commit: until then nobody meets it (transactions.md).
  kv::Batch lock;
  kv::Batch write;
  write.Put(AccessKey(), wire::Encode(after->descriptor()));
  AddChanges(before.roles(), after->roles(), RoleKey, lock, write);
  AddChanges(before.types(), after->types(), TypeKey, lock, write);
  if (!lock.requests.empty()) RETURN_IF_ERROR(txn_->Run(context, lock));
  RETURN_IF_ERROR(txn_->Run(context, write));
  KnowOwnTypes(before, *after);
  changes_.push_back({.before = nullptr, .after = nullptr, .access = std::move(after)});
  return OkStatus();
}

Status CatalogTxnBase::ChangeAccess(const runtime::Context& context,
                                    const std::function<void(AccessDescriptor&)>& change) {
  ASSIGN_OR_RETURN(const AccessPtr before, FindAccessForChange(context));
  AccessDescriptor after = before->descriptor();
  change(after);
  return PublishAccess(context, *before, std::move(after), before->roles(), before->types());
}

Status CatalogTxnImpl::SetAuthenticationRules(const runtime::Context& context, std::string_view rules) {
  ORRERY_ASSERT(txn_ != nullptr, "CatalogTxn: SetTxn before SetAuthenticationRules");
  return ChangeAccess(context, [&](AccessDescriptor& after) { after.authentication_rules = rules; });
}

}  // namespace orrery::sql
