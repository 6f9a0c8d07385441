// Partition bounds as SQL.
#include <algorithm>

#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "orrery/sql/catalog/partitions.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/constant_text.h"
#include "orrery/sql/types/stored_objects.h"

namespace orrery::sql {
namespace {

using ValueKind = PartitionValue::Kind;

std::string BoundLiteral(Oid type, const PartitionValue& stored) {
  if (stored.kind != ValueKind::kValue) return stored.kind == ValueKind::kMin ? "MINVALUE" : "MAXVALUE";
  const Datum value = DatumOf(type, stored);
  if (value.is_null()) return "NULL";
  if (type == oid::kBool) return value.as_bool() ? "true" : "false";
  const std::string text = ConstantText(type, value);
  const bool is_number = type == oid::kInt4 || (type == oid::kNumeric && text.find('.') != std::string::npos);
  return is_number && text[0] != '-' ? text : "'" + absl::StrReplaceAll(text, {{"'", "''"}}) + "'";
}

std::string JoinedConditions(const std::vector<std::string>& conditions, const char* word) {
  return conditions.size() == 1 ? conditions[0] : "(" + absl::StrJoin(conditions, word) + ")";
}

std::string StoredCollationName(Oid collation) {
  if (collation < kFirstUserOid) return QuoteIdentifier(FindCollation(collation)->name);
  return std::string(kCollationsByOid) + ".\"" + std::to_string(collation) + "\"";
}

class ConditionWriter {
 public:
  explicit ConditionWriter(const TableDescriptor& table) : table_(table) {}

  std::vector<std::string> OfList(const std::vector<PartitionValue>& values) const {
    std::vector<std::string> literals;
    for (const PartitionValue& value : values) literals.push_back(Literal(0, value));
    const bool has_null = std::erase(literals, "NULL") > 0;
    std::vector<std::string> tests{Test(0, has_null ? "IS NULL" : "IS NOT NULL")};
    const std::string list = absl::StrJoin(literals, ", ");
    if (literals.size() == 1) tests.push_back(Test(0, "= " + list));
    const bool is_array = ElementTypeOf(TypeOfPart(table_, table_.partition_key[0]).oid) != oid::kInvalid;
    if (literals.size() > 1)
      tests.push_back(Test(0, IsBuiltIn(0) && !is_array ? "= ANY (ARRAY[" + list + "])" : "IN (" + list + ")"));
    return has_null ? std::vector{JoinedConditions(tests, " OR ")} : tests;
  }

  std::vector<std::string> NotNull() const {
    std::vector<std::string> out;
    for (size_t i = 0; i < table_.partition_key.size(); ++i) out.push_back(Test(i, "IS NOT NULL"));
    return out;
  }

  void AddRange(const PartitionBound& bound, std::vector<std::string>& out) const {
    size_t same = 0;
    for (; same + 1 < bound.end.size() && bound.values[same].kind == ValueKind::kValue &&
           bound.values[same].tuple == bound.end[same].tuple;
         ++same)
      out.push_back(Test(same, "= " + Literal(same, bound.end[same])));
    AddLimit(bound.values, same, ValueKind::kMin, out);
    AddLimit(bound.end, same, ValueKind::kMax, out);
  }

 private:
  // `open` is the value that would make this side of the range unlimited.
  void AddLimit(const std::vector<PartitionValue>& limit, size_t first, ValueKind open,
                std::vector<std::string>& out) const {
    const bool is_start = open == ValueKind::kMin;
    std::vector<std::string> arms;
    std::vector<std::string> tests;
    for (size_t i = first; i < limit.size() && limit[i].kind == ValueKind::kValue; ++i) {
      const bool is_inclusive = i + 1 == limit.size() ? is_start : limit[i + 1].kind == open;
      const std::string literal = Literal(i, limit[i]);
      tests.push_back(Test(i, std::string(is_start ? ">" : "<") + (is_inclusive ? "= " : " ") + literal));
      arms.push_back(Conjunction(tests));
      tests.back() = Test(i, "= " + literal);
    }
    if (!arms.empty()) out.push_back(JoinedConditions(arms, " OR "));
  }
  bool IsBuiltIn(size_t part) const {
    constexpr Oid kFirstOidOfExtensions = 10000;
    return TypeOfPart(table_, table_.partition_key[part]).oid < kFirstOidOfExtensions;
  }
  // The name of another type would depend on the search path.
  std::string Literal(size_t part, const PartitionValue& value) const {
    const Type type = TypeOfPart(table_, table_.partition_key[part]);
    const std::string text = BoundLiteral(type.oid, value);
    return text[0] == '\'' && IsBuiltIn(part) ? text + "::" + FormatType(type) : text;
  }
  std::string Test(size_t part, const std::string& rest) const {
    const IndexPart& key = table_.partition_key[part];
    const Oid collation = key.operator_class.ends_with("_pattern_ops") ? FindSystemCollation("C")->oid : key.collation;
    std::string operand = SqlOfPart(table_, key);
    if (collation != 0 && (rest[0] == '<' || rest[0] == '>'))  // equality is the same under all that a key can have
      operand = "(" + operand + " COLLATE " + StoredCollationName(collation) + ")";
    return "(" + operand + " " + rest + ")";
  }

  const TableDescriptor& table_;
};

}  // namespace

std::string SqlOfPart(const TableDescriptor& table, const IndexPart& part) {
  const auto column = std::ranges::find(table.columns, part.column_id, &ColumnDescriptor::id);
  return column == table.columns.end() ? part.expression_sql : QuoteIdentifier(column->name);
}

std::string Conjunction(const std::vector<std::string>& conditions) {
  return conditions.empty() ? "true" : JoinedConditions(conditions, " AND ");
}

std::string ValuesText(const TableDescriptor& parent, std::span<const PartitionValue> values) {
  std::vector<std::string> literals;
  for (const PartitionValue& value : values) {
    const size_t part = parent.strategy == PartitionStrategy::kList ? 0 : literals.size();
    literals.push_back(BoundLiteral(TypeOfPart(parent, parent.partition_key[part]).oid, value));
  }
  return "(" + absl::StrJoin(literals, ", ") + ")";
}

std::string BoundText(const TableDescriptor& parent, const PartitionBound& bound) {
  if (bound.is_default) return "DEFAULT";
  if (bound.modulus != 0)
    return "FOR VALUES WITH (modulus " + std::to_string(bound.modulus) + ", remainder " +
           std::to_string(bound.remainder) + ")";
  if (bound.end.empty()) return "FOR VALUES IN " + ValuesText(parent, bound.values);
  return "FOR VALUES FROM " + ValuesText(parent, bound.values) + " TO " + ValuesText(parent, bound.end);
}

std::vector<std::string> BoundConditions(const TableDescriptor& parent, const PartitionBound& bound) {
  if (bound.modulus != 0) {
    std::string call = "satisfies_hash_partition('" + ToString(parent.id) + "'::oid, " + std::to_string(bound.modulus) +
                       ", " + std::to_string(bound.remainder);
    for (const IndexPart& part : parent.partition_key) call += ", " + SqlOfPart(parent, part);
    return {call + ")"};
  }
  const ConditionWriter writer(parent);
  const bool is_list = parent.strategy == PartitionStrategy::kList;
  std::vector<std::string> out = writer.NotNull();
  if (!bound.is_default) {
    if (is_list) return writer.OfList(bound.values);
    writer.AddRange(bound, out);
    return out;
  }
  std::vector<PartitionValue> listed;
  std::vector<std::string> ranges;
  for (const ChildTable& other : parent.children) {
    if (other.bound.is_default) continue;
    listed.insert(listed.end(), other.bound.values.begin(), other.bound.values.end());
    std::vector<std::string> range;
    if (!is_list) writer.AddRange(other.bound, range);
    ranges.push_back(Conjunction(range));
  }
  if (ranges.empty()) return {};
  out.push_back(JoinedConditions(ranges, " OR "));
  return {"(NOT " + Conjunction(is_list ? writer.OfList(listed) : out) + ")"};
}

}  // namespace orrery::sql
