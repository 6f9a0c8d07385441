// DROP TYPE and DROP DOMAIN: what uses the type is in the way, or goes with it.
#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/ddl/view_commands.h"
#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/type_names.h"
#include "orrery/sql/types/array.h"
#include "sql/catalog/ddl/alter_table_ddl.h"
#include "sql/catalog/ddl/dependents.h"
#include "sql/catalog/ddl/type_ddl.h"
#include "sql/catalog/ddl/view_ddl.h"
#include "sql/catalog/ddl_errors.h"
#include "sql/catalog/records.h"
#include "sql/catalog/restore/shared_types.h"
#include "sql/catalog/writers/comment_store.h"
#include "sql/catalog/writers/comments.h"
#include "sql/catalog/writers/dependency_locks.h"
#include "sql/catalog/writers/descriptor_writer.h"

namespace orrery::sql {

namespace {

// Stored expressions name the type by its OID.
bool Mentions(std::string_view sql, Oid type) {
  if (sql.find("'" + std::to_string(type) + "'::regtype") != std::string_view::npos) return true;
  return sql.find(std::string(kTypesByOid) + ".\"" + std::to_string(type) + "\"") != std::string_view::npos;
}

// Takes the expressions out of the table that would be left without the type, beside those of columns that go with it,
// and tells of them. `generated` receives the columns that must be dropped instead.
void TakeExpressions(TableDescriptor& table, const TypeDescriptor& type, const std::string& name,
                     std::vector<Dependent>& out, std::vector<std::string>& generated) {
  const Oid oid = Oid(type.id.value());
  std::vector<std::string> going;
  for (const ColumnDescriptor& column : table.columns)
    if (column.type == oid || column.type == type.array.value()) going.push_back(column.name);
  const auto goes = [&](std::string_view sql) {
    return std::any_of(going.begin(), going.end(), [&](const std::string& column) { return UsesColumn(sql, column); });
  };
  const auto tell = [&](const std::string& object) {
    out.push_back({object, "type " + name});
    return true;
  };
  for (ColumnDescriptor& column : table.columns) {
    const bool is_going = std::find(going.begin(), going.end(), column.name) != going.end();
    if (!column.default_sql || is_going || !Mentions(*column.default_sql, oid)) continue;
    const bool is_generated = column.generated == Generated::kStored;
    tell((is_generated ? "column " : "default value for column ") + column.name + " of table " + table.name);
    if (is_generated) generated.push_back(column.name);
    else column.default_sql.reset();
  }
  std::erase_if(table.checks, [&](const CheckDescriptor& check) {
    return Mentions(check.sql, oid) && !goes(check.sql) && tell("constraint " + check.name + " on table " + table.name);
  });
  std::erase_if(table.indexes, [&](const IndexDescriptor& index) {
    const auto any = [&](const auto& test) {
      return (!index.predicate_sql.empty() && test(index.predicate_sql)) ||
             std::ranges::any_of(index.parts, test, &IndexPart::expression_sql);
    };
    return any([&](const std::string& sql) { return Mentions(sql, oid); }) && !any(goes) && tell("index " + index.name);
  });
  std::erase_if(table.triggers, [&](const TriggerDescriptor& trigger) {
    return Mentions(trigger.when_sql, oid) && tell("trigger " + trigger.name + " on table " + table.name);
  });
  std::erase_if(table.statistics, [&](const StatisticsObject& object) {
    const auto has_it = [&](const std::string& sql) { return Mentions(sql, oid) && !goes(sql); };
    return std::ranges::any_of(object.expressions, has_it) && tell("statistics object " + object.name);
  });
  std::erase_if(table.policies, [&](const PolicyDescriptor& policy) {
    const bool has_it = Mentions(policy.using_sql, oid) || Mentions(policy.with_check_sql, oid);
    return has_it && tell("policy " + policy.name + " on table " + table.name);
  });
}

Status RequiredType(const std::string& type, const std::string& by, const std::string& hint) {
  const Status status(Code::kFailedPrecondition, "2BP01", "cannot drop type " + type + " because " + by);
  return hint.empty() ? status : status.WithHint(hint);
}

}  // namespace

// Arrays of it first, as PostgreSQL tells them.
Status TypeDdl::CollectUsers(const TypeDescriptor& type, const std::vector<TablePtr>& tables, Users& out) {
  const std::string name = NameOf(type);
  const Oid own = Oid(type.id.value());
  out.types.push_back(own);
  if (type.kind == UserTypeKind::kRange)
    RETURN_IF_ERROR(CollectUsers(*FindById(Oid(type.counterpart.value())), tables, out));
  for (const Oid oid : {Oid(type.array.value()), own}) {
    const std::string shown = "type " + name + (oid == own ? "" : "[]");
    for (const TypeDescriptor& other : types_) {
      if (other.kind == UserTypeKind::kDomain && other.base == oid) {
        out.dependents.push_back({"type " + NameOf(other), shown});
        RETURN_IF_ERROR(CollectUsers(other, tables, out));
      }
      for (const TypeAttribute& attribute : other.attributes)
        if (!attribute.dropped && attribute.type == oid)
          out.dependents.push_back({"column " + attribute.name + " of composite type " + NameOf(other), shown});
    }
    for (const TablePtr& table : tables) {
      if (const auto kind = table->descriptor.kind;
          kind == RelationKind::kView || kind == RelationKind::kMaterializedView) {
        const bool has_it = std::any_of(table->columns().begin(), table->columns().end(),
                                        [&](const ColumnDescriptor& column) { return column.type == oid; });
        if (!has_it && (oid != own || !Mentions(table->descriptor.view.query_sql, own))) continue;
        out.dependents.push_back({ddl_.lookup.Described(ddl_.context, *table), shown});
        DropViewsCommand& views = kind == RelationKind::kView ? out.views : out.materialized;
        views.views.push_back({table->schema_name, table->name()});
        continue;
      }
      std::vector<std::string> going;
      for (const ColumnDescriptor& column : table->columns()) {
        if (column.type != oid) continue;
        out.dependents.push_back(
            {"column " + column.name + " of " + ddl_.lookup.Described(ddl_.context, *table), shown});
        going.push_back(column.name);
      }
      if (oid == own) {
        TableDescriptor without = table->descriptor;
        const size_t told = out.dependents.size();
        std::vector<std::string> generated;
        TakeExpressions(without, type, name, out.dependents, generated);
        going.insert(going.begin(), generated.begin(), generated.end());
        if (out.dependents.size() > told) out.expressions.emplace_back(table->id(), type);
      }
      std::erase_if(going, [&](const std::string& name) {
        return table->columns()[size_t(table->FindColumn(name))].only_inherited;
      });
      if (going.empty()) continue;
      const auto known = std::find_if(out.alterations.begin(), out.alterations.end(), [&](const AlterTableCommand& a) {
        return a.table.name == table->name() && a.table.schema == table->schema_name;
      });
      AlterTableCommand& alteration = known != out.alterations.end() ? *known : out.alterations.emplace_back();
      alteration.table = {table->schema_name, table->name()};
      for (std::string& column : going)
        alteration.actions.emplace_back(
            DropColumnCommand{.name = std::move(column), .if_exists = true, .cascade = true});
    }
  }
  return OkStatus();
}

Status TypeDdl::DropOne(const ParsedTypeName& name, const DropTypes& action, std::vector<Oid>& dropped) {
  const std::string& last = name.names.back();
  const std::string schema = name.names.size() > 1 ? name.names[name.names.size() - 2] : "";
  const auto missing = [&](const Status& status) -> Status {
    if (!action.if_exists) return status;
    ddl_.result.notices.push_back(Skipping("00000", std::string(status.message())));
    return OkStatus();
  };
  const auto found = ddl_.schemas.FindType(ddl_.context, schema, last);
  if (!found.ok()) return found.status().code() == Code::kNotFound ? missing(found.status()) : found.status();
  const TypeInfo* const built_in = schema.empty() || schema == "pg_catalog" ? FindTypeByName(last) : nullptr;
  if (built_in != nullptr)
    return RequiredType(std::string(built_in->sql_name), "it is required by the database system", "");
  if (*found == oid::kInvalid) {
    ASSIGN_OR_RETURN(const TableUse use, ddl_.lookup.FindTable(ddl_.context, schema, last));
    if (use.table)
      return RequiredType(last, "table " + last + " requires it", "You can drop table " + last + " instead.");
    return missing(
        {Code::kNotFound, "42704", "type \"" + (schema.empty() ? "" : schema + ".") + last + "\" does not exist"});
  }
  TypeDescriptor* const type = FindById(*found);
  if (type == nullptr && access_->FindType(DescriptorId(*found)) != nullptr) return OkStatus();  // with an earlier one
  if (type == nullptr) {
    const std::string of = std::string(TypeName(ElementTypeOf(*found)));
    return RequiredType(of + "[]", "type " + of + " requires it", "You can drop type " + of + " instead.");
  }
  if (command_.statement->is_about_domain && type->kind != UserTypeKind::kDomain)
    return {Code::kInvalidArgument, "42809", "\"" + last + "\" is not a domain"};
  if (type->kind == UserTypeKind::kMultirange) {
    const std::string range(TypeName(Oid(type->counterpart.value())));
    return RequiredType(NameOf(*type), "type " + range + " requires it", "You can drop type " + range + " instead.");
  }
  if (!IsSchemaOwner(*access_, ddl_.scope.role(), type->schema)) RETURN_IF_ERROR(CheckOwner(*type));
  RETURN_IF_ERROR(DependencyLocks(ddl_).Exclude(type->id));
  ASSIGN_OR_RETURN(const std::vector<TablePtr> tables, ddl_.lookup.ListTables(ddl_.context));
  Users users;
  RETURN_IF_ERROR(CollectUsers(*type, tables, users));
  Dependents routines(ddl_, action.cascade);
  for (const Oid going : users.types)
    RETURN_IF_ERROR(routines.AddRoutinesUsing(going, "type " + NameOf(*FindById(going))));
  std::ranges::copy(routines.Told(), std::back_inserter(users.dependents));
  if (!users.dependents.empty() && !action.cascade) return StillNeeded("type " + NameOf(*type), users.dependents);
  ASSIGN_OR_RETURN(const std::vector<TablePtr> everywhere, ddl_.lookup.ListAllTables(ddl_.context));
  for (const Oid going : users.types) RETURN_IF_ERROR(CheckNotShared(*access_, *FindById(going), everywhere));
  NoteCascade(users.dependents, ddl_.result);
  DdlResult unreported;
  RETURN_IF_ERROR(routines.Drop("", unreported));
  for (DropViewsCommand* const views : {&users.views, &users.materialized}) {
    if (views->views.empty()) continue;
    DdlResult told_already;
    const ViewCommandPtr drop = std::make_shared<const ViewCommand>(ViewCommand{std::move(*views)});
    RETURN_IF_ERROR(ViewDdl(ddl_.WithResult(told_already)).Run(drop));
  }
  for (const auto& user : users.expressions) {
    RETURN_IF_ERROR(DescriptorWriter(ddl_).ChangeOther(user.first, [&](TableDescriptor& table) {
      Users told_already;
      std::vector<std::string> dropped_below;
      TakeExpressions(table, user.second, "", told_already.dependents, dropped_below);
    }));
  }
  for (const AlterTableCommand& alteration : users.alterations) {
    DdlResult inner;
    RETURN_IF_ERROR(AlterTableDdl(ddl_.WithResult(inner)).Run(alteration));
    for (DdlNotice& notice : inner.notices)
      ddl_.result.notices.push_back(std::move(notice));  // of what needs the columns
    for (TableJob& job : inner.jobs) ddl_.result.jobs.push_back(std::move(job));
  }
  dropped.insert(dropped.end(), users.types.begin(), users.types.end());
  return OkStatus();
}

Status TypeDdl::Apply(const DropTypes& action) {
  for (const ParsedTypeName& name : action.types) {
    std::vector<Oid> dropped;
    RETURN_IF_ERROR(DropOne(name, action, dropped));
    const auto goes = [&](Oid oid) {
      const UserType* const made = FindUserType(oid);
      return made != nullptr && std::find(dropped.begin(), dropped.end(), made->info.oid) != dropped.end();
    };
    for (TypeDescriptor& type : types_)
      for (size_t i = 0; i < type.attributes.size(); ++i) {
        if (type.attributes[i].dropped || !goes(type.attributes[i].type)) continue;
        RETURN_IF_ERROR(DropAttribute(type, i, WithDependents::kCascade));
        ++type.version;
      }
    for (const Oid oid : dropped)
      RETURN_IF_ERROR(CommentStore(ddl_).ForgetComments(DescriptorId(oid), [](const CommentId&) { return true; }));
    const size_t before = types_.size();
    std::erase_if(types_, [&](const TypeDescriptor& type) { return goes(Oid(type.id.value())); });
    changes_ = changes_ || types_.size() != before;
  }
  return OkStatus();
}

}  // namespace orrery::sql
