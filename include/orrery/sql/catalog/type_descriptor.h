// TypeDescriptor: a type that somebody made: CREATE TYPE, CREATE DOMAIN. Its OID is never given to anything else, and
// what a value of it looks like in a row never changes. Plain data; bytes: docs/formats/catalog.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "orrery/base/ids.h"
#include "orrery/sql/catalog/privileges.h"

namespace orrery::sql {

enum class UserTypeKind : uint8_t { kEnum = 0, kDomain = 1, kComposite = 2, kRange = 3, kMultirange = 4 };

// A value of an enum is an integer, `order`, in rows and keys: so it sorts and compares without a look at the type.
struct EnumLabel {
  uint32_t oid = 0;   // pg_enum.oid
  int64_t order = 0;  // between those of its neighbours; never changes
  std::string name;
  bool is_new = false;  // of this transaction, which may not use it yet; not stored
  template <class V>
  void Visit(V& v) {
    v(1, oid);
    v(2, order);
    v(3, name);
  }
};

struct TypeAttribute {
  std::string name;
  uint32_t type = 0;  // Oid
  int32_t typmod = -1;
  bool dropped = false;    // its place stays, so that older values can be read
  uint32_t collation = 0;  // as of a column
  template <class V>
  void Visit(V& v) {
    int32_t shifted = typmod + 1;  // as in ColumnDescriptor
    v(1, name);
    v(2, type);
    v(3, shifted);
    v(4, dropped);
    v(5, collation);
    if (shifted != typmod + 1) typmod = shifted - 1;
  }
};

struct DomainCheck {
  uint32_t oid = 0;
  std::string name;
  std::string sql;  // over VALUE
  bool not_valid = false;
  template <class V>
  void Visit(V& v) {
    v(1, oid);
    v(2, name);
    v(3, sql);
    v(4, not_valid);
  }
};

struct TypeDescriptor {
  DescriptorId id;     // pg_type.oid
  DescriptorId array;  // pg_type.typarray
  DescriptorId schema;
  std::string name;
  UserTypeKind kind = UserTypeKind::kEnum;
  RoleId owner = 0;  // 0: the first role
  std::optional<Grants> grants;
  std::vector<EnumLabel> labels;  // kEnum, in their order
  uint32_t base = 0;              // kDomain: Oid, which may be a domain's; ranges: the subtype
  int32_t base_typmod = -1;
  bool not_null = false;
  std::optional<std::string> default_sql;
  std::vector<DomainCheck> checks;
  std::vector<TypeAttribute> attributes;  // kComposite
  std::string array_name;                 // "_mood", unless that was taken
  uint64_t version = 1;                   // +1 with every change
  DescriptorId relation;                  // kComposite: pg_class.oid of its attributes
  // From cluster version 19 on.
  DescriptorId counterpart;   // the multirange type of a range type, and vice versa
  uint32_t difference = 0;    // the function subtype_diff, which is only shown
  uint32_t collation = 0;     // of a domain; 0: the database's
  std::string not_null_name;  // of the constraint, under PostgreSQL 17; empty: the default. From cluster version 26 on
  bool is_new = false;        // the current transaction has created it, under PostgreSQL 17; not stored
  std::string NotNullName() const { return not_null_name.empty() ? name + "_not_null" : not_null_name; }
  template <class V>
  void Visit(V& v) {
    int32_t shifted = base_typmod + 1;
    v(1, id);
    v(2, array);
    v(3, schema);
    v(4, name);
    v(5, kind);
    v(6, owner);
    v(7, grants);
    v(8, labels);
    v(9, base);
    v(10, shifted);
    v(11, not_null);
    v(12, default_sql);
    v(13, checks);
    v(14, attributes);
    v(15, array_name);
    v(16, version);
    v(17, relation);
    v(18, counterpart);
    v(19, difference);
    v(20, collation);
    v(21, not_null_name);
    if (shifted != base_typmod + 1) base_typmod = shifted - 1;
  }
};

}  // namespace orrery::sql
