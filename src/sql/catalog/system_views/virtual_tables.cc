// The system catalogs as tables: columns from the relation specs, rows from constants or from a row maker. A
// relation with neither is empty, as it is in a PostgreSQL server that does not use the feature.
#include "sql/catalog/system_views/virtual_tables.h"

#include <algorithm>
#include <charconv>
#include <map>
#include <unordered_map>

#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/finding_table.h"
#include "orrery/sql/catalog/shown_memberships.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/text_io.h"
#include "sql/catalog/deparse/definitions.h"
#include "sql/catalog/partitions/partition_rows.h"
#include "sql/catalog/system_views/shown_privileges.h"
#include "sql/catalog/system_views/user_routines.h"

namespace orrery::sql {

namespace {

// Cuts `text` at the next separator and moves behind it.
std::string_view TakeUntil(std::string_view& text, std::string_view separator) {
  const size_t at = text.find(separator);
  const std::string_view taken = text.substr(0, at);
  text.remove_prefix(at == std::string_view::npos ? text.size() : at + separator.size());
  return taken;
}

ColumnDescriptor ParseColumn(std::string_view spec, uint32_t id) {
  ColumnDescriptor column;
  column.id = id;
  column.name = TakeUntil(spec, " ");
  column.not_null = spec.ends_with('!');
  if (column.not_null) spec.remove_suffix(1);
  const TypeInfo* const type = FindTypeByName(spec);
  ORRERY_ASSERT(type != nullptr, "system catalogs: a column of a type this server does not have");
  column.type = type->oid;
  return column;
}

Datum ParseField(Oid type, std::string_view text) {
  if (text == "~") return Datum();
  if (type == oid::kBool) return Datum::Bool(text == "true");
  if (type == oid::kChar) return text.empty() ? NoChar() : Char(text[0]);
  if (IsStringType(type)) return Text(text);
  if (ElementTypeOf(type) != oid::kInvalid) {
    auto array = ParseText({type, -1}, text, FormatContext());
    ORRERY_ASSERT(array.ok(), "system catalogs: not an array");
    return std::move(*array);
  }
  int64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  ORRERY_ASSERT(error == std::errc() && end == text.data() + text.size(), "system catalogs: not a number");
  return type == oid::kFloat4 || type == oid::kFloat8 ? Datum::Float(double(value)) : Datum::Int(value);
}

std::vector<Row> ParseRows(const std::vector<ColumnDescriptor>& columns, std::string_view text) {
  std::vector<Row> rows;
  while (!text.empty()) {
    std::string_view line = TakeUntil(text, "\n");
    Row& row = rows.emplace_back();
    for (const ColumnDescriptor& column : columns) row.push_back(ParseField(column.type, TakeUntil(line, "|")));
    ORRERY_ASSERT(line.empty(), "system catalogs: a constant row has one field a column");
  }
  return rows;
}

class ConstantTable final : public VirtualTable {
 public:
  explicit ConstantTable(std::vector<Row> rows) : rows_(std::move(rows)) {}
  StatusOr<std::vector<Row>> Rows(const runtime::Context&, VirtualContext&) const override { return rows_; }

 private:
  const std::vector<Row> rows_;
};

Datum ViewQuery(const Table& view, const DefinitionNames& names) {
  const std::string text = ViewDefinition(view, Parentheses::kAll, 0, names);
  return text.empty() ? Datum() : Text(text);
}

class ComputedTable final : public FindingTable {
 public:
  // `built_in` come before those that are made. `finds_by`: FindingColumns by their ordinals.
  ComputedTable(const RowMaker& maker, std::vector<Row> built_in,
                std::vector<std::pair<uint32_t, FindingColumn::By>> finds_by)
      : maker_(maker), built_in_(std::move(built_in)), finds_by_(std::move(finds_by)) {}

  StatusOr<std::vector<Row>> Rows(const runtime::Context& context, VirtualContext& source) const override {
    return MakeRows(context, source, nullptr);
  }
  bool FindsBy(uint32_t ordinal) const override {
    return FiltersBy(ordinal) && *WayOf(ordinal) != FindingColumn::By::kKind;
  }
  bool FiltersBy(uint32_t ordinal) const override { return WayOf(ordinal) != nullptr; }
  StatusOr<std::vector<Row>> Find(const runtime::Context& context, VirtualContext& source,
                                  const WantedRows& wanted) const override {
    if (wanted.values.empty()) return std::vector<Row>();
    return MakeRows(context, source, &wanted);
  }

 private:
  const FindingColumn::By* WayOf(uint32_t ordinal) const {
    const auto found = std::ranges::find(finds_by_, ordinal, [](const auto& way) { return way.first; });
    return found == finds_by_.end() ? nullptr : &found->second;
  }

  bool WantsFew(const WantedRows* wanted) const {
    constexpr size_t kFewValues = 16;
    const FindingColumn::By* const way = wanted != nullptr ? WayOf(wanted->ordinal) : nullptr;
    return way != nullptr && *way == FindingColumn::By::kBuiltIn && wanted->values.size() <= kFewValues;
  }

  std::vector<Row> BuiltIn(const WantedRows* wanted) const {
    if (!WantsFew(wanted)) return built_in_;
    std::vector<Row> out;
    for (const Row& row : built_in_) {
      const Datum& cell = row[wanted->ordinal];
      const auto is_it = [&](const Datum& value) {
        if (value.is_null() || cell.is_null()) return false;
        return cell.kind() == Datum::Kind::kBytes ? cell.as_bytes() == value.as_bytes()
                                                  : cell.as_int() == value.as_int();
      };
      if (std::ranges::any_of(wanted->values, is_it)) out.push_back(row);
    }
    return out;
  }

  Status SetRelations(const runtime::Context& context, VirtualContext& source, const WantedRows* wanted,
                      CatalogView& view) const {
    const FindingColumn::By* const way = wanted != nullptr ? WayOf(wanted->ordinal) : nullptr;
    if (way == nullptr || !Narrow(view, *way, wanted->values)) {
      view.tables = view.relations().tables();
      view.sequences = view.relations().sequences();
      view.virtual_tables = view.relations().virtual_tables();
    }
    if (maker_.relation.ends_with("description")) {
      ASSIGN_OR_RETURN(view.comments, source.catalog.ListComments(context));
    }
    HideForeignRelations(view);
    return OkStatus();
  }

  StatusOr<std::vector<Row>> MakeRows(const runtime::Context& context, VirtualContext& source,
                                      const WantedRows* wanted) const {
    const bool is_shared =
        maker_.relation == "pg_catalog.pg_shdepend" || maker_.relation == "pg_catalog.pg_subscription";
    ASSIGN_OR_RETURN(AccessPtr access,
                     is_shared ? source.catalog.FindAccessOfAll(context) : source.catalog.FindAccess(context));
    CatalogView view{source.functions,
                     source.settings,
                     source.cursors,
                     source.prepared_statements,
                     source.activity,
                     source.locks,
                     std::move(access),
                     source.role,
                     source.catalog.database(),
                     {},
                     {},
                     {},
                     {},
                     {},
                     {},
                     {}};
    view.temporary = source.catalog.temporary();
    view.wants_later_columns = source.wants_later_columns;
    if (const DatabaseDescriptor* const database = view.access->FindDatabase(view.database))
      view.database_name = database->name;
    if (maker_.reads == RowMaker::Reads::kDependencies) {
      ASSIGN_OR_RETURN(view.dependencies, source.catalog.ListDependencies(context));
    }
    Status status;
    RelationsPtr relations;
    view.relations = [&]() -> const Relations& {
      if (relations) return *relations;
      auto found = FindRelations(context, source.catalog);
      if (!found.ok()) status = found.status();
      relations = found.ok() ? *found : std::make_shared<Relations>(std::vector<TablePtr>(), std::span<TablePtr>());
      return *relations;
    };
    if (maker_.reads != RowMaker::Reads::kNoTables) RETURN_IF_ERROR(SetRelations(context, source, wanted, view));
    RETURN_IF_ERROR(status);
    view.last_value = [&](const Table& sequence) -> std::optional<int64_t> {
      const auto state = source.catalog.ReadSequence(context, sequence);
      if (!state.ok()) status = state.status();
      return state.ok() && state->is_called ? std::optional(state->last_value) : std::nullopt;
    };
    const DefinitionNames names(context, source.catalog, source.functions, view.access, view.relations);
    view.names = &names;
    view.definition = [&](const Table& table) { return ViewQuery(table, names); };
    view.condition = [&](const Table& table, std::string_view kept) { return PolicyCondition(table, kept, names); };
    if (source.statistics != nullptr &&
        (maker_.relation.ends_with("pg_class") || maker_.relation.ends_with("_tables"))) {
      ASSIGN_OR_RETURN(view.summaries, source.statistics->List(context));
    }
    RETURN_IF_ERROR(CheckIsComplete(view));
    RETURN_IF_ERROR(SetClusterLists(source, view));
    SetScans(context, source, view);
    view.statistics = source.statistics;
    view.own_changes = source.own_changes;
    view.statistics_of = [&](const Table& table) {
      return source.statistics == nullptr ? nullptr : source.statistics->Find(context, table.id());
    };
    std::vector<Row> rows = BuiltIn(wanted);
    if (WantsFew(wanted)) view.wanted = wanted->values;
    if (wanted != nullptr && !FindsBy(wanted->ordinal) && FiltersBy(wanted->ordinal))
      view.wanted_kinds = wanted->values;
    maker_.make(view, rows);
    RETURN_IF_ERROR(status);
    return rows;
  }

  // Other clients get a warning from their session. That of pg_dumpall would not change its exit status.
  Status CheckIsComplete(const CatalogView& view) const {
    if (maker_.relation != "pg_catalog.pg_auth_members" || view.wants_later_columns) return OkStatus();
    const bool is_dump = std::ranges::any_of(view.settings, [](const SettingRow& setting) {
      return setting.name == "application_name" && setting.value == "pg_dumpall";
    });
    return is_dump ? CheckMembershipsAreShown(*view.access) : OkStatus();
  }

  Status SetClusterLists(const VirtualContext& source, CatalogView& view) const {
    if (source.prepared_transactions && maker_.relation.ends_with("pg_prepared_xacts")) {
      ASSIGN_OR_RETURN(view.prepared_transactions, source.prepared_transactions());
    }
    if (source.extension_packages && maker_.relation.starts_with("pg_catalog.pg_available_ext")) {
      ASSIGN_OR_RETURN(view.extension_packages, source.extension_packages());
    }
    return OkStatus();
  }

  void SetScans(const runtime::Context& context, const VirtualContext& source, CatalogView& view) const {
    const std::string_view name = maker_.relation;
    const bool is_shown = name.starts_with("pg_catalog.pg_stat_all_") || name.starts_with("pg_catalog.pg_stat_user_");
    if (!source.scans || !is_shown) return;
    for (const ScanCount& scan : source.scans(context)) {
      (scan.index == 0 ? view.sequential_scans : view.index_scans)[scan.table] += scan.count - scan.before_reset;
      if (scan.index != 0) view.index_scans[scan.index] += scan.count - scan.before_reset;
    }
  }

  // The standard's views are about what concerns the reader.
  void HideForeignRelations(CatalogView& view) const {
    static constexpr std::string_view kOwners[] = {"check_constraints", "constraint_column_usage",
                                                   "constraint_table_usage"};
    static constexpr std::string_view kChangers[] = {"table_constraints", "referential_constraints"};
    std::string_view name = maker_.relation;
    if (view.role == kRoleOid || !name.starts_with("information_schema.") || name.ends_with("_privileges") ||
        name.ends_with("_grants"))
      return;
    name.remove_prefix(name.find('.') + 1);
    const auto is_among = [&](const auto& names) {
      return std::find(std::begin(names), std::end(names), name) != std::end(names);
    };
    const ShownFor rights = is_among(kOwners)     ? ShownFor::kOwner
                            : is_among(kChangers) ? ShownFor::kChanges
                                                  : ShownFor::kAnyPrivilege;
    for (std::vector<TablePtr>* const relations : {&view.tables, &view.virtual_tables, &view.sequences})
      std::erase_if(*relations, [&](const TablePtr& relation) { return !IsShownTo(view, *relation, rights); });
  }

  const RowMaker& maker_;
  const std::vector<Row> built_in_;
  const std::vector<std::pair<uint32_t, FindingColumn::By>> finds_by_;
};

class Builder {
 public:
  Builder() {
    for (const auto makers :
         {RelationRowMakers(), PartitionRowMakers(), ViewRowMakers(), FunctionRowMakers(), ServerRowMakers(),
          CollationRowMakers(), InformationRowMakers(), SequenceRowMakers(), CommentRowMakers(), RoleRowMakers(),
          StatisticsRowMakers(), PrivilegeRowMakers(), TypeRowMakers(), ExtensionRowMakers(), RoutineRowMakers(),
          UsageRowMakers(), TriggerRowMakers(), ReplicationRowMakers(), SearchRowMakers()})
      for (const RowMaker& maker : makers) makers_.emplace(maker.relation, &maker);
    for (const ConstantRows& rows : ConstantCatalogRows()) constants_.emplace(rows.relation, rows.rows);
  }

  std::vector<TablePtr> Build() {
    static constexpr RelationSpec kFunctions[] = {
        {1686, 'f', "pg_get_keywords()", "word text, catcode char, barelabel bool, catdesc text, baredesc text"},
        {3082, 'f', "pg_available_extensions()", "name name, default_version text, comment text"}};
    constexpr Schema kPgCatalog = {"pg_catalog", kPgCatalogSchemaId};
    AddSchema(kPgCatalog, kFunctions);
    AddSchema(kPgCatalog, PgCatalogRelations1());
    AddSchema(kPgCatalog, PgCatalogRelations2());
    AddSchema({"information_schema", kInformationSchemaId}, InformationSchemaRelations());
    ORRERY_ASSERT(makers_.empty() && constants_.empty(), "system catalogs: rows of a relation without columns");
    return std::move(tables_);
  }

 private:
  void AddSchema(const Schema& schema, std::span<const RelationSpec> relations) {
    for (const RelationSpec& relation : relations) {
      auto table = MakeVirtualTable(schema, relation);
      table->virtual_table = RowsOf(table->schema_name + "." + table->name(), table->columns());
      tables_.push_back(std::move(table));
    }
  }

  std::shared_ptr<const VirtualTable> RowsOf(const std::string& relation,
                                             const std::vector<ColumnDescriptor>& columns) {
    std::string_view text;
    if (const auto constant = constants_.extract(relation)) text = constant.mapped();
    std::vector<Row> rows = ParseRows(columns, text);
    if (const auto maker = makers_.extract(relation)) {
      std::vector<std::pair<uint32_t, FindingColumn::By>> finds_by;
      for (const FindingColumn& way : maker.mapped()->finds_by) {
        const auto column = std::ranges::find(columns, way.column, &ColumnDescriptor::name);
        ORRERY_ASSERT(column != columns.end(), "system catalogs: rows found by a column that is not there");
        finds_by.emplace_back(uint32_t(column - columns.begin()), way.by);
      }
      return std::make_shared<ComputedTable>(*maker.mapped(), std::move(rows), std::move(finds_by));
    }
    return std::make_shared<ConstantTable>(std::move(rows));
  }

  std::map<std::string, const RowMaker*> makers_;  // those not yet given to a table
  std::map<std::string, std::string_view> constants_;
  std::vector<TablePtr> tables_;
};

}  // namespace

std::shared_ptr<Table> MakeVirtualTable(const Schema& schema, const RelationSpec& relation) {
  TableDescriptor descriptor;
  descriptor.id = DescriptorId(relation.oid);
  descriptor.schema = schema.id;
  descriptor.name = relation.name;
  for (std::string_view columns = relation.columns; !columns.empty();)
    descriptor.columns.push_back(ParseColumn(TakeUntil(columns, ", "), descriptor.next_column_id++));
  return std::make_shared<Table>(*MakeTable(std::move(descriptor), std::string(schema.name)));
}

std::vector<TablePtr> BuildSystemCatalogs() { return Builder().Build(); }

}  // namespace orrery::sql
