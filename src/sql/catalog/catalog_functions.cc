#include "orrery/sql/catalog/catalog_functions.h"

#include <algorithm>
#include <map>
#include <tuple>

#include "orrery/sql/catalog/changeable_views.h"
#include "orrery/sql/catalog/inverted_index.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/publications.h"
#include "orrery/sql/catalog/routine_text.h"
#include "orrery/sql/catalog/table_statistics.h"
#include "orrery/sql/catalog/type_names.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/relation_names.h"
#include "orrery/sql/types/system_columns.h"
#include "sql/catalog/deparse/definition_names.h"
#include "sql/catalog/deparse/definitions.h"
#include "sql/catalog/foreign_key_rows.h"
#include "sql/catalog/object_oids.h"
#include "sql/catalog/partitions/partition_rows.h"
#include "sql/catalog/relations.h"
#include "sql/catalog/statistics/statistics_objects.h"
#include "sql/catalog/system_views/described_objects.h"
#include "sql/catalog/system_views/user_routines.h"
#include "sql/catalog/system_views/virtual_tables.h"
#include "sql/catalog/writers/comments.h"

namespace orrery::sql {

namespace {

class CatalogInfoImpl final : public CatalogInfo {
 public:
  CatalogInfoImpl(const runtime::Context& context, CatalogReader& catalog, const FunctionCatalog& functions,
                  SizeSources sizes, SessionSources session)
      : context_(context),
        catalog_(catalog),
        functions_(functions),
        sizes_(context, std::move(sizes)),
        session_(std::move(session)) {}

  Text IndexDefinition(Oid index, Style style) override {
    ASSIGN_OR_RETURN(const RelationEntry* const relation, Find(index));
    if (relation == nullptr || !relation->index) return std::optional<std::string>();
    const bool plain = style == Style::kPretty && IsShownPlain(*relation);
    const TableNaming naming = plain ? TableNaming::kPlain : TableNaming::kQualified;
    return std::optional(sql::IndexDefinition(*relation->table, *relation->index, naming, Of(style), *names_));
  }

  Text IndexColumn(Oid index, int64_t position, Style style) override {
    ASSIGN_OR_RETURN(const RelationEntry* const relation, Find(index));
    if (relation == nullptr || !relation->index) return std::optional<std::string>();
    return std::optional(sql::IndexColumn(*relation->table, *relation->index, size_t(position), Of(style), *names_));
  }

  StatusOr<std::optional<IndexShape>> ShapeOf(Oid index) override {
    ASSIGN_OR_RETURN(const RelationEntry* const relation, Find(index));
    if (relation == nullptr || !relation->index) return std::optional<IndexShape>();
    IndexShape shape;
    if (relation->index->asked_for_hash) shape.method = IndexShape::Method::kHash;
    if (IsInverted(*relation->index)) shape.method = IndexShape::Method::kGin;
    for (const IndexPart& part : relation->index->parts) {
      const bool is_descending = part.direction == ordered::Direction::kDescending;
      shape.keys.push_back({is_descending, is_descending != part.nulls_moved});
    }
    shape.included = relation->index->included.size();
    return std::optional(std::move(shape));
  }

  Text ConstraintDefinition(Oid constraint, Style style) override {
    ASSIGN_OR_RETURN(const RelationEntry* const key, Find(constraint));
    if (key != nullptr && key->index && key->index->is_exclusion())
      return std::optional(ExclusionDefinition(*key->table, *key->index, Of(style), *names_));
    if (key != nullptr && key->index && key->index->constraint != IndexConstraint::kNone)
      return std::optional(KeyDefinition(*key->table, *key->index));
    if (const auto [child, foreign_key] = relations_->FindForeignKey(constraint); child != nullptr) {
      const Table* const parent = relations_->FindTable(foreign_key->parent);
      if (parent == nullptr) return std::optional<std::string>();
      ASSIGN_OR_RETURN(const std::optional<std::string> name, RelationName(TableOid(*parent)));
      return std::optional(ForeignKeyDefinition(*child, *parent, *foreign_key, *name));
    }
    if (const CheckDescriptor* const check = relations_->FindCheck(constraint))
      return std::optional(CheckText(*check, Of(style)));
    ASSIGN_OR_RETURN(const AccessPtr access, catalog_.FindAccess(context_));
    for (const TypeDescriptor& type : access->types()) {
      if (type.not_null && NotNullOid(type.id) == constraint) return std::optional<std::string>("NOT NULL");
      for (const DomainCheck& own : type.checks)
        if (own.oid == constraint) return std::optional(CheckText({own.name, own.sql, own.not_valid}, Of(style)));
    }
    for (const TablePtr& table : relations_->tables()) {
      for (const TriggerDescriptor& trigger : table->descriptor.triggers) {
        if (trigger.oid != constraint || !trigger.is_constraint) continue;
        return std::optional(std::string("TRIGGER") + (trigger.deferrable ? " DEFERRABLE" : "") +
                             (trigger.initially_deferred ? " INITIALLY DEFERRED" : ""));
      }
    }
    return std::optional<std::string>();
  }

  Text PartitionKeyDefinition(Oid table) override {
    ASSIGN_OR_RETURN(const RelationEntry* const relation, Find(table));
    return relation == nullptr || relation->index ? std::nullopt : PartitionKeyText(*relation->table, *names_);
  }

  Text PartitionCondition(Oid table) override {
    ASSIGN_OR_RETURN(const RelationEntry* const relation, Find(table));
    return relation == nullptr || relation->index ? std::nullopt : PartitionConditionText(*relation->table, *names_);
  }

  StatusOr<PartitionLinks> LinksOf(Oid oid) override {
    ASSIGN_OR_RETURN(const RelationEntry* const relation, Find(oid));
    return relation == nullptr ? PartitionLinks() : PartitionLinksOf(*relations_, *relation);
  }

  StatusOr<std::vector<PublishedColumns>> TablesOfPublication(std::string_view name) override {
    RETURN_IF_ERROR(Find(0).status());
    ASSIGN_OR_RETURN(const Access* const access, FindAccess());
    const auto* const publication = FindReplicationObject(access->descriptor().publications, catalog_.database(), name);
    if (publication == nullptr) return NoSuchPublication(name);
    std::vector<PublishedColumns> out;
    for (const PublishedTable& one : PublishedTables(*publication, relations_->tables()))
      out.push_back({Oid(one.table->id().value()), {one.columns.begin(), one.columns.end()}, one.filter_sql});
    return out;
  }

  StatusOr<std::optional<ReplicationTraits>> ReplicationOf(Oid oid) override {
    ASSIGN_OR_RETURN(const RelationEntry* const relation, Find(oid));
    if (relation == nullptr) return std::optional<ReplicationTraits>();
    if (relation->index) return std::optional(ReplicationTraits());
    const Table::Index* const index = IdentityIndexOf(*relation->table);
    return std::optional(
        ReplicationTraits{IsPublishable(*relation->table), index ? Oid(index->descriptor.id.value()) : 0});
  }

  Text ViewDefinition(Oid view, Style style, int64_t line_size) override {
    ASSIGN_OR_RETURN(const RelationEntry* const relation, Find(view));
    if (relation == nullptr || relation->index) return std::optional<std::string>();
    const int width = int(std::clamp<int64_t>(line_size, -1, 1 << 20));
    const std::string text = sql::ViewDefinition(*relation->table, Of(style), width, *names_);
    return text.empty() ? std::nullopt : std::optional(text);
  }

  StatusOr<std::string> WithNames(std::string_view sql) override {
    RETURN_IF_ERROR(Find(0).status());
    return names_->Apply(sql);
  }

  Text RelationName(Oid oid) override {
    ASSIGN_OR_RETURN(const RelationEntry* const relation, Find(oid));
    if (relation == nullptr) {
      ASSIGN_OR_RETURN(const TypeDescriptor* const type, FindComposite(oid));
      return type ? std::optional(TypeNameOnPath(Oid(type->id.value()), catalog_.SearchPath())) : std::nullopt;
    }
    const Table& table = *relation->table;
    const std::string name = QuoteIdentifier(relation->name());
    return std::optional(IsShownPlain(*relation) ? name : QuoteIdentifier(table.schema_name) + "." + name);
  }

  StatusOr<std::optional<bool>> IsVisible(Oid oid) override {
    ASSIGN_OR_RETURN(const RelationEntry* const relation, Find(oid));
    if (relation) return std::optional(IsShownPlain(*relation));
    ASSIGN_OR_RETURN(const TypeDescriptor* const type, FindComposite(oid));
    if (type == nullptr) return std::optional<bool>();
    return IsTypeVisible(Oid(type->id.value()));
  }

  StatusOr<std::optional<bool>> IsTypeVisible(Oid type) override {
    ASSIGN_OR_RETURN(const AccessPtr access, catalog_.FindAccess(context_));
    const std::vector<std::string> path = catalog_.SearchPath();
    for (const ExtensionDescriptor& extension : access->descriptor().extensions) {
      if (ExtensionOfType(type) != extension.name || extension.database != catalog_.database()) continue;
      const SchemaDescriptor* const schema = access->FindSchema(extension.schema);
      return std::optional(schema != nullptr && std::ranges::find(path, schema->name) != path.end());
    }
    const UserType* const made = FindUserType(type);
    if (made == nullptr) return FindType(type) != nullptr ? std::optional(true) : std::nullopt;
    if (made->relation != 0) return IsVisible(made->relation);
    const std::string_view name = type == made->info.oid ? made->name : made->array_name;
    for (const std::string& schema : path)
      if (const Oid first = FindTypeNamed(*access, catalog_.FindSchema(schema), name); first != 0)
        return std::optional(first == type);
    return std::optional(false);
  }

  Text RuleDefinition(Oid rule, Style style) override {
    RETURN_IF_ERROR(Find(0).status());
    const RelationEntry* const view = relations_->FindOwner(rule);
    if (view == nullptr || RuleOid(*view->table) != rule) {
      for (const TablePtr& table : relations_->tables())
        for (const RuleDescriptor& own : table->descriptor.rules)
          if (own.oid == rule) return std::optional(RuleText(own, *table, *names_, Of(style)));
      return std::optional<std::string>();
    }
    ASSIGN_OR_RETURN(const std::optional<std::string> query, ViewDefinition(TableOid(*view->table), style, 0));
    const std::string schema =
        style == Style::kPretty && IsShownPlain(*view) ? "" : QuoteIdentifier(view->table->schema_name) + ".";
    return std::optional("CREATE RULE \"_RETURN\" AS\n    ON SELECT TO " + schema + QuoteIdentifier(view->name()) +
                         " DO INSTEAD " + query.value_or(""));
  }

  Text Describe(Oid class_oid, Oid object, int64_t part) override {
    RETURN_IF_ERROR(Find(0).status());
    ASSIGN_OR_RETURN(const Access* const access, FindAccess());
    return DescribeObject({*access, *relations_, functions_, path_, catalog_.database()}, {class_oid, object, part});
  }

  std::string_view CurrentQuery() const override { return session_.query ? session_.query() : std::string_view(); }
  Connection ConnectionNow() const override { return session_.connection ? session_.connection() : Connection(); }
  StatusOr<std::vector<int32_t>> BlockersOf(int32_t pid) override {
    return session_.blockers ? session_.blockers(pid) : std::vector<int32_t>();
  }
  StatusOr<std::string> ExportSnapshot() override {
    if (!session_.export_snapshot) return UnsupportedError("pg_export_snapshot outside of a session");
    return session_.export_snapshot();
  }

  StatusOr<bool> IsTable(Oid oid) override {
    ASSIGN_OR_RETURN(const RelationEntry* const relation, Find(oid));
    return relation != nullptr && !relation->index && RelationKindLetter(*relation->table) == 'r';
  }

  StatusOr<int64_t> LiveRows(Oid table) override {
    if (session_.statistics == nullptr) return 0;
    if (!summaries_) {
      ASSIGN_OR_RETURN(summaries_, session_.statistics->List(context_));
    }
    const auto found = std::ranges::lower_bound(*summaries_, DescriptorId(table), {}, &TableSummary::table);
    return found != summaries_->end() && found->table.value() == table ? int64_t(found->rows) : 0;
  }

  StatusOr<int64_t> ChangesOf(Oid oid, Triggers triggers) override {
    ASSIGN_OR_RETURN(const RelationEntry* const relation, Find(oid));
    if (relation == nullptr || relation->index || RelationKindLetter(*relation->table) == 'm') return 0;
    int by_triggers = 0;  // of the views on the way to the table
    const auto find = [&](DescriptorId id) -> const Table* {
      const Table* const found = relations_->FindTable(id);
      if (found == nullptr || triggers == Triggers::kIgnored) return found;
      for (const TriggerDescriptor& trigger : found->descriptor.triggers) {
        if (trigger.timing != TriggerTiming::kInsteadOf) continue;
        by_triggers |= (trigger.IsFor(TriggerEvent::kUpdate) ? 4 : 0) | (trigger.IsFor(TriggerEvent::kInsert) ? 8 : 0) |
                       (trigger.IsFor(TriggerEvent::kDelete) ? 16 : 0);
      }
      return found;
    };
    const int automatic = sql::ChangesOf(*find(relation->table->id()), functions_, find);
    return automatic | by_triggers;
  }

  StatusOr<std::vector<Column>> Columns(Oid oid) override {
    std::vector<Column> columns;
    ASSIGN_OR_RETURN(const RelationEntry* const relation, Find(oid));
    if (relation == nullptr || relation->index) return columns;
    for (const ColumnDescriptor& column : relation->table->columns()) {
      if (!column.hidden) columns.push_back({column.name, int64_t(column.id)});
    }
    return columns;
  }

  StatusOr<std::optional<bool>> IsSequence(Oid oid) override {
    ASSIGN_OR_RETURN(const RelationEntry* const relation, Find(oid));
    return relation ? std::optional(!relation->index && relation->table->is_sequence()) : std::nullopt;
  }

  Text SerialSequence(Oid oid, std::string_view name) override {
    ASSIGN_OR_RETURN(const RelationEntry* const relation, Find(oid));
    const Table* const table = relation == nullptr || relation->index ? nullptr : relation->table.get();
    const int ordinal = table == nullptr ? -1 : table->FindColumn(name);
    if (ordinal < 0) {
      return Status(
          Code::kNotFound, "42703",
          "column \"" + std::string(name) + "\" of relation \"" + (table ? table->name() : "") + "\" does not exist");
    }
    const std::vector<DescriptorId>& owned = table->columns()[size_t(ordinal)].sequences;
    if (owned.empty()) return std::optional<std::string>();
    ASSIGN_OR_RETURN(const RelationEntry* const sequence, Find(Oid(owned[0].value())));
    if (sequence == nullptr) return std::optional<std::string>();
    return std::optional(QuoteIdentifier(sequence->table->schema_name) + "." +
                         QuoteIdentifier(sequence->table->name()));
  }

  StatusOr<bool> IsRoutineVisible(Oid oid) override {
    if (oid < kFirstUserOid) return true;
    RETURN_IF_ERROR(Find(0).status());
    const RoutinePtr routine = FindRoutine(*access_, oid);
    return !routine || TextOfRoutines().IsVisible(*routine);
  }

  Text PartOfRoutine(RoutinePart part, Oid oid, int number) override {
    if (part == RoutinePart::kTriggerDefinition)
      return TriggerDefinition(oid, number != 0 ? Parentheses::kPretty : Parentheses::kAll);
    ASSIGN_OR_RETURN(const RoutinePtr routine, FindUserRoutine(oid));
    if (part == RoutinePart::kIdentityArguments)
      return routine ? std::optional(TextOfRoutines().Arguments(*routine, RoutineText::Defaults::kHidden))
                     : FunctionArguments(oid);
    if (routine && part == RoutinePart::kSqlBody && routine->has_standard_body)
      return std::optional(RoutineBody(*routine, *names_));
    if (!routine || number < 1 || size_t(number) > routine->parameters.size() ||
        routine->parameters[number - 1].default_sql.empty())
      return std::optional<std::string>();
    return std::optional(ShowExpression(names_->Apply(routine->parameters[number - 1].default_sql), Parentheses::kAll));
  }

  Text PartOfStatistics(StatisticsPart part, Oid oid) override {
    RETURN_IF_ERROR(Find(0).status());
    const auto show = [&](const std::string& sql) { return ShowExpression(names_->Apply(sql), Parentheses::kPretty); };
    for (const TablePtr& table : relations_->tables()) {
      const auto object = std::ranges::find(table->descriptor.statistics, DescriptorId(oid), &StatisticsObject::id);
      if (object == table->descriptor.statistics.end()) continue;
      const std::string columns = StatisticsColumns(*table, *object, show);
      if (part == StatisticsPart::kColumns) return std::optional(columns);
      const SchemaDescriptor* const schema = SchemaOfStatistics(*access_, *table, *object);
      const bool is_plain = IsShownPlain(*relations_->Find(Oid(table->id().value())));
      return std::optional(
          "CREATE STATISTICS " + QuoteIdentifier(schema != nullptr ? schema->name : table->schema_name) + "." +
          QuoteIdentifier(object->name) + StatisticsKindsClause(*object) + " ON " + columns + " FROM " +
          (is_plain ? "" : QuoteIdentifier(table->schema_name) + ".") + QuoteIdentifier(table->name()));
    }
    return std::optional<std::string>();
  }

  Text FunctionArguments(Oid oid) override {
    ASSIGN_OR_RETURN(const RoutinePtr routine, FindUserRoutine(oid));
    if (routine) return std::optional(TextOfRoutines().Arguments(*routine, RoutineText::Defaults::kShown));
    const Function* const function = functions_.FindFunction(oid);
    std::string list;
    if (function == nullptr) {
      const SupportFunction* const support = FindSupportFunction(oid);
      if (support == nullptr) return std::optional<std::string>();
      for (const Oid type : ArgumentsOf(*support)) list += (list.empty() ? "" : ", ") + std::string(TypeName(type));
      return std::optional(std::move(list));
    }
    for (size_t i = 0; i < function->arguments.size(); ++i) {
      if (i > 0) list += ", ";
      if (function->variadic_any && i + 1 == function->arguments.size()) list += "VARIADIC ";
      list += TypeName(function->arguments[i]);
    }
    return std::optional(function->arguments.empty() && function->kind == FunctionKind::kAggregate ? "*" : list);
  }

  StatusOr<std::optional<RoleRights>> RightsOn(Securable kind, Oid object, int64_t column, Oid role) override {
    ASSIGN_OR_RETURN(const AccessPtr access, catalog_.FindAccess(context_));
    const auto rights = [](HeldPrivileges held) { return std::optional(RoleRights{held.held, held.grantable}); };
    switch (kind) {
      case Securable::kSchema: return rights(SchemaPrivileges(*access, role, DescriptorId(object)));
      case Securable::kDatabase:
        if (access->FindDatabase(DescriptorId(object)) == nullptr) return std::optional<RoleRights>();
        return rights(DatabasePrivileges(*access, role, DescriptorId(object)));
      case Securable::kFunction: return rights(FunctionPrivileges(*access, role, catalog_.database(), object));
      case Securable::kLanguage: return rights(LanguagePrivileges(*access, role, catalog_.database(), object));
      case Securable::kType: return rights(TypePrivileges(*access, role, catalog_.database(), object));
      case Securable::kNothingGranted:
        return role != 0 && access->IsSuperuser(role) ? std::optional(RoleRights{~0u, ~0u}) : RoleRights();
      default: break;
    }
    ASSIGN_OR_RETURN(const RelationEntry* const relation, Find(object));
    if (relation == nullptr) return std::optional<RoleRights>();
    const Table& table = *relation->table;
    HeldPrivileges held = TablePrivileges(*access, role, table);
    for (const ColumnDescriptor& c : column < 0 ? table.descriptor.system_columns : table.columns()) {
      if (kind == Securable::kRelation || (kind == Securable::kColumn && NumberOfColumnId(c.id) != column)) continue;
      const HeldPrivileges own = ColumnPrivileges(*access, role, table, c);
      held.held |= own.held;
      held.grantable |= own.grantable;
    }
    return rights(held);
  }

  StatusOr<std::optional<bool>> HasRowSecurity(Oid oid, Oid role) override {
    ASSIGN_OR_RETURN(const RelationEntry* const relation, Find(oid));
    if (relation == nullptr || relation->index) return std::optional<bool>();
    ASSIGN_OR_RETURN(const AccessPtr access, catalog_.FindAccess(context_));
    return std::optional(IsUnderRowSecurity(*access, role, relation->table->descriptor));
  }

  Text FunctionResult(Oid oid) override {
    ASSIGN_OR_RETURN(const RoutinePtr routine, FindUserRoutine(oid));
    if (routine && routine->kind != RoutineKind::kProcedure) return std::optional(TextOfRoutines().Result(*routine));
    const Function* const function = functions_.FindFunction(oid);
    const SupportFunction* const support = function ? nullptr : FindSupportFunction(oid);
    if (function == nullptr && support == nullptr) return std::optional<std::string>();
    const bool returns_set = support ? support->returns_set : ReturnsRows(*function);
    return std::optional((returns_set ? "SETOF " : "") +
                         std::string(TypeName(support ? support->result : function->result)));
  }

  // As pg_proc has it.
  Text FunctionDefinition(Oid oid) override {
    ASSIGN_OR_RETURN(const RoutinePtr routine, FindUserRoutine(oid));
    if (routine && routine->kind <= RoutineKind::kProcedure)
      return std::optional(TextOfRoutines().Definition(*routine, RoutineBody(*routine, *names_)));
    if (routine) return Status(Code::kInvalidArgument, "42809", "\"" + routine->name + "\" is an aggregate function");
    const Function* const function = functions_.FindFunction(oid);
    if (function == nullptr) return std::optional<std::string>();
    const std::string name(function->name);
    if (function->kind == FunctionKind::kAggregate)
      return Status(Code::kInvalidArgument, "42809", "\"" + name + "\" is an aggregate function");
    ASSIGN_OR_RETURN(const std::optional<std::string> arguments, FunctionArguments(oid));
    std::string options = function->volatility == Volatility::kImmutable ? " IMMUTABLE"
                          : function->volatility == Volatility::kStable  ? " STABLE"
                                                                         : "";
    options += " PARALLEL SAFE";
    if (function->strict) options += " STRICT";
    const std::string set = ReturnsRows(*function) ? "SETOF " : "";
    return std::optional("CREATE OR REPLACE FUNCTION pg_catalog." + QuoteIdentifier(name) + "(" + *arguments +
                         ")\n RETURNS " + set + std::string(TypeName(function->result)) + "\n LANGUAGE internal\n" +
                         options + "\nAS $function$" + name + "$function$\n");
  }

  // The rows of a table are its primary key, which takes nothing beside them.
  Size RelationSize(Oid oid, SizeOf part) override {
    ASSIGN_OR_RETURN(const RelationEntry* const relation, Find(oid));
    if (relation == nullptr) return std::optional<int64_t>();
    const Table& table = *relation->table;
    uint64_t bytes = 0;
    if (relation->index != nullptr) {
      const auto is_it = [&](const Table::Index& index) { return index.descriptor.id == relation->index->id; };
      const size_t number = size_t(std::ranges::find_if(table.indexes, is_it) - table.indexes.begin());
      if (number > 0 && part != SizeOf::kIndexes) {
        ASSIGN_OR_RETURN(bytes, sizes_.OfIndex(table, number));
      }
      return std::optional(int64_t(bytes));
    }
    ASSIGN_OR_RETURN(bytes, sizes_.OfWhole(table));
    if (part == SizeOf::kWhole) return std::optional(int64_t(bytes));
    ASSIGN_OR_RETURN(const uint64_t rows, sizes_.OfIndex(table, 0));
    return std::optional(int64_t(part == SizeOf::kIndexes ? bytes - rows : rows));
  }

  Size DatabaseSize(std::optional<Oid> oid) override {
    if (!oid) return std::optional(int64_t(sizes_.OfAll()));
    ASSIGN_OR_RETURN(const Access* const access, FindAccess());
    if (access->FindDatabase(DescriptorId(*oid)) == nullptr) return std::optional<int64_t>();
    ASSIGN_OR_RETURN(const uint64_t bytes, sizes_.OfDatabase(DescriptorId(*oid)));
    return std::optional(int64_t(bytes));
  }

  StatusOr<std::optional<Oid>> FindRole(std::string_view name) override {
    ASSIGN_OR_RETURN(const Access* const access, FindAccess());
    const RoleDescriptor* const role = access->Find(name);
    return role != nullptr ? std::optional(role->id) : std::nullopt;
  }
  Text RoleName(Oid id) override {
    ASSIGN_OR_RETURN(const Access* const access, FindAccess());
    const RoleDescriptor* const role = access->Find(id);
    return role != nullptr ? std::optional(role->name) : std::nullopt;
  }
  Text RoleComment(Oid id) override {
    ASSIGN_OR_RETURN(const Access* const access, FindAccess());
    const RoleDescriptor* const role = access->Find(id);
    return role != nullptr && !role->comment.empty() ? std::optional(role->comment) : std::nullopt;
  }
  StatusOr<std::optional<Oid>> FindDatabase(std::string_view name) override {
    ASSIGN_OR_RETURN(const Access* const access, FindAccess());
    const DatabaseDescriptor* const database = access->FindDatabase(name);
    return database != nullptr ? std::optional(Oid(database->id.value())) : std::nullopt;
  }
  Text CommentOn(std::optional<Oid> class_oid, Oid object, int64_t part) override {
    if (class_oid == kRoleClass) return RoleComment(object);
    RETURN_IF_ERROR(LoadComments());
    const auto found = comments_.lower_bound({object, part, class_oid.value_or(0)});
    if (found == comments_.end()) return std::optional<std::string>();
    const auto& [of, of_part, of_class] = found->first;
    const bool is_it = of == object && of_part == part && (!class_oid || of_class == *class_oid);
    return is_it ? std::optional(found->second) : std::nullopt;
  }
  StatusOr<bool> HasRole(Oid member, Oid role, RoleRight right) override {
    ASSIGN_OR_RETURN(const Access* const access, FindAccess());
    switch (right) {
      case RoleRight::kMember: return access->IsSuperuser(member) || access->IsMemberByGrant(member, role);
      case RoleRight::kSet: return access->IsMember(member, role);
      case RoleRight::kUsage: return access->Inherits(member, role);
      case RoleRight::kAdmin: return access->IsAdmin(member, role);
    }
    return false;
  }

 private:
  std::string CheckText(CheckDescriptor check, Parentheses parentheses) {
    check.sql = names_->Apply(check.sql);
    return CheckDefinition(check, parentheses);
  }
  // The composite type that has the row in pg_class; null if there is none.
  StatusOr<const TypeDescriptor*> FindComposite(Oid relation) {
    ASSIGN_OR_RETURN(access_, catalog_.FindAccess(context_));
    for (const TypeDescriptor& type : access_->types())
      if (type.relation && type.relation.value() == relation) return &type;
    return static_cast<const TypeDescriptor*>(nullptr);
  }

  static Parentheses Of(Style style) { return style == Style::kPretty ? Parentheses::kPretty : Parentheses::kAll; }

  StatusOr<const Access*> FindAccess() {
    if (!access_) {
      ASSIGN_OR_RETURN(access_, catalog_.FindAccess(context_));
    }
    return access_.get();
  }

  StatusOr<const RelationEntry*> Find(Oid oid) {
    if (!relations_) {
      RETURN_IF_ERROR(FindAccess().status());
      names_.emplace(context_, catalog_, functions_, access_, [this]() -> const Relations& { return *relations_; });
      ASSIGN_OR_RETURN(relations_, FindRelations(context_, catalog_));
      path_ = catalog_.SearchPath();
    }
    return relations_->Find(oid);
  }
  // By its name alone. Precondition: Find.
  bool IsShownPlain(const RelationEntry& relation) const { return relations_->IsVisible(relation, path_); }

  // Null for a built-in one.
  StatusOr<RoutinePtr> FindUserRoutine(Oid oid) {
    if (oid < kFirstUserOid) return RoutinePtr();
    RETURN_IF_ERROR(Find(0).status());
    RoutinePtr routine = FindRoutine(*access_, oid);
    return routine && routine->database == catalog_.database() && routine->kind <= RoutineKind::kOperator ? routine
                                                                                                          : nullptr;
  }
  // Precondition: Find.
  RoutineText TextOfRoutines(Parentheses parentheses = Parentheses::kAll) const {
    return {*access_, path_,
            [this, parentheses](std::string_view sql) { return ShowExpression(names_->Apply(sql), parentheses); },
            &functions_};
  }
  Text TriggerDefinition(Oid oid, Parentheses parentheses) {
    RETURN_IF_ERROR(Find(0).status());
    for (const TablePtr& table : relations_->tables()) {
      const auto trigger = std::ranges::find(table->descriptor.triggers, oid, &TriggerDescriptor::oid);
      if (trigger == table->descriptor.triggers.end()) continue;
      const bool is_plain =
          parentheses == Parentheses::kPretty && IsShownPlain(*relations_->Find(Oid(table->id().value())));
      const std::string name =
          (is_plain ? "" : QuoteIdentifier(table->schema_name) + ".") + QuoteIdentifier(table->name());
      return std::optional(TextOfRoutines(parentheses).Definition(*trigger, *table, name));
    }
    return std::optional<std::string>();
  }
  Status LoadComments() {
    if (has_comments_) return OkStatus();
    RETURN_IF_ERROR(Find(0).status());
    ASSIGN_OR_RETURN(std::vector<CatalogReader::Comment> comments, catalog_.ListComments(context_));
    std::ranges::copy(CommentsOfRoutines(*access_, catalog_.database(), *relations_), std::back_inserter(comments));
    for (const CatalogReader::Comment& comment : comments)
      comments_.emplace(std::tuple(Oid(comment.object.value()), int64_t(comment.part), comment.class_oid),
                        comment.text);
    relations_->ForChecks([&](Oid oid, const CheckDescriptor& check) {
      if (!check.comment.empty()) comments_.emplace(std::tuple(oid, int64_t{0}, kConstraintClass), check.comment);
    });
    has_comments_ = true;
    return OkStatus();
  }

  const runtime::Context& context_;
  CatalogReader& catalog_;
  const FunctionCatalog& functions_;
  RelationSizes sizes_;
  StatisticsBook::Summaries summaries_;
  const SessionSources session_;
  AccessPtr access_;  // null until a role is asked for
  bool has_comments_ = false;
  std::map<std::tuple<Oid, int64_t, Oid>, std::string> comments_;  // by object, part and class
  RelationsPtr relations_;                                         // null until one is asked for
  std::optional<DefinitionNames> names_;                           // likewise
  std::vector<std::string> path_;
};

}  // namespace

std::unique_ptr<CatalogInfo> NewCatalogInfo(const runtime::Context& context, CatalogReader& catalog,
                                            const FunctionCatalog& functions, SizeSources sizes,
                                            SessionSources session) {
  return std::make_unique<CatalogInfoImpl>(context, catalog, functions, std::move(sizes), std::move(session));
}

}  // namespace orrery::sql
