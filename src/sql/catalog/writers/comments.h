// Comments as they are stored: under the table, schema, type or database that they go with, so that one look finds all
// that has to go with it (docs/formats/catalog.md).
#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <string_view>

#include "orrery/kv/api/keys.h"
#include "orrery/sql/catalog/descriptor.h"

namespace orrery::sql {

// OIDs of the catalogs that have the objects.
inline constexpr uint32_t kTypeClass = 1247;
inline constexpr uint32_t kRelationClass = 1259;
inline constexpr uint32_t kRoleClass = 1260;  // whose comments are in their descriptors
inline constexpr uint32_t kDatabaseClass = 1262;
inline constexpr uint32_t kConstraintClass = 2606;
inline constexpr uint32_t kLanguageClass = 2612;
inline constexpr uint32_t kSchemaClass = 2615;
inline constexpr uint32_t kExtensionClass = 3079;
inline constexpr uint32_t kPolicyClass = 3256;
inline constexpr uint32_t kCollationClass = 3456;

struct CommentId {
  DescriptorId owner;  // what it goes with
  uint32_t class_oid = 0;
  DescriptorId object;
  uint32_t part = 0;  // a column's number; 0: the whole
  auto operator<=>(const CommentId&) const = default;
};
struct CommentRecord {
  std::string text;
  DescriptorId database;
  uint32_t class_oid = 0;  // these as in the key
  DescriptorId object;
  uint32_t part = 0;
  DescriptorId owner;
  template <class V>
  void Visit(V& v) {
    v(1, text);
    v(2, database);
    v(3, class_oid);
    v(4, object);
    v(5, part);
    v(6, owner);
  }
};
std::string CommentKey(const CommentId& id);
// What PostgreSQL says of what is there by itself, until somebody says something else: then there is a record, if
// only an empty one. Empty: nothing.
std::string_view FirstComment(uint32_t class_oid, DescriptorId object);
kv::Span AllComments();
kv::Span CommentsOf(DescriptorId owner);

}  // namespace orrery::sql
