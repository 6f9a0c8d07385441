#include "sql/optimizer/explain/explain_keys.h"

#include <algorithm>
#include <string_view>

#include "orrery/sql/catalog/entry_columns.h"
#include "orrery/sql/catalog/inverted_index.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/relation_names.h"

namespace orrery::sql::optimizer {
namespace {

// The conditions on the parts of an index, one after the other.
class ConditionText {
 public:
  ConditionText(const Table& table, uint32_t index)
      : table_(table), index_(table.indexes[index]), parts_(KeyPartsOf(table, index)) {}

  void AddValue(size_t part, const ExprPtr& value) {
    if (part == 0 && value && IsInverted(index_.descriptor)) {  // the key is made of what the column is asked for
      const bool has_column = value->function == &KeyInColumnFunction();
      const Expr& key = has_column ? *value->args[0] : *value;
      if (has_column) part = size_t(value->args[1]->value.as_int());
      return Add(part, " " + key.name + " " + ExprToSql(*key.args[0]));
    }
    Add(part, value ? " = " + ExprToSql(*value) : " IS NULL");
  }
  void AddArray(size_t part, const ExprPtr& array) { Add(part, " = ANY (" + ExprToSql(*array) + ")"); }

  // A list of keys: by their parts if it has all combinations of their values, else one by one.
  void AddKeys(const std::vector<std::vector<ExprPtr>>& keys) {
    if (keys.empty()) return;
    std::vector<std::vector<ExprPtr>> values;
    size_t combinations = 1;
    for (size_t part = 0; part < keys[0].size(); ++part) {
      combinations *= values.emplace_back(ValuesOf(part, keys)).size();
    }
    if (combinations > keys.size()) return AddRows(keys);
    for (size_t part = 0; part < values.size(); ++part) {
      if (values[part].size() == 1) {
        AddValue(part, values[part][0]);
      } else {
        AddAlternatives(part, std::move(values[part]));
      }
    }
  }

  void AddRange(size_t part, const KeyBounds& bounds) {
    if (bounds.search != KeySearch::kNone)
      return Add(part, " " + std::string(OperatorOfSearch(bounds.search)) + " " + ExprToSql(*bounds.like));
    if (bounds.lower) AddBound(part, bounds.lower_inclusive ? " >= " : " > ", bounds.lower, bounds.lower_more);
    if (bounds.upper) AddBound(part, bounds.upper_inclusive ? " <= " : " < ", bounds.upper, bounds.upper_more);
    if (bounds.like && bounds.like_is_prefix) Add(part, " ^@ " + ExprToSql(*bounds.like));
    if (bounds.like && !bounds.like_is_prefix) AddLike(part, bounds.like);
    if (bounds.not_null && !bounds.lower && !bounds.upper && !bounds.like) Add(part, " IS NOT NULL");
  }

  std::string Text() const {
    std::string out;
    for (const std::string& condition : conditions_) out += (out.empty() ? "" : " AND ") + condition;
    return conditions_.size() > 1 ? "(" + out + ")" : out;
  }

  std::string NameOf(size_t part) const {
    if (part >= index_.descriptor.parts.size()) return table_.columns()[parts_[part].ordinal].name;
    const IndexPart& stored = index_.descriptor.parts[part];
    if (stored.column_id != 0) return table_.columns()[size_t(table_.OrdinalOfId(stored.column_id))].name;
    return WithTypeNames(stored.expression_sql);
  }

 private:
  static std::vector<ExprPtr> ValuesOf(size_t part, const std::vector<std::vector<ExprPtr>>& keys) {
    std::vector<ExprPtr> values;
    for (const auto& key : keys) {
      const ExprPtr& value = key[part];
      const auto same = [&](const ExprPtr& e) { return e == value || (e && value && SameExpr(*e, *value)); };
      if (std::none_of(values.begin(), values.end(), same)) values.push_back(value);
    }
    return values;
  }
  // A null pointer among the values stands for IS NULL.
  void AddAlternatives(size_t part, std::vector<ExprPtr> values) {
    const bool or_null = std::erase(values, nullptr) > 0;
    Add(part, values.size() == 1 ? " = " + ExprToSql(*values[0]) : " = ANY (" + ListText(values) + ")");
    if (or_null) conditions_.back() = "((" + NameOf(part) + " IS NULL) OR " + conditions_.back() + ")";
  }
  void AddRows(const std::vector<std::vector<ExprPtr>>& keys) {
    std::string names;
    for (size_t part = 0; part < keys[0].size(); ++part) names += (part ? ", " : "") + NameOf(part);
    std::string rows;
    for (const auto& key : keys) {
      std::string values;
      for (const ExprPtr& value : key) values += (values.empty() ? "" : ", ") + (value ? ExprToSql(*value) : "NULL");
      rows += (rows.empty() ? "ROW(" : ", ROW(") + values + ")";
    }
    conditions_.push_back("(ROW(" + names + ") = ANY (ARRAY[" + rows + "]))");
  }
  void Add(size_t part, const std::string& rest) { conditions_.push_back("(" + NameOf(part) + rest + ")"); }

  void AddBound(size_t part, const std::string& op, const ExprPtr& value, const std::vector<ExprPtr>& more) {
    if (more.empty()) return Add(part, op + ExprToSql(*value));
    std::string names = NameOf(part);
    std::string values = ExprToSql(*value);
    for (const ExprPtr& next : more) {
      names += ", " + NameOf(++part);
      values += ", " + ExprToSql(*next);
    }
    conditions_.push_back("(ROW(" + names + ")" + op + "ROW(" + values + "))");
  }

  static std::string ListText(const std::vector<ExprPtr>& values) {
    std::vector<Datum> constants;
    std::string out;
    for (const ExprPtr& value : values) {
      if (value->kind == Expr::Kind::kConstant) constants.push_back(value->value);
      out += (out.empty() ? "" : ", ") + ExprToSql(*value);
    }
    const Oid element = values[0]->type.oid;
    if (constants.size() < values.size() || ArrayTypeOf(element) == oid::kInvalid) return "ARRAY[" + out + "]";
    return ExprToSql(*MakeConstant({ArrayTypeOf(element), -1}, Array::OfList(element, std::move(constants)).Pack()));
  }

  // A constant's plain beginning, as the range that it is.
  void AddLike(size_t part, const ExprPtr& pattern) {
    std::string start;
    if (pattern->kind == Expr::Kind::kConstant && !pattern->value.is_null()) {
      const std::string_view text = pattern->value.as_bytes();
      start = text.substr(0, std::min(text.find_first_of("%_\\"), text.size()));
    }
    if (start.empty() || start.back() <= 0 || start.back() >= '~') return Add(part, " ~~ " + ExprToSql(*pattern));
    const Type type{oid::kText, -1};
    Add(part, " >= " + ExprToSql(*MakeConstant(type, Datum::Bytes(start))));
    ++start.back();
    Add(part, " < " + ExprToSql(*MakeConstant(type, Datum::Bytes(start))));
  }

  const Table& table_;
  const Table::Index& index_;
  const std::vector<Table::KeyPart> parts_;
  std::vector<std::string> conditions_;
};

}  // namespace

std::string UsingIndex(const Table& table, uint32_t index) {
  const std::string& name = table.indexes[index].descriptor.name;
  return " using " + (name.empty() ? table.name() + "_rowid" : name);
}

std::string IndexCondition(const PhysicalScan& scan) {
  ConditionText text(*scan.table, scan.index);
  const size_t listed = scan.begins.empty() ? 0 : scan.begins[0].size();
  text.AddKeys(scan.begins);
  if (scan.array) text.AddArray(listed, scan.array);
  size_t part = scan.columns_before();
  for (const ExprPtr& value : scan.bounds.equal) text.AddValue(part++, value);
  text.AddRange(part, scan.bounds);
  return text.Text();
}

std::string IndexCondition(const PhysicalKeyLookup& lookup) {
  ConditionText text(*lookup.table, lookup.index);
  if (lookup.array) text.AddArray(0, lookup.array);
  text.AddKeys(lookup.keys);
  return text.Text();
}

std::string IndexCondition(const Table& table, uint32_t index, const std::vector<ExprPtr>& values) {
  ConditionText text(table, index);
  for (size_t i = 0; i < values.size(); ++i) text.AddValue(i, values[i]);
  return text.Text();
}

std::string LeadingColumns(const Table& table, uint32_t index, size_t parts) {
  const ConditionText text(table, index);
  std::string out;
  for (size_t i = 0; i < parts; ++i) out += (i > 0 ? ", " : "") + text.NameOf(i);
  return out;
}

}  // namespace orrery::sql::optimizer
