#include "sql/catalog/ddl/tuning_ddl.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/column_tuning.h"
#include "orrery/sql/catalog/inverted_index.h"
#include "orrery/sql/catalog/names.h"
#include "sql/catalog/ddl/alteration.h"
#include "sql/catalog/records.h"

namespace orrery::sql {
namespace {

// What is kept of SET STATISTICS; nullopt: the default.
StatusOr<std::optional<uint32_t>> StatisticsTarget(int32_t wanted, DdlResult& result) {
  constexpr int32_t kMax = 10000;
  if (wanted < -1)
    return Status(Code::kInvalidArgument, "22023", "statistics target " + std::to_string(wanted) + " is too low");
  if (wanted == -1) return std::optional<uint32_t>();
  if (wanted > kMax) {
    result.notices.push_back({.severity = "WARNING",
                              .sqlstate = "22023",
                              .message = "lowering statistics target to " + std::to_string(kMax)});
  }
  return std::optional(uint32_t(std::min(wanted, kMax)));
}

std::string_view NameOfOption(std::string_view option) { return option.substr(0, option.find('=')); }

// An index of the table as it is by now.
struct MarkedIndex {
  const IndexDescriptor* index = nullptr;  // null: the primary key's
  IndexMarks* marks = nullptr;             // null: the table has no such index
};

MarkedIndex FindMarked(TableDescriptor& table, std::string_view name) {
  if (!table.primary_key_name.empty() && table.primary_key_name == name) return {nullptr, &table.primary_key_marks};
  for (IndexDescriptor& index : table.indexes)
    if (index.name == name) return {&index, &index.marks};
  return {};
}

Status CheckForCluster(const IndexDescriptor& index) {
  const std::string quoted = "\"" + index.name + "\"";
  if (index.asked_for_hash || IsInverted(index) || index.declared_method == "bloom") {
    return {Code::kUnimplemented, "0A000",
            "cannot cluster on index " + quoted + " because access method does not support clustering"};
  }
  if (!index.predicate_sql.empty()) return {Code::kUnimplemented, "0A000", "cannot cluster on partial index " + quoted};
  return OkStatus();
}

Status CheckForReplicas(const TableDescriptor& table, const IndexDescriptor& index) {
  const std::string quoted = "\"" + index.name + "\"";
  const auto unsupported = [&](std::string_view kind) {
    return Status(Code::kUnimplemented, "0A000",
                  "cannot use " + std::string(kind) + " index " + quoted + " as replica identity");
  };
  if (index.is_deferrable()) return unsupported("non-immediate");
  if (!index.unique)
    return {Code::kInvalidArgument, "42809", "cannot use non-unique index " + quoted + " as replica identity"};
  if (std::ranges::any_of(index.parts, [](const IndexPart& part) { return part.column_id == 0; }))
    return unsupported("expression");
  if (!index.predicate_sql.empty()) return unsupported("partial");
  for (const IndexPart& part : index.parts) {
    const auto column = std::ranges::find(table.columns, part.column_id, &ColumnDescriptor::id);
    if (column == table.columns.end() || column->not_null) continue;
    return {
        Code::kInvalidArgument, "42809",
        "index " + quoted + " cannot be used as replica identity because column \"" + column->name + "\" is nullable"};
  }
  return OkStatus();
}

}  // namespace

Status TuningDdl::Apply(Alteration& a, const TuneColumnCommand& action) {
  std::optional<uint32_t> statistics;
  if (action.statistics) {
    ASSIGN_OR_RETURN(statistics, StatisticsTarget(*action.statistics, ddl_.result));
  }
  if (!action.storage.empty() && action.storage != "default") RETURN_IF_ERROR(StorageNamed(action.storage).status());
  const int ordinal = a.FindColumn(action.column);
  if (ordinal < 0) return a.NoSuchColumn(action.column);
  ColumnDescriptor& column = a.descriptor.columns[size_t(ordinal)];
  ColumnTuning tuning = column.tuning.value_or(ColumnTuning());
  if (action.statistics) tuning.statistics = statistics;
  if (!action.storage.empty()) {
    ASSIGN_OR_RETURN(tuning.storage, TunedStorage(action.storage, column.type));
  }
  if (!action.compression.empty()) {
    ASSIGN_OR_RETURN(tuning.compression, CompressionNamed(action.compression, column.type));
  }
  for (const std::string& option : action.options) {
    const std::string_view name = NameOfOption(option);
    std::erase_if(tuning.options, [&](const std::string& old) { return NameOfOption(old) == name; });
    if (name != option) tuning.options.push_back(option);
  }
  column.tuning.reset();
  if (tuning != ColumnTuning()) column.tuning = std::move(tuning);
  return OkStatus();
}

Status TuningDdl::Apply(Alteration& a, const MarkIndexCommand& action) {
  TableDescriptor& d = a.descriptor;
  MarkedIndex found;
  if (!action.index.empty()) {
    found = FindMarked(d, action.index);
    if (found.marks == nullptr) {
      ASSIGN_OR_RETURN(const NamespaceRecord other,
                       ddl_.lookup.FindRelation(ddl_.context, a.table->schema_name, action.index));
      const std::string quoted = "\"" + action.index + "\"";
      if (!other.id)
        return {Code::kNotFound, "42704", "index " + quoted + " for table \"" + d.name + "\" does not exist"};
      return {Code::kInvalidArgument, "42809",
              quoted + " is not an index" + (other.table ? " for table \"" + d.name + "\"" : "")};
    }
    if (found.index != nullptr)
      RETURN_IF_ERROR(action.identity ? CheckForReplicas(d, *found.index) : CheckForCluster(*found.index));
  }
  const auto mark = action.identity ? &IndexMarks::replica_identity : &IndexMarks::clustered;
  d.primary_key_marks.*mark = false;
  for (IndexDescriptor& index : d.indexes) index.marks.*mark = false;
  if (found.marks != nullptr) found.marks->*mark = true;
  if (action.identity) d.replica_identity = *action.identity;
  return OkStatus();
}

// Of an index: only of what it computes.
Status TuningDdl::SetStatistics(const AlterIndexCommand& command, const IndexDescriptor& shown,
                                TableDescriptor& table) {
  ASSIGN_OR_RETURN(const std::optional<uint32_t> target, StatisticsTarget(*command.statistics, ddl_.result));
  const std::vector<std::string> names = IndexColumnNames(table, shown);
  size_t position = size_t(command.column_number) - 1;
  if (!command.column.empty()) position = size_t(std::ranges::find(names, command.column) - names.begin());
  if (position >= names.size()) {
    const std::string column = command.column.empty() ? "column number " + std::to_string(command.column_number)
                                                      : "column \"" + command.column + "\"";
    return {Code::kNotFound, "42703", column + " of relation \"" + shown.name + "\" does not exist"};
  }
  const std::string column = "column \"" + names[position] + "\" of index \"" + shown.name + "\"";
  if (position >= shown.parts.size())
    return {Code::kUnimplemented, "0A000", "cannot alter statistics on included " + column};
  if (shown.parts[position].column_id != 0) {
    return Status(Code::kUnimplemented, "0A000", "cannot alter statistics on non-expression " + column)
        .WithHint("Alter statistics on table column instead.");
  }
  for (IndexDescriptor& index : table.indexes)
    if (index.id == shown.id) index.parts[position].statistics = target;
  return OkStatus();
}

}  // namespace orrery::sql
