// CREATE, ALTER and DROP SEQUENCE, and the sequences of serial and identity columns.
#include <algorithm>

#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "sql/catalog/ddl/alteration.h"
#include "sql/catalog/ddl/dependents.h"
#include "sql/catalog/sequences/sequences.h"

namespace orrery::sql {

namespace {

ColumnDescriptor* FindById(TableDescriptor& table, uint32_t column) {
  for (ColumnDescriptor& candidate : table.columns)
    if (candidate.id == column) return &candidate;
  return nullptr;
}

template <class T>
bool Has(const std::vector<T>& values, const T& value) {
  return std::find(values.begin(), values.end(), value) != values.end();
}

bool HasCounterOptions(const SequenceOptions& o) {
  return o.type || o.increment || o.min || o.max || o.start || o.restart || o.cache || o.cycle;
}

// Sequences that defaults of the table ask, but for those that its own columns have: these are found there.
std::vector<DescriptorId> AskedOfOthers(const TableDescriptor* table) {
  std::vector<DescriptorId> out;
  if (!table) return out;
  const auto is_owned = [&](DescriptorId id) {
    return std::any_of(table->columns.begin(), table->columns.end(),
                       [&](const ColumnDescriptor& column) { return Has(column.sequences, id); });
  };
  for (const ColumnDescriptor& column : table->columns) {
    if (!column.default_sql) continue;
    for (const DescriptorId id : RelationsIn(*column.default_sql))
      if (!is_owned(id) && !Has(out, id)) out.push_back(id);
  }
  return out;
}

}  // namespace

Status CatalogTxnImpl::NoteDefaults(const runtime::Context& context, const TableDescriptor* before,
                                    const TableDescriptor* after) {
  const std::vector<DescriptorId> old_ones = AskedOfOthers(before);
  const std::vector<DescriptorId> new_ones = AskedOfOthers(after);
  const DescriptorId table = (before ? before : after)->id;
  const auto note = [&](DescriptorId id, bool asks) -> Status {
    ASSIGN_OR_RETURN(const TablePtr sequence, LoadById(context, id));
    if (!sequence || !sequence->is_sequence()) return OkStatus();
    TableDescriptor descriptor = sequence->descriptor;
    std::erase_if(descriptor.referenced_by, [&](const ReferenceDescriptor& r) { return r.child == table; });
    if (asks) descriptor.referenced_by.push_back({.child = table});
    return Replace(context, sequence, std::move(descriptor)).status();
  };
  for (const DescriptorId id : old_ones)
    if (!Has(new_ones, id)) RETURN_IF_ERROR(note(id, false));
  for (const DescriptorId id : new_ones)
    if (!Has(old_ones, id)) RETURN_IF_ERROR(note(id, true));
  return OkStatus();
}

StatusOr<TablePtr> CatalogTxnImpl::MakeSequence(const runtime::Context& context, const std::string& schema,
                                                const std::string& name, const SequenceOptions& options,
                                                SequenceDescriptor sequence, RoleId owner) {
  SequenceState state;
  RETURN_IF_ERROR(ApplySequenceOptions(options, SequenceChange::kCreate, sequence, state));
  TableDescriptor descriptor;
  ASSIGN_OR_RETURN(descriptor.id, NewId(context, 1));
  descriptor.schema = SchemaIdOf(schema);
  descriptor.name = name;
  descriptor.storage = descriptor.id;
  descriptor.kind = RelationKind::kSequence;
  descriptor.sequence = sequence;
  RETURN_IF_ERROR(GiveOwner(context, owner, descriptor));
  drained_.emplace_back(descriptor.id, Timestamp());
  ASSIGN_OR_RETURN(TablePtr made, Publish(context, nullptr, std::move(descriptor), Storage::kEmpty));
  if (state.last_value != sequence.start) RETURN_IF_ERROR(catalog_.sequences().Set(context, *made, state));
  return made;
}

Status CatalogTxnImpl::MakeColumnSequence(const runtime::Context& context, const std::string& schema,
                                          const ColumnSequence& column, TableDescriptor& table) {
  ColumnDescriptor* const owner = FindById(table, column.column_id);
  if (owner == nullptr) return InternalError("a sequence is for a column of the table");
  SequenceDescriptor sequence{.owner_table = table.id, .owner_column = column.column_id};
  sequence.identity = owner->is_identity();
  std::string name = column.name.name;
  for (int attempt = 0; column.name.name.empty(); ++attempt) {
    name = MakeObjectName(table.name, owner->name, "seq" + (attempt > 0 ? std::to_string(attempt) : ""));
    ASSIGN_OR_RETURN(const NamespaceRecord taken, FindRelation(context, schema, name));
    if (!taken.id) break;
  }
  ASSIGN_OR_RETURN(const TablePtr made, MakeSequence(context, schema, name, column.options, sequence, OwnerOf(table)));
  owner->default_sql = NextValueSql(made->id());
  owner->sequences.push_back(made->id());
  return OkStatus();
}

Status CatalogTxnImpl::ChangeOwned(const runtime::Context& context, DescriptorId table_id, uint32_t column,
                                   DescriptorId sequence, Ownership ownership) {
  ASSIGN_OR_RETURN(const TablePtr table, LoadById(context, table_id));
  if (!table) return OkStatus();
  TableDescriptor descriptor = table->descriptor;
  ColumnDescriptor* const owner = FindById(descriptor, column);
  if (owner == nullptr) return OkStatus();
  std::erase(owner->sequences, sequence);
  if (ownership == Ownership::kBegins) owner->sequences.push_back(sequence);
  return Replace(context, table, std::move(descriptor)).status();
}

// OWNED BY: puts the sequence among those that go with the column, and takes it from the old one.
Status CatalogTxnImpl::GiveSequence(const runtime::Context& context, DescriptorId id, const SequenceOwner& owner) {
  ASSIGN_OR_RETURN(TablePtr sequence, LoadById(context, id));
  SequenceDescriptor next = sequence->descriptor.sequence;
  const DescriptorId old_table = next.owner_table;
  const uint32_t old_column = next.owner_column;
  next.owner_table = {};
  next.owner_column = 0;
  if (owner.table) {
    ASSIGN_OR_RETURN(const TablePtr table, LoadForChange(context, *owner.table));
    if (!table) return NoTable(*owner.table);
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
    ASSIGN_OR_RETURN(const TablePtr table, LoadById(context, old_table));
    return Status(Code::kFailedPrecondition, "0A000", "cannot change ownership of identity sequence")
        .WithDetail("Sequence \"" + sequence->name() + "\" is linked to table \"" + (table ? table->name() : "") +
                    "\".");
  }
  // Also where nothing changes: both are locked, so the transaction has to have versions of its own.
  if (old_table) RETURN_IF_ERROR(ChangeOwned(context, old_table, old_column, id, Ownership::kEnds));
  if (next.owner_table)
    RETURN_IF_ERROR(ChangeOwned(context, next.owner_table, next.owner_column, id, Ownership::kBegins));
  ASSIGN_OR_RETURN(sequence, LoadById(context, id));  // the tables have noted in it who asks it
  TableDescriptor descriptor = sequence->descriptor;
  descriptor.sequence = next;
  return Replace(context, sequence, std::move(descriptor)).status();
}

Status CatalogTxnImpl::Run(const runtime::Context& context, const CreateSequenceCommand& command, DdlResult& result) {
  ASSIGN_OR_RETURN(const std::string schema, SchemaForCreation(context, command.sequence.schema));
  const std::string& name = command.sequence.name;
  ASSIGN_OR_RETURN(const NamespaceRecord existing, FindRelation(context, schema, name));
  if (existing.id) {
    const std::string message = "relation \"" + name + "\" already exists";
    if (!command.if_not_exists) {
      SequenceDescriptor sequence;
      SequenceState state;
      RETURN_IF_ERROR(ApplySequenceOptions(command.options, SequenceChange::kCreate, sequence, state));
      return {Code::kAlreadyExists, "42P07", message};
    }
    result.notices.push_back(Skipping("42P07", message));
    result.skipped = true;
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const TablePtr made, MakeSequence(context, schema, name, command.options, {}, role_));
  return command.options.owner ? GiveSequence(context, made->id(), *command.options.owner) : OkStatus();
}

// The counter goes on behind a storage of its own, so that a rollback finds the old one as it was.
Status CatalogTxnImpl::ResetSequence(const runtime::Context& context, const TablePtr& before,
                                     const SequenceDescriptor& sequence, const SequenceState& state) {
  TableDescriptor descriptor = before->descriptor;
  descriptor.sequence = sequence;
  ASSIGN_OR_RETURN(descriptor.storage, NewId(context, 1));
  ASSIGN_OR_RETURN(const TablePtr after, Replace(context, before, std::move(descriptor), Storage::kEmpty));
  if (!state.is_called && state.last_value == sequence.start) return OkStatus();
  return catalog_.sequences().Set(context, *after, state);
}

Status CatalogTxnImpl::ChangeOptions(const runtime::Context& context, const TablePtr& sequence,
                                     const SequenceOptions& options, SequenceChange change) {
  RETURN_IF_ERROR(LockOut(context, *sequence));  // from here on, no node has numbers of it left
  catalog_.sequences().GiveBack(context, sequence->descriptor.storage);
  SequenceDescriptor next = sequence->descriptor.sequence;
  ASSIGN_OR_RETURN(SequenceState state, catalog_.sequences().Read(context, *sequence));
  RETURN_IF_ERROR(ApplySequenceOptions(options, change, next, state));
  return ResetSequence(context, sequence, next, state);
}

Status CatalogTxnImpl::Run(const runtime::Context& context, const AlterSequenceCommand& command, DdlResult& result) {
  ASSIGN_OR_RETURN(const TablePtr table, LoadForChange(context, command.sequence));
  if (!table) {
    if (!command.if_exists) return NoTable(command.sequence);
    result.notices.push_back(Skipping("00000", "relation \"" + command.sequence.name + "\" does not exist"));
    return OkStatus();
  }
  if (!table->is_sequence()) return {Code::kInvalidArgument, "42809", "\"" + table->name() + "\" is not a sequence"};
  RETURN_IF_ERROR(CheckOwner(context, *table));
  if (!command.new_name.empty())
    return Run(context, RenameCommand{.table = command.sequence, .new_name = command.new_name}, result);
  const SequenceOptions& options = command.options;
  if (HasCounterOptions(options)) RETURN_IF_ERROR(ChangeOptions(context, table, options, SequenceChange::kAlter));
  return options.owner ? GiveSequence(context, table->id(), *options.owner) : OkStatus();
}

Status CatalogTxnImpl::RestartOwned(const runtime::Context& context, const Table& table) {
  for (const ColumnDescriptor& column : table.columns()) {
    for (const DescriptorId id : column.sequences) {
      ASSIGN_OR_RETURN(const TablePtr sequence, LoadById(context, id));
      if (!sequence) continue;
      const SequenceDescriptor& s = sequence->descriptor.sequence;
      RETURN_IF_ERROR(ResetSequence(context, sequence, s, {.last_value = s.start}));
    }
  }
  return OkStatus();
}

// ---------------------------------------------------------------------------------------------------------
// DROP

StatusOr<std::vector<SequenceDefault>> CatalogTxnImpl::DefaultsOf(const runtime::Context& context,
                                                                  const std::vector<TablePtr>& sequences) {
  std::vector<SequenceDefault> out;
  for (const TablePtr& sequence : sequences) {
    std::vector<DescriptorId> tables{sequence->descriptor.sequence.owner_table};
    for (const ReferenceDescriptor& reference : sequence->descriptor.referenced_by) tables.push_back(reference.child);
    for (const DescriptorId id : tables) {
      ASSIGN_OR_RETURN(const TablePtr table, id ? LoadById(context, id) : TablePtr());
      if (!table) continue;
      for (const ColumnDescriptor& column : table->columns()) {
        if (column.default_sql && Has(RelationsIn(*column.default_sql), sequence->id()))
          out.push_back({sequence, table, column.id, column.name});
      }
    }
  }
  return out;
}

Status CatalogTxnImpl::DropSequences(const runtime::Context& context, const std::vector<TablePtr>& sequences) {
  for (const TablePtr& sequence : sequences) {
    ASSIGN_OR_RETURN(const TablePtr present, LoadById(context, sequence->id()));  // as the tables have left it
    RETURN_IF_ERROR(Drop(context, present));
  }
  return OkStatus();
}

StatusOr<std::vector<TablePtr>> CatalogTxnImpl::Owned(const runtime::Context& context,
                                                      std::span<const ColumnDescriptor> columns) {
  std::vector<TablePtr> out;
  for (const ColumnDescriptor& column : columns) {
    for (const DescriptorId id : column.sequences) {
      ASSIGN_OR_RETURN(TablePtr sequence, LoadById(context, id));
      if (sequence) out.push_back(std::move(sequence));
    }
  }
  return out;
}

StatusOr<std::vector<TablePtr>> CatalogTxnImpl::Owned(const runtime::Context& context,
                                                      const std::vector<TablePtr>& tables) {
  std::vector<TablePtr> sequences;
  for (const TablePtr& table : tables) {
    ASSIGN_OR_RETURN(std::vector<TablePtr> owned, Owned(context, table->columns()));
    std::move(owned.begin(), owned.end(), std::back_inserter(sequences));
  }
  return sequences;
}

// ---------------------------------------------------------------------------------------------------------
// Identity columns

StatusOr<TablePtr> CatalogTxnImpl::IdentityOf(const runtime::Context& context, const ColumnDescriptor& column) {
  ASSIGN_OR_RETURN(const std::vector<TablePtr> owned, Owned(context, std::span(&column, 1)));
  for (const TablePtr& sequence : owned)
    if (sequence->descriptor.sequence.identity) return sequence;
  return InternalError("identity column \"" + column.name + "\" has no sequence");
}

Status CatalogTxnImpl::Apply(Alteration& a, const IdentityCommand& action) {
  const int ordinal = a.FindColumn(action.column);
  if (ordinal < 0) return a.NoSuchColumn(action.column);
  ColumnDescriptor& column = a.descriptor.columns[size_t(ordinal)];
  if (action.kind == IdentityCommand::Kind::kAdd) {
    ColumnSequence sequence = action.sequence;
    sequence.column_id = column.id;
    column.generated = *action.generated;
    return MakeColumnSequence(a.context, a.table->schema_name, sequence, a.descriptor);
  }
  if (!column.is_identity()) {  // IF EXISTS: the binder has refused the others
    a.result.notices.push_back(Skipping("00000", "column \"" + column.name + "\" of relation \"" + a.table->name() +
                                                     "\" is not an identity column"));
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const TablePtr sequence, IdentityOf(a.context, column));
  if (action.kind == IdentityCommand::Kind::kSet) {
    column.generated = action.generated.value_or(column.generated);
    return HasCounterOptions(action.sequence.options)
               ? ChangeOptions(a.context, sequence, action.sequence.options, SequenceChange::kAlterIdentity)
               : OkStatus();
  }
  column.generated = Generated::kNever;
  column.default_sql.reset();
  std::erase(column.sequences, sequence->id());
  Dependents dependents(*this, a.context, false, &a.descriptor);
  RETURN_IF_ERROR(dependents.AddOfSequences({sequence}));
  RETURN_IF_ERROR(dependents.Drop("sequence " + sequence->name(), a.result));
  return DropSequences(a.context, {sequence});
}

Status CatalogTxnImpl::Run(const runtime::Context& context, const DropSequencesCommand& command, DdlResult& result) {
  std::vector<TablePtr> sequences;
  for (const TableName& name : command.sequences) {
    ASSIGN_OR_RETURN(const TablePtr table, LoadForChange(context, name));
    if (table && table->is_sequence()) {
      RETURN_IF_ERROR(CheckMayDrop(context, *table));
      const auto is_it = [&](const TablePtr& other) { return other->id() == table->id(); };
      if (std::none_of(sequences.begin(), sequences.end(), is_it)) sequences.push_back(table);
      continue;
    }
    const Status other_kind(Code::kInvalidArgument, "42809", "\"" + name.name + "\" is not a sequence");
    if (table) return other_kind.WithHint(HintToDrop(*table));
    ASSIGN_OR_RETURN(const FoundIndex index, FindIndexForChange(context, name));
    if (index.table) return other_kind.WithHint("Use DROP INDEX to remove an index.");
    ASSIGN_OR_RETURN(const bool is_skipped, SkipsSchema(name, command.if_exists, result));
    if (is_skipped) continue;
    const std::string message = "sequence \"" + name.name + "\" does not exist";
    if (!command.if_exists) return {Code::kNotFound, "42P01", message};
    result.notices.push_back(Skipping("00000", message));
  }
  ASSIGN_OR_RETURN(const std::vector<SequenceDefault> defaults, DefaultsOf(context, sequences));
  for (const SequenceDefault& use : defaults) {
    const SequenceDescriptor& s = use.sequence->descriptor.sequence;
    if (!s.identity || s.owner_table != use.table->id()) continue;
    const std::string column = "column " + use.column + " of table " + use.table->name();
    return Status(Code::kFailedPrecondition, "2BP01",
                  "cannot drop sequence " + use.sequence->name() + " because " + column + " requires it")
        .WithHint("You can drop " + column + " instead.");
  }
  const std::string object = sequences.size() == 1 ? Described(context, *sequences[0]) : std::string(kManyObjects);
  Dependents dependents(*this, context, command.cascade);
  RETURN_IF_ERROR(dependents.AddOfSequences(sequences));
  RETURN_IF_ERROR(dependents.Drop(object, result));
  RETURN_IF_ERROR(DropSequences(context, sequences));
  for (const TablePtr& sequence : sequences) {
    const SequenceDescriptor& s = sequence->descriptor.sequence;
    if (s.owner_table)
      RETURN_IF_ERROR(ChangeOwned(context, s.owner_table, s.owner_column, sequence->id(), Ownership::kEnds));
  }
  return OkStatus();
}

}  // namespace orrery::sql
