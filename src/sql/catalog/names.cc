#include "orrery/sql/catalog/names.h"

#include <algorithm>

#include "orrery/sql/catalog/exclusions.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/relation_names.h"
#include "orrery/sql/types/stored_objects.h"

namespace orrery::sql {

namespace {
void CollectColumns(const ParsedExpr* expr, std::vector<std::string>& out) {
  if (!expr) return;
  if (expr->kind == ParsedExpr::Kind::kColumn && !expr->names.empty()) {
    const std::string& name = expr->names.back();
    if (std::find(out.begin(), out.end(), name) == out.end()) out.push_back(name);
  }
  for (const ParsedExprPtr& arg : expr->args) CollectColumns(arg.get(), out);
}

std::vector<std::string> ColumnsOf(std::string_view sql) {
  std::vector<std::string> out;
  auto parsed = ParseExpression(sql);
  if (parsed.ok()) CollectColumns(parsed->get(), out);
  return out;
}
std::string FindWholeRow(const ParsedExpr* expr) {
  if (expr == nullptr) return "";
  if (expr->kind == ParsedExpr::Kind::kStar && !expr->names.empty()) return expr->names.back();
  for (const ParsedExprPtr& arg : expr->args)
    if (std::string name = FindWholeRow(arg.get()); !name.empty()) return name;
  return "";
}

}  // namespace

std::string WholeRowIn(std::string_view expression_sql) {
  if (expression_sql.find(".*") == std::string_view::npos) return "";
  const auto parsed = ParseExpression(expression_sql);
  return parsed.ok() ? FindWholeRow(parsed->get()) : "";
}

std::vector<uint32_t> ColumnsOfExpression(const TableDescriptor& table, std::string_view expression_sql) {
  const std::vector<std::string> names = ColumnsOf(expression_sql);
  std::vector<uint32_t> ids;
  for (const ColumnDescriptor& column : table.columns)
    if (!column.hidden && std::ranges::count(names, column.name) > 0) ids.push_back(column.id);
  return ids;
}

bool UsesColumn(std::string_view expression_sql, std::string_view column) {
  const auto columns = ColumnsOf(expression_sql);
  return std::find(columns.begin(), columns.end(), column) != columns.end();
}

std::vector<uint32_t> PrimaryKeyColumns(const TableDescriptor& table) {
  std::vector<uint32_t> out;
  if (!table.primary_key_name.empty())
    for (const KeyColumn& part : table.primary_key) out.push_back(part.column_id);
  for (const IndexDescriptor& index : table.indexes)
    if (index.constraint == IndexConstraint::kPrimaryKey)
      for (const IndexPart& part : index.parts) out.push_back(part.column_id);
  return out;
}

void AddRowId(TableDescriptor& table) {
  ColumnDescriptor row_id;
  row_id.id = table.next_column_id++;
  row_id.name = kRowIdColumn;
  const auto is_it = [&](const ColumnDescriptor& column) { return column.name == row_id.name; };
  while (std::any_of(table.columns.begin(), table.columns.end(), is_it)) row_id.name += "_";
  row_id.type = oid::kInt8;
  row_id.not_null = true;
  row_id.hidden = true;
  table.primary_key = {{.column_id = row_id.id}};
  table.columns.push_back(std::move(row_id));
}

bool HasConstraint(const TableDescriptor& table, std::string_view name) {
  const auto is_it = [&](const auto& object) { return object.name == name; };
  const auto is_key = [&](const IndexDescriptor& index) {
    return index.name == name && index.constraint != IndexConstraint::kNone;
  };
  return (!name.empty() && table.primary_key_name == name) ||
         std::any_of(table.checks.begin(), table.checks.end(), is_it) ||
         std::any_of(table.indexes.begin(), table.indexes.end(), is_key) ||
         std::any_of(table.foreign_keys.begin(), table.foreign_keys.end(), is_it);
}

std::string ChooseCheckName(const TableDescriptor& descriptor, std::string_view check_sql) {
  const auto columns = ColumnsOf(check_sql);
  for (int suffix = 0;; ++suffix) {
    const std::string label = suffix == 0 ? "check" : "check" + std::to_string(suffix);
    std::string name = MakeObjectName(descriptor.name, columns.size() == 1 ? columns[0] : "", label);
    if (!HasConstraint(descriptor, name)) return name;
  }
}

std::string MakeObjectName(std::string first, std::string second, std::string_view label) {
  constexpr size_t kNameBytesMax = 63;
  const size_t extra = (second.empty() ? 0 : 1) + (label.empty() ? 0 : label.size() + 1);
  size_t a = first.size(), b = second.size();
  while (a + b > kNameBytesMax - extra) --(a > b ? a : b);
  const auto clip = [](std::string& name, size_t bytes) {  // no character is cut in two
    while (bytes < name.size() && bytes > 0 && (uint8_t(name[bytes]) & 0xC0) == 0x80) --bytes;
    name.resize(bytes);
  };
  clip(first, a);
  clip(second, b);
  std::string out = std::move(first);
  if (!second.empty()) out += "_" + second;
  if (!label.empty()) out.append("_").append(label);
  return out;
}

std::vector<std::string> IndexColumnNames(const TableDescriptor& table, const IndexDescriptor& index) {
  std::vector<std::string> out;
  const auto add = [&](const std::string& name) {
    std::string chosen = name;
    for (int i = 1; std::find(out.begin(), out.end(), chosen) != out.end(); ++i) chosen = name + std::to_string(i);
    out.push_back(std::move(chosen));
  };
  const auto name_of = [&](uint32_t id) -> std::string {
    for (const ColumnDescriptor& column : table.columns)
      if (column.id == id) return column.name;
    return "";
  };
  for (const IndexPart& part : index.parts) {
    if (part.column_id != 0) {
      add(name_of(part.column_id));
      continue;
    }
    int strength = 0;
    const std::string unmarked = WithObjectNames(part.expression_sql, {.routine = [](Oid) { return std::string(); }});
    const auto parsed = ParseExpression(WithTypeNames(unmarked));
    const std::string name = parsed.ok() ? NameOfExpression(**parsed, strength, nullptr) : "";
    add(strength > 0 ? name : "expr");
  }
  for (const uint32_t id : index.included) add(name_of(id));
  return out;
}

std::string IndexNameFor(const TableDescriptor& table, const IndexDescriptor& index, int attempt) {
  const std::string number = attempt == 0 ? "" : std::to_string(attempt);
  if (index.constraint == IndexConstraint::kPrimaryKey) return MakeObjectName(table.name, "", "pkey" + number);
  constexpr size_t kEnough = 64;
  std::string columns;
  for (const std::string& name : IndexColumnNames(table, AsDeclared(index))) {
    if (columns.size() >= kEnough) break;
    columns += (columns.empty() ? "" : "_") + name;
  }
  return MakeObjectName(table.name, columns,
                        (index.constraint == IndexConstraint::kNone ? "idx"
                         : index.is_exclusion()                     ? "excl"
                                                                    : "key") +
                            number);
}

}  // namespace orrery::sql
