// PastTypes: user-defined types as they were at the time of a transaction AS OF SYSTEM TIME. Not thread-safe.
#pragma once

#include <optional>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/kv/client/database.h"
#include "orrery/runtime/context.h"
#include "orrery/sql/catalog/access.h"

namespace orrery::sql {

class PastTypes {
 public:
  // `then` reads as of that time and must outlive this.
  explicit PastTypes(kv::Txn& then) : then_(then) {}

  // The roles, schemas and privileges of `present` with the types of the past. Input and output of the types that
  // differ go through SessionInfo::TypeAsChanged from then on.
  StatusOr<AccessPtr> Find(const runtime::Context& context, AccessPtr present);

 private:
  Status Read(const runtime::Context& context, DescriptorId database);

  kv::Txn& then_;
  std::optional<std::vector<TypeDescriptor>> types_;  // absent: not read yet
  AccessPtr present_;                                 // that `combined_` was built from
  AccessPtr combined_;
};

}  // namespace orrery::sql
