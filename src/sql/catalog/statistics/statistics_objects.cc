#include "sql/catalog/statistics/statistics_objects.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/parser/parsed_statistics.h"
#include "orrery/sql/parser/parser.h"
#include "sql/catalog/catalog_impl.h"
#include "sql/catalog/writers/descriptor_writer.h"

namespace orrery::sql {
namespace {

constexpr int32_t kStatisticsTargetMax = 10'000;

class StatisticsDdl {
 public:
  StatisticsDdl(const DdlContext& ddl, const Access& access, const StatisticsStatement& statement)
      : ddl_(ddl), access_(access), statement_(statement) {}

  Status Create(StatisticsObject object) {
    if (!ddl_.scope.catalog().has_routines())
      return {Code::kFailedPrecondition, "55000", "CREATE STATISTICS has to wait until every node runs this release"};
    const TableName name{statement_.table.schema, statement_.table.name};
    ASSIGN_OR_RETURN(const TablePtr table, ddl_.lookup.LoadForChange(ddl_.context, name));
    if (!table) return ddl_.schemas.NoTable(name);
    RETURN_IF_ERROR(ddl_.privileges.CheckOwner(ddl_.context, *table));
    ParsedTableName place = statement_.names.empty() ? ParsedTableName() : statement_.names[0];
    if (place.name.empty()) {
      place.schema = table->schema_name;
      ASSIGN_OR_RETURN(place.name, ChooseName(*table, object));
    }
    for (const std::string& schema : ddl_.scope.search_path())
      if (place.schema.empty() && ddl_.schemas.FindSchema(schema)) place.schema = schema;
    if (place.schema.empty()) return {Code::kNotFound, "3F000", "no schema has been selected to create in"};
    const Status placed = Place(*table, place, object);
    if (!placed.ok()) return placed.sqlstate() == "42710" ? Skip("42710", placed) : placed;
    ASSIGN_OR_RETURN(object.id, ddl_.scope.NewId(ddl_.context, 1));
    TableDescriptor after = table->descriptor;
    after.statistics.push_back(std::move(object));
    return DescriptorWriter(ddl_).Replace(table, std::move(after)).status();
  }

  Status Change(const ParsedTableName& name) {
    Found found;
    for (const std::string& schema : name.schema.empty() ? ddl_.schemas.SearchPath() : std::vector{name.schema}) {
      if (found.table) break;
      ASSIGN_OR_RETURN(found, Find(schema, name.name));
    }
    const std::string written = name.schema.empty() ? name.name : name.schema + "." + name.name;
    const Status missing(Code::kNotFound, "42704", "statistics object \"" + written + "\" does not exist");
    if (!found.table) return Skip("00000", missing);
    RETURN_IF_ERROR(ddl_.privileges.CheckOwner(ddl_.context, *found.table, "statistics object", name.name));
    ASSIGN_OR_RETURN(const TablePtr table, ddl_.lookup.LoadById(ddl_.context, found.table->id()));
    TableDescriptor after = table ? table->descriptor : TableDescriptor();
    const auto object = std::ranges::find(after.statistics, found.id, &StatisticsObject::id);
    if (object == after.statistics.end()) return Skip("00000", missing);
    RETURN_IF_ERROR(Alter(*table, *object));
    if (statement_.action == StatisticsStatement::Action::kDrop) after.statistics.erase(object);
    return DescriptorWriter(ddl_).Replace(table, std::move(after)).status();
  }

 private:
  struct Found {
    TablePtr table;
    DescriptorId id;
  };

  StatusOr<std::string> ChooseName(const Table& table, const StatisticsObject& object) const {
    std::string parts;
    for (const std::string& column : statement_.columns) parts += "_" + column;
    for (size_t i = 0; i < object.expressions.size(); ++i) parts += "_expr";
    for (int attempt = 0;; ++attempt) {
      std::string name = MakeObjectName(table.name(), parts.substr(std::min<size_t>(parts.size(), 1)),
                                        attempt == 0 ? "stat" : "stat" + std::to_string(attempt));
      ASSIGN_OR_RETURN(const Found found, Find(table.schema_name, name));
      if (!found.table) return name;
    }
  }

  Status Skip(std::string_view sqlstate, const Status& error) const {
    if (!statement_.is_optional) return error;
    ddl_.NoteSkipped(sqlstate, std::string(error.message()));
    return OkStatus();
  }

  std::string SchemaName(const Table& table, const StatisticsObject& object) const {
    const SchemaDescriptor* const schema = SchemaOfStatistics(access_, table, object);
    return schema != nullptr ? schema->name : table.schema_name;
  }

  StatusOr<Found> Find(const std::string& schema, const std::string& name) const {
    ASSIGN_OR_RETURN(const std::vector<TablePtr> tables, ddl_.lookup.ListTables(ddl_.context));
    for (const TablePtr& table : tables) {
      for (const StatisticsObject& object : table->descriptor.statistics)
        if (object.name == name && SchemaName(*table, object) == schema) return Found{table, object.id};
    }
    return Found();
  }

  Status Place(const Table& table, const ParsedTableName& place, StatisticsObject& object) const {
    const DescriptorId schema = ddl_.schemas.FindSchema(place.schema);
    if (!schema) return {Code::kNotFound, "3F000", "schema \"" + place.schema + "\" does not exist"};
    RETURN_IF_ERROR(ddl_.privileges.CheckSchema(ddl_.context, schema, privilege::kCreate));
    ASSIGN_OR_RETURN(const Found other, Find(place.schema, place.name));
    if (other.table) return {Code::kAlreadyExists, "42710", "statistics object \"" + place.name + "\" already exists"};
    object.name = place.name;
    object.schema = place.schema == table.schema_name ? "" : place.schema;
    return OkStatus();
  }

  Status Alter(const Table& table, StatisticsObject& object) const {
    using Action = StatisticsStatement::Action;
    const std::string& value = statement_.value;
    switch (statement_.action) {
      case Action::kRename: return Place(table, {.schema = SchemaName(table, object), .name = value}, object);
      case Action::kSetSchema:
        return value == SchemaName(table, object) ? OkStatus()
                                                  : Place(table, {.schema = value, .name = object.name}, object);
      case Action::kComment: object.comment = value; break;
      case Action::kSetTarget:
        if (statement_.target < -1)
          return {Code::kInvalidArgument, "22023",
                  "statistics target " + std::to_string(statement_.target) + " is too low"};
        object.target = std::min(statement_.target, kStatisticsTargetMax);
        break;
      case Action::kSetOwner: {
        const auto* const role = access_.Find(value);
        if ((value.empty() ? ddl_.scope.role() : role != nullptr ? role->id : 0) != OwnerOf(table.descriptor))
          return UnsupportedError("a statistics object with another owner than its table");
        break;
      }
      default: break;
    }
    return OkStatus();
  }

  const DdlContext ddl_;
  const Access& access_;
  const StatisticsStatement& statement_;
};

}  // namespace

Status RunStatisticsCommand(const DdlContext& ddl, const StatisticsCommand& command) {
  ASSIGN_OR_RETURN(const AccessPtr access, ddl.schemas.FindAccess(ddl.context));
  StatisticsDdl statistics(ddl, *access, *command.statement);
  if (command.statement->action == StatisticsStatement::Action::kCreate) return statistics.Create(command.created);
  for (const ParsedTableName& name : command.statement->names) RETURN_IF_ERROR(statistics.Change(name));
  return OkStatus();
}

const SchemaDescriptor* SchemaOfStatistics(const Access& access, const Table& table, const StatisticsObject& object) {
  const SchemaDescriptor* const of_table = access.FindSchema(table.descriptor.schema);
  if (object.schema.empty() || of_table == nullptr) return of_table;
  const SchemaDescriptor* const own =
      access.FindSchema(of_table->database ? of_table->database : kDatabaseId, object.schema);
  return own != nullptr ? own : of_table;
}

std::string StatisticsColumns(const Table& table, const StatisticsObject& object,
                              const std::function<std::string(const std::string&)>& show) {
  std::string out;
  for (const uint32_t id : object.columns)
    out += ", " + QuoteIdentifier(table.columns()[size_t(table.OrdinalOfId(id))].name);
  for (const std::string& sql : object.expressions) {
    const auto parsed = ParseExpression(sql);
    out += parsed.ok() && (*parsed)->kind == ParsedExpr::Kind::kFunction ? ", " + show(sql) : ", (" + show(sql) + ")";
  }
  return out.erase(0, 2);
}

std::string StatisticsKindsClause(const StatisticsObject& object) {
  if (object.kinds.starts_with("dfm") || object.kinds == "e") return "";
  std::string out;
  for (const auto& [letter, name] : kStatisticsKinds)
    if (object.kinds.find(letter) != std::string::npos) out += (out.empty() ? " (" : ", ") + std::string(name);
  return out + ")";
}

Status NameCopiedStatistics(const DdlContext& ddl, TableDescriptor& table) {
  constexpr size_t kNameBytesMax = 63;
  for (StatisticsObject& object : table.statistics) {
    ASSIGN_OR_RETURN(object.id, ddl.scope.NewId(ddl.context, 1));
    std::string name = table.name;
    for (const uint32_t id : object.columns)
      name += "_" + std::ranges::find(table.columns, id, &ColumnDescriptor::id)->name;
    for (size_t i = 0; i < object.expressions.size(); ++i) name += "_expr";
    name += "_stat";
    const bool is_free =
        name.size() <= kNameBytesMax && std::ranges::count(table.statistics, name, &StatisticsObject::name) == 0;
    object.name = is_free ? name : "stat_" + ToString(object.id);
    object.schema.clear();
  }
  return OkStatus();
}

}  // namespace orrery::sql
