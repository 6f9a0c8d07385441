#include "sql/catalog/ddl/database_dialect.h"

#include <algorithm>
#include <cctype>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/routine_body.h"
#include "orrery/sql/catalog/routine_text.h"
#include "orrery/sql/catalog/routines.h"
#include "orrery/sql/catalog/row_types.h"
#include "orrery/sql/catalog/schemas.h"
#include "orrery/sql/catalog/stored_definitions.h"
#include "orrery/sql/parser/dialect.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/quoted_identifiers.h"
#include "orrery/sql/types/range_types.h"
#include "orrery/sql/types/shown_expression.h"
#include "orrery/sql/types/stored_objects.h"
#include "orrery/sql/types/version_19.h"
#include "sql/catalog/ddl_errors.h"
#include "sql/catalog/extensions/cron_commands.h"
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
  const auto is_own = [&](const RoutinePtr& routine) { return routine->database == database; };
  return !tables.empty() || std::ranges::any_of(RoutinesOf(*access), is_own) || !access->descriptor().defaults.empty();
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
      if (!after || after->columns().size() != before->columns().size()) reshaped_.push_back(before);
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

  std::string FindRowType(Oid type) const {
    for (const TablePtr& table : reshaped_)
      if (RowTypeOf(table->id()) == type) return "type " + table->name();
    return {};
  }

 private:
  const Dialect to_;
  std::vector<TablePtr> reshaped_;
  std::vector<std::pair<std::string, std::string>> lost_;  // relations and their columns
};

bool ContainsOperator(std::string_view sql, char name) {
  bool is_in_string = false;
  return std::ranges::any_of(sql, [&](char c) {
    is_in_string ^= c == '\'';
    return c == name && !is_in_string;
  });
}

// Finds an immutable operation whose result depends on the dialect. `sql` is in lower case.
std::string FindDialectResult(std::string_view sql, Dialect to) {
  for (const char* word : {"age", "json_query", "json_value", "pow", "power", "quote_ident", "ts_headline"})
    if (ContainsWord(sql, word) && sql.find(word + std::string("(")) != std::string_view::npos)
      return word + std::string("()");
  for (const char* part : {"%i", ".bigint(", ".decimal(", ".integer(", ".number("})
    if (sql.find(part) != std::string_view::npos) return part;
  if (ContainsOperator(sql, '^')) return "the operator ^";
  // A handler may have replaced input that only 17 accepts.
  if (ContainsWord(sql, "exception") && ContainsWord(sql, "when")) return "an exception handler";
  if (to == Dialect::k17) return {};
  // These can fail under 15 for a value that 17 has accepted.
  for (const char* cast : {")::bigint", ")::integer", ")::numeric", ")::pg_type", ")::smallint"}) {
    for (size_t at = sql.find(cast); at != std::string_view::npos; at = sql.find(cast, at + 1)) {
      const char before = sql[std::min(sql.find_last_not_of("0123456789.", at - 1), at)];
      if (before != '(') return "a cast in a key";  // not that of a constant, such as (0)::numeric
    }
  }
  return ContainsWord(sql, "date_trunc") ? "date_trunc()" : "";
}

// Describes the definitions that prevent a switch. Other definitions are stored in one form for both dialects.
class SwitchObstacles {
 public:
  SwitchObstacles(const CatalogImpl& catalog, const Access& access, Dialect to)
      : access_(access), changed_(catalog, to), to_(to) {}

  // The body of a routine is stored as it was written. In PL/pgSQL, it may choose its catalog columns by the version.
  void Check(const RoutineDescriptor& routine) {
    const std::string name = RoutineText(access_, {"public"}).Described(routine);
    Note(name, FindChangedMeaning(routine.body));
    if (const StatusOr<PlProgram> parsed = ParseRoutineBody(routine, to_);
        !parsed.ok() && ParseRoutineBody(routine, to_ == Dialect::k17 ? Dialect::k15 : Dialect::k17).ok())
      Note(name, "syntax that would fail: " + std::string(parsed.status().message()));
    if (routine.language == RoutineLanguage::kSql && routine.statements.empty())
      Note(name, changed_.FindIn(absl::AsciiStrToLower(routine.body)));
    for (const std::string& sql : routine.statements) Note(name, changed_.FindIn(sql));
    CheckHiddenNames(name, routine.body);
    Note(name, changed_.FindRowType(routine.result));
    for (const RoutineParameter& parameter : routine.parameters) Note(name, changed_.FindRowType(parameter.type));
  }

  void Check(const CronCommand& job) {
    const std::string name = "cron job " + std::to_string(job.id);
    if (!job.text) return Note(name, "a command that is too long to be checked");
    Note(name, FindChangedMeaning(*job.text));
    if (const auto parsed = Parse(*job.text, {}, to_);
        !parsed.ok() && Parse(*job.text, {}, to_ == Dialect::k17 ? Dialect::k15 : Dialect::k17).ok())
      Note(name, "syntax that would fail: " + std::string(parsed.status().message()));
    Note(name, changed_.FindIn(absl::AsciiStrToLower(*job.text)));
    CheckHiddenNames(name, *job.text);
  }

  void Check(const Table& table) {
    TableDescriptor descriptor = table.descriptor;
    const std::string name = Qualified(KindName(table), descriptor.schema, table.name());
    for (const std::string* const sql : DefinitionsOf(descriptor)) Note(name, changed_.FindIn(*sql));
    for (const ColumnDescriptor& column : descriptor.columns) {
      CheckCollation(name, column.collation);
      if (column.generated == Generated::kStored)
        Note(name, FindInfiniteIntervals(descriptor, column.default_sql.value_or("")));
      Note(name, changed_.FindRowType(column.type));
      // A dump could not restore these: only 17 shares an identity, and only 15 attaches a table that has one.
      if (descriptor.is_partition && column.is_identity() && column.inherits_identity == (to_ == Dialect::k15))
        Note(name, column.inherits_identity ? "the identity of its parent" : "an identity of its own");
    }
    // Nothing stored depends on the result of a check, so a row for which it fails can be corrected or deleted.
    for (const CheckDescriptor& check : descriptor.checks) {
      if (doubtful_checks_.size() < kListedMax && !FindInfiniteIntervals(descriptor, check.sql).empty())
        doubtful_checks_.push_back(check.name + " on " + name);
    }
    std::vector<IndexPart> parts = descriptor.partition_key;
    for (const IndexDescriptor& index : descriptor.indexes) {
      parts.insert(parts.end(), index.parts.begin(), index.parts.end());
      Note(name, FindInfiniteIntervals(descriptor, index.predicate_sql));
      CheckStoredResult(name, index.predicate_sql);
    }
    for (const IndexPart& part : parts) {
      Note(name, FindInfiniteIntervals(descriptor, part.expression_sql));
      CheckCollation(name, part.collation);
      CheckStoredResult(name, part.expression_sql);
    }
  }

  // A dump attaches the child, which under 15 requires the parent's expression.
  void CheckChild(const Table& parent, const Table& child) {
    for (const ColumnDescriptor& column : parent.columns()) {
      const int own = column.generated == Generated::kStored ? child.FindColumn(column.name) : -1;
      if (to_ == Dialect::k15 && own >= 0 &&
          !IsSameExpression(column.default_sql.value_or(""), child.columns()[size_t(own)].default_sql.value_or("")))
        Note(Qualified("table", child.descriptor.schema, child.name()), "a generation expression of its own");
    }
  }

  void Check(TypeDescriptor type) {
    const std::string name = Qualified("type", type.schema, type.name);
    for (const std::string* const sql : DefinitionsOf(type)) Note(name, changed_.FindIn(*sql));
    CheckCollation(name, type.collation);
    for (const TypeAttribute& attribute : type.attributes) CheckCollation(name, attribute.collation);
    if (IsLaterQuotedWord(type.name)) Hide(type.name);
  }

  void Check(const CollationDescriptor& collation) {
    if (to_ == Dialect::k15 && !collation.builtin_locale.empty() && collation.builtin_locale != kLibcUtf8Locale)
      Note(Qualified("collation", collation.schema, collation.name), "the provider builtin");
  }

  // Under 17, a keyword hides the user's object of this name from the routines that are checked afterwards.
  void Hide(const std::string& name) {
    if (to_ == Dialect::k17) hidden_.insert(name);
  }
  const std::vector<std::string>& lines() const { return lines_; }
  const std::vector<std::string>& doubtful_checks() const { return doubtful_checks_; }

 private:
  static constexpr size_t kListedMax = 100;

  std::string Qualified(std::string_view kind, DescriptorId schema, const std::string& name) const {
    return std::string(kind) + " " + access_.FindSchema(schema)->name + "." + name;
  }
  void Note(const std::string& object, const std::string& use) {
    if (!use.empty() && lines_.size() < kListedMax) lines_.push_back(object + " uses " + use);
  }
  void CheckHiddenNames(const std::string& object, const std::string& text) {
    for (const std::string& word : hidden_)
      if (ContainsWord(absl::AsciiStrToLower(text), word) && !absl::StrContains(text, '"' + word + '"'))
        Note(object, word);
  }
  void CheckCollation(const std::string& object, Oid collation) {
    const auto later = std::ranges::find(LaterCollations(), collation, &Collation::oid);
    if (to_ == Dialect::k15 && later != LaterCollations().end()) Note(object, "collation " + later->name);
  }
  // Under 15, infinite timestamps have no difference, and an interval cannot be multiplied by infinity.
  std::string FindInfiniteIntervals(const TableDescriptor& table, const std::string& sql) const {
    const auto may_be_time = [&](const ColumnDescriptor& column) {
      const Oid base = BaseTypeOf(column.type),
                type = ElementTypeOf(base) == oid::kInvalid ? base : ElementTypeOf(base);
      return (type == oid::kTimestamp || type == oid::kTimestamptz || type == oid::kInterval ||
              IsRangeOrMultirange(type) || type >= kFirstUserOid) &&
             UsesColumn(sql, column.name);
    };
    if (to_ != Dialect::k15 || sql.empty()) return {};
    if (!absl::StrContains(sql, "timestamp") && !absl::StrContains(sql, "interval") &&
        std::ranges::none_of(table.columns, may_be_time))
      return {};
    if (absl::StrContains(sql, " - ")) return "the operator -";
    return absl::StrContains(sql, " * ") ? "the operator *" : "";
  }
  // If the result of a key's expression changed, its stored entries would no longer be found.
  void CheckStoredResult(const std::string& object, const std::string& expression) {
    std::vector<std::string> texts{expression};
    std::set<Oid> seen;
    for (size_t i = 0; i < texts.size(); ++i) {
      const std::string sql = absl::AsciiStrToLower(texts[i]);
      Note(object, FindDialectResult(sql, to_));
      const std::vector<Oid> called = RoutinesNamedBy(texts[i]);
      for (const RoutinePtr& routine : RoutinesOf(access_)) {
        const bool is_named =
            i > 0 && routine->is_callable() && ContainsWord(sql, absl::AsciiStrToLower(routine->name));
        if ((!is_named && std::ranges::count(called, routine->id) == 0) || !seen.insert(routine->id).second) continue;
        // A body can convert text to a number without a cast, and can catch the error.
        if (to_ == Dialect::k15) Note(object, routine->name + " in a key");
        const RoutinePtr function = routine->function != 0 ? FindRoutine(access_, routine->function) : routine;
        if (function) texts.push_back(function->body);
      }
    }
  }

  const Access& access_;
  const ChangedNames changed_;
  const Dialect to_;
  std::set<std::string> hidden_;
  std::vector<std::string> lines_;
  std::vector<std::string> doubtful_checks_;
};

Status CheckDefinitions(const DdlContext& ddl, const Access& access, const std::vector<TablePtr>& tables,
                        const DatabaseDescriptor& database, Dialect to) {
  SwitchObstacles found(ddl.scope.catalog(), access, to);
  const auto is_here = [&](DescriptorId id) {
    const SchemaDescriptor* const schema = access.FindSchema(id);
    return schema != nullptr && schema->database == database.id;
  };
  for (const TypeDescriptor& type : access.types())
    if (is_here(type.schema)) found.Check(type);
  for (const CollationDescriptor& collation : access.descriptor().collations)
    if (is_here(collation.schema)) found.Check(collation);
  for (const RoutinePtr& routine : RoutinesOf(access))
    if (is_here(routine->schema) && (routine->name == "json" || routine->name == "json_object"))
      found.Hide(routine->name);
  for (const RoutinePtr& routine : RoutinesOf(access))
    if (routine->database == database.id && routine->is_callable()) found.Check(*routine);
  std::map<DescriptorId, TablePtr> by_id;
  for (const TablePtr& table : tables) by_id[table->id()] = table;
  for (const TablePtr& table : tables) {
    found.Check(*table);
    for (const DescriptorId parent : table->descriptor.parents)
      if (by_id.contains(parent)) found.CheckChild(*by_id[parent], *table);
  }
  ASSIGN_OR_RETURN(const std::vector<CronCommand> jobs, ListCronCommands(ddl, database.name));
  for (const CronCommand& job : jobs) found.Check(job);
  const std::vector<std::string>& obstacles = found.lines();
  if (obstacles.empty() && !found.doubtful_checks().empty()) {
    ddl.Warn("01000", "under PostgreSQL 15, these checks may fail for a row with an infinite value: " +
                          absl::StrJoin(found.doubtful_checks(), ", "));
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
  // A requested version is stored even if it is 15, so that pg_dump --create records it.
  if (database.dialect == Dialect::k15 && !(is_requested && ddl.scope.catalog().has_version_26())) return OkStatus();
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
