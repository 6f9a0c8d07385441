// While a RequestTypes exists, its task sees the transaction's uncommitted changes to composite types. Not thread-safe.
#pragma once

#include <map>
#include <utility>
#include <vector>

#include "orrery/base/task_state.h"
#include "orrery/sql/catalog/type_names.h"
#include "orrery/sql/types/user_types.h"
#include "sql/session/transaction.h"

namespace orrery::sql {

class RequestTypes final : public OwnTypes {
 public:
  explicit RequestTypes(const SessionTransaction& transaction)
      : transaction_(transaction), outer_(std::exchange(CurrentTask().own_types, this)) {}
  ~RequestTypes() override { CurrentTask().own_types = outer_; }
  RequestTypes(const RequestTypes&) = delete;
  RequestTypes& operator=(const RequestTypes&) = delete;

  const UserType* FindOwn(Oid oid) override {
    const AccessPtr access = transaction_.catalog ? transaction_.catalog->OwnAccess() : nullptr;
    const TypeDescriptor* const type = access ? access->FindType(DescriptorId(oid)) : nullptr;
    if (type == nullptr) return nullptr;
    if (std::exchange(access_, access) != access) current_.clear();
    const auto [at, is_new] = current_.try_emplace(oid);
    if (is_new) {
      const SchemaDescriptor* const schema = access->FindSchema(type->schema);
      UserTypePtr built = MakeUserType(*type, schema != nullptr ? schema->name : "pg_temp");
      at->second = built_.emplace_back(std::move(built)).get();
    }
    return at->second;
  }

 private:
  const SessionTransaction& transaction_;
  OwnTypes* const outer_;
  AccessPtr access_;
  std::map<Oid, const UserType*> current_;  // as of access_
  std::vector<UserTypePtr> built_;          // callers may still point to earlier versions
};

}  // namespace orrery::sql
