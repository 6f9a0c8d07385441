// Types that users make, for all who hold a type's OID and no context: FindType looks here behind its table. The
// catalog hands in what it reads, and what a transaction makes; names are looked up in the catalog alone.
//
// One registry a process, so several nodes of a simulation share it: OIDs are never given twice in a cluster, and a
// type that is made anew replaces what another cluster had under its OID. Thread-safe; readers take no mutex.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/types/range_types.h"
#include "orrery/sql/types/type.h"

namespace orrery::sql {

// Immutable but for `is_changing`.
struct UserType {
  struct Label {
    int64_t order = 0;  // the value in a Datum
    std::string name;
    bool is_new = false;  // its transaction has not committed yet
  };
  struct Field {
    std::string name;
    Type type;
    bool dropped = false;
  };

  TypeInfo info;   // views of the names below
  TypeInfo array;  // of its array type
  std::string name;
  std::string sql_name;  // quoted where it must be, with the schema where that is not public
  std::string schema;
  std::string array_name;
  std::string array_sql_name;
  uint64_t version = 0;
  bool is_own = false;           // of a transaction that has made the type and not committed yet
  Oid relation = oid::kInvalid;  // the table or view whose row type this is
  // Some transaction of this node has changed it: sessions are asked for their own version
  // (SessionInfo::TypeAsChanged).
  mutable std::atomic<bool> is_changing{false};
  Type base;                      // a domain's, below all domains; else itself
  Oid below = oid::kInvalid;      // a domain's, which may be another domain
  Oid form = oid::kInvalid;       // RepresentedAs
  std::vector<Label> labels;      // of an enum, in their order
  std::vector<uint32_t> by_name;  // their positions, for FindLabel
  std::vector<Field> fields;      // of a composite type
  RangeType range = {};           // of a range or multirange type

  void SetLabels(std::vector<Label> in_order);
  const Label* FindLabel(std::string_view label) const;  // null if there is none
  const Label* FindLabel(int64_t order) const;
};
using UserTypePtr = std::shared_ptr<const UserType>;

// The composite types as one transaction has changed them. FindUserType prefers those of the running task (TaskState).
class OwnTypes {
 public:
  virtual ~OwnTypes() = default;
  // Null if the transaction has no version of its own. Never waits.
  virtual const UserType* FindOwn(Oid oid) = 0;
};

// By its own OID or its array type's; null if there is none. As FindType's pointers: not for keeping.
const UserType* FindUserType(Oid oid);
// An enum below domains; null for other types.
const UserType* FindEnum(Oid oid);

// Replaces the version before. One that is older than what is known is passed over, unless it is_own.
void RegisterUserType(UserTypePtr type);
// Somebody has dropped it. It stays for a while: plans and rows that are on their way may have to do with it.
void ForgetUserType(Oid oid);

}  // namespace orrery::sql
