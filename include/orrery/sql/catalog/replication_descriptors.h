// What the catalog stores of publications and subscriptions (docs/formats/catalog.md). Plain data.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "orrery/base/ids.h"
#include "orrery/sql/catalog/privileges.h"

namespace orrery::sql {

struct ReplicationObject {
  DescriptorId id;
  std::string name;
  DescriptorId database;
  RoleId owner = 0;
  std::string comment;
  template <class V>
  void Visit(V& v) {
    v(1, id);
    v(2, name);
    v(3, database);
    v(4, owner);
    v(5, comment);
  }
};

// A table or schema. IDs are never reused, so the entry of a dropped object is harmless.
struct PublicationMember {
  DescriptorId id;  // of the membership
  DescriptorId object;
  std::vector<uint32_t> columns;  // ascending ids; empty: all
  std::string filter_sql;         // with column ids; empty: all rows. From cluster version 22 on
  template <class V>
  void Visit(V& v) {
    v(1, id);
    v(2, object);
    v(3, columns);
    v(4, filter_sql);
  }
};

struct PublicationDescriptor : ReplicationObject {
  static constexpr uint32_t kInsert = 1, kUpdate = 2, kDelete = 4, kTruncate = 8, kAllActions = 15;
  uint32_t actions = 0;
  bool all_tables = false;
  bool via_root = false;
  std::vector<PublicationMember> members;
  template <class V>
  void Visit(V& v) {
    ReplicationObject::Visit(v);
    v(6, actions);
    v(7, all_tables);
    v(8, via_root);
    v(9, members);
  }
};

struct SubscriptionDescriptor : ReplicationObject {
  bool enabled = false;
  bool disable_on_error = false;
  std::string connection;
  std::string slot;  // empty: NONE
  std::vector<std::string> publications;
  std::string synchronous_commit;  // only shown: every commit is synchronous
  uint64_t skip_lsn = 0;
  template <class V>
  void Visit(V& v) {
    ReplicationObject::Visit(v);
    v(6, enabled);
    v(7, disable_on_error);
    v(8, connection);
    v(9, slot);
    v(10, publications);
    v(11, synchronous_commit);
    v(12, skip_lsn);
  }
};

}  // namespace orrery::sql
