// The values of PL/pgSQL variables. Rows are kept as separate fields and packed only when a statement reads a whole
// row. Not thread-safe.
#pragma once

#include <map>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "orrery/sql/types/user_types.h"
#include "sql/session/routines/routine_sql.h"

namespace orrery::sql {

struct RowShape {
  Oid type = oid::kRecord;  // or a composite type
  std::vector<RowColumn> columns;
  std::vector<size_t> positions;  // of a composite type's columns among its fields, which include dropped ones

  int Find(std::string_view name) const;  // -1 if there is no such column
};
using RowShapePtr = std::shared_ptr<const RowShape>;

// Owns its bytes.
struct PlValue {
  Type type;  // as declared
  Datum scalar = {};
  bool is_row = false;
  bool is_null_row = true;
  RowShapePtr shape = nullptr;     // null: a record that has not been assigned
  std::vector<Datum> fields = {};  // one for each column of the shape

  bool is_null() const { return is_row ? is_null_row : scalar.is_null(); }
  // That of a record is the type of its present row.
  Type actual_type() const { return is_row && shape && type.oid == oid::kRecord ? Type{shape->type} : type; }
};

RowShapePtr ShapeOfResult(std::span<const ResultColumn> columns);
PlValue RowValue(RowShapePtr shape, std::span<const Datum> fields);

// Creates and converts values. One for each session.
class PlValues {
 public:
  explicit PlValues(RoutineSql& sql) : sql_(sql) {}

  RowShapePtr ShapeOf(Oid composite);
  PlValue Null(Type type);
  StatusOr<PlValue> Unpack(const Datum& value, Type type);
  StatusOr<Datum> Pack(const PlValue& value);
  // Converts to the target's declared type. Missing fields become NULL, and extra ones are dropped.
  Status Assign(PlValue& target, PlValue value);
  // The value as a datum of that type.
  StatusOr<Datum> As(const PlValue& value, Type type);

 private:
  RoutineSql& sql_;
  std::map<Oid, RowShapePtr> shapes_;
};

}  // namespace orrery::sql
