#include "sql/catalog/ddl/dependents.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <iterator>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/ddl/type_commands.h"
#include "orrery/sql/catalog/routine_text.h"
#include "orrery/sql/parser/parsed_types.h"
#include "sql/catalog/ddl/alter_table_ddl.h"
#include "sql/catalog/ddl/alteration.h"
#include "sql/catalog/ddl/table_ddl.h"
#include "sql/catalog/ddl/type_ddl.h"
#include "sql/catalog/ddl_errors.h"
#include "sql/catalog/partitions/inherited_parts.h"
#include "sql/catalog/replication/replication_ddl.h"
#include "sql/catalog/writers/dependency_graph.h"
#include "sql/catalog/writers/descriptor_writer.h"
#include "sql/catalog/writers/routine_writer.h"

namespace orrery::sql {

namespace {

bool NamesRelation(std::string_view sql, const Table& relation) {
  return std::ranges::count(RelationsNamedBy(sql), relation.id()) > 0;
}

// `column`: 0 for the whole.
bool PolicyNeeds(const PolicyDescriptor& policy, const Table& relation, uint32_t column) {
  const auto needs = [&](const std::string& sql) {
    return column == 0 ? NamesRelation(sql, relation) : ReadsColumn(sql, relation.descriptor, column);
  };
  return needs(policy.using_sql) || needs(policy.with_check_sql);
}

}  // namespace

void Dependents::Insert(Entries& entries, Entry entry) {
  const auto is_younger = [&](const Entry& other) { return other.view && !other.is_on_view && entry.age < other.age; };
  entries.insert(std::ranges::find_if(entries, is_younger), std::move(entry));
}

bool Dependents::Goes(DescriptorId relation) const { return std::ranges::count(going_, relation) > 0; }

bool Dependents::IsTold(const std::string& object, const Entries& beside) const {
  const auto is_it = [&](const Entry& entry) { return entry.told.object == object; };
  return std::ranges::any_of(entries_, is_it) || std::ranges::any_of(beside, is_it);
}

Status Dependents::AddOfRelations(const std::vector<TablePtr>& relations) {
  for (const TablePtr& relation : relations) going_.push_back(relation->id());
  return Gather(relations, 0, entries_);
}

Status Dependents::AddOfPart(const TablePtr& table, uint32_t column) {
  const int ordinal = table->OrdinalOfId(column);
  if (ordinal < 0) return Gather({table}, column, entries_);
  const std::string& name = table->columns()[ordinal].name;
  const std::string on = "column " + name + " of " + ddl_.lookup.Described(ddl_.context, *table);
  GatherOwnPolicies(*table, name, on);
  GatherTriggers(
      *table, [&](const TriggerDescriptor& trigger) { return TriggerUsesColumn(trigger, column); }, on);
  RETURN_IF_ERROR(Gather({table}, column, entries_));
  const UsedColumn used{Oid(table->id().value()), column};
  RETURN_IF_ERROR(GatherRoutines(
      [&](const RoutineDescriptor& routine) { return std::ranges::count(routine.columns, used) > 0; }, on));
  return GatherPublications(*table, column, on);
}

void Dependents::GatherOwnPolicies(const Table& table, const std::string& column, const std::string& on) {
  const bool is_altered = altered_ != nullptr && altered_->id == table.id();
  for (const PolicyDescriptor* const policy : PoliciesOf(is_altered ? *altered_ : table.descriptor, column)) {
    const std::string object = "policy " + policy->name + " on " + ddl_.lookup.Described(ddl_.context, table);
    const auto remove = [id = policy->id](TableDescriptor& descriptor) {
      std::erase_if(descriptor.policies, [&](const PolicyDescriptor& other) { return other.id == id; });
    };
    if (!IsTold(object, {}))
      Insert(entries_, {.told = {object, on}, .drop = Changing(table.id(), remove), .kind = Kind::kPolicy});
  }
}

Status Dependents::GatherPublications(const Table& table, uint32_t column, const std::string& on) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, PublicationsOf(ddl_, table.id(), column));
  for (const std::string& name : names) {
    Insert(entries_,
           {.told = {"publication of " + ddl_.lookup.Described(ddl_.context, table) + " in publication " + name, on},
            .drop = [this, id = table.id(), column](DdlResult&) { return UnpublishColumn(ddl_, id, column); },
            .kind = Kind::kPublication});
  }
  return OkStatus();
}

Status Dependents::CheckTypeMayChange(const std::string& column) const {
  if (entries_.empty()) return OkStatus();
  const Entry& first = entries_[0];
  const char* const use = first.view                         ? "by a view or rule"
                          : first.kind == Kind::kTrigger     ? "in a trigger definition"
                          : first.kind == Kind::kPublication ? "by a publication WHERE clause"
                          : first.kind == Kind::kRoutine     ? "by a function or procedure"
                                                             : "in a policy definition";
  return Status(Code::kUnimplemented, "0A000", std::string("cannot alter type of a column used ") + use)
      .WithDetail((first.view ? "rule _RETURN on " : "") + first.told.object + " depends on column \"" + column + "\"");
}

// A column's sequence is older than its table, and so is told of first.
Status Dependents::AddOfSequences(const std::vector<TablePtr>& sequences, uint32_t going_column) {
  Entries first;
  RETURN_IF_ERROR(Gather(sequences, 0, first));
  RETURN_IF_ERROR(GatherDefaults(sequences, going_column, first));
  for (const TablePtr& sequence : sequences) RETURN_IF_ERROR(GatherDomains(*sequence, first));
  entries_.insert(entries_.begin(), std::make_move_iterator(first.begin()), std::make_move_iterator(first.end()));
  return OkStatus();
}

Status Dependents::AddOfAttribute(PartId attribute, const std::string& on, const std::vector<TablePtr>& relations) {
  return GatherDefinitions([&](const std::string& sql) { return NamesPart(sql, attribute); }, on, relations);
}

Status Dependents::GatherDefinitions(const Needs& needs, const std::string& on,
                                     const std::vector<TablePtr>& relations) {
  for (const TablePtr& listed : relations) {
    if (Goes(listed->id())) continue;
    if (!needs(listed->descriptor.view.query_sql)) {
      GatherExpressions(*listed, needs, on);
      RETURN_IF_ERROR(GatherOfGenerated(listed, needs));
      continue;
    }
    ASSIGN_OR_RETURN(const TablePtr view, ddl_.lookup.LoadById(ddl_.context, listed->id()));
    if (!view) continue;
    if (cascade_) RETURN_IF_ERROR(ddl_.changes.LockOut(ddl_.context, *view));
    going_.push_back(view->id());
    entries_.push_back({{ddl_.lookup.Described(ddl_.context, *view), on}, view->id(), view});
    const size_t first = entries_.size();
    RETURN_IF_ERROR(Gather({view}, 0, entries_));
    for (size_t i = first; i < entries_.size(); ++i) entries_[i].is_on_view = true;
  }
  return OkStatus();
}

// What depends on the generated columns that are computed from the object.
Status Dependents::GatherOfGenerated(const TablePtr& table, const Needs& needs) {
  for (const ColumnDescriptor& column : table->columns()) {
    if (column.generated != Generated::kStored || !needs(column.default_sql.value_or(""))) continue;
    RETURN_IF_ERROR(Gather({table}, column.id, entries_));
  }
  return OkStatus();
}

void Dependents::GatherExpressions(const Table& table, const Needs& needs, const std::string& on) {
  GatherTriggers(
      table, [&](const TriggerDescriptor& trigger) { return needs(trigger.when_sql); }, on);
  const auto add = [&](const std::string& object, DescriptorId age, Change change) {
    if (IsTold(object, {})) return;
    Insert(entries_, {.told = {object, on}, .age = age, .drop = Changing(table.id(), std::move(change))});
  };
  const auto described = [&] { return ddl_.lookup.Described(ddl_.context, table); };
  for (const ColumnDescriptor& column : table.columns()) {
    if (!column.default_sql || !needs(*column.default_sql)) continue;
    const std::string object = "column " + column.name + " of " + described();
    if (column.generated != Generated::kStored) {
      add("default value for " + object, table.id(), [id = column.id](TableDescriptor& d) {
        for (ColumnDescriptor& other : d.columns)
          if (other.id == id) other.default_sql.reset();
      });
      continue;
    }
    if (column.only_inherited) continue;  // it goes with the parent's
    const AlterTableCommand command{
        .table = {table.schema_name, table.name()},
        .actions = {DropColumnCommand{.name = column.name, .if_exists = true, .cascade = true}}};
    Insert(entries_, {.told = {object, on}, .age = table.id(), .drop = [this, command](DdlResult& result) {
                        return AlterTableDdl(ddl_.WithResult(result)).Run(command);
                      }});
  }
  if (std::ranges::any_of(table.descriptor.partition_key, needs, &IndexPart::expression_sql)) {
    const DropTablesCommand command{.tables = {{table.schema_name, table.name()}}, .if_exists = true, .cascade = true};
    Insert(entries_, {.told = {described(), on}, .age = table.id(), .drop = [this, command](DdlResult& result) {
                        return TableDdl(ddl_.WithResult(result)).Run(command);
                      }});
    return;
  }
  for (const CheckDescriptor& check : table.descriptor.checks) {
    if (!needs(check.sql)) continue;
    add("constraint " + check.name + " on " + described(), table.id(), [name = check.name](TableDescriptor& d) {
      std::erase_if(d.checks, [&](const CheckDescriptor& other) { return other.name == name; });
    });
  }
  for (const IndexDescriptor& index : table.descriptor.indexes) {
    if (!needs(index.predicate_sql) && std::ranges::none_of(index.parts, needs, &IndexPart::expression_sql)) continue;
    add("index " + index.name, index.id, [id = index.id](TableDescriptor& d) {
      std::erase_if(d.indexes, [&](const IndexDescriptor& other) { return other.id == id; });
    });
  }
  for (const StatisticsObject& object : table.descriptor.statistics) {
    if (std::ranges::none_of(object.expressions, needs)) continue;
    add("statistics object " + object.name, object.id, [id = object.id](TableDescriptor& d) {
      std::erase_if(d.statistics, [&](const StatisticsObject& other) { return other.id == id; });
    });
  }
  for (const PolicyDescriptor& policy : table.descriptor.policies) {
    if (!needs(policy.using_sql) && !needs(policy.with_check_sql)) continue;
    add("policy " + policy.name + " on " + described(), policy.id, [id = policy.id](TableDescriptor& d) {
      std::erase_if(d.policies, [&](const PolicyDescriptor& other) { return other.id == id; });
    });
  }
}

Status Dependents::Gather(const std::vector<TablePtr>& relations, uint32_t column, Entries& out) {
  ASSIGN_OR_RETURN(const std::vector<ViewDependent> views, DependencyGraph(ddl_).ViewsOn(relations, column, cascade_));
  std::vector<std::string> names;
  for (const ViewDependent& found : views) {
    if (Goes(found.view->id())) continue;
    going_.push_back(found.view->id());
    const bool is_on_view = std::ranges::count(names, found.on) > 0;
    names.push_back(ddl_.lookup.Described(ddl_.context, *found.view));
    out.push_back({{names.back(), found.on}, found.view->id(), found.view, is_on_view});
  }
  for (const TablePtr& relation : relations) RETURN_IF_ERROR(GatherParts(*relation, column, out));
  for (const ViewDependent& found : views) RETURN_IF_ERROR(GatherParts(*found.view, 0, out));
  for (const TablePtr& relation : relations)
    if (column == 0) RETURN_IF_ERROR(GatherOfRowType(*relation));
  for (const ViewDependent& found : views) RETURN_IF_ERROR(GatherOfRowType(*found.view));
  return OkStatus();
}

// Checks and policies of tables. A table has no record for its own sequences.
Status Dependents::GatherParts(const Table& relation, uint32_t column, Entries& out) {
  const int ordinal = column == 0 ? 0 : relation.OrdinalOfId(column);
  if (ordinal < 0) return OkStatus();  // the primary key, or a column that the statement has added
  ASSIGN_OR_RETURN(std::vector<CatalogReader::Dependency> records, DependencyGraph(ddl_).FindDependents(relation.id()));
  if (const DescriptorId owner = relation.descriptor.sequence.owner_table) records.push_back({{}, owner, {}});
  for (const CatalogReader::Dependency& record : records) {
    if (Goes(record.dependent)) continue;
    ASSIGN_OR_RETURN(const TablePtr table, Present(record.dependent));
    if (!table) continue;
    std::string on = ddl_.lookup.Described(ddl_.context, relation);
    if (column != 0) on = "column " + relation.columns()[size_t(ordinal)].name + " of " + on;
    const auto add = [&](const std::string& part, DescriptorId age, Change change) {
      const std::string object = part + " on " + ddl_.lookup.Described(ddl_.context, *table);
      if (IsTold(object, out)) return;
      age = std::max(age, relation.id());  // behind the view that it needs
      Insert(out, {.told = {object, on}, .age = age, .drop = Changing(table->id(), std::move(change))});
    };
    for (const CheckDescriptor& check : table->descriptor.checks) {
      if (column != 0 || !NamesRelation(check.sql, relation)) continue;
      add("constraint " + check.name, table->id(), [name = check.name](TableDescriptor& d) {
        std::erase_if(d.checks, [&](const CheckDescriptor& other) { return other.name == name; });
      });
    }
    for (const PolicyDescriptor& policy : table->descriptor.policies) {
      if (!PolicyNeeds(policy, relation, column)) continue;
      add("policy " + policy.name, policy.id, [id = policy.id](TableDescriptor& d) {
        std::erase_if(d.policies, [&](const PolicyDescriptor& other) { return other.id == id; });
      });
    }
  }
  return OkStatus();
}

Status Dependents::GatherDefaults(const std::vector<TablePtr>& sequences, uint32_t going_column, Entries& out) {
  ASSIGN_OR_RETURN(std::vector<SequenceDefault> defaults, DependencyGraph(ddl_).DefaultsOf(sequences));
  std::erase_if(defaults, [&](const SequenceDefault& use) {
    return Goes(use.table->id()) || (altered_ != nullptr && use.table->id() == altered_->id);
  });
  if (altered_ != nullptr) {
    ASSIGN_OR_RETURN(const TablePtr table, Present(altered_->id));
    ASSIGN_OR_RETURN(const std::vector<TablePtr> below, LoadDescendants(ddl_, table));
    for (const ColumnDescriptor& column : table->columns()) {
      // Partitions lose the column too.
      std::erase_if(defaults, [&](const SequenceDefault& use) {
        return column.id == going_column && use.column == column.name && use.table->descriptor.is_partition &&
               std::ranges::count(below, use.table->id(), &Table::id) > 0;
      });
      if (column.id == going_column || !column.default_sql) continue;
      for (const TablePtr& sequence : sequences)
        if (NamesRelation(*column.default_sql, *sequence))
          defaults.push_back({sequence, table, column.id, column.name});
    }
  }
  for (const SequenceDefault& use : defaults) {
    const std::string object =
        "default value for column " + use.column + " of " + ddl_.lookup.Described(ddl_.context, *use.table);
    const auto reset = [id = use.column_id](TableDescriptor& d) {
      for (ColumnDescriptor& column : d.columns)
        if (column.id == id) column.default_sql.reset();
    };
    Insert(out, {.told = {object, ddl_.lookup.Described(ddl_.context, *use.sequence)},
                 .age = use.table->id(),
                 .drop = Changing(use.table->id(), reset)});
  }
  return OkStatus();
}

Status Dependents::GatherDomains(const Table& sequence, Entries& out) {
  ASSIGN_OR_RETURN(const AccessPtr access, ddl_.schemas.FindAccess(ddl_.context));
  for (const TypeDescriptor& type : access->types()) {
    const SchemaDescriptor* const schema = access->FindSchema(type.schema);
    if (schema == nullptr || !type.default_sql || !NamesRelation(*type.default_sql, sequence)) continue;
    // Its columns may be of the altered table, whose descriptor is written later, as the statement has it.
    if (cascade_ && altered_ != nullptr) {
      return UnsupportedError("DROP COLUMN … CASCADE where the default of domain " + type.name + " asks its sequence");
    }
    DropTypes types{.types = {}, .if_exists = true, .cascade = true};
    types.types.emplace_back().names = {schema->name, type.name};
    const auto statement = std::make_shared<const TypeStatement>(
        TypeStatement{.command = "DROP TYPE", .type = {}, .action = std::move(types)});
    const TypeCommandPtr command = std::make_shared<const TypeCommand>(TypeCommand{.statement = statement});
    Insert(out, {.told = {"type " + type.name, ddl_.lookup.Described(ddl_.context, sequence)},
                 .age = type.id,
                 .drop = [this, command](DdlResult& result) {
                   return TypeDdl::Execute(ddl_.WithResult(result), *command);
                 }});
  }
  return OkStatus();
}

StatusOr<TablePtr> Dependents::Present(DescriptorId table) {
  if (altered_ == nullptr || altered_->id != table) return ddl_.lookup.LoadById(ddl_.context, table);
  return MakeTable(*altered_, std::string(ddl_.schemas.SchemaNameOf(altered_->schema)));
}

std::function<Status(DdlResult&)> Dependents::Changing(DescriptorId table, Change change) {
  return [this, table, change = std::move(change)](DdlResult&) {
    if (Goes(table)) return OkStatus();
    if (altered_ == nullptr || altered_->id != table) return DescriptorWriter(ddl_).ChangeOther(table, change);
    change(*altered_);
    return OkStatus();
  };
}

std::vector<Dependent> Dependents::Told() const {
  std::vector<Dependent> told;
  for (const Entry& entry : entries_) told.push_back(entry.told);
  return told;
}

Status Dependents::Drop(std::string_view object, DdlResult& result) {
  const std::vector<Dependent> told = Told();
  if (!told.empty() && !cascade_) return StillNeeded(object, told);
  NoteCascade(told, result);
  for (const Entry& entry : entries_)
    if (entry.view) RETURN_IF_ERROR(DescriptorWriter(ddl_).Drop(entry.view));
  for (const Entry& entry : entries_)
    if (entry.drop) RETURN_IF_ERROR(entry.drop(result));
  return going_routines_.empty() ? OkStatus() : RoutineWriter(ddl_).Remove(going_routines_);
}

}  // namespace orrery::sql
