#include "sql/session/portals/cursor_runner.h"

#include <cstdint>
#include <limits>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/optimizer/physical_plan.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "orrery/sql/session/client_session.h"
#include "sql/session/kept_rows.h"
#include "sql/session/portals/current_row.h"
#include "sql/session/portals/portal.h"
#include "sql/session/portals/portal_set.h"
#include "sql/session/runner/plan_cache.h"
#include "sql/session/runner/statement_compiler.h"
#include "sql/session/runner/statement_runner.h"
#include "sql/session/session_state.h"
#include "sql/session/transaction.h"
#include "sql/session/transaction/current_transaction.h"

namespace orrery::sql {

namespace {

constexpr uint64_t kAll = std::numeric_limits<uint64_t>::max();

// Counts rows, and optionally stores and forwards them. The client does not receive the key columns.
class PortalSink final : public RowSink {
 public:
  PortalSink(RowSink* client, KeptRows* kept, size_t key_count, std::vector<Datum>& keys)
      : client_(client), kept_(kept), key_count_(key_count), keys_(keys) {}
  Status Row(std::span<const Datum> values) override {
    ++count;
    if (kept_) RETURN_IF_ERROR(kept_->Add(values));
    const size_t shown = values.size() - key_count_;
    if (!kept_) keys_.resize(key_count_);
    for (size_t i = 0; i < key_count_ && !kept_; ++i) keys_[i] = values[shown + i].Owned();
    return client_ ? client_->Row(values.first(shown)) : OkStatus();
  }
  Status CopyOut(std::string_view) override { return OkStatus(); }
  uint64_t count = 0;

 private:
  RowSink* const client_;
  KeptRows* const kept_;
  const size_t key_count_;
  std::vector<Datum>& keys_;
};

// While it exists, the transaction reads with the cursor's view.
class Turn {
 public:
  Turn(kv::Txn& txn, kv::ReadView& view) : txn_(txn), view_(view) { txn_.ExchangeView(view_); }
  ~Turn() { txn_.ExchangeView(view_); }
  Turn(const Turn&) = delete;
  Turn& operator=(const Turn&) = delete;

 private:
  kv::Txn& txn_;
  kv::ReadView& view_;
};

Status ForwardOnly() {
  return Status(Code::kFailedPrecondition, "55000", "cursor can only scan forward")
      .WithHint("Declare it with SCROLL option to enable backward scan.");
}

// Sends a stored row without its key columns.
Status SendKept(const Portal& portal, uint64_t row, RowSink& sink) {
  ASSIGN_OR_RETURN(const std::span<const Datum> values, portal.kept->row(row));
  return sink.Row(values.first(values.size() - portal.keys.size()));
}

// The statement's tag with the row count of one portion.
std::string PortionTag(std::string_view tag, uint64_t rows) {
  const size_t digits = tag.find_last_not_of("0123456789") + 1;
  if (digits == tag.size()) return std::string(tag);
  return std::string(tag.substr(0, digits)) + std::to_string(rows);
}

}  // namespace

RunningPortal::RunningPortal(SessionState& state, StatementRunner& runner, CompiledStatementPtr statement,
                             std::vector<Datum> values, kv::Txn* txn)
    : compiled(std::move(statement)),
      parameters(std::move(values)),
      memory(state.NewStatementMemory()),
      env(runner.MakeEnv(parameters, txn, memory)),
      execution(runner.PlanFor(*compiled, parameters), env) {}

Status CursorRunner::OpenPortal(Portal& portal) {
  if (!RunsInPieces(*portal.compiled)) {  // only an Execute message runs such a statement, as a whole
    return UnsupportedError("FETCH or MOVE in a portal that is not a plain query and has not been executed")
        .WithHint("Send an Execute message for the portal first.");
  }
  const PhysicalPlan& plan = PlanOf(*portal.compiled->plan);
  RETURN_IF_ERROR(transaction_.CheckWritable(plan));
  kv::Txn& txn = transaction_.OpenTxn();
  ++transaction_.statements_run;
  // T42. Only a read by key that runs at once, and without routines, can still move its snapshot.
  if (portal.cursor || !plan.direct || portal.compiled->routines.runs_routines())
    RETURN_IF_ERROR(transaction_.MakeCertain());
  auto view = txn.OpenView(state_.context);
  if (!view.ok()) return ToSqlError(view.status());
  portal.view = std::move(*view);
  portal.running = NewRunning(portal);
  portal.is_open = true;
  // The query might return different rows if it were run again to move backward.
  if (portal.cursor && portal.cursor->scroll) portal.kept = NewKeptRows(0);
  return OkStatus();
}

Status CursorRunner::OpenOthers(const CompiledStatement& next, const Portal* own) {
  if (portal_set_.portals().size() == (own != nullptr ? 1 : 0) || ControlsPortals(next)) return OkStatus();
  for (auto& [name, portal] : portal_set_.portals()) {
    if (&portal != own && !portal.is_open && RunsInPieces(*portal.compiled)) RETURN_IF_ERROR(OpenPortal(portal));
  }
  return OkStatus();
}

StatusOr<Progress> CursorRunner::RunPortal(Portal& portal, uint64_t row_limit, ResultSink& sink) {
  if (!portal.is_open) RETURN_IF_ERROR(OpenPortal(portal));
  ASSIGN_OR_RETURN(const uint64_t rows, Advance(portal, row_limit == 0 ? kAll : row_limit, &sink));
  state_.SendNotes(sink);
  if (row_limit > 0 && rows == row_limit) return Progress::kSuspended;
  if (portal.tag.empty() && portal.compiled->command == "EXECUTE") portal.tag = "SELECT 0";  // its rows have been sent
  sink.CommandComplete(portal.tag.empty() ? CommandTag(*portal.compiled, rows) : PortionTag(portal.tag, rows));
  return Progress::kDone;
}

Status CursorRunner::RunDeclare(const CompiledStatement& statement, std::span<const Datum> parameters) {
  const auto& node = std::get<ParsedDeclareCursor>(statement.parsed->node);
  if (!node.hold && !transaction_.in_block() && !state_.IsAmongOthers()) {
    return {Code::kFailedPrecondition, "25P01", "DECLARE CURSOR can only be used in transaction blocks"};
  }
  std::vector<Oid> types;
  std::vector<Datum> values;
  for (const Type& type : statement.parameter_types) {
    types.push_back(type.oid);
    values.push_back(parameters[values.size()].Owned());
  }
  ASSIGN_OR_RETURN(CompiledStatementPtr compiled,
                   compiler_.CompileParsed(node.query, "DECLARE " + std::string(node.query->text()), types));
  return Declare(node, compiled, std::move(values));
}

Status CursorRunner::Declare(const ParsedDeclareCursor& node, const CompiledStatementPtr& compiled,
                             std::vector<Datum> parameters) {
  if (node.hold) RETURN_IF_ERROR(state_.CheckUnrestricted("create a cursor WITH HOLD"));
  if (!compiled->as_of.empty()) {
    return UnsupportedError("a cursor for SELECT ... AS OF SYSTEM TIME")
        .WithHint("Begin the transaction with BEGIN AS OF SYSTEM TIME.");
  }
  if (!RunsInPieces(*compiled) && compiled->command == "SELECT") {
    RETURN_IF_ERROR(compiled->constant_errors.first);  // the query may have no plan
    return {Code::kUnimplemented, "0A000", "DECLARE CURSOR must not contain data-modifying statements in WITH"};
  }
  if (!RunsInPieces(*compiled)) return UnsupportedError("cursor for " + std::string(compiled->command));
  if ((node.hold || node.scroll) && !PlanOf(*compiled->plan).read_only) {
    const std::string what = node.hold ? "DECLARE CURSOR WITH HOLD" : "DECLARE SCROLL CURSOR";
    return UnsupportedError(what + " ... FOR UPDATE")
        .WithDetail(node.hold ? "Holdable cursors must be READ ONLY." : "Scrollable cursors must be READ ONLY.");
  }
  RETURN_IF_ERROR(compiler_.CheckStart(*compiled, parameters));
  if (portal_set_.portals().contains(node.name)) {
    return {Code::kAlreadyExists, "42P03", "cursor \"" + node.name + "\" already exists"};
  }
  uint64_t bytes = sizeof(Portal) + sizeof(RunningPortal) + node.query->source->size();
  for (const Datum& parameter : parameters) bytes += parameter.heap_bytes();
  ASSIGN_OR_RETURN(auto charge, state_.retained.Hold(bytes + compiled->heap_bytes));
  Portal& portal = portal_set_.portals()[node.name];
  std::vector<ResultColumn> keys;
  portal = portal_set_.NewPortal(node.name, CurrentRow::WithoutKeys(compiled, keys));
  portal.keys = std::move(keys);
  portal.charge = std::move(charge);
  if (!transaction_.key_moves) transaction_.key_moves = std::make_unique<KeyMoves>(state_.memory);
  for (const ResultColumn& key : portal.keys) transaction_.key_moves->Watch(DescriptorId(key.table_oid));
  if (std::ranges::count(portal.keys, 0, &ResultColumn::column_number) > 0) {  // it reads descendants
    for (const TableUse& use : compiled->uses)
      if (use.table) transaction_.key_moves->Watch(use.table->id());
  }
  portal.key_moves_before = transaction_.key_moves->position();
  portal.cursor = node;
  portal.transition = state_.transition;
  portal.parameters = std::move(parameters);
  portal.text = *node.query->source;
  if (node.binary) portal.formats = {1};
  return OpenPortal(portal);
}

Status CursorRunner::RunFetch(const ParsedFetch& node, ResultSink& sink) {
  const auto it = portal_set_.portals().find(node.cursor);
  if (it == portal_set_.portals().end())
    return {Code::kNotFound, "34000", "cursor \"" + node.cursor + "\" does not exist"};
  Portal& portal = it->second;
  if (portal_set_.IsActive(portal))
    return {Code::kFailedPrecondition, "55000", "portal \"" + portal.name + "\" cannot be run"};
  portal_set_.BeforeChange(portal);
  if (!portal.is_open) RETURN_IF_ERROR(OpenPortal(portal));
  const StatusOr<uint64_t> rows = Fetch(portal, node, node.move ? nullptr : &sink);
  portal.has_failed = !rows.ok();
  if (!rows.ok()) return rows.status();
  sink.CommandComplete((node.move ? "MOVE " : "FETCH ") + std::to_string(*rows));
  return OkStatus();
}

Status CursorRunner::KeepHeldCursors() {
  // A query may call a routine that declares another cursor.
  for (bool has_stored = true; std::exchange(has_stored, false);) {
    for (auto& [name, portal] : portal_set_.portals()) {
      if (!portal.cursor || !portal.cursor->hold || portal.outlives || portal.has_failed) continue;
      if (!portal.kept && IsScrollable(portal)) RETURN_IF_ERROR(StepBack(portal, 0, nullptr).status());
      if (!portal.kept) portal.kept = NewKeptRows(portal.position);
      if (portal.running) RETURN_IF_ERROR(ReadOn(portal, kAll, nullptr).status());
      portal.outlives = has_stored = true;
    }
  }
  return OkStatus();
}

std::unique_ptr<KeptRows> CursorRunner::NewKeptRows(uint64_t first) {
  return std::make_unique<KeptRows>(state_.frames.statement_bytes_max(), state_.memory, state_.WorkspaceOrNull(),
                                    first);
}

std::unique_ptr<RunningPortal> CursorRunner::NewRunning(const Portal& portal) {
  auto running =
      std::make_unique<RunningPortal>(state_, runner_, portal.compiled, portal.parameters, &transaction_.OpenTxn());
  running->virtual_context = runner_.NewVirtualContext(portal.compiled->uses);
  running->env.virtual_context = running->virtual_context.get();
  return running;
}

StatusOr<uint64_t> CursorRunner::ReadOn(Portal& portal, uint64_t count, RowSink* sink) {
  PortalSink passing(sink, portal.kept.get(), portal.keys.size(), portal.row_keys);
  const Turn turn(*transaction_.txn, portal.view);
  portal.is_running = true;
  state_.transition.swap(portal.transition);
  const Status status = state_.WithFailedRoutine(
      [&] { return portal.running->execution.Run(state_.context, count == kAll ? 0 : count, passing); });
  state_.transition.swap(portal.transition);
  portal.is_running = false;
  portal.has_failed = !status.ok();
  RETURN_IF_ERROR(status);
  if (portal.running->execution.finished()) portal.running.reset();
  return passing.count;
}

StatusOr<uint64_t> CursorRunner::Advance(Portal& portal, uint64_t count, RowSink* sink) {
  if (portal.has_failed) {
    const bool is_known = portal.compiled && portal.compiled->parsed && !portal.is_forgotten;
    if (is_known) RETURN_IF_ERROR(transaction_.CheckNotFailed(portal.compiled->parsed->node));
    if (!is_known && transaction_.state() == SessionTransaction::State::kFailed) return TransactionFailed();
    return Status(Code::kFailedPrecondition, "55000", "portal \"" + portal.name + "\" cannot be run");
  }
  if (count == 0) return count;
  uint64_t given = 0;
  for (; portal.kept && given < count && portal.position < portal.kept->end(); ++given) {
    if (sink) RETURN_IF_ERROR(SendKept(portal, portal.position, *sink));
    ++portal.position;
  }
  if (given < count && portal.running) {
    ASSIGN_OR_RETURN(const uint64_t more, ReadOn(portal, count == kAll ? kAll : count - given, sink));
    portal.position += more;
    given += more;
  }
  portal.is_behind_end = given < count;
  return given;
}

// The first backward move runs the query again up to the current position. Its read view returns the same rows, and
// most cursors never move backward.
StatusOr<uint64_t> CursorRunner::StepBack(Portal& portal, uint64_t count, RowSink* sink) {
  if (!IsScrollable(portal)) return ForwardOnly();
  if (!portal.kept) {
    portal.running = NewRunning(portal);
    portal.kept = NewKeptRows(0);
    if (portal.position > 0) RETURN_IF_ERROR(ReadOn(portal, portal.position, nullptr).status());
  }
  if (count == 0) return count;
  uint64_t at = portal.position + (portal.is_behind_end ? 1 : 0);
  uint64_t given = 0;
  for (; given < count && at > portal.kept->begin() + 1; ++given) {
    --at;
    if (sink) RETURN_IF_ERROR(SendKept(portal, at - 1, *sink));
  }
  if (given < count) at = 0;
  portal.position = at;
  portal.is_behind_end = false;
  return given;
}

StatusOr<uint64_t> CursorRunner::Fetch(Portal& portal, const ParsedFetch& node, RowSink* sink) {
  using Direction = ParsedFetch::Direction;
  if (portal.has_failed) return Advance(portal, 0, nullptr);
  if (node.direction == Direction::kAbsolute) return FetchAbsolute(portal, node.count, sink);
  if (node.count == 0) return FetchAgain(portal, node.direction == Direction::kBackward, sink);
  const bool backward = (node.direction == Direction::kBackward) != (node.count < 0);
  const uint64_t size =
      node.count == ParsedFetch::kAll ? kAll : uint64_t(node.count < 0 ? -(node.count + 1) : node.count - 1) + 1;
  const auto move = [&](uint64_t count, RowSink* out) {
    return backward ? StepBack(portal, count, out) : Advance(portal, count, out);
  };
  const bool is_at_start = portal.position == 0 && !portal.is_behind_end;
  if (backward && size == kAll && !sink && is_at_start) return uint64_t{0};  // needs no backward scan
  if (node.direction != Direction::kRelative) return move(size, sink);
  RETURN_IF_ERROR(move(size - 1, nullptr).status());
  return move(1, sink);
}

StatusOr<uint64_t> CursorRunner::FetchAbsolute(Portal& portal, int64_t row, RowSink* sink) {
  if (row < 0) {
    RETURN_IF_ERROR(Advance(portal, kAll, nullptr).status());
    RETURN_IF_ERROR(StepBack(portal, uint64_t(-(row + 1)), nullptr).status());
    return StepBack(portal, 1, sink);
  }
  const uint64_t here = portal.position + (portal.is_behind_end ? 1 : 0);
  const uint64_t before = row == 0 ? 0 : uint64_t(row) - 1;  // the position just before that row
  if (before < here) {
    RETURN_IF_ERROR(StepBack(portal, here - before, nullptr).status());
  } else {
    RETURN_IF_ERROR(Advance(portal, before - here, nullptr).status());
  }
  return Advance(portal, row == 0 ? 0 : 1, sink);
}

StatusOr<uint64_t> CursorRunner::FetchAgain(Portal& portal, bool backward, RowSink* sink) {
  const bool on_row = portal.position > 0 && !portal.is_behind_end;
  if (sink == nullptr) return uint64_t(on_row);
  if (!on_row && backward && !IsScrollable(portal)) return ForwardOnly();
  if (!on_row) return uint64_t{0};
  RETURN_IF_ERROR(StepBack(portal, 1, nullptr).status());
  return Advance(portal, 1, sink);
}

}  // namespace orrery::sql
