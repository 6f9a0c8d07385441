#include "sql/catalog/ddl/database_dialect.h"

#include <algorithm>
#include <cctype>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_join.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/routine_text.h"
#include "orrery/sql/catalog/routines.h"
#include "orrery/sql/catalog/schemas.h"
#include "orrery/sql/catalog/stored_definitions.h"
#include "orrery/sql/parser/dialect.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/version_19.h"
#include "sql/catalog/ddl_errors.h"
#include "sql/catalog/writers/access_changes.h"
#include "sql/catalog/writers/access_writer.h"
#include "sql/catalog/writers/descriptor_writer.h"

namespace orrery::sql {
namespace {

StatusOr<std::vector<TablePtr>> RelationsOfDatabase(const DdlContext& ddl, const Access& access, DescriptorId id) {
  ASSIGN_OR_RETURN(std::vector<TablePtr> tables, ddl.lookup.LatestTables(ddl.context));
  std::erase_if(tables, [&](const TablePtr& table) {
    const SchemaDescriptor* const schema = access.FindSchema(table->descriptor.schema);
    return schema == nullptr || schema->database != id;
  });
  return tables;
}

StatusOr<bool> HasDefinitions(const DdlContext& ddl, DescriptorId database) {
  ASSIGN_OR_RETURN(const AccessPtr access, ddl.scope.catalog().FindAccessIn(ddl.context, database));
  ASSIGN_OR_RETURN(const std::vector<TablePtr> tables, RelationsOfDatabase(ddl, *access, database));
  return !tables.empty() || !RoutinesOf(*access).empty() || !access->descriptor().defaults.empty();
}

std::optional<Dialect> StatedDialect(const DatabaseDescriptor& database) {
  for (const Dialect dialect : {Dialect::k15, Dialect::k17})
    if (std::ranges::count(database.settings, DialectSetting(dialect)) > 0) return dialect;
  return std::nullopt;
}

bool ContainsWord(std::string_view text, std::string_view word) {
  const auto is_part = [&](size_t at) {
    return at < text.size() && (std::isalnum(uint8_t(text[at])) != 0 || text[at] == '_');
  };
  for (size_t at = text.find(word); at != std::string_view::npos; at = text.find(word, at + 1))
    if (!is_part(at - 1) && !is_part(at + word.size())) return true;
  return false;
}

// The names whose meaning a switch changes. Definitions refer to the system catalogs and collations by name.
class ChangedNames {
 public:
  ChangedNames(const CatalogImpl& catalog, Dialect to) : to_(to) {
    for (const TablePtr& before : catalog.virtual_tables(to == Dialect::k17 ? Dialect::k15 : Dialect::k17)) {
      const TablePtr after = catalog.FindVirtual(to, before->schema_name, before->name());
      if (after == before) continue;
      if (!after) lost_.emplace_back(before->name(), "");
      for (const ColumnDescriptor& column : after ? before->columns() : std::vector<ColumnDescriptor>()) {
        const int ordinal = after->FindColumn(column.name);
        if (ordinal < 0 || after->columns()[size_t(ordinal)].type != column.type)
          lost_.emplace_back(before->name(), column.name);
      }
    }
  }

  // Empty if the text uses none.
  std::string FindIn(std::string_view sql) const {
    for (const auto& [relation, column] : lost_) {
      if (ContainsWord(sql, relation) && (column.empty() || ContainsWord(sql, column)))
        return column.empty() ? relation : relation + "." + column;
    }
    for (const Collation& collation : LaterCollations()) {
      for (const std::string& name : {collation.name, '"' + collation.name + '"'})
        if (to_ == Dialect::k15 && ContainsWord(sql, "COLLATE " + name)) return "collation " + collation.name;
    }
    return {};
  }

 private:
  const Dialect to_;
  std::vector<std::pair<std::string, std::string>> lost_;  // relations and their columns
};

// Other definitions are stored in one form for both dialects. The body of a routine is stored as it was written, and
// may well choose its catalog columns by the version.
Status CheckDefinitions(const DdlContext& ddl, const Access& access, const std::vector<TablePtr>& tables,
                        const DatabaseDescriptor& database, Dialect to) {
  constexpr size_t kListedMax = 100;
  const ChangedNames changed(ddl.scope.catalog(), to);
  std::vector<std::string> obstacles;
  const auto note = [&](const std::string& object, const std::string& use) {
    if (!use.empty() && obstacles.size() < kListedMax) obstacles.push_back(object + " uses " + use);
  };
  for (const RoutinePtr& routine : RoutinesOf(access)) {
    if (routine->database != database.id || !routine->is_callable()) continue;
    const std::string name = RoutineText(access, {"public"}).Described(*routine);
    note(name, FindChangedMeaning(routine->body));
    for (const std::string& sql : routine->statements) note(name, changed.FindIn(sql));
  }
  for (const TablePtr& table : tables) {
    TableDescriptor descriptor = table->descriptor;
    const std::string name =
        std::string(KindName(*table)) + " " + access.FindSchema(descriptor.schema)->name + "." + table->name();
    for (const std::string* const sql : DefinitionsOf(descriptor)) note(name, changed.FindIn(*sql));
    for (const ColumnDescriptor& column : descriptor.columns) {
      const auto later = std::ranges::find(LaterCollations(), column.collation, &Collation::oid);
      if (to == Dialect::k15 && later != LaterCollations().end()) note(name, "collation " + later->name);
    }
  }
  if (obstacles.empty()) return OkStatus();
  return Status(Code::kFailedPrecondition, "55000",
                "cannot switch database \"" + database.name + "\" to PostgreSQL " + std::string(DialectName(to)) +
                    " because definitions would change their meaning")
      .WithDetail(absl::StrJoin(obstacles, "\n"))
      .WithHint("Put such names in double quotes, or drop the definitions and create them again afterwards.");
}

// Returns whether any grant has changed.
bool AdjustMaintain(std::vector<Grant>& grants, Dialect to) {
  const Privileges others = AllPrivileges(ObjectKind::kTable, Dialect::k15);
  const std::vector<Grant> before = grants;
  for (Grant& grant : grants) {
    if ((grant.privileges & others) != others) continue;
    grant.privileges = AllPrivileges(ObjectKind::kTable, to);
    if ((grant.grantable & others) == others) grant.grantable = grant.privileges;
    grant.grantable &= grant.privileges;
  }
  return grants != before;
}

Status MustBeConnected(const DatabaseDescriptor& database) {
  return Status(
             Code::kFailedPrecondition, "55000",
             "cannot switch database \"" + database.name + "\" from another database because it has grants on tables")
      .WithHint("Connect to it and repeat the command.");
}

Status AdjustTableGrants(const DdlContext& ddl, const std::vector<TablePtr>& tables, const DatabaseDescriptor& database,
                         Dialect to) {
  for (const TablePtr& listed : tables) {
    std::optional<Grants> grants = listed->descriptor.grants;
    if (listed->is_sequence() || !grants || !AdjustMaintain(grants->list, to)) continue;
    if (database.id != ddl.scope.database()) return MustBeConnected(database);
    ASSIGN_OR_RETURN(const TablePtr table, ddl.lookup.LoadById(ddl.context, listed->id()));
    if (!table) continue;  // dropped meanwhile
    TableDescriptor after = table->descriptor;
    if (after.grants && AdjustMaintain(after.grants->list, to))
      RETURN_IF_ERROR(DescriptorWriter(ddl).Replace(table, std::move(after)).status());
  }
  return OkStatus();
}

}  // namespace

Status ChooseDialect(const DdlContext& ddl, const Access& access, const std::vector<ParsedOption>& options,
                     const DatabaseDescriptor& from, DatabaseDescriptor& database) {
  const auto option = std::ranges::find(options, kDialectOption, &ParsedOption::name);
  const bool is_requested = option != options.end() && option->has_value;
  database.dialect = from.dialect;
  if (is_requested) {
    if (option->value != "15" && option->value != "17")
      return {Code::kInvalidArgument, "22023", "POSTGRES_VERSION must be 15 or 17"};
    database.dialect = option->value == "17" ? Dialect::k17 : Dialect::k15;
    // PostgreSQL 15 lets a role with CREATEROLE join any other role.
    const bool is_laxer = database.dialect == Dialect::k15 && ddl.schemas.dialect() == Dialect::k17;
    if (is_laxer && !access.IsSuperuser(ddl.scope.role()))
      return {Code::kPermissionDenied, "42501", "must be superuser to create a database of PostgreSQL 15"};
  } else if (from.id == kTemplate0Id || from.id == kTemplate1Id) {
    const Dialect usual = ddl.scope.catalog().has_version_26() ? ddl.scope.catalog().default_dialect() : Dialect::k15;
    database.dialect = StatedDialect(*access.FindDatabase(kTemplate1Id)).value_or(usual);
  }
  if (database.dialect != from.dialect) {
    ASSIGN_OR_RETURN(const bool has_definitions, HasDefinitions(ddl, from.id));
    if (has_definitions && is_requested) {
      return Status(Code::kInvalidArgument, "22023",
                    "new POSTGRES_VERSION (" + option->value + ") does not match that of the template database")
          .WithHint("Use template0 as template, or switch the copy with ALTER DATABASE … SET orrery.postgres_version.");
    }
    if (has_definitions) database.dialect = from.dialect;
  }
  if (database.dialect == Dialect::k15) return OkStatus();
  if (!ddl.scope.catalog().has_version_26()) return AwaitsUpgrade("a database of PostgreSQL 17");
  database.settings.push_back(DialectSetting(database.dialect));
  return OkStatus();
}

Status SetInitialDialect(const DdlContext& ddl, Dialect dialect) {
  return AccessWriter(ddl).ChangeCluster([&](ClusterDescriptor& cluster) {
    for (DatabaseDescriptor& database : DatabasesOf(cluster)) {
      if ((database.id != kDatabaseId && database.id != kTemplate1Id) || StatedDialect(database)) continue;
      database.settings.push_back(DialectSetting(dialect));
      PutDatabase(cluster, std::move(database));
    }
  });
}

Status PrepareDialectSwitch(const DdlContext& ddl, const DatabaseDescriptor& database, Dialect to) {
  if (!ddl.scope.catalog().has_version_26()) return AwaitsUpgrade("a database of PostgreSQL 17");
  ASSIGN_OR_RETURN(const AccessPtr access, AccessWriter(ddl).LockDatabase(database.id));
  ASSIGN_OR_RETURN(const std::vector<TablePtr> tables, RelationsOfDatabase(ddl, *access, database.id));
  RETURN_IF_ERROR(CheckDefinitions(ddl, *access, tables, database, to));
  RETURN_IF_ERROR(AdjustTableGrants(ddl, tables, database, to));
  std::vector<DefaultGrants> defaults = access->descriptor().defaults;
  bool is_changed = false;
  for (DefaultGrants& rule : defaults)
    if (rule.kind == DefaultGrants::Kind::kTables) is_changed |= AdjustMaintain(rule.grants.list, to);
  if (!is_changed) return OkStatus();
  if (database.id != ddl.scope.database()) return MustBeConnected(database);
  return AccessWriter(ddl).ChangeAccess([&](AccessDescriptor& after) { after.defaults = std::move(defaults); });
}

}  // namespace orrery::sql
