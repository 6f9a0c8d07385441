#include "sql/exec/index_entries.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "orrery/sql/catalog/partitions.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/key_search.h"
#include "sql/exec/key_space.h"
#include "sql/exec/vectors/vector_keys.h"

namespace orrery::sql {

namespace {

// The text of a float or a bytea counts as immutable, although settings affect it. An entry is removed by computing it
// again, so all sessions must compute it with the same settings.
class DefaultOutput {
 public:
  explicit DefaultOutput(FormatContext& format)
      : format_(format),
        digits_(std::exchange(format.extra_float_digits, 1)),
        bytea_(std::exchange(format.bytea_output, ByteaOutput::kHex)) {}
  DefaultOutput(const DefaultOutput&) = delete;
  DefaultOutput& operator=(const DefaultOutput&) = delete;
  ~DefaultOutput() {
    format_.extra_float_digits = digits_;
    format_.bytea_output = bytea_;
  }

 private:
  FormatContext& format_;
  const int digits_;
  const ByteaOutput bytea_;
};

}  // namespace

bool IsSameDatum(const Datum& a, const Datum& b) {
  if (a.kind() != b.kind()) return false;
  switch (a.kind()) {
    case Datum::Kind::kNull: return true;
    case Datum::Kind::kBool: return a.as_bool() == b.as_bool();
    case Datum::Kind::kInt: return a.as_int() == b.as_int();
    case Datum::Kind::kFloat: {
      return std::bit_cast<uint64_t>(a.as_float()) == std::bit_cast<uint64_t>(b.as_float());
    }
    case Datum::Kind::kInterval: return a.as_interval() == b.as_interval();
    case Datum::Kind::kBytes: return a.as_bytes() == b.as_bytes();
    case Datum::Kind::kNumeric: return a.as_packed_numeric() == b.as_packed_numeric();
  }
  return false;
}

IndexEntries::IndexEntries(const Table& table, uint32_t index, const IndexExprs* exprs)
    : table_(table), index_(table.indexes[index]), number_(index), exprs_(exprs), row_key_(table, index) {
  std::vector<bool> reads(table.columns().size());
  for (const IndexPart& part : index_.descriptor.parts) {
    if (IsInverted(index_.descriptor)) inverted_.push_back(InvertedClassOf(part));
    ordinals_.push_back(table.OrdinalOfId(part.column_id));
    if (part.column_id != 0) reads[size_t(ordinals_.back())] = true;
  }
  for (const Table::KeyPart& part : index_.parts) {
    if (part.ordinal == Table::KeyPart::kExpression) continue;
    if (KeyMayBeInexact(part.type)) Store(part.ordinal, IsNondeterministic(part.type));
  }
  for (const uint32_t id : index_.descriptor.included) {
    const auto ordinal = uint32_t(table.OrdinalOfId(id));
    reads[ordinal] = true;
    Store(ordinal, true);
  }
  for (const Table::KeyPart& part : table.key()) {
    reads[part.ordinal] = true;
    if (index_.PositionOf(part.ordinal) >= 0) continue;
    row_parts_.push_back(part);
    const bool unique = index_.descriptor.unique;
    if (unique || KeyMayBeInexact(part.type)) Store(part.ordinal, unique || IsNondeterministic(part.type));
  }
  std::sort(stored_.begin(), stored_.end(), [](const Stored& a, const Stored& b) { return a.column.id < b.column.id; });
  if (exprs_ != nullptr) {
    for (const ExprPtr& part : exprs_->parts) {
      if (part) NoteSlots(*part, reads);
    }
    if (exprs_->predicate) NoteSlots(*exprs_->predicate, reads);
  }
  for (uint32_t i = 0; i < reads.size(); ++i) {
    if (reads[i]) reads_.push_back(i);
  }
}

void IndexEntries::Store(uint32_t ordinal, bool always) {
  const ColumnDescriptor& column = table_.columns()[ordinal];
  const auto known =
      std::find_if(stored_.begin(), stored_.end(), [&](const Stored& s) { return s.ordinal == ordinal; });
  if (known != stored_.end()) {
    known->always = known->always || always;
  } else {
    stored_.push_back({{column.id, column.type}, ordinal, always});
  }
}

StatusOr<bool> IndexEntries::Has(ExprEnv& env, std::span<const Datum> row) const {
  if (exprs_ == nullptr || !exprs_->predicate) return true;
  const DefaultOutput output(env.eval.format);
  return IsTrue(*exprs_->predicate, env, row);
}

StatusOr<std::optional<Datum>> IndexEntries::InvertedValue(ExprEnv& env, std::span<const Datum> row) const {
  ASSIGN_OR_RETURN(const bool is_in, Has(env, row));
  if (!is_in) return std::optional<Datum>();
  ASSIGN_OR_RETURN(Datum value, ValueOfPart(0, env, row));
  return std::optional(std::move(value));
}

StatusOr<Datum> IndexEntries::ValueOfPart(size_t position, ExprEnv& env, std::span<const Datum> row) const {
  if (ordinals_[position] >= 0) return row[size_t(ordinals_[position])];
  Datum computed;
  const DefaultOutput output(env.eval.format);
  RETURN_IF_ERROR(Evaluate(*exprs_->parts[position], env, row, &computed));
  return computed;
}

void IndexEntries::AddInvertedKeys(size_t position, const Datum& value, std::vector<std::string>& keys) const {
  if (value.is_null()) return;
  if (inverted_.size() == 1) {
    keys = InvertedKeys(inverted_[0], value);
  } else if (inverted_[position] == InvertedClass::kNone) {
    const Oid type = TypeOfPart(table_.descriptor, index_.descriptor.parts[position]).oid;
    keys.push_back(KeyInColumn(position, InvertedKeyOfScalar(type, value)));
  } else {
    for (const std::string& key : InvertedKeys(inverted_[position], value)) keys.push_back(KeyInColumn(position, key));
  }
}

StatusOr<std::vector<std::string>> IndexEntries::KeysOf(ExprEnv& env, std::span<const Datum> row,
                                                        std::string& value) const {
  std::vector<std::string> keys;
  value.clear();
  if (!is_inverted()) {
    AppendValue(row, value);
    std::string key;
    ASSIGN_OR_RETURN(const Form form, AppendKey(env, row, key));
    if (form != Form::kNone) keys.push_back(std::move(key));
    return keys;
  }
  ASSIGN_OR_RETURN(const std::optional<Datum> indexed, InvertedValue(env, row));
  if (!indexed) return keys;
  std::vector<std::string> parts;
  std::string code;
  if (const std::optional<VectorMetric> metric = MetricOf(index_.descriptor); !metric) {
    AddInvertedKeys(0, *indexed, parts);
    for (size_t i = 1; i < inverted_.size(); ++i) {
      ASSIGN_OR_RETURN(const Datum further, ValueOfPart(i, env, row));
      AddInvertedKeys(i, further, parts);
    }
  } else if (indexed->is_null()) {
    parts = {KeyOfVectorList(kListOfNulls)};
  } else {
    const IndexedVector vector(*metric, VectorFor(index_.descriptor, *indexed));
    ASSIGN_OR_RETURN(const CentroidTree* const tree, env.centroids.Find(index_));
    VectorEntry entry = EntryOfVector(index_.descriptor, tree, vector);
    parts = {std::move(entry.list)};
    code = std::move(entry.code);
  }
  AppendValue(row, value, code);
  std::string end;
  for (const Table::KeyPart& part : row_parts_) AppendKeyColumn(end, part.type, row[part.ordinal], part.direction);
  RETURN_IF_ERROR(CheckSpaceForKey(0, parts.size() * value.size()));  // callers copy the value for each key
  for (const std::string& part : parts) {
    std::string& key = keys.emplace_back(index_.key_prefix);
    AppendKeyPart(index_.parts[0], Datum::Borrowed(part), key);
    key += end;
    RETURN_IF_ERROR(CheckSpaceForKey(key.size()));
  }
  return keys;
}

StatusOr<IndexEntries::Form> IndexEntries::AppendKey(ExprEnv& env, std::span<const Datum> row, std::string& key) const {
  ASSIGN_OR_RETURN(const bool is_in, Has(env, row));
  if (!is_in) return Form::kNone;
  key += index_.key_prefix;
  bool has_null = false;
  Datum computed;
  for (size_t i = 0; i < index_.parts.size(); ++i) {
    const Table::KeyPart& part = index_.parts[i];
    const Datum* value = &computed;
    if (part.ordinal != Table::KeyPart::kExpression) {
      value = &row[part.ordinal];
    } else if (index_.descriptor.parts[i].by_length) {
      ASSIGN_OR_RETURN(const Datum range, ValueOfPart(i, env, row));
      computed = LengthKey(range);
    } else {
      ASSIGN_OR_RETURN(computed, ValueOfPart(i, env, row));
    }
    has_null = has_null || value->is_null();
    AppendKeyPart(part, *value, key);
  }
  const IndexDescriptor& d = index_.descriptor;
  const bool is_unique = d.unique && (!has_null || d.nulls_not_distinct);
  if (!is_unique) {
    for (const Table::KeyPart& part : row_parts_) AppendKeyColumn(key, part.type, row[part.ordinal], part.direction);
  }
  size_t value_bytes = 0;
  for (const Stored& stored : stored_) {
    if (row[stored.ordinal].kind() == Datum::Kind::kBytes) value_bytes += row[stored.ordinal].as_bytes().size();
  }
  RETURN_IF_ERROR(CheckSpaceForKey(key.size(), value_bytes));
  return is_unique ? Form::kUnique : Form::kShared;
}

void IndexEntries::AppendValue(std::span<const Datum> row, std::string& value, std::string_view vector_code) const {
  absl::InlinedVector<TupleColumn, 8> columns;
  absl::InlinedVector<Datum, 8> values;
  for (const Stored& stored : stored_) {
    const Datum& datum = row[stored.ordinal];
    if (!stored.always && KeyIsExact(stored.column.type, datum)) continue;
    columns.push_back(stored.column);
    values.push_back(datum);
  }
  if (!vector_code.empty()) {
    columns.push_back({kVectorCodeColumn, oid::kBytea});
    values.push_back(Datum::Borrowed(vector_code));
  }
  AppendTuple(value, std::span<const TupleColumn>(columns.data(), columns.size()),
              std::span<const Datum>(values.data(), values.size()));
}

bool IndexEntries::MayDiffer(std::span<const Datum> before, std::span<const Datum> after) const {
  return std::any_of(reads_.begin(), reads_.end(),
                     [&](uint32_t ordinal) { return !IsSameDatum(before[ordinal], after[ordinal]); });
}

}  // namespace orrery::sql
