// CREATE, ALTER and DROP of types and domains: what they name is resolved here, the catalog does the rest.
#include <algorithm>

#include "orrery/sql/catalog/ddl/type_commands.h"
#include "orrery/sql/catalog/generated_sql.h"
#include "orrery/sql/catalog/type_names.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/extensions.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/ddl/definition_binder.h"
#include "sql/binder/ddl/type_ddl_binder.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/routines/routine_resolver.h"

namespace orrery::sql {

StatusOr<TypeAttribute> TypeDdlBinder::AttributeOf(const ParsedColumnDefinition& parsed) {
  ASSIGN_OR_RETURN(const Type type, catalog_.ResolveType(parsed.type));
  const TypeInfo* const info = FindType(type.oid);
  if (info == nullptr || info->kind == 'p')
    return context_.Error("42P16", "column \"" + parsed.name + "\" has pseudo-type " + std::string(TypeName(type.oid)));
  ASSIGN_OR_RETURN(const uint32_t collation, catalog_.CollationOf(type, parsed.collation, parsed.collation_position));
  return TypeAttribute{.name = parsed.name, .type = type.oid, .typmod = type.typmod, .collation = collation};
}

Status TypeDdlBinder::Define(const CreateComposite& create, TypeDescriptor& out) {
  out.kind = UserTypeKind::kComposite;
  for (const ParsedColumnDefinition& column : create.attributes) {
    ASSIGN_OR_RETURN(TypeAttribute attribute, AttributeOf(column));
    for (const TypeAttribute& other : out.attributes)
      if (other.name == attribute.name)
        return context_.Error("42701", "column \"" + other.name + "\" specified more than once");
    out.attributes.push_back(std::move(attribute));
  }
  return OkStatus();
}

Status TypeDdlBinder::Define(const CreateRange& create, TypeDescriptor& out) {
  out.kind = UserTypeKind::kRange;
  ASSIGN_OR_RETURN(const Type subtype, catalog_.ResolveType(create.subtype));
  out.base = subtype.oid;
  const std::string name(TypeName(out.base));
  if (FindType(out.base)->kind == 'p') return context_.Error("42804", "range subtype cannot be " + name);
  if (!create.collation.empty() && !FindType(out.base)->has_collation)
    return context_.Error("42809", "range collation specified but subtype does not support collation");
  ASSIGN_OR_RETURN(out.collation, catalog_.CollationOf(subtype, create.collation, -1));
  if (SortsByRules(out.collation)) return UnsupportedError("a range type with an ICU collation");
  const bool has_default_collation = out.collation == 0 || out.collation == kDefaultCollation;
  // Bounds are stored in their binary form, and compared without a collation.
  if (out.base >= kExtensionFunctionOids || ElementTypeOf(out.base) != oid::kInvalid ||
      (IsStringType(out.base) && has_default_collation && SortsByRules(context_.options().collation)))
    return UnsupportedError("a range over type " + name);
  if (!IsKeyType(out.base))
    return context_.Error("42704", "data type " + name + " has no default operator class for access method \"btree\"");
  if (create.difference.empty()) return OkStatus();
  const std::vector<Oid> arguments(2, out.base);
  const auto take = [&](Oid function, Oid result, Volatility volatility) {
    out.difference = function;
    if (result == oid::kFloat8 && volatility == Volatility::kImmutable) return OkStatus();
    return context_.Error("42P17", "range subtype diff function must be immutable and return type double precision");
  };
  for (const Function* const function : context_.options().functions.Overloads(create.difference.back()))
    if (function->arguments == arguments) return take(function->oid, function->result, function->volatility);
  ASSIGN_OR_RETURN(const std::vector<RoutinePtr> visible, RoutineResolver(context_).Visible(create.difference));
  for (const RoutinePtr& routine : visible)
    if (routine->InputTypes() == arguments) return take(routine->id, routine->result, routine->volatility);
  return context_.Error("42883",
                        "function " + create.difference.back() + "(" + name + ", " + name + ") does not exist");
}

Status TypeDdlBinder::Define(const CreateDomain& create, const std::string& name, TypeDescriptor& out) {
  out.kind = UserTypeKind::kDomain;
  context_.mode().places = false;
  ASSIGN_OR_RETURN(const Type type, catalog_.ResolveType(create.base));
  const TypeInfo* const info = FindType(type.oid);
  if (info == nullptr || info->kind == 'p')
    return context_.Error("42804",
                          "\"" + std::string(info ? info->name : "?") + "\" is not a valid base type for a domain");
  out.base = type.oid;
  out.base_typmod = type.typmod;
  ASSIGN_OR_RETURN(out.collation, catalog_.CollationOf(type, create.collation));
  out.not_null = create.not_null;
  out.not_null_name = create.not_null_name;
  context_.mode().folds = false;
  if (create.default_value) {
    ASSIGN_OR_RETURN(out.default_sql, DomainDefaultSql(create.default_value, name, type));
  } else if (type.oid >= kFirstUserOid) {  // that of the domain below
    ASSIGN_OR_RETURN(const AccessPtr access, context_.options().catalog.FindAccess(context_.runtime_context()));
    const TypeDescriptor* const below = access->FindType(DescriptorId(type.oid));
    if (below != nullptr) out.default_sql = below->default_sql;
  }
  for (const ParsedConstraint& check : create.checks) {
    ASSIGN_OR_RETURN(DomainCheck bound, CheckOf(check, type));
    const std::string wanted = name + "_check";
    const auto is_taken = [&](const std::string& candidate) {
      return std::any_of(out.checks.begin(), out.checks.end(), [&](const auto& c) { return c.name == candidate; });
    };
    if (bound.name.empty()) {
      bound.name = wanted;
      for (int n = 1; is_taken(bound.name); ++n) bound.name = wanted + std::to_string(n);
    } else if (is_taken(bound.name)) {
      return context_.Error("42710", "constraint \"" + bound.name + "\" for domain \"" + name + "\" already exists");
    }
    out.checks.push_back(std::move(bound));
  }
  return OkStatus();
}

StatusOr<std::optional<std::string>> TypeDdlBinder::DomainDefaultSql(const ParsedExprPtr& expr, const std::string& name,
                                                                     Type base) {
  context_.mode().places = false;
  ColumnDescriptor column;
  column.name = name;
  column.type = base.oid;
  column.typmod = base.typmod;
  ASSIGN_OR_RETURN(std::string sql, definitions_.DefaultSql(expr, column));
  if (sql.starts_with("NULL::")) return std::optional<std::string>();
  return std::optional(std::move(sql));
}

StatusOr<DomainCheck> TypeDdlBinder::CheckOf(const ParsedConstraint& check, Type base) {
  context_.mode().places = false;
  context_.mode().folds = false;
  ASSIGN_OR_RETURN(const ExprPtr condition, expressions_.DomainCondition(*check.check, base));
  return DomainCheck{.name = check.name, .sql = DefinitionBinder::StoredSql(condition), .not_valid = check.not_valid};
}

// Queries for rows of tables that would break the new rule.
Status TypeDdlBinder::CheckRows(Oid domain, const std::string& condition, BoundDdl& out) {
  ASSIGN_OR_RETURN(const std::vector<TablePtr> tables,
                   context_.options().catalog.ListTables(context_.runtime_context()));
  const auto is_it = [&](Oid type) {
    for (const UserType* made = FindUserType(type); made != nullptr && made->info.oid == type;) {
      if (type == domain) return true;
      if (made->info.kind != 'd') return false;
      type = made->below;
      made = FindUserType(type);
    }
    return false;
  };
  for (const TablePtr& table : tables) {
    if (table->is_view()) continue;
    for (const ColumnDescriptor& column : table->columns()) {
      if (!is_it(column.type)) {
        if (!UsesType(column.type, domain)) continue;
        return context_.Error("0A000", "cannot alter type \"" + std::string(FindType(domain)->name) +
                                           "\" because column \"" + table->name() + "." + column.name + "\" uses it");
      }
      const bool of_nulls = condition.empty();
      ErrorFields fields;
      fields.schema = table->schema_name;
      fields.table = table->name();
      fields.column = column.name;
      const std::string of = "column \"" + column.name + "\" of table \"" + table->name() + "\" contains ";
      const Status error(Code::kInvalidArgument, of_nulls ? "23502" : "23514",
                         of + (of_nulls ? "null values" : "values that violate the new constraint"));
      out.validations.push_back({"SELECT NULL FROM (SELECT " + QuoteIdentifier(column.name) + " AS value FROM " +
                                     SqlOfTable(*table) + ") AS v WHERE " +
                                     (of_nulls ? "value IS NULL" : "NOT (" + condition + ")") + " LIMIT 1",
                                 error.WithFields(std::move(fields))});
    }
  }
  return OkStatus();
}

Status TypeDdlBinder::Alter(const AlterDomain& action, const ParsedTypeName& name, TypeDescriptor& made,
                            BoundDdl& out) {
  using Kind = AlterDomain::Kind;
  ASSIGN_OR_RETURN(const Oid oid, catalog_.MadeType(name));
  ASSIGN_OR_RETURN(const AccessPtr access, context_.options().catalog.FindAccess(context_.runtime_context()));
  const TypeDescriptor* const domain = access->FindType(DescriptorId(oid));
  if (domain == nullptr || domain->kind != UserTypeKind::kDomain) return OkStatus();  // the catalog says so
  const Type base{domain->base, domain->base_typmod};
  if (action.kind == Kind::kSetDefault) {
    ASSIGN_OR_RETURN(made.default_sql, DomainDefaultSql(action.default_value, domain->name, base));
  }
  if (action.kind == Kind::kSetNotNull) return CheckRows(oid, "", out);
  if (action.kind == Kind::kAddCheck) {
    ASSIGN_OR_RETURN(made.checks.emplace_back(), CheckOf(action.check, base));
    if (!made.checks[0].not_valid) return CheckRows(oid, made.checks[0].sql, out);
  }
  for (const DomainCheck& check : domain->checks)
    if (action.kind == Kind::kValidateConstraint && check.name == action.constraint && check.not_valid)
      return CheckRows(oid, check.sql, out);
  return OkStatus();
}

StatusOr<BoundNode> TypeDdlBinder::Types(const TypeStatementPtr& statement) {
  TypeCommand command{.statement = statement};
  BoundDdl out;
  if (const auto* create = std::get_if<CreateEnum>(&statement->action))
    for (const std::string& label : create->labels) command.made.labels.push_back({.name = label});
  if (const auto* create = std::get_if<CreateComposite>(&statement->action))
    RETURN_IF_ERROR(Define(*create, command.made));
  if (const auto* create = std::get_if<CreateRange>(&statement->action)) RETURN_IF_ERROR(Define(*create, command.made));
  if (const auto* create = std::get_if<CreateDomain>(&statement->action))
    RETURN_IF_ERROR(Define(*create, statement->type.names.back(), command.made));
  if (const auto* alter = std::get_if<AlterDomain>(&statement->action))
    RETURN_IF_ERROR(Alter(*alter, statement->type, command.made, out));
  if (const auto* alter = std::get_if<AlterAttributes>(&statement->action)) {
    using Kind = ParsedAlterTable::Kind;
    for (const ParsedAlterTable::Command& change : alter->commands) {
      if (change.kind == Kind::kDropColumn) continue;
      if (change.kind != Kind::kAddColumn && change.kind != Kind::kAlterType)
        return UnsupportedError("this form of ALTER TYPE");
      ASSIGN_OR_RETURN(command.made.attributes.emplace_back(), AttributeOf(change.column));
    }
  }
  out.command = std::make_shared<const TypeCommand>(std::move(command));
  return BoundNode(std::move(out));
}

}  // namespace orrery::sql
