#include "sql/session/copy/copy_runner.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/base/work_limits.h"
#include "orrery/kv/api/errors.h"
#include "orrery/kv/client/database.h"
#include "orrery/kv/client/loader.h"
#include "orrery/sql/binder/bound_statement.h"
#include "orrery/sql/catalog/virtual_table.h"
#include "orrery/sql/exec/copy_binary.h"
#include "orrery/sql/exec/copy_format.h"
#include "orrery/sql/exec/executor.h"
#include "orrery/sql/exec/foreign_keys.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/exec/loaded_blocks.h"
#include "orrery/sql/exec/memory.h"
#include "orrery/sql/optimizer/physical_changes.h"
#include "orrery/sql/session/client_session.h"
#include "orrery/sql/types/soft_errors.h"
#include "orrery/sql/types/text_io.h"
#include "sql/session/runner/plan_cache.h"
#include "sql/session/runner/privilege_checker.h"
#include "sql/session/runner/session_foreign_keys.h"
#include "sql/session/runner/statement_compiler.h"
#include "sql/session/runner/statement_runner.h"
#include "sql/session/session_state.h"
#include "sql/session/transaction.h"
#include "sql/session/transaction/commit.h"
#include "sql/session/transaction/current_transaction.h"
#include "sql/session/transaction/transaction_controller.h"

namespace orrery::sql {

namespace {

// The size of a block of encoded rows, and the amount of input converted between two checks of that size.
constexpr uint64_t kBlockBytes = uint64_t{4} << 20;
constexpr uint64_t kRunBytes = uint64_t{256} << 10;

// Values of reg* types are looked up in the transaction.
bool NamesObjects(const std::vector<Type>& types) {
  return std::any_of(types.begin(), types.end(), [](const Type& type) { return IsOidType(type.oid); });
}

// A misplaced marker is a fault of the format, so it precedes any invalid value, and ON_ERROR does not skip it.
Status CheckDefaultMarkers(const BoundCopy& copy, std::span<const CopyField> fields) {
  for (size_t i = 0; copy.options.default_text && i < fields.size(); ++i) {
    if (!fields[i].is_default || copy.has_default[i]) continue;
    return Status(Code::kInvalidArgument, "22P04", "unexpected default marker in COPY data")
        .WithDetail("Column \"" + copy.column_names[i] + "\" has no default value.");
  }
  return OkStatus();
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
    RETURN_IF_ERROR(Interruptibly(0, [&] {
      if (binary_) return AppendCopyBinaryRow(values, types_, encoding_, bytes_);
      bytes_.clear();
      formatter_.AppendRow(values, format_, bytes_);
      return OkStatus();
    }));
    return binary_ ? SendBinary() : SendText();
  }
  Status CopyOut(std::string_view bytes) override { return sink_.CopyOut(bytes); }

  Status Begin() {
    bytes_.clear();
    if (binary_) {  // clients expect the header in the same message as the first row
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

StatusOr<Progress> CopyRunner::StartCopy(const CompiledStatementPtr& compiled, Commit commit, ResultSink& sink) {
  const auto& copy = std::get<BoundCopy>(compiled->bound->node);
  if (!copy.from) {
    RETURN_IF_ERROR(RunCopyOut(*compiled, copy, commit, sink));
    return Progress::kDone;
  }
  RETURN_IF_ERROR(transaction_.CheckWritable(PlanOf(*compiled->plan)));
  kv::Txn& txn = transaction_.OpenTxn();
  if (transaction_.isolation == kv::IsolationLevel::kReadCommitted) txn.BeginStatement();
  ++transaction_.statements_run;
  RETURN_IF_ERROR(transaction_.MakeCertain());
  copy_in_.emplace(state_.frames.statement_bytes_max(), state_.memory);
  copy_in_->compiled = compiled;
  const bool binary = copy.options.format == CopyFormat::kBinary;
  if (binary) {
    copy_in_->parser = std::make_unique<CopyBinaryParser>(copy.column_names.size());
  } else {
    copy_in_->parser =
        std::make_unique<CopyParser>(copy.options, copy.column_names, state_.settings.hot().client_encoding);
  }
  copy_in_->has_filter = std::get<ParsedCopy>(compiled->parsed->node).where != nullptr;
  if (compiled->routines.runs_routines()) {
    txn.ExpectManyWrites();
    RETURN_IF_ERROR(copy_in_->hooks.emplace(state_, transaction_, *compiled, copy_in_->memory).Run(nullptr, [] {
      return OkStatus();
    }));
  }
  copy_in_->beside = !copy_in_->hooks && !CopyTable().family && transaction_.MayCopyBeside(CopyTable());
  copy_in_->pipelined = copy_in_->beside || (MakesRowsAlone(*compiled->plan) && !NamesObjects(copy.column_types));
  if (!copy_in_->beside) transaction_.NoteWrites(PlanOf(*compiled->plan));
  sink.StartCopyIn(copy.column_names.size(), binary ? 1 : 0);
  return Progress::kCopyIn;
}

Status CopyRunner::AppendInput(std::string_view bytes) {
  copy_in_->parser->Append(bytes);
  RETURN_IF_ERROR(HoldCopyMemory());
  return ReadCopyRows();
}

StatusOr<uint64_t> CopyRunner::FinishInput(ResultSink& sink) {
  copy_in_->parser->Finish();
  RETURN_IF_ERROR(ReadCopyRows());
  state_.SendNotes(sink);
  RETURN_IF_ERROR(FinishCopyRows());
  const uint64_t rows = copy_in_->row_count;
  if (copy_in_->beside && rows > 0) RETURN_IF_ERROR(transaction_.catalog->NoteRowsBeside(state_.context, CopyTable()));
  runner_.NoteChanges(PlanOf(*copy_in_->compiled->plan), rows);
  if (const uint64_t skipped = copy_in_->skipped_count; skipped > 0) {
    state_.Warn(sink, Severity::kNotice, "00000",
                std::to_string(skipped) + (skipped == 1 ? " row was" : " rows were") +
                    " skipped due to data type incompatibility");
  }
  copy_in_.reset();
  return rows;
}

Status CopyRunner::AtCurrentLine(const Status& status) const {
  return CopyErrorAt(status, "line " + std::to_string(copy_in_->parser->open_line_number()));
}

Status CopyRunner::RunCopyOut(const CompiledStatement& compiled, const BoundCopy& copy, Commit commit,
                              ResultSink& sink) {
  RETURN_IF_ERROR(transaction_.CheckWritable(PlanOf(*compiled.plan)));
  sink.StartCopyOut(copy.column_names.size(), copy.options.format == CopyFormat::kBinary ? 1 : 0);
  CopyOutSink lines(sink, copy, state_.eval.format, state_.settings.hot().client_encoding);
  RETURN_IF_ERROR(lines.Begin());
  bool alone = commit == Commit::kWithStatement && transaction_.state() == SessionTransaction::State::kNone;
  uint64_t rows = 0;
  RETURN_IF_ERROR(
      controller_.WithRetries(alone ? Commit::kWithStatement : Commit::kLater, &sink, [&](kv::Txn& txn) -> Status {
        RETURN_IF_ERROR(transaction_.MakeCertain());
        MemoryAccount memory = state_.NewStatementMemory();
        transaction_.NoteWrites(PlanOf(*compiled.plan));
        ExecEnv env = runner_.MakeEnv({}, &txn, memory);
        ForeignKeyChanges changes(memory);
        env.foreign_keys = &changes;
        const std::unique_ptr<VirtualContext> virtual_context = runner_.NewVirtualContext(compiled.uses);
        env.virtual_context = virtual_context.get();
        if (!NamesObjects(copy.column_types) && !virtual_context) env.read_ahead = ReadAhead::kAllowed;
        return runner_.RunWithTriggers(compiled, env, [&] {
          state_.recorder.NotePlan(compiled, compiled.plan);
          Execution execution(compiled.plan, env);
          Status status = execution.Run(state_.context, 0, lines);
          rows = execution.row_count();
          return status;
        });
      }));
  if (alone) RETURN_IF_ERROR(controller_.CommitTransaction());
  RETURN_IF_ERROR(lines.End());
  sink.FinishCopyOut();
  sink.CommandComplete("COPY " + std::to_string(rows));
  return OkStatus();
}

Status CopyRunner::CopyErrorAt(const Status& status, std::string_view place) const {
  ErrorFields fields = status.fields();
  const std::string inner = fields.where.empty() ? "" : fields.where + "\n";  // where within the value
  fields.where = inner + "COPY " + CopyTable().name() + (place.empty() ? "" : ", ") + std::string(place);
  return status.WithFields(std::move(fields));
}

Status CopyRunner::CopyValueError(const Status& status, const BoundCopy& copy, size_t column) const {
  const std::string line = "line " + std::to_string(copy_in_->parser->line_number());
  const std::string place = line + ", column " + copy.column_names[column];
  if (copy.options.format == CopyFormat::kBinary) return CopyErrorAt(status, place);
  return CopyErrorAt(status, place + ": \"" + ShownCopyText(copy_in_->fields[column].text) + "\"");
}

// Converts a KV error to an SQL error with the input line of the row.
Status CopyRunner::CopyWriteError(const Status& status) const {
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
  return CopyErrorAt(InsertError(status, CopyTable(), state_.eval.format), line ? "line " + std::to_string(*line) : "");
}

// Accounts for buffered input, encoded rows and the blocks being written.
Status CopyRunner::HoldCopyMemory() {
  const uint64_t blocks = copy_in_->loader || copy_in_->pipeline ? kv::Loader::kWriters * kBlockBytes : 0;
  return copy_in_->memory.Resize(copy_in_->held_bytes,
                                 copy_in_->parser->buffered_bytes() + copy_in_->rows.bytes() + blocks);
}

Status CopyRunner::ReadCopyRows() {
  for (bool more = true; more;) {
    RETURN_IF_ERROR(RunCopyRows(more));
    if (copy_in_->rows.bytes() >= kBlockBytes) RETURN_IF_ERROR(WriteCopyRows());
  }
  return OkStatus();
}

// Runs the INSERT on the next rows, and sets `more` if others may follow. With a filter, rows are processed one at a
// time so that an error can name its line.
Status CopyRunner::RunCopyRows(bool& more) {
  const auto& copy = std::get<BoundCopy>(copy_in_->compiled->bound->node);
  MemoryAccount memory = state_.NewStatementMemory();
  ExecEnv env = runner_.MakeEnv({}, transaction_.txn.get(), memory);
  more = false;
  const size_t bytes = copy_in_->parser->buffered_bytes();
  uint64_t heap_bytes = 0;
  Status unread;  // an input error; errors of earlier rows take precedence
  copy_in_->lines.StartRun();
  env.external = [&](std::span<Datum> row) -> StatusOr<bool> {
    if (more || !unread.ok()) return false;
    auto found = ReadCopyRow(copy, row);
    if (!found.ok()) unread = found.status();
    if (!found.ok() || !*found) return false;
    copy_in_->lines.Add(*copy_in_->parser);
    for (const Datum& value : row) heap_bytes += value.heap_bytes();
    more = copy_in_->has_filter || copy_in_->hooks || bytes - copy_in_->parser->buffered_bytes() >= kRunBytes ||
           heap_bytes >= kBlockBytes || copy_in_->rows.bytes() >= kBlockBytes;
    return true;
  };
  if (!copy_in_->hooks && !CopyTable().family) env.loaded_rows = &copy_in_->rows;
  env.foreign_keys = &copy_in_->keys;

  class NoRows final : public RowSink {
   public:
    Status Row(std::span<const Datum>) override { return OkStatus(); }
    Status CopyOut(std::string_view) override { return OkStatus(); }
  } nothing;
  uint64_t encoded = 0;
  const auto run = [&] {
    Execution execution(copy_in_->compiled->plan, env);
    Status status = execution.Run(state_.context, 0, nothing);
    if (status.ok() || !copy_in_->hooks) encoded = execution.row_count();
    return status;
  };
  const Status status = privileges_.WithoutHiddenValues(copy_in_->hooks ? copy_in_->hooks->Run(&env, run) : run(),
                                                        copy_in_->compiled->privileges);
  copy_in_->lines.EndRun(env.loaded_rows == nullptr ? 0 : encoded);
  // Routed rows are written in batches, so the line of a duplicate is not known.
  if (CopyTable().family && !copy_in_->hooks && status.sqlstate() == "23505") return CopyErrorAt(status, "");
  if (!status.ok()) return CopyErrorAt(status, copy_in_->lines.Where(encoded));
  RETURN_IF_ERROR(unread);
  copy_in_->row_count += encoded;
  return OkStatus();
}

StatusOr<bool> CopyRunner::ReadCopyRow(const BoundCopy& copy, std::span<Datum> row) {
  std::vector<CopyField>& fields = copy_in_->fields;
  while (true) {
    auto found = copy_in_->parser->NextRow(fields);
    if (!found.ok()) return CopyErrorAt(found.status(), copy_in_->parser->Where());
    if (!*found) return false;
    if (const Status marked = CheckDefaultMarkers(copy, fields); !marked.ok())
      return CopyErrorAt(marked, copy_in_->parser->Where());
    size_t column = 0;
    const Status status = ConvertFields(copy, row, column);
    if (status.ok()) return true;
    if (!copy.options.skips_bad_rows || !IsSoftError(status)) return CopyValueError(status, copy, column);
    ++copy_in_->skipped_count;
    if (!copy.options.is_verbose) continue;
    const std::string input = fields[column].is_null ? "null input" : "\"" + ShownCopyText(fields[column].text) + "\"";
    state_.NoteNotice("skipping row due to data type incompatibility at line " +
                      std::to_string(copy_in_->parser->line_number()) + " for column \"" + copy.column_names[column] +
                      "\": " + input);
  }
}

// After an error, `column` is the one that has caused it.
Status CopyRunner::ConvertFields(const BoundCopy& copy, std::span<Datum> row, size_t& column) {
  const std::vector<CopyField>& fields = copy_in_->fields;
  for (column = 0; column < fields.size(); ++column) {
    const CopyField& field = fields[column];
    const Type type = copy.column_types[column];
    if (copy.options.default_text) row[fields.size() + column] = Datum::Bool(field.is_default);
    if (field.is_null || field.is_default) {
      row[column] = Datum();
    } else if (copy.options.format == CopyFormat::kBinary) {
      ASSIGN_OR_RETURN(row[column], compiler_.ReadParameter(type, field.text, false));
    } else if (type.oid == oid::kText) {  // the parser keeps its bytes as long as the run needs them
      row[column] = Datum::Borrowed(field.text);
    } else {
      constexpr size_t kShortFieldBytes = 1024;
      const auto parse = [&] { return ParseText(type, field.text, state_.eval.format); };
      ASSIGN_OR_RETURN(row[column], field.text.size() <= kShortFieldBytes ? parse() : InterruptibleValue(0, parse));
    }
    // The plan checks domains too, but it cannot skip a row.
    if (copy.options.skips_bad_rows && copy.column_checks[column] && !field.is_default) {
      Datum checked;
      RETURN_IF_ERROR(EvaluateCast(state_.eval, *copy.column_checks[column], row[column], &checked));
    }
  }
  return OkStatus();
}

// A small load is one block and needs no tasks.
Status CopyRunner::WriteCopyRows() {
  copy_in_->lines.StartBlock(copy_in_->rows);
  auto rows = copy_in_->rows.Take();
  if (!rows.ok()) return CopyWriteError(rows.status());
  if (!copy_in_->beside) {
    if (copy_in_->pipelined) copy_in_->pipeline = transaction_.txn->pipeline();
    if (copy_in_->pipeline) return CopyWriteError(StartCopyBlocks(std::move(*rows)));
    return CopyWriteError(CopyBlockWriter()(state_.context, std::move(*rows)));
  }
  if (!copy_in_->loader) {
    copy_in_->loader = std::make_unique<kv::Loader>(state_.context.Detached(), kv::Loader::kWriters, CopyBlockWriter());
  }
  return CopyWriteError(copy_in_->loader->Write(state_.context, std::move(*rows)));
}

// The blocks remain in flight while the session waits for the client's next message.
Status CopyRunner::StartCopyBlocks(KvBlock rows) {
  std::vector<KvBlock> blocks = CutByIndex(CopyTable(), std::move(rows));
  const kv::BlockPipeline::Options options{.in_flight_max = kv::Loader::kWriters * blocks.size(),
                                           .lock_timeout = state_.settings.hot().lock_timeout,
                                           .inserts = true,
                                           .outlives_context = true};
  for (KvBlock& block : blocks) {
    const Status started = copy_in_->pipeline->Start(state_.context, std::move(block), options);
    if (started.ok()) continue;
    const Status earliest = copy_in_->pipeline->Await(state_.context);
    return ToSqlError(earliest.ok() ? started : earliest, &CopyTable());
  }
  return OkStatus();
}

kv::Loader::WriteBlock CopyRunner::CopyBlockWriter() {
  if (copy_in_->beside) {
    return [&db = state_.shared.services.database, &table = CopyTable()](const runtime::Context& context,
                                                                         KvBlock rows) -> Status {
      for (KvBlock& piece : CutByIndex(table, std::move(rows)))
        RETURN_IF_ERROR(kv::LoadAlone(context, db, "copy", std::move(piece)));
      return OkStatus();
    };
  }
  return [&txn = *transaction_.txn, &table = CopyTable(), lock_timeout = state_.settings.hot().lock_timeout](
             const runtime::Context& context, KvBlock rows) {
    return InsertRows(context, txn, lock_timeout, table, std::move(rows));
  };
}

Status CopyRunner::FinishCopyRows() {
  Status status;
  if (copy_in_->loader || copy_in_->pipeline) {
    if (!copy_in_->rows.empty()) RETURN_IF_ERROR(WriteCopyRows());
    status = CopyWriteError(copy_in_->loader ? copy_in_->loader->Finish(state_.context)
                                             : ToSqlError(copy_in_->pipeline->Await(state_.context), &CopyTable()));
  } else if (!copy_in_->rows.empty()) {
    copy_in_->in_order = !copy_in_->beside && copy_in_->rows.count() < kManyRows;
    copy_in_->lines.StartBlock(copy_in_->rows);
    auto rows = copy_in_->in_order ? StatusOr<KvBlock>(copy_in_->rows.TakeUnsorted()) : copy_in_->rows.Take();
    if (!rows.ok()) return CopyWriteError(rows.status());
    status = CopyWriteError(CopyBlockWriter()(state_.context, std::move(*rows)));
  }
  // The transaction must see the rows loaded outside it from now on, and commit at a later timestamp.
  if (status.ok() && copy_in_->beside) transaction_.txn->BeginStatement();
  RETURN_IF_ERROR(status);
  const auto settle = [&] { return runner_.foreign_keys().Settle(copy_in_->keys); };
  return copy_in_->hooks ? copy_in_->hooks->Finish(settle) : settle();
}

const Table& CopyRunner::CopyTable() const {
  return *PlanOf(*copy_in_->compiled->plan).root->As<PhysicalInsert>().table;
}

}  // namespace orrery::sql
