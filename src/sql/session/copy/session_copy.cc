// COPY: the client's bytes become rows that are written thousands at a time; rows become lines.
#include <algorithm>
#include <utility>

#include "orrery/kv/api/errors.h"
#include "orrery/kv/client/loader.h"
#include "orrery/sql/exec/copy_binary.h"
#include "orrery/sql/exec/loaded_blocks.h"
#include "orrery/sql/types/text_io.h"
#include "sql/session/runner/session_foreign_keys.h"
#include "sql/session/runner/session_rights.h"
#include "sql/session/scope.h"
#include "sql/session/stats/session_statistics.h"

namespace orrery::sql {
namespace {

// Encoded rows that are written together; and the client's bytes that become rows between two looks at that.
constexpr uint64_t kBlockBytes = uint64_t{4} << 20;
constexpr uint64_t kRunBytes = uint64_t{256} << 10;

// Names of reg* types are asked for in the transaction.
bool NamesObjects(const std::vector<Type>& types) {
  return std::any_of(types.begin(), types.end(), [](const Type& type) { return IsOidType(type.oid); });
}

class CopyOutSink final : public RowSink {
 public:
  CopyOutSink(ResultSink& sink, const BoundCopy& copy, const FormatContext& format, Encoding client)
      : sink_(sink),
        formatter_(copy.options, copy.column_names, copy.column_types),
        types_(copy.column_types),
        format_(format),
        encoding_(copy.options.encoding.value_or(client)),
        binary_(copy.options.format == CopyFormat::kBinary) {}
  Status Row(std::span<const Datum> values) override {
    if (binary_) {
      RETURN_IF_ERROR(AppendCopyBinaryRow(values, types_, encoding_, bytes_));
      return SendBinary();
    }
    bytes_.clear();
    formatter_.AppendRow(values, format_, bytes_);
    return SendText();
  }
  Status CopyOut(std::string_view bytes) override { return sink_.CopyOut(bytes); }

  Status Begin() {
    bytes_.clear();
    if (binary_) {  // clients look for it in the same message as the first row
      AppendCopyBinaryHeader(bytes_);
      return OkStatus();
    }
    formatter_.AppendHeader(bytes_);
    return bytes_.empty() ? OkStatus() : SendText();
  }
  Status End() {
    if (!binary_) return OkStatus();
    AppendCopyBinaryEnd(bytes_);
    return SendBinary();
  }

 private:
  Status SendBinary() {
    const Status status = sink_.CopyOut(bytes_);
    bytes_.clear();
    return status;
  }
  Status SendText() {
    if (encoding_ == Encoding::kUtf8) return sink_.CopyOut(bytes_);
    encoded_.clear();
    RETURN_IF_ERROR(AppendEncoded(bytes_, encoding_, encoded_));
    return sink_.CopyOut(encoded_);
  }

  ResultSink& sink_;
  const CopyFormatter formatter_;
  const std::vector<Type>& types_;
  const FormatContext& format_;
  const Encoding encoding_;
  const bool binary_;
  std::string bytes_;
  std::string encoded_;
};

}  // namespace

StatusOr<Progress> Session::StartCopy(const CompiledStatementPtr& compiled, Commit commit, ResultSink& sink) {
  const auto& copy = std::get<BoundCopy>(compiled->bound->node);
  if (!copy.from) {
    RETURN_IF_ERROR(RunCopyOut(*compiled, copy, commit, sink));
    return Progress::kDone;
  }
  RETURN_IF_ERROR(CheckWritable(PlanOf(*compiled->plan)));
  kv::Txn& txn = OpenTxn();
  if (transaction_.isolation == kv::IsolationLevel::kReadCommitted) txn.BeginStatement();
  ++transaction_.statements_run;
  copy_in_.emplace(shared_.limits.statement_memory_bytes, memory_);
  copy_in_->compiled = compiled;
  const bool binary = copy.options.format == CopyFormat::kBinary;
  if (binary) {
    copy_in_->parser = std::make_unique<CopyBinaryParser>(copy.column_names.size());
  } else {
    copy_in_->parser = std::make_unique<CopyParser>(copy.options, copy.column_names, client_encoding());
  }
  copy_in_->has_filter = std::get<ParsedCopy>(compiled->parsed->node).where != nullptr;
  copy_in_->beside = MayCopyBeside(*PlanOf(*compiled->plan).root->As<PhysicalInsert>().table);
  copy_in_->pipelined = copy_in_->beside || (MakesRowsAlone(*compiled->plan) && !NamesObjects(copy.column_types));
  if (!copy_in_->beside) NoteWrites(PlanOf(*compiled->plan));
  sink.StartCopyIn(copy.column_names.size(), binary ? 1 : 0);
  return Progress::kCopyIn;
}

Status Session::RunCopyOut(const CompiledStatement& compiled, const BoundCopy& copy, Commit commit, ResultSink& sink) {
  RETURN_IF_ERROR(CheckWritable(PlanOf(*compiled.plan)));
  sink.StartCopyOut(copy.column_names.size(), copy.options.format == CopyFormat::kBinary ? 1 : 0);
  CopyOutSink lines(sink, copy, eval_.format, client_encoding());
  RETURN_IF_ERROR(lines.Begin());
  bool alone = commit == Commit::kWithStatement && transaction_.state() == SessionTransaction::State::kNone;
  uint64_t rows = 0;
  RETURN_IF_ERROR(WithRetries(alone ? Commit::kWithStatement : Commit::kLater, &sink, [&](kv::Txn& txn) -> Status {
    MemoryAccount memory(shared_.limits.statement_memory_bytes, memory_);
    NoteWrites(PlanOf(*compiled.plan));
    ExecEnv env = MakeEnv({}, &txn, memory);
    ForeignKeyChanges changes(memory);
    env.foreign_keys = &changes;
    const std::unique_ptr<VirtualContext> virtual_context = NewVirtualContext(compiled.uses);
    env.virtual_context = virtual_context.get();
    if (!NamesObjects(copy.column_types) && !virtual_context) env.read_ahead = ReadAhead::kAllowed;
    Execution execution(compiled.plan, env);
    RETURN_IF_ERROR(Rights(*this).WithoutHiddenValues(execution.Run(context_, 0, lines), compiled.privileges));
    rows = execution.row_count();
    return ForeignKeys(*this).Settle(changes);
  }));
  if (alone) RETURN_IF_ERROR(CommitTransaction());
  RETURN_IF_ERROR(lines.End());
  sink.FinishCopyOut();
  sink.CommandComplete("COPY " + std::to_string(rows));
  return OkStatus();
}

Status Session::CopyData(const runtime::Context&, std::string_view bytes) {
  Scope scope(*this);
  if (!copy_in_) return OkStatus();
  copy_in_->parser->Append(bytes);
  Status status = HoldCopyMemory();
  if (status.ok()) status = ReadCopyRows();
  return status.ok() ? status : FailCopy(scope, status);
}

// Ends the Query it came in as well.
Status Session::FailCopy(Scope& scope, const Status& status) {
  const CompiledStatementPtr compiled = copy_in_ && in_query_ ? copy_in_->compiled : nullptr;
  in_query_ = false;
  const Status translated = scope.Finish(status);
  if (compiled) LeaveFailedPortal(compiled->parsed, compiled.get());
  return translated;
}

StatusOr<Progress> Session::CopyDone(const runtime::Context&, ResultSink& sink) {
  Scope scope(*this);
  if (!copy_in_) return Progress::kDone;
  copy_in_->parser->Finish();
  Status status = ReadCopyRows();
  if (status.ok()) status = FinishCopyRows();
  if (status.ok() && copy_in_->beside && copy_in_->row_count > 0) {
    const Table& table = *PlanOf(*copy_in_->compiled->plan).root->As<PhysicalInsert>().table;
    status = transaction_.catalog->NoteRowsBeside(context_, table);
  }
  if (!status.ok()) return FailCopy(scope, status);
  std::string tag = "COPY " + std::to_string(copy_in_->row_count);
  Analysis(*this).NoteChanges(PlanOf(*copy_in_->compiled->plan), copy_in_->row_count);
  copy_in_.reset();
  if (in_query_ && queue_.size() == 1 && transaction_.state() == SessionTransaction::State::kImplicit) {
    // The tag means that the rows are there: commit before it is said.
    status = CommitTransaction();
    if (!status.ok()) return scope.Finish(std::move(status));
  }
  sink.CommandComplete(tag);
  (void)Timed(StatementKind::kCopy, Progress::kDone).ok();
  if (!in_query_) return Progress::kDone;
  return RunQueue(sink);
}

Status Session::CopyFail(const runtime::Context&, std::string_view reason) {
  Scope scope(*this);
  const Status status(Code::kAborted, "57014", "COPY from stdin failed: " + std::string(reason));
  if (!copy_in_) return FailCopy(scope, status);
  return FailCopy(scope, CopyErrorAt(status, "line " + std::to_string(copy_in_->parser->open_line_number())));
}

// Rows of a storage that this very transaction made are nobody else's business until it commits, and vanish as
// a whole if it does not: they are written in transactions of their own, in one phase and without intents.
// Not under a later savepoint, to which a rollback would have to undo part of them; not above a fixed snapshot,
// which could not see them; and not beside rows with intents of the transaction's own.
bool Session::MayCopyBeside(const Table& table) const {
  if (transaction_.isolation != kv::IsolationLevel::kReadCommitted || !transaction_.catalog) return false;
  const auto& savepoints = transaction_.savepoints;
  const size_t changes_before = savepoints.empty() ? 0 : savepoints.back().catalog_changes;
  if (!transaction_.catalog->IsNewStorage(table, changes_before)) return false;
  const auto& written = transaction_.written_storages;
  return std::find(written.begin(), written.end(), table.descriptor.storage) == written.end();
}

Status Session::CopyErrorAt(const Status& status, std::string_view place) const {
  ErrorFields fields = status.fields();
  const std::string inner = fields.where.empty() ? "" : fields.where + "\n";  // where within the value
  fields.where = inner + "COPY " + CopyTable().name() + (place.empty() ? "" : ", ") + std::string(place);
  return status.WithFields(std::move(fields));
}

// About a column of the reader's present row. The bytes of a binary value say nothing to people.
Status Session::CopyValueError(const Status& status, const BoundCopy& copy, size_t column) const {
  const std::string line = "line " + std::to_string(copy_in_->parser->line_number());
  const std::string place = line + ", column " + copy.column_names[column];
  if (copy.options.format == CopyFormat::kBinary) return CopyErrorAt(status, place);
  return CopyErrorAt(status, place + ": \"" + ShownCopyText(copy_in_->fields[column].text) + "\"");
}

// SQL's error for kv's, with the line of the row it is about.
Status Session::CopyWriteError(const Status& status) const {
  if (status.ok()) return status;
  std::optional<uint64_t> line;
  const auto* const payload = status.payload<kv::KvErrorPayload>();
  if (copy_in_->in_order && payload && payload->error().request_index) {
    line = copy_in_->lines.OfKey(*payload->error().request_index);
  } else if (const auto* failed = kv::GetError<kv::ConditionFailedError>(status)) {
    line = copy_in_->lines.Find(failed->key);
  } else if (const auto* conflict = kv::GetError<kv::LockConflictError>(status); conflict && !conflict->locks.empty()) {
    line = copy_in_->lines.Find(conflict->locks.front().key);
  }
  return CopyErrorAt(InsertError(status, CopyTable(), eval_.format), line ? "line " + std::to_string(*line) : "");
}

// What has come and is not yet written, and the blocks that the loader's tasks write.
Status Session::HoldCopyMemory() {
  const uint64_t blocks = copy_in_->loader ? kv::Loader::kWriters * kBlockBytes : 0;
  return copy_in_->memory.Resize(copy_in_->held_bytes,
                                 copy_in_->parser->buffered_bytes() + copy_in_->rows.bytes() + blocks);
}

// All complete rows that have arrived are encoded; blocks of them are written.
Status Session::ReadCopyRows() {
  for (bool more = true; more;) {
    RETURN_IF_ERROR(RunCopyRows(more));
    if (copy_in_->rows.bytes() >= kBlockBytes) RETURN_IF_ERROR(WriteCopyRows());
  }
  return OkStatus();
}

// Runs the INSERT over the next rows; `more`: there may be others. With a filter one row at a time: nobody could tell
// which row an error is about.
Status Session::RunCopyRows(bool& more) {
  const auto& copy = std::get<BoundCopy>(copy_in_->compiled->bound->node);
  MemoryAccount memory(shared_.limits.statement_memory_bytes, memory_);
  ExecEnv env = MakeEnv({}, transaction_.txn.get(), memory);
  more = false;
  const size_t bytes = copy_in_->parser->buffered_bytes();
  uint64_t heap_bytes = 0;
  Status unread;  // why a row is none: the rows before it have the first word
  copy_in_->lines.StartRun();
  env.external = [&](std::span<Datum> row) -> StatusOr<bool> {
    if (more || !unread.ok()) return false;
    auto found = ReadCopyRow(copy, row);
    if (!found.ok()) unread = found.status();
    if (!found.ok() || !*found) return false;
    copy_in_->lines.Add(*copy_in_->parser);
    for (const Datum& value : row) heap_bytes += value.heap_bytes();
    more = copy_in_->has_filter || bytes - copy_in_->parser->buffered_bytes() >= kRunBytes || heap_bytes >= kBlockBytes;
    return true;
  };
  env.loaded_rows = &copy_in_->rows;
  env.foreign_keys = &copy_in_->keys;
  Execution execution(copy_in_->compiled->plan, env);
  class NoRows final : public RowSink {
   public:
    Status Row(std::span<const Datum>) override { return OkStatus(); }
    Status CopyOut(std::string_view) override { return OkStatus(); }
  } nothing;
  const Status status =
      Rights(*this).WithoutHiddenValues(execution.Run(context_, 0, nothing), copy_in_->compiled->privileges);
  const uint64_t encoded = execution.row_count();
  copy_in_->lines.EndRun(encoded);
  if (!status.ok()) return CopyErrorAt(status, copy_in_->lines.Where(encoded));
  RETURN_IF_ERROR(unread);
  copy_in_->row_count += encoded;
  return OkStatus();
}

StatusOr<bool> Session::ReadCopyRow(const BoundCopy& copy, std::span<Datum> row) {
  std::vector<CopyField>& fields = copy_in_->fields;
  auto found = copy_in_->parser->NextRow(fields);
  if (!found.ok()) return CopyErrorAt(found.status(), copy_in_->parser->Where());
  if (!*found) return false;
  for (size_t i = 0; i < fields.size(); ++i) {
    if (fields[i].is_null) {
      row[i] = Datum();
      continue;
    }
    if (copy.options.format == CopyFormat::kBinary) {
      auto value = ReadParameter(copy.column_types[i], fields[i].text, false);
      if (!value.ok()) return CopyValueError(value.status(), copy, i);
      row[i] = std::move(*value);
      continue;
    }
    if (copy.column_types[i].oid == oid::kText) {  // the parser keeps its bytes as long as the run needs them
      row[i] = Datum::Borrowed(fields[i].text);
      continue;
    }
    auto value = ParseText(copy.column_types[i], fields[i].text, eval_.format);
    if (!value.ok()) return CopyValueError(value.status(), copy, i);
    row[i] = std::move(*value);
  }
  return true;
}

// A small load is one block, which needs no tasks. Of one in the transaction only the loader's tasks use the
// transaction, until FinishCopyRows.
Status Session::WriteCopyRows() {
  copy_in_->lines.StartBlock(copy_in_->rows);
  auto rows = copy_in_->rows.Take();
  if (!rows.ok()) return CopyWriteError(rows.status());
  if (!copy_in_->pipelined) return CopyWriteError(CopyBlockWriter()(context_, std::move(*rows)));
  if (!copy_in_->loader) {
    copy_in_->loader = std::make_unique<kv::Loader>(context_.Detached(), kv::Loader::kWriters, CopyBlockWriter());
  }
  return CopyWriteError(copy_in_->loader->Write(context_, std::move(*rows)));
}

kv::Loader::WriteBlock Session::CopyBlockWriter() {
  if (copy_in_->beside) {
    return [&db = shared_.services.database, &table = CopyTable()](const runtime::Context& context,
                                                                   KvBlock rows) -> Status {
      for (KvBlock& piece : CutByIndex(table, std::move(rows)))
        RETURN_IF_ERROR(kv::LoadAlone(context, db, "copy", std::move(piece)));
      return OkStatus();
    };
  }
  return [&txn = *transaction_.txn, &table = CopyTable(), lock_timeout = settings_.hot().lock_timeout](
             const runtime::Context& context, KvBlock rows) {
    return InsertRows(context, txn, lock_timeout, table, std::move(rows));
  };
}

Status Session::FinishCopyRows() {
  Status status;
  if (copy_in_->loader) {
    if (!copy_in_->rows.empty()) status = WriteCopyRows();
    if (status.ok()) status = CopyWriteError(copy_in_->loader->Finish(context_));
  } else if (!copy_in_->rows.empty()) {
    copy_in_->in_order = !copy_in_->beside && copy_in_->rows.count() < kManyRows;
    copy_in_->lines.StartBlock(copy_in_->rows);
    auto rows = copy_in_->in_order ? StatusOr<KvBlock>(copy_in_->rows.TakeUnsorted()) : copy_in_->rows.Take();
    status = CopyWriteError(rows.ok() ? CopyBlockWriter()(context_, std::move(*rows)) : rows.status());
  }
  // The transaction must see rows beside it from now on, and commit above them.
  if (status.ok() && copy_in_->beside) transaction_.txn->BeginStatement();
  return status.ok() ? ForeignKeys(*this).Settle(copy_in_->keys) : status;
}

const Table& Session::CopyTable() const { return *PlanOf(*copy_in_->compiled->plan).root->As<PhysicalInsert>().table; }

}  // namespace orrery::sql
