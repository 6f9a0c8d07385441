// Who may do what to an object, as its descriptor keeps it, and what a statement needs. PostgreSQL documentation,
// section 5.7. Plain data.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "orrery/base/ids.h"

namespace orrery::sql {

// OID of a role, which lives as long as the role does: names change.
using RoleId = uint32_t;
inline constexpr RoleId kEverybody = 0;  // PUBLIC, as a grantee

// Bits of a set of privileges, as PostgreSQL numbers them (AclMode).
using Privileges = uint32_t;
namespace privilege {
inline constexpr Privileges kInsert = 1 << 0;
inline constexpr Privileges kSelect = 1 << 1;
inline constexpr Privileges kUpdate = 1 << 2;
inline constexpr Privileges kDelete = 1 << 3;
inline constexpr Privileges kTruncate = 1 << 4;
inline constexpr Privileges kReferences = 1 << 5;
inline constexpr Privileges kTrigger = 1 << 6;
inline constexpr Privileges kExecute = 1 << 7;
inline constexpr Privileges kUsage = 1 << 8;
inline constexpr Privileges kCreate = 1 << 9;
inline constexpr Privileges kTemporary = 1 << 10;
inline constexpr Privileges kConnect = 1 << 11;
inline constexpr Privileges kMaintain = 1 << 14;  // from cluster version 26 on
}  // namespace privilege

// What one role has given another.
struct Grant {
  RoleId grantee = kEverybody;
  RoleId grantor = 0;
  Privileges privileges = 0;
  Privileges grantable = 0;  // WITH GRANT OPTION: a part of `privileges`
  friend bool operator==(const Grant&, const Grant&) = default;
  template <class V>
  void Visit(V& v) {
    v(1, grantee);
    v(2, grantor);
    v(3, privileges);
    v(4, grantable);
  }
};
// Absent: nobody has changed them, and PostgreSQL's defaults for the kind of object are in force. Grants of an object
// whose privileges were all taken away are there, and empty.
struct Grants {
  std::vector<Grant> list;
  template <class V>
  void Visit(V& v) {
    v(1, list);
  }
};

enum class PolicyCommand : uint8_t { kAll = 0, kSelect = 1, kInsert = 2, kUpdate = 3, kDelete = 4 };
// CREATE POLICY.
struct PolicyDescriptor {
  DescriptorId id;
  std::string name;
  PolicyCommand command = PolicyCommand::kAll;
  bool restrictive = false;
  std::vector<RoleId> roles;  // empty: PUBLIC
  std::string using_sql;      // over the table's columns; empty: none
  std::string with_check_sql;
  template <class V>
  void Visit(V& v) {
    v(1, id);
    v(2, name);
    v(3, command);
    v(4, restrictive);
    v(5, roles);
    v(6, using_sql);
    v(7, with_check_sql);
  }
};

// What a statement needs, found when it is bound. A session holds its acting role against the list before every
// execution, so that a cached plan gives nobody another's rights.
struct RequiredPrivilege {
  enum class Kind : uint8_t { kRelation, kSchema, kDatabase };
  Kind kind = Kind::kRelation;
  DescriptorId object;
  Privileges needed = 0;          // all of them; of the whole relation, or else of each of `columns`
  std::vector<uint32_t> columns;  // ids; empty: only the whole relation's will do
  bool any_column = false;        // no column in particular: SELECT count(*) needs the privilege on one at least
  bool as_owner = false;          // instead of `needed`: the relation is the acting role's own
  RoleId acting = 0;              // who acts in the place of the session's role: the owner of a view. 0: nobody
  friend bool operator==(const RequiredPrivilege&, const RequiredPrivilege&) = default;
};

}  // namespace orrery::sql
