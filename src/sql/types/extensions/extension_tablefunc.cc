// tablefunc: pivot tables and hierarchies. Values pass through their text form, by which they are also compared.
#include <algorithm>
#include <map>
#include <optional>

#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "orrery/base/work_limits.h"
#include "orrery/sql/types/bounded_text.h"
#include "orrery/sql/types/eval_cache.h"
#include "orrery/sql/types/record.h"
#include "orrery/sql/types/routine_caller.h"
#include "orrery/sql/types/text_io.h"
#include "sql/types/errors.h"
#include "sql/types/extensions/extension_contents.h"
#include "sql/types/numeric/random_numbers.h"

namespace orrery::sql {
namespace {

using TextCells = std::vector<std::optional<std::string>>;

struct TextTable {
  std::vector<Type> columns;
  std::vector<TextCells> rows;
};

// `bytes` accumulates the memory of the results that the caller holds.
StatusOr<TextTable> QueryAsText(EvalContext& context, std::string_view sql, size_t& bytes) {
  ForbidUnwinding();
  ASSIGN_OR_RETURN(RoutineCaller* const caller, RoutineCallerOf(context));
  const size_t bytes_max = context.cache != nullptr ? context.cache->text_bytes_max() : EvalCache::kTextBytesMax;
  TextTable table;
  RETURN_IF_ERROR(caller->RunQuery(sql, table.columns, [&](Args row) {
    TextCells& cells = table.rows.emplace_back(row.size());
    bytes += sizeof(TextCells) + row.size() * sizeof(TextCells::value_type);
    for (size_t i = 0; i < row.size(); ++i) {
      if (row[i].is_null()) continue;
      ASSIGN_OR_RETURN(std::string text, FormatBounded(table.columns[i].oid, row[i], context.format));
      bytes += cells[i].emplace(std::move(text)).size();
    }
    if (bytes <= bytes_max) return OkStatus();
    return Status(Code::kResourceExhausted, "53200", "the source query of a table function returns too much data");
  }));
  return table;
}

Status EmitTextCells(EvalContext& context, std::span<const RowColumn> columns, const TextCells& cells,
                     const EmitRow& emit) {
  ForbidUnwinding();
  ASSIGN_OR_RETURN(RoutineCaller* const caller, RoutineCallerOf(context));
  std::vector<Datum> row(columns.size());
  for (size_t i = 0; i < row.size(); ++i) {
    if (const TypeInfo* const type = FindType(columns[i].type.oid); type != nullptr && type->kind == 'p')
      return {Code::kInvalidArgument, "42P16", "column \"" + columns[i].name + "\" has a pseudo-type"};
    const std::optional<std::string>& cell = cells[i];
    ASSIGN_OR_RETURN(row[i], caller->ParseInput(columns[i].type, cell ? Datum::Bytes(*cell) : Datum()));
  }
  return emit(row);
}

Status WrongColumnList(std::string_view sqlstate, const std::string& detail) {
  return Status(Code::kInvalidArgument, sqlstate, "invalid return type").WithDetail(detail);
}

Status WrongPivotSource() {
  return InvalidParameter("invalid source data SQL statement")
      .WithDetail("The query must return a row name, a category and a value.");
}

// The values of consecutive rows with one name fill the columns from the left.
Status PivotInOrder(EvalContext& context, std::string_view sql, std::span<const RowColumn> columns,
                    const EmitRow& emit) {
  size_t bytes = 0;
  ASSIGN_OR_RETURN(const TextTable source, QueryAsText(context, sql, bytes));
  if (source.rows.empty()) return OkStatus();
  if (source.columns.size() != 3) return WrongPivotSource();
  if (columns.size() > 1 && columns[0].type.oid != source.columns[0].oid)
    return WrongColumnList("42804", "The first column must have the type of the row names.");
  const auto takes_values = [&](const RowColumn& column) { return column.type.oid == source.columns[2].oid; };
  if (columns.size() < 2 || !std::ranges::all_of(columns.subspan(1), takes_values))
    return {Code::kInvalidArgument, "42601", "return and sql tuple descriptions are incompatible"};
  for (auto row = source.rows.begin(); row != source.rows.end();) {
    TextCells cells{row->front()};
    for (; row != source.rows.end() && row->front() == cells[0]; ++row) cells.push_back(row->back());
    cells.resize(columns.size());
    RETURN_IF_ERROR(EmitTextCells(context, columns, cells, emit));
  }
  return OkStatus();
}

StatusOr<std::map<std::string, size_t>> ReadCategories(EvalContext& context, std::string_view sql, size_t& bytes) {
  ASSIGN_OR_RETURN(const TextTable table, QueryAsText(context, sql, bytes));
  std::map<std::string, size_t> positions;
  for (const TextCells& row : table.rows) {
    const std::optional<std::string> name = row.size() == 1 ? row[0] : std::nullopt;
    if (!name)
      return Status(Code::kInvalidArgument, "42601",
                    "the query for categories must return one column without null values");
    if (!positions.emplace(*name, positions.size()).second)
      return Status(Code::kAlreadyExists, "42710", "duplicate category name");
  }
  return positions;
}

// Each category has a column. Columns between the name and the category are taken from the first row of each name.
Status PivotByCategory(EvalContext& context, Args a, std::span<const RowColumn> columns, const EmitRow& emit) {
  size_t bytes = 0;
  ASSIGN_OR_RETURN(const auto categories, ReadCategories(context, a[1].as_bytes(), bytes));
  ASSIGN_OR_RETURN(const TextTable source, QueryAsText(context, a[0].as_bytes(), bytes));
  if (source.rows.empty()) return OkStatus();
  if (categories.empty()) return {Code::kInvalidArgument, "42601", "the query for categories returns no rows"};
  if (source.columns.size() < 3) return WrongPivotSource();
  const size_t leading = source.columns.size() - 2;
  if (columns.size() != leading + categories.size())
    return WrongColumnList("42601", "The result has " + std::to_string(leading + categories.size()) + " columns.");
  for (auto row = source.rows.begin(); row != source.rows.end();) {
    TextCells cells(row->begin(), row->end() - 2);
    cells.resize(columns.size());
    for (; row != source.rows.end() && row->front() == cells[0]; ++row) {
      const std::optional<std::string>& name = (*row)[leading];
      const auto category = name ? categories.find(*name) : categories.end();
      if (category != categories.end()) cells[leading + category->second] = row->back();
    }
    RETURN_IF_ERROR(EmitTextCells(context, columns, cells, emit));
  }
  return OkStatus();
}

// The binder appends the column definition list to the arguments.
Status Crosstab(EvalContext& context, Args a, const EmitRow& emit) {
  const std::vector<RowColumn> columns = UnpackColumns(a.back());
  const bool has_categories = a.size() == 3 && a[1].kind() == Datum::Kind::kBytes;
  return has_categories ? PivotByCategory(context, a, columns, emit)
                        : PivotInOrder(context, a[0].as_bytes(), columns, emit);
}

template <size_t kCategories>
Status CrosstabOfTexts(EvalContext& context, Args a, const EmitRow& emit) {
  return PivotInOrder(context, a[0].as_bytes(), std::vector(kCategories + 1, RowColumn{"", {oid::kText}}), emit);
}

// connectby(table, key, parent [, order], start, max_depth [, delimiter]) visits a tree depth first.
class TreeWalk {
 public:
  TreeWalk(EvalContext& context, Args a) : context_(context), columns_(UnpackColumns(a.back())) {
    const auto text = [&](size_t i) { return std::string(a[i].as_bytes()); };
    const size_t depth = a[4].kind() == Datum::Kind::kInt ? 4 : 5;
    if (depth == 5) order_ = " ORDER BY " + text(3);
    if (a.size() > depth + 2) delimiter_ = text(depth + 1);
    depth_max_ = a[depth].as_int();
    pending_.push_back({.key = text(depth - 1)});
    query_ = "SELECT " + text(1) + ", " + text(2) + " FROM " + text(0) + " WHERE " + text(1) + " <> " + text(2) +
             " AND " + text(2) + " = ";
  }

  Status Run(const EmitRow& emit) {
    RETURN_IF_ERROR(CheckColumns());
    for (int64_t number = 1; !pending_.empty(); ++number) {
      const Node node = std::move(pending_.back());
      pending_.pop_back();
      branch_.resize(node.level);
      if (std::ranges::count(branch_, node.key) > 0)
        return {Code::kInvalidArgument, "42P19", "infinite recursion detected"};
      branch_.push_back(node.key);
      if (depth_max_ <= 0 || int64_t(node.level) < depth_max_) RETURN_IF_ERROR(AddChildren(node));
      TextCells cells{node.key, node.parent, std::to_string(node.level)};
      if (delimiter_) cells.emplace_back(absl::StrJoin(branch_, *delimiter_));
      cells.emplace_back(std::to_string(number));
      RETURN_IF_ERROR(EmitTextCells(context_, columns_, cells, emit));
    }
    return OkStatus();
  }

 private:
  struct Node {
    std::string key;
    std::optional<std::string> parent;
    size_t level = 0;
  };

  Status CheckColumns() const {
    std::vector<Oid> types{columns_[0].type.oid, columns_[0].type.oid, oid::kInt4};
    if (delimiter_) types.push_back(oid::kText);
    if (!order_.empty()) types.push_back(oid::kInt4);
    if (std::ranges::equal(columns_, types, {}, [](const RowColumn& column) { return column.type.oid; }))
      return OkStatus();
    return WrongColumnList("42804",
                           "The columns are two keys, an integer level, a text branch if there is a delimiter, and an "
                           "integer position if there is an order.");
  }

  Status AddChildren(const Node& node) {
    const std::string literal = "E'" + absl::StrReplaceAll(node.key, {{"'", "''"}, {"\\", "\\\\"}}) + "'";
    ASSIGN_OR_RETURN(TextTable children, QueryAsText(context_, query_ + literal + order_, bytes_));
    std::ranges::reverse(children.rows);
    for (const TextCells& row : children.rows) {
      if (row.size() < 2 || children.columns[0].oid != columns_[0].type.oid ||
          children.columns[1].oid != columns_[1].type.oid)
        return WrongColumnList("42804", "The first two columns must have the types of the keys.");
      pending_.push_back({row[0].value_or(""), row[1], node.level + 1});
    }
    return OkStatus();
  }

  EvalContext& context_;
  const std::vector<RowColumn> columns_;
  std::string query_;  // up to the parent's key
  std::string order_;
  std::optional<std::string> delimiter_;
  int64_t depth_max_ = 0;
  std::vector<Node> pending_;
  std::vector<std::string> branch_;
  size_t bytes_ = 0;
};

Status NormalRows(EvalContext& context, Args a, const EmitRow& emit) {
  if (a[0].as_int() < 0) return InvalidParameter("number of rows cannot be negative");
  ASSIGN_OR_RETURN(VolatileSource* const source, VolatileSourceOf(context));
  for (int64_t i = 0; i < a[0].as_int(); ++i) {
    const Datum value = Datum::Float(a[1].as_float() + a[2].as_float() * DrawNormal(*source));
    RETURN_IF_ERROR(emit({&value, 1}));
  }
  return OkStatus();
}

constexpr SetFunctionRow kTablefuncFunctions[] = {
    {14600, "normal_rand", "23 701 701", 701, 'v', true, 0, true, ""},
    {14601, "crosstab", "25", 2249, 's', true, 0, true, ""},
    {14602, "crosstab", "25 23", 2249, 's', true, 0, true, ""},
    {14603, "crosstab", "25 25", 2249, 's', true, 0, true, ""},
    {14604, "crosstab2", "25", 2249, 's', true, 0, true, "row_name:25 category_1:25 category_2:25"},
    {14605, "crosstab3", "25", 2249, 's', true, 0, true, "row_name:25 category_1:25 category_2:25 category_3:25"},
    {14606, "crosstab4", "25", 2249, 's', true, 0, true,
     "row_name:25 category_1:25 category_2:25 category_3:25 category_4:25"},
    {14607, "connectby", "25 25 25 25 23", 2249, 's', true, 0, true, ""},
    {14608, "connectby", "25 25 25 25 23 25", 2249, 's', true, 0, true, ""},
    {14609, "connectby", "25 25 25 25 25 23", 2249, 's', true, 0, true, ""},
    {14610, "connectby", "25 25 25 25 25 23 25", 2249, 's', true, 0, true, ""},
};

void RegisterTablefunc(EvaluatorTable& table) {
  table.AddRows("normal_rand", &NormalRows);
  table.AddRows("crosstab", &Crosstab);
  table.AddRows("crosstab2", &CrosstabOfTexts<2>);
  table.AddRows("crosstab3", &CrosstabOfTexts<3>);
  table.AddRows("crosstab4", &CrosstabOfTexts<4>);
  table.AddRows("connectby",
                [](EvalContext& context, Args a, const EmitRow& emit) { return TreeWalk(context, a).Run(emit); });
}

}  // namespace

ExtensionContents TablefuncContents() {
  return {kTablefuncExtension, {}, {}, &RegisterTablefunc, {}, kTablefuncFunctions};
}

}  // namespace orrery::sql
