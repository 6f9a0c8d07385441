#include "orrery/sql/catalog/stored_definitions.h"

#include <algorithm>
#include <charconv>
#include <map>
#include <optional>
#include <utility>

#include "orrery/base/ignore_error.h"
#include "orrery/sql/catalog/query_text.h"
#include "orrery/sql/parser/parser.h"
#include "sql/catalog/query_walker.h"
#include "sql/catalog/sequences/sequences.h"

namespace orrery::sql {

namespace {

// A query by ids begins with a comment that lists the parts that it depends on.
constexpr std::string_view kIdsHeader = "/*ids";
constexpr std::string_view kColumnIdsHeader = "/*column ids";

constexpr int kBeforeText = 7;  // ParseExpression reads its text after "SELECT "

uint64_t IdInText(std::string_view text) {
  uint64_t id = 0;
  const char* const end = text.data() + text.size();
  return std::from_chars(text.data(), end, id).ptr == end ? id : 0;
}

std::vector<std::string*> RowExpressionsOf(TableDescriptor& table) {
  std::vector<std::string*> out = DefinitionsOf(table);
  std::erase_if(out, [&](const std::string* sql) { return sql == &table.view.query_sql || IsKeptQuery(*sql); });
  for (ColumnDescriptor& column : table.columns)
    if (column.default_sql && column.generated != Generated::kStored) std::erase(out, &*column.default_sql);
  return out;
}

// The columns that an expression names, by their offsets in its text.
void FindColumnNames(const ParsedExpr* expr, std::map<size_t, std::string>& places) {
  if (expr == nullptr) return;
  if (expr->kind == ParsedExpr::Kind::kColumn && expr->names.size() == 1)
    places[size_t(expr->position - kBeforeText)] = expr->names[0];
  for (const ParsedExprPtr& arg : expr->args) FindColumnNames(arg.get(), places);
}

void FindQualifiedColumns(const ParsedExpr* expr, std::map<int, std::vector<std::string>, std::greater<>>& places) {
  if (expr == nullptr) return;
  if (expr->kind == ParsedExpr::Kind::kColumn && expr->names.size() == 2) places[expr->position] = expr->names;
  for (const ParsedExprPtr& arg : expr->args) FindQualifiedColumns(arg.get(), places);
}

// The column whose name is the end of `names`. The table may have been renamed since, or be a partition or a copy.
const ColumnDescriptor* ColumnOfRemainder(const TableDescriptor& table, const std::vector<std::string>& names) {
  const std::string remainder = names[0] + "." + names[1];
  const bool is_qualified = names[0] == "old" || names[0] == "new" || names[0] == table.name;
  const ColumnDescriptor* longest = nullptr;
  for (const ColumnDescriptor& column : table.columns) {
    if (column.hidden) continue;
    const std::string joined = table.name + "." + column.name;
    if (joined.substr(joined.find('.') + 1) == remainder) return &column;
    if (is_qualified || !("." + remainder).ends_with("." + column.name)) continue;
    if (longest == nullptr || column.name.size() > longest->name.size()) longest = &column;
  }
  return longest;
}

// Older releases cut "table.column" at its first dot, and stored a remainder that had another dot as a qualified name:
// "2024".amount for a column of the table "sales.2024", and address.city for the column "address.city".
void RepairDottedNames(const TableDescriptor& table, std::string& sql) {
  for (const ColumnDescriptor& column : table.columns) {
    if (!column.name.ends_with('.') || ParseExpression(sql).ok()) continue;
    const std::string written = QuoteIdentifier(column.name.substr(0, column.name.size() - 1)) + ".\"\"";
    const std::string meant = QuoteIdentifier(column.name);
    for (size_t at = sql.find(written); at != std::string::npos; at = sql.find(written, at + meant.size()))
      sql.replace(at, written.size(), meant);
  }
  const auto parsed = ParseExpression(sql);
  std::map<int, std::vector<std::string>, std::greater<>> places;
  if (parsed.ok()) FindQualifiedColumns(parsed->get(), places);
  for (const auto& [position, names] : places) {
    const std::string written = QuoteIdentifier(names[0]) + "." + QuoteIdentifier(names[1]);
    const auto at = size_t(position - kBeforeText);
    if (at >= sql.size() || sql.compare(at, written.size(), written) != 0) continue;
    if (const ColumnDescriptor* const column = ColumnOfRemainder(table, names))
      sql.replace(at, written.size(), QuoteIdentifier(column->name));
  }
}

}  // namespace

std::string WithColumnIds(const std::string& sql, const TableDescriptor& table) {
  const auto parsed = ParseExpression(sql);
  std::map<size_t, std::string> places;
  if (parsed.ok()) FindColumnNames(parsed->get(), places);
  std::string out;
  size_t done = 0;
  for (const auto& place : places) {
    const size_t at = place.first;
    const std::string& name = place.second;
    const auto column =
        std::ranges::find_if(table.columns, [&](const ColumnDescriptor& c) { return !c.hidden && c.name == name; });
    if (column == table.columns.end() || at < done || at >= sql.size()) continue;
    out.append(sql, done, at - done).append("\"#\".\"" + std::to_string(column->id) + "\"");
    done = at + name.size() + (sql[at] == '"' ? 2 + size_t(std::ranges::count(name, '"')) : 0);
  }
  return out.append(sql, std::min(done, sql.size()));
}

std::string WithColumnNames(std::string_view sql, const TableDescriptor& table) {
  return WithQuotedNames(sql, kRelationsById, [&](std::string_view id) {
    const auto column = std::ranges::find(table.columns, IdInText(id), &ColumnDescriptor::id);
    return column == table.columns.end() ? std::nullopt : std::optional(QuoteIdentifier(column->name));
  });
}

DescriptorPtr DescriptorOf(const TablePtr& table) { return table ? DescriptorPtr(table, &table->descriptor) : nullptr; }

DescriptorId IdOfRelation(const ParsedTableName& name) {
  return DescriptorId(name.schema == kRelationsById ? IdInText(name.name) : 0);
}

RelationLookup LookupIn(const runtime::Context& context, CatalogReader& catalog) {
  return [&context, &catalog](const ParsedTableName& name) -> StatusOr<DescriptorPtr> {
    const DescriptorId id = IdOfRelation(name);
    ASSIGN_OR_RETURN(const TableUse use,
                     id ? catalog.FindTableById(context, id) : catalog.FindTable(context, name.schema, name.name));
    return DescriptorOf(use.table);
  };
}

QueryForm FormOfQuery(std::string_view sql) {
  if (sql.starts_with(kIdsHeader)) return QueryForm::kIds;
  return sql.starts_with(kColumnIdsHeader) ? QueryForm::kColumnIds : QueryForm::kNames;
}

bool IsKeptQuery(std::string_view sql) {
  return FormOfQuery(sql) != QueryForm::kNames || sql.starts_with(" SELECT ") || sql.starts_with(" SELECT\n");
}

StatusOr<ParsedSelectPtr> ParseQuery(std::string_view sql) {
  ASSIGN_OR_RETURN(std::vector<ParsedStatement> statements, Parse(sql, {.is_stored = true}));
  auto* const query = statements.size() == 1 ? std::get_if<ParsedSelectPtr>(&statements[0].node) : nullptr;
  if (query == nullptr || !*query) return InternalError("the stored text of a view is not a query");
  return std::move(*query);
}

std::string StoredQueryHeader(QueryForm form, const std::vector<PartId>& parts) {
  std::string out(form == QueryForm::kIds ? kIdsHeader : kColumnIdsHeader);
  for (const PartId part : parts) out += " \"" + PartName(part) + "\"";
  return out + "*/";
}

StatusOr<std::string> WriteStoredQuery(ParsedSelect& query, const RelationLookup& lookup, QueryForm form) {
  std::vector<PartId> parts;
  RETURN_IF_ERROR(ReferByIds(query, lookup, form, parts));
  return StoredQueryHeader(form, parts) + QueryText(query, {.kept = true});
}

StatusOr<ParsedSelectPtr> ReadStoredQuery(std::string_view sql, const RelationLookup& lookup, QueryUse use,
                                          const std::string& first) {
  ASSIGN_OR_RETURN(ParsedSelectPtr query, ParseQuery(sql));
  if (FormOfQuery(sql) == QueryForm::kNames) {
    if (use == QueryUse::kBind) return query;
    std::vector<PartId> parts;
    // One that an older release has broken is shown as it is.
    if (!ReferByIds(*query, lookup, QueryForm::kColumnIds, parts).ok()) return ParseQuery(sql);
  }
  RETURN_IF_ERROR(ReferByNames(*query, lookup, use, first));
  return query;
}

StatusOr<std::string> QueryByNames(std::string_view sql, const RelationLookup& lookup) {
  if (FormOfQuery(sql) == QueryForm::kNames) return std::string(sql);
  ASSIGN_OR_RETURN(const ParsedSelectPtr query, ReadStoredQuery(sql, lookup, QueryUse::kShow));
  return WithAttributeNames(QueryText(*query, {.kept = true}));
}

std::vector<PartId> PartsReadBy(std::string_view sql, const RelationLookup& lookup) {
  std::vector<PartId> parts;
  if (FormOfQuery(sql) == QueryForm::kNames) {
    // What can be resolved is found even if the rest cannot.
    if (const auto query = ParseQuery(sql); query.ok())
      IgnoreError(ReferByIds(**query, lookup, QueryForm::kNames, parts),
                  "the parts that could be resolved are still listed");
    return parts;
  }
  WithQuotedNames(sql.substr(0, sql.find("*/")), "", [&](std::string_view name) {
    if (const auto part = ParsePartName(name)) parts.push_back(*part);
    return std::optional<std::string>();
  });
  return parts;
}

std::vector<DescriptorId> RelationsNamedBy(std::string_view sql) {
  std::vector<DescriptorId> out = RelationsIn(sql);
  if (!IsKeptQuery(sql)) return out;
  WithQuotedNames(sql, kRelationsById, [&](std::string_view name) {
    if (const uint64_t id = IdInText(name)) out.emplace_back(id);
    return std::optional<std::string>();
  });
  return out;
}

bool ReadsColumn(std::string_view sql, const TableDescriptor& relation, uint32_t column) {
  if (!IsKeptQuery(sql)) return false;
  const RelationLookup only = [&](const ParsedTableName& name) -> StatusOr<DescriptorPtr> {
    return IdOfRelation(name) == relation.id ? std::make_shared<const TableDescriptor>(relation) : DescriptorPtr();
  };
  return std::ranges::count(PartsReadBy(sql, only), PartId{Oid(relation.id.value()), column}) > 0;
}

bool UseColumnIds(TableDescriptor& table) {
  bool changed = false;
  for (std::string* const sql : RowExpressionsOf(table)) {
    std::string by_id = WithColumnIds(*sql, table);
    changed = changed || by_id != *sql;
    *sql = std::move(by_id);
  }
  return changed;
}

void UseColumnNames(TableDescriptor& table) {
  for (std::string* const sql : RowExpressionsOf(table)) {
    *sql = WithColumnNames(*sql, table);
    if (sql->find('.') != std::string::npos) RepairDottedNames(table, *sql);
  }
}

std::vector<std::string*> DefinitionsOf(TableDescriptor& relation) {
  std::vector<std::string*> out{&relation.view.query_sql};
  for (ColumnDescriptor& column : relation.columns)
    if (column.default_sql) out.push_back(&*column.default_sql);
  for (CheckDescriptor& check : relation.checks) out.push_back(&check.sql);
  for (IndexDescriptor& index : relation.indexes) {
    out.push_back(&index.predicate_sql);
    for (IndexPart& part : index.parts) out.push_back(&part.expression_sql);
  }
  for (IndexPart& part : relation.partition_key) out.push_back(&part.expression_sql);
  for (PolicyDescriptor& policy : relation.policies) out.insert(out.end(), {&policy.using_sql, &policy.with_check_sql});
  for (TriggerDescriptor& trigger : relation.triggers) out.push_back(&trigger.when_sql);
  for (RuleDescriptor& rule : relation.rules) {
    out.push_back(&rule.condition_sql);
    for (RuleCommand& command : rule.commands) out.push_back(&command.sql);
  }
  for (StatisticsObject& object : relation.statistics)
    for (std::string& sql : object.expressions) out.push_back(&sql);
  std::erase_if(out, [](const std::string* sql) { return sql->empty(); });
  return out;
}

std::vector<std::string*> DefinitionsOf(TypeDescriptor& domain) {
  std::vector<std::string*> out;
  if (domain.default_sql) out.push_back(&*domain.default_sql);
  for (DomainCheck& check : domain.checks) out.push_back(&check.sql);
  return out;
}

}  // namespace orrery::sql
