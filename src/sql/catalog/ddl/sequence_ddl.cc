#include "sql/catalog/ddl/sequence_ddl.h"

#include <algorithm>
#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "sql/catalog/ddl/alteration.h"
#include "sql/catalog/ddl/table_ddl.h"
#include "sql/catalog/ddl_errors.h"
#include "sql/catalog/dependencies/drop_objects.h"
#include "sql/catalog/records.h"
#include "sql/catalog/sequences/sequences.h"
#include "sql/catalog/txn/descriptor_lookup.h"
#include "sql/catalog/writers/descriptor_writer.h"
#include "sql/catalog/writers/schema_locks.h"

namespace orrery::sql {

namespace {

ColumnDescriptor* FindById(TableDescriptor& table, uint32_t column) {
  for (ColumnDescriptor& candidate : table.columns)
    if (candidate.id == column) return &candidate;
  return nullptr;
}

bool HasCounterOptions(const SequenceOptions& o) {
  return o.type || o.increment || o.min || o.max || o.start || o.restart || o.cache || o.cycle;
}

}  // namespace

StatusOr<TablePtr> SequenceDdl::MakeSequence(const std::string& schema, const std::string& name,
                                             const SequenceOptions& options, SequenceDescriptor sequence,
                                             RoleId owner) {
  SequenceState state;
  RETURN_IF_ERROR(ApplySequenceOptions(options, SequenceChange::kCreate, sequence, state));
  TableDescriptor descriptor;
  ASSIGN_OR_RETURN(descriptor.id, ddl_.scope.NewId(ddl_.context, 1));
  descriptor.schema = ddl_.schemas.FindSchema(schema);
  descriptor.name = name;
  descriptor.storage = descriptor.id;
  descriptor.kind = RelationKind::kSequence;
  descriptor.sequence = sequence;
  RETURN_IF_ERROR(ddl_.privileges.GiveOwner(ddl_.context, owner, descriptor));
  ddl_.changes.NoteCreated(descriptor.id);
  ASSIGN_OR_RETURN(TablePtr made, writer_.Publish(nullptr, std::move(descriptor), RowStorage::kEmpty));
  if (state.last_value != sequence.start)
    RETURN_IF_ERROR(ddl_.scope.catalog().sequences().Set(ddl_.context, *made, state));
  return made;
}

Status SequenceDdl::MakeColumnSequence(const std::string& schema, const ColumnSequence& column,
                                       TableDescriptor& table) {
  ColumnDescriptor* const owner = FindById(table, column.column_id);
  if (owner == nullptr) return InternalError("a sequence is for a column of the table");
  SequenceDescriptor sequence{.owner_table = table.id, .owner_column = column.column_id};
  sequence.identity = owner->is_identity();
  std::string name = column.name.name;
  for (int attempt = 0; column.name.name.empty(); ++attempt) {
    name = MakeObjectName(table.name, owner->name, "seq" + (attempt > 0 ? std::to_string(attempt) : ""));
    ASSIGN_OR_RETURN(const NamespaceRecord taken, ddl_.lookup.FindRelation(ddl_.context, schema, name));
    if (!taken.id) break;
  }
  ASSIGN_OR_RETURN(const TablePtr made, MakeSequence(schema, name, column.options, sequence, OwnerOf(table)));
  owner->default_sql = NextValueSql(made->id());
  owner->sequences.push_back(made->id());
  return OkStatus();
}

Status SequenceDdl::ChangeOwned(DescriptorId table_id, uint32_t column, DescriptorId sequence, Ownership ownership) {
  ASSIGN_OR_RETURN(const TablePtr table, ddl_.lookup.LoadById(ddl_.context, table_id));
  if (!table) return OkStatus();
  TableDescriptor descriptor = table->descriptor;
  ColumnDescriptor* const owner = FindById(descriptor, column);
  if (owner == nullptr) return OkStatus();
  std::erase(owner->sequences, sequence);
  if (ownership == Ownership::kBegins) owner->sequences.push_back(sequence);
  return writer_.Replace(table, std::move(descriptor)).status();
}

// OWNED BY: puts the sequence among those that go with the column, and takes it from the old one.
Status SequenceDdl::GiveSequence(DescriptorId id, const SequenceOwner& owner) {
  ASSIGN_OR_RETURN(TablePtr sequence, ddl_.lookup.LoadById(ddl_.context, id));
  SequenceDescriptor next = sequence->descriptor.sequence;
  const DescriptorId old_table = next.owner_table;
  const uint32_t old_column = next.owner_column;
  next.owner_table = {};
  next.owner_column = 0;
  if (owner.table) {
    ASSIGN_OR_RETURN(const TablePtr table, ddl_.lookup.LoadForChange(ddl_.context, *owner.table));
    if (!table) return ddl_.schemas.NoTable(*owner.table);
    if (table->virtual_table) {
      return {Code::kInvalidArgument, "42809", "sequence cannot be owned by relation \"" + table->name() + "\""};
    }
    if (OwnerOf(table->descriptor) != OwnerOf(sequence->descriptor)) {
      return {Code::kFailedPrecondition, "55000", "sequence must have same owner as table it is linked to"};
    }
    if (table->descriptor.schema != sequence->descriptor.schema) {
      return {Code::kFailedPrecondition, "55000", "sequence must be in same schema as table it is linked to"};
    }
    const int ordinal = table->FindColumn(owner.column);
    if (ordinal < 0) {
      return {Code::kNotFound, "42703",
              "column \"" + owner.column + "\" of relation \"" + table->name() + "\" does not exist"};
    }
    next.owner_table = table->id();
    next.owner_column = table->columns()[size_t(ordinal)].id;
  }
  if (next.identity) {
    ASSIGN_OR_RETURN(const TablePtr table, ddl_.lookup.LoadById(ddl_.context, old_table));
    return Status(Code::kFailedPrecondition, "0A000", "cannot change ownership of identity sequence")
        .WithDetail("Sequence \"" + sequence->name() + "\" is linked to table \"" + (table ? table->name() : "") +
                    "\".");
  }
  // Also where nothing changes: both are locked, so the transaction has to have versions of its own.
  if (old_table) RETURN_IF_ERROR(ChangeOwned(old_table, old_column, id, Ownership::kEnds));
  if (next.owner_table) RETURN_IF_ERROR(ChangeOwned(next.owner_table, next.owner_column, id, Ownership::kBegins));
  ASSIGN_OR_RETURN(sequence, ddl_.lookup.LoadById(ddl_.context, id));  // the tables have noted in it who asks it
  TableDescriptor descriptor = sequence->descriptor;
  descriptor.sequence = next;
  return writer_.Replace(sequence, std::move(descriptor)).status();
}

Status SequenceDdl::Run(const CreateSequenceCommand& command) {
  ASSIGN_OR_RETURN(const std::string schema, SchemaLocks(ddl_).SchemaForCreation(command.sequence.schema));
  const std::string& name = command.sequence.name;
  ASSIGN_OR_RETURN(const NamespaceRecord existing, ddl_.lookup.FindRelation(ddl_.context, schema, name));
  if (existing.id) {
    const std::string message = "relation \"" + name + "\" already exists";
    if (!command.if_not_exists) {
      SequenceDescriptor sequence;
      SequenceState state;
      RETURN_IF_ERROR(ApplySequenceOptions(command.options, SequenceChange::kCreate, sequence, state));
      return {Code::kAlreadyExists, "42P07", message};
    }
    ddl_.result.notices.push_back(Skipping("42P07", message));
    ddl_.result.skipped = true;
    ddl_.result.NoteReused(existing.id, name);
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const TablePtr made, MakeSequence(schema, name, command.options, {}, ddl_.scope.role()));
  return command.options.owner ? GiveSequence(made->id(), *command.options.owner) : OkStatus();
}

// The counter goes on behind a storage of its own, so that a rollback finds the old one as it was.
Status SequenceDdl::ResetSequence(const TablePtr& before, const SequenceDescriptor& sequence,
                                  const SequenceState& state) {
  TableDescriptor descriptor = before->descriptor;
  descriptor.sequence = sequence;
  ASSIGN_OR_RETURN(descriptor.storage, ddl_.scope.NewId(ddl_.context, 1));
  ASSIGN_OR_RETURN(const TablePtr after, writer_.Replace(before, std::move(descriptor), RowStorage::kEmpty));
  if (!state.is_called && state.last_value == sequence.start) return OkStatus();
  return ddl_.scope.catalog().sequences().Set(ddl_.context, *after, state);
}

Status SequenceDdl::ChangeOptions(const TablePtr& sequence, const SequenceOptions& options, SequenceChange change) {
  RETURN_IF_ERROR(ddl_.changes.LockOut(ddl_.context, *sequence));  // from here on, no node has numbers of it left
  ddl_.scope.catalog().sequences().GiveBack(ddl_.context, sequence->descriptor.storage);
  SequenceDescriptor next = sequence->descriptor.sequence;
  ASSIGN_OR_RETURN(SequenceState state, ddl_.scope.catalog().sequences().Read(ddl_.context, *sequence));
  RETURN_IF_ERROR(ApplySequenceOptions(options, change, next, state));
  return ResetSequence(sequence, next, state);
}

Status SequenceDdl::Run(const AlterSequenceCommand& command) {
  ASSIGN_OR_RETURN(const TablePtr table, ddl_.lookup.LoadForChange(ddl_.context, command.sequence));
  if (!table) {
    if (!command.if_exists) return ddl_.schemas.NoTable(command.sequence);
    ddl_.result.notices.push_back(Skipping("00000", "relation \"" + command.sequence.name + "\" does not exist"));
    return OkStatus();
  }
  if (!table->is_sequence()) return {Code::kInvalidArgument, "42809", "\"" + table->name() + "\" is not a sequence"};
  RETURN_IF_ERROR(ddl_.privileges.CheckOwner(ddl_.context, *table));
  if (!command.new_name.empty())
    return TableDdl(ddl_).Run(RenameCommand{.table = command.sequence, .new_name = command.new_name});
  const SequenceOptions& options = command.options;
  if (HasCounterOptions(options)) RETURN_IF_ERROR(ChangeOptions(table, options, SequenceChange::kAlter));
  return options.owner ? GiveSequence(table->id(), *options.owner) : OkStatus();
}

Status SequenceDdl::RestartOwned(const Table& table) {
  for (const ColumnDescriptor& column : table.columns()) {
    for (const DescriptorId id : column.sequences) {
      ASSIGN_OR_RETURN(const TablePtr sequence, ddl_.lookup.LoadById(ddl_.context, id));
      if (!sequence) continue;
      RETURN_IF_ERROR(ddl_.privileges.CheckOwner(ddl_.context, *sequence));  // the privilege TRUNCATE does not cover it
      const SequenceDescriptor& s = sequence->descriptor.sequence;
      RETURN_IF_ERROR(ResetSequence(sequence, s, {.last_value = s.start}));
    }
  }
  return OkStatus();
}

// ---------------------------------------------------------------------------------------------------------
// DROP

StatusOr<std::vector<TablePtr>> SequenceDdl::Owned(std::span<const ColumnDescriptor> columns) {
  std::vector<TablePtr> out;
  for (const ColumnDescriptor& column : columns) {
    for (const DescriptorId id : column.sequences) {
      ASSIGN_OR_RETURN(TablePtr sequence, ddl_.lookup.LoadById(ddl_.context, id));
      if (sequence) out.push_back(std::move(sequence));
    }
  }
  return out;
}

// ---------------------------------------------------------------------------------------------------------
// Identity columns

StatusOr<TablePtr> SequenceDdl::IdentityOf(const ColumnDescriptor& column) {
  ASSIGN_OR_RETURN(const std::vector<TablePtr> owned, Owned(std::span(&column, 1)));
  for (const TablePtr& sequence : owned)
    if (sequence->descriptor.sequence.identity) return sequence;
  return InternalError("identity column \"" + column.name + "\" has no sequence");
}

Status SequenceDdl::Apply(Alteration& a, const IdentityCommand& action) {
  const int ordinal = a.FindColumn(action.column);
  if (ordinal < 0) return a.NoSuchColumn(action.column);
  ColumnDescriptor& column = a.descriptor.columns[size_t(ordinal)];
  if (action.kind == IdentityCommand::Kind::kAdd) {
    ColumnSequence sequence = action.sequence;
    sequence.column_id = column.id;
    column.generated = *action.generated;
    return MakeColumnSequence(a.table->schema_name, sequence, a.descriptor);
  }
  if (!column.is_identity()) {  // IF EXISTS: the binder has refused the others
    ddl_.result.notices.push_back(Skipping(
        "00000", "column \"" + column.name + "\" of relation \"" + a.table->name() + "\" is not an identity column"));
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const TablePtr sequence, IdentityOf(column));
  if (action.kind == IdentityCommand::Kind::kSet) {
    column.generated = action.generated.value_or(column.generated);
    return HasCounterOptions(action.sequence.options)
               ? ChangeOptions(sequence, action.sequence.options, SequenceChange::kAlterIdentity)
               : OkStatus();
  }
  column.generated = Generated::kNever;
  column.default_sql.reset();
  RETURN_IF_ERROR(writer_.ChangeOther(sequence->id(), [](TableDescriptor& d) { d.sequence.identity = false; }));
  return DropObjects(ddl_, {.objects = {{ObjectClass::kRelation, sequence->id()}}, .altered = &a});
}

Status SequenceDdl::Run(const DropSequencesCommand& command) {
  DropRequest request{.cascade = command.cascade};
  for (const TableName& name : command.sequences) {
    ASSIGN_OR_RETURN(const TablePtr table, ddl_.lookup.LoadForChange(ddl_.context, name));
    if (table && table->is_sequence()) {
      RETURN_IF_ERROR(ddl_.privileges.CheckMayDrop(ddl_.context, *table));
      request.objects.emplace_back(ObjectClass::kRelation, table->id());
      continue;
    }
    const Status other_kind(Code::kInvalidArgument, "42809", "\"" + name.name + "\" is not a sequence");
    if (table) return other_kind.WithHint(HintToDrop(*table));
    ASSIGN_OR_RETURN(const FoundIndex index, ddl_.lookup.FindIndexForChange(ddl_.context, name));
    if (index.table) return other_kind.WithHint("Use DROP INDEX to remove an index.");
    ASSIGN_OR_RETURN(const bool is_skipped, ddl_.schemas.SkipsSchema(name, command.if_exists, ddl_.result));
    if (is_skipped) continue;
    const std::string message = "sequence \"" + name.name + "\" does not exist";
    if (!command.if_exists) return {Code::kNotFound, "42P01", message};
    ddl_.result.notices.push_back(Skipping("00000", message));
  }
  return DropObjects(ddl_, request);
}

}  // namespace orrery::sql
