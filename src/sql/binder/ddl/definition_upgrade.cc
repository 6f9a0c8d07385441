#include "orrery/sql/binder/definition_upgrade.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/ddl/view_commands.h"
#include "orrery/sql/catalog/extension_users.h"
#include "orrery/sql/catalog/query_text.h"
#include "orrery/sql/catalog/stored_definitions.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/stored_objects.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/ddl/definition_binder.h"
#include "sql/binder/query/query_notes.h"
#include "sql/binder/statement_binder.h"
#include "sql/binder/stored_types.h"

namespace orrery::sql {

namespace {

// Only attributes, rows and constants of composite types need the binder.
bool MayNameAttributes(std::string_view sql) {
  for (size_t at = sql.find(")."); at != std::string_view::npos; at = sql.find(").", at + 1))
    if (!sql.substr(at).starts_with(").\"#")) return true;
  bool found = false;
  WithQuotedNames(sql, "", [&](std::string_view name) {
    const auto type = ParsePartName("#" + std::string(name) + ".1");
    found = found || (type && HoldsComposite(type->object));
    return std::optional<std::string>();
  });
  return found;
}

bool HasObjectIds(std::string_view sql) {
  return WithUnqualifiedObjects(WithObjectNames(sql, {.row_type = [](Oid) { return std::string(); }})) != sql;
}

// Whether the text may refer by name to a collation, a table's row type or an object of an extension.
bool MayNameObjects(std::string_view sql, bool has_extensions) {
  const auto has = [&](std::string_view word) { return sql.find(word) != std::string_view::npos; };
  return (has_extensions || has(" COLLATE ") || has("_populate_record")) && !HasObjectIds(sql);
}

size_t CountCastCalls(std::string_view sql) {
  const std::string call = "." + QuoteIdentifier(kCastCall) + "(";
  size_t count = 0;
  for (size_t at = sql.find(call); at != std::string_view::npos; at = sql.find(call, at + 1)) ++count;
  return count;
}

// Whether the text was changed. An error of the definition itself is none of the upgrade.
StatusOr<bool> TakeUpgraded(StatusOr<std::string> upgraded, bool is_by_names, std::string& sql) {
  if (upgraded.ok()) {
    const bool has_more_ids = is_by_names || (HasObjectIds(*upgraded) && !HasObjectIds(sql)) ||
                              CountCastCalls(*upgraded) > CountCastCalls(sql);
    return has_more_ids && std::exchange(sql, *upgraded) != *upgraded;
  }
  for (const std::string_view error_class : {"0A", "22", "3F", "42", "54", "XX000"})
    if (upgraded.status().sqlstate().starts_with(error_class)) return false;
  return upgraded.status();
}

// Rewrites one stored text, which is a member of the descriptor, with references by id. Use each object once.
class DefinitionUpgrader {
 public:
  DefinitionUpgrader(const BinderOptions& options, const runtime::Context& context)
      : binder_(options, context, "", {}, 0) {}

  StatusOr<std::string> QueryById(const std::string& sql, CreateViewCommand& view);
  StatusOr<std::string> ExpressionById(const std::string& sql, const TableDescriptor& table);
  StatusOr<std::string> ExpressionById(const std::string& sql, const TypeDescriptor& domain);

 private:
  StatementBinder binder_;
  BindContext& context_ = binder_.context();
};

StatusOr<std::string> DefinitionUpgrader::QueryById(const std::string& sql, CreateViewCommand& view) {
  const RelationLookup lookup = LookupIn(context_.runtime_context(), context_.options().catalog);
  ASSIGN_OR_RETURN(const ParsedSelectPtr query, ReadStoredQuery(sql, lookup, QueryUse::kShow));
  QueryNotes notes;
  context_.mode().notes = &notes;
  context_.mode().keeps = true;
  context_.mode().places = context_.mode().folds = false;
  context_.nesting().views.emplace_back();  // for relations by id
  const Status bound = binder_.queries().Select(*query, nullptr, Unknowns::kToText).status();
  context_.mode().notes = nullptr;
  RETURN_IF_ERROR(bound);
  RETURN_IF_ERROR(notes.WriteInto(*query));
  if (&sql == &view.descriptor.view.query_sql) view.needs = notes.Needs();
  return WriteStoredQuery(*query, lookup, QueryForm::kIds);
}

StatusOr<std::string> DefinitionUpgrader::ExpressionById(const std::string& sql, const TableDescriptor& table) {
  context_.mode().places = context_.mode().folds = false;
  ASSIGN_OR_RETURN(const ParsedExprPtr parsed, ParseExpression(sql));
  if (IsUncastRow(sql)) return sql;
  DefinitionBinder definitions(context_, binder_.expressions());
  ASSIGN_OR_RETURN(const ExprPtr bound,
                   definitions.RowExpression(*parsed, table, {"stored expressions", "stored expression"}));
  for (const ColumnDescriptor& column : table.columns) {
    if (!column.default_sql || &*column.default_sql != &sql) continue;
    ASSIGN_OR_RETURN(const ExprPtr assigned,
                     binder_.expressions().coercer().AssignStored(bound, {.type = BaseTypeOf(column.type)}));
    if (IsUserDefinedCast(*assigned)) return DefinitionBinder::StoredSql(assigned);
  }
  return DefinitionBinder::StoredSql(bound);
}

StatusOr<std::string> DefinitionUpgrader::ExpressionById(const std::string& sql, const TypeDescriptor& domain) {
  if (domain.default_sql && &sql == &*domain.default_sql) {
    const TableDescriptor table{.columns = {{.type = domain.base, .default_sql = sql}}};
    return ExpressionById(*table.columns[0].default_sql, table);
  }
  context_.mode().places = context_.mode().folds = false;
  ASSIGN_OR_RETURN(const ParsedExprPtr parsed, ParseExpression(sql));
  ASSIGN_OR_RETURN(const ExprPtr bound,
                   binder_.expressions().DomainCondition(*parsed, {domain.base, domain.base_typmod}));
  return DefinitionBinder::StoredSql(bound);
}

// What the conversions in one database share.
struct DatabaseUpgrade {
  const runtime::Context& context;
  const BinderOptions& options;
  bool has_extensions = false;
  bool has_casts = false;  // older releases did not store their functions
};

StatusOr<UpgradedRelation> UpgradeRelation(const DatabaseUpgrade& upgrade, const Table& relation) {
  UpgradedRelation upgraded;
  TableDescriptor& descriptor = upgraded.view.descriptor = relation.descriptor;
  descriptor.rules.clear();  // they have always been stored by id
  const std::vector<std::string*> definitions = DefinitionsOf(descriptor);
  descriptor.rules = relation.descriptor.rules;
  for (std::string* const sql : definitions) {
    const bool is_query = sql == &descriptor.view.query_sql || IsKeptQuery(*sql);
    const bool is_by_names = is_query ? FormOfQuery(*sql) != QueryForm::kIds : MayNameAttributes(*sql);
    if (!is_by_names && !upgrade.has_casts && !MayNameObjects(*sql, upgrade.has_extensions)) continue;
    DefinitionUpgrader binder(upgrade.options, upgrade.context);
    auto by_id = is_query ? binder.QueryById(*sql, upgraded.view) : binder.ExpressionById(*sql, descriptor);
    ASSIGN_OR_RETURN(const bool is_changed, TakeUpgraded(std::move(by_id), is_by_names, *sql));
    upgraded.is_changed = upgraded.is_changed || is_changed;
  }
  return upgraded;
}

StatusOr<bool> UpgradeDomain(const DatabaseUpgrade& upgrade, TypeDescriptor& domain) {
  bool has_changes = false;
  for (std::string* const sql : DefinitionsOf(domain)) {
    const bool is_by_names = MayNameAttributes(*sql);
    if (!is_by_names && !upgrade.has_casts && !MayNameObjects(*sql, upgrade.has_extensions)) continue;
    DefinitionUpgrader binder(upgrade.options, upgrade.context);
    ASSIGN_OR_RETURN(const bool is_changed, TakeUpgraded(binder.ExpressionById(*sql, domain), is_by_names, *sql));
    has_changes = has_changes || is_changed;
  }
  return has_changes;
}

}  // namespace

StatusOr<DdlCommand> BindDefinitionUpgrade(const runtime::Context& context, const BinderOptions& options,
                                           std::span<const TablePtr> relations, std::span<const TypeDescriptor> types,
                                           StoredCasts casts) {
  ASSIGN_OR_RETURN(const AccessPtr access, options.catalog.FindAccess(context));
  const DatabaseUpgrade upgrade{context, options, ExtensionBitsOf(*access, options.catalog.database()) != 0,
                                casts == StoredCasts::kConvert && !options.functions.additions().casts.empty()};
  UpgradeDefinitionsCommand command;
  command.convert_relation = [upgrade](const Table& relation) { return UpgradeRelation(upgrade, relation); };
  command.convert_domain = [upgrade](TypeDescriptor& domain) { return UpgradeDomain(upgrade, domain); };
  for (const TablePtr& relation : relations) {
    ASSIGN_OR_RETURN(UpgradedRelation upgraded, UpgradeRelation(upgrade, *relation));
    if (!DefinitionsOf(upgraded.view.descriptor).empty()) command.relations.push_back(std::move(upgraded));
  }
  for (TypeDescriptor domain : types) {
    ASSIGN_OR_RETURN(const bool is_changed, UpgradeDomain(upgrade, domain));
    if (is_changed) command.domains.push_back(std::move(domain));
  }
  return DdlCommand(std::make_shared<const ViewCommand>(ViewCommand{std::move(command)}));
}

}  // namespace orrery::sql
