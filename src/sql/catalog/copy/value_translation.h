// Stored arrays, rows and ranges contain the OIDs of their types, and values of the reg* types are OIDs.
// ValueTranslation replaces these with the OIDs of the copies, without changing the size of a byte string. It uses the
// source's descriptors, because the node may not know the types of a backup. Immutable.
#pragma once

#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "orrery/sql/catalog/restore.h"
#include "sql/catalog/copy/renumbering.h"

namespace orrery::sql {

class ValueTranslation {
 public:
  struct Column {
    Oid type = 0;                   // in the source
    bool keeps_references = false;  // its reg* values stay as they are, because keys are derived from them
  };
  using Columns = std::map<uint64_t, Column>;  // by id

  ValueTranslation(const DatabaseCatalog& source, Renumbering ids);

  bool Affects(Oid type) const { return ShapeOf(type).kind != Kind::kPlain; }
  bool HasReferences(Oid type) const;
  // False if the value is malformed.
  bool Translate(Column column, std::span<char> value) const;
  StatusOr<std::string> TranslateTuple(const Columns& columns, std::string_view tuple) const;

 private:
  enum class Kind : uint8_t { kPlain, kReference, kArray, kRow, kRange, kMultirange, kDomain };
  struct Shape {
    Kind kind = Kind::kPlain;
    Oid inner = 0;  // the reg* type itself, or the element type, subtype or base type
  };
  Shape ShapeOf(Oid type) const;  // never kDomain
  // These consume the front of `in`: a type's OID, a value after its length, and a range without its OID.
  bool TakeType(std::span<char>& in, Oid& type) const;
  bool TakeValue(std::span<char>& in, Column column) const;
  bool TakeRange(std::span<char>& in, Column bound) const;

  const Renumbering ids_;
  std::map<Oid, Shape> shapes_;  // of user-defined types
  std::map<Oid, std::vector<TypeAttribute>> fields_;
};

// `copy` is the new table, whose types must be registered.
std::shared_ptr<RowTranslator> NewRowTranslator(std::shared_ptr<const ValueTranslation> values,
                                                ValueTranslation::Columns columns, TablePtr copy);

}  // namespace orrery::sql
