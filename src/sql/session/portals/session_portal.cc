// Portals: statements that are answered in portions. A query runs on from where it stopped, and sees what was there
// when it was opened (kv::ReadView); any other statement runs to its end at once and its rows are kept. Cursors walk
// over them.
#include <algorithm>
#include <limits>
#include <utility>

#include "orrery/sql/exec/kv_errors.h"
#include "sql/session/portals/session_current_row.h"
#include "sql/session/portals/session_parts.h"
#include "sql/session/scroll.h"

namespace orrery::sql {

using State = SessionTransaction::State;

namespace {

constexpr uint64_t kAll = std::numeric_limits<uint64_t>::max();

// Counts rows, keeps them and passes them on: the last two where wanted. The client gets no `keys`.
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

// The cursor's view is the transaction's for as long as this lives.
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

}  // namespace

// SELECT, whether it locks or not. With a data change inside WITH it takes effect as a whole.
bool Session::RunsInPieces(const CompiledStatement& compiled) {
  if (!compiled.is_plan() || !compiled.returns_rows() || !compiled.as_of.empty()) return false;
  const PhysicalPlan& plan = PlanOf(*compiled.plan);
  return plan.command == "SELECT" && !plan.hides_own_writes;
}

bool Session::IsScrollable(const Portal& portal) {
  if (!portal.cursor || portal.cursor->no_scroll) return false;
  if (portal.cursor->scroll) return true;
  return GoesBackward(PlanOf(*portal.compiled->plan), portal.compiled->parsed->node);
}

Session::Portal Session::NewPortal(std::string_view name, CompiledStatementPtr compiled) const {
  Portal portal;
  portal.name = name;
  portal.compiled = std::move(compiled);
  portal.created = eval_.statement_time;
  portal.savepoints_before = transaction_.savepoint_count;
  return portal;
}

std::unique_ptr<Session::Running> Session::NewRunning(const Portal& portal) {
  auto running = std::make_unique<Running>(*this, portal.compiled, portal.parameters, &OpenTxn());
  running->virtual_context = NewVirtualContext(portal.compiled->uses);
  running->env.virtual_context = running->virtual_context.get();
  return running;
}

Status Session::OpenPortal(Portal& portal) {
  const PhysicalPlan& plan = PlanOf(*portal.compiled->plan);
  RETURN_IF_ERROR(CheckWritable(plan));
  kv::Txn& txn = OpenTxn();
  ++transaction_.statements_run;
  auto view = txn.OpenView(context_);
  if (!view.ok()) return ToSqlError(view.status());
  portal.view = std::move(*view);
  portal.running = NewRunning(portal);
  portal.is_open = true;
  // What may give other rows the next time cannot be run again to go back.
  if (portal.cursor && portal.cursor->scroll) portal.kept = NewKeptRows(0);
  return OkStatus();
}

std::unique_ptr<KeptRows> Session::NewKeptRows(uint64_t first) {
  return std::make_unique<KeptRows>(shared_.limits.statement_memory_bytes, memory_, first);
}

// Lets the query run on, for `count` rows at most.
StatusOr<uint64_t> Session::ReadOn(Portal& portal, uint64_t count, RowSink* sink) {
  PortalSink passing(sink, portal.kept.get(), portal.keys.size(), portal.row_keys);
  const Turn turn(*transaction_.txn, portal.view);
  Status status = portal.running->execution.Run(context_, count == kAll ? 0 : count, passing);
  portal.has_failed = !status.ok();
  RETURN_IF_ERROR(status);
  if (portal.running->execution.finished()) portal.running.reset();
  return passing.count;
}

// A kept row without its keys.
std::span<const Datum> Session::ShownOf(const Portal& portal, uint64_t row) {
  const std::span<const Datum> values = portal.kept->row(row);
  return values.first(values.size() - portal.keys.size());
}

// Moves on by up to `count` rows and gives them to the sink, if there is one; how many there were.
StatusOr<uint64_t> Session::Advance(Portal& portal, uint64_t count, RowSink* sink) {
  if (portal.has_failed) {
    const bool is_known = portal.compiled && portal.compiled->parsed && !portal.is_forgotten;
    if (is_known) RETURN_IF_ERROR(CheckNotFailed(portal.compiled->parsed->node));
    if (!is_known && transaction_.state() == SessionTransaction::State::kFailed) return TransactionFailed();
    return Status(Code::kFailedPrecondition, "55000", "portal \"" + portal.name + "\" cannot be run");
  }
  if (count == 0) return count;
  uint64_t given = 0;
  for (; portal.kept && given < count && portal.position < portal.kept->end(); ++given) {
    if (sink) RETURN_IF_ERROR(sink->Row(ShownOf(portal, portal.position)));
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

// Moves back by up to `count` rows. The first time, the query is run again up to where the cursor stands: its view
// gives the same rows, and most cursors never go back.
StatusOr<uint64_t> Session::StepBack(Portal& portal, uint64_t count, RowSink* sink) {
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
    if (sink) RETURN_IF_ERROR(sink->Row(ShownOf(portal, at - 1)));
  }
  if (given < count) at = 0;
  portal.position = at;
  portal.is_behind_end = false;
  return given;
}

namespace {

// The tag of a portion: the statement's, with the portion's number of rows.
std::string PortionTag(std::string_view tag, uint64_t rows) {
  const size_t digits = tag.find_last_not_of("0123456789") + 1;
  if (digits == tag.size()) return std::string(tag);
  return std::string(tag.substr(0, digits)) + std::to_string(rows);
}

}  // namespace

StatusOr<Progress> Session::RunPortal(Portal& portal, uint64_t row_limit, ResultSink& sink) {
  if (!portal.is_open) RETURN_IF_ERROR(OpenPortal(portal));
  ASSIGN_OR_RETURN(const uint64_t rows, Advance(portal, row_limit == 0 ? kAll : row_limit, &sink));
  SendNotes(sink);
  if (row_limit > 0 && rows == row_limit) return Progress::kSuspended;
  if (portal.tag.empty() && portal.compiled->command == "EXECUTE") portal.tag = "SELECT 0";  // its rows have gone out
  sink.CommandComplete(portal.tag.empty() ? CommandTag(*portal.compiled, rows) : PortionTag(portal.tag, rows));
  return Progress::kDone;
}

// The statement takes effect as a whole, its rows go out in portions.
StatusOr<Progress> Session::RunInPortions(Portal& started, uint64_t row_limit, Commit commit, ResultSink& sink) {
  Portal portal = NewPortal(started.name, started.compiled);
  portal.parameters = started.parameters;
  portal.formats = started.formats;
  portal.kept = NewKeptRows(0);
  KeepingSink keeping(sink, *portal.kept);
  RETURN_IF_ERROR(RunCompiled(portal.compiled, portal.parameters, portal.formats, commit, keeping).status());
  portal.is_open = true;
  portal.tag = keeping.tag();
  sink.StartRows(portal.compiled->result, portal.formats, eval_.format);
  ASSIGN_OR_RETURN(const Progress progress, RunPortal(portal, row_limit, sink));
  // It has gone if the transaction ended with the statement.
  if (auto it = portals_.find(portal.name); it != portals_.end()) it->second = std::move(portal);
  return progress;
}

// The rollback of a savepoint, or of a statement's failure, takes along what was opened since.
void Session::ClosePortalsSince(const SessionSavepoint& savepoint) {
  std::erase_if(portals_,
                [&](const auto& at) { return !at.second.outlives && at.second.savepoints_before >= savepoint.number; });
}

// An error ends what was opened since that savepoint (0: all there is of the transaction). The portals keep their names
// until it is rolled back.
void Session::FailPortals(uint64_t savepoint_number) {
  for (auto& [name, portal] : portals_) {
    if (portal.outlives || portal.savepoints_before < savepoint_number) continue;
    portal.is_open = portal.has_failed = portal.is_forgotten = true;
    portal.running.reset();
    portal.kept.reset();
  }
}

// Statements of Query run in the unnamed portal. An error leaves its name and its columns.
void Session::LeaveFailedPortal(std::shared_ptr<const ParsedStatement> parsed, const CompiledStatement* started) {
  if (transaction_.state() != State::kFailed) return;
  auto left = std::make_shared<CompiledStatement>();
  left->parsed = std::move(parsed);
  if (started) left->result = started->result;
  Portal& portal = portals_[""];
  portal = NewPortal("", std::move(left));
  portal.is_open = portal.has_failed = true;
}

// Tables whose rows a portal may still be asked for stay as they are; only their names may change.
Status Session::CheckNotInUse(const DdlCommand& command) {
  std::string_view verb;
  std::span<const TableName> tables;
  bool if_exists = false;
  if (const auto* drop = std::get_if<DropTablesCommand>(&command)) {
    verb = "DROP TABLE";
    tables = drop->tables;
    if_exists = drop->if_exists;
  } else if (const auto* truncate = std::get_if<TruncateTablesCommand>(&command)) {
    verb = "TRUNCATE";
    tables = truncate->tables;
  } else if (const auto* alter = std::get_if<AlterTableCommand>(&command)) {
    const auto* const index = alter->actions.empty() ? nullptr : std::get_if<AddIndexCommand>(&alter->actions[0]);
    verb = index && index->index.constraint == IndexConstraint::kNone ? "CREATE INDEX" : "ALTER TABLE";
    tables = std::span(&alter->table, 1);
  }
  std::vector<DescriptorId> in_use;
  std::vector<DescriptorId> pending;  // rows wait to be looked at
  for (const ForeignKeyWork& work : transaction_.deferred.work) {
    pending.push_back(work.use.child->id());
    pending.push_back(work.use.parent->id());
  }
  for (const auto& [name, portal] : portals_) {
    if (portal.outlives || portal.has_failed || !RunsInPieces(*portal.compiled)) continue;
    for (const TableUse& use : portal.compiled->uses) {
      if (use.table) in_use.push_back(use.table->id());
    }
  }
  if (in_use.empty() && pending.empty()) return OkStatus();
  std::vector<TablePtr> found;
  for (const TableName& table : tables) {
    ASSIGN_OR_RETURN(const TableUse use, Catalog().FindTable(context_, table.schema, table.name));
    if (use.table) {
      found.push_back(use.table);
    } else if (!if_exists) {
      return OkStatus();  // that is said first
    }
  }
  const auto has = [](const std::vector<DescriptorId>& ids, DescriptorId id) {
    return std::find(ids.begin(), ids.end(), id) != ids.end();
  };
  for (const TablePtr& table : found) {
    const bool is_used = has(in_use, table->id());
    if (!is_used && !has(pending, table->id())) continue;
    return {Code::kFailedPrecondition, "55006",
            "cannot " + std::string(verb) + " \"" + table->name() + "\" because it " +
                (is_used ? "is being used by active queries in this session" : "has pending trigger events")};
  }
  return OkStatus();
}

// What COMMIT leaves of cursors WITH HOLD: their rows.
Status Session::KeepHeldCursors() {
  for (auto& [name, portal] : portals_) {
    if (!portal.cursor || !portal.cursor->hold || portal.outlives || portal.has_failed) continue;
    if (!portal.kept && IsScrollable(portal)) RETURN_IF_ERROR(StepBack(portal, 0, nullptr).status());
    if (!portal.kept) portal.kept = NewKeptRows(portal.position);
    if (portal.running) RETURN_IF_ERROR(ReadOn(portal, kAll, nullptr).status());
    portal.outlives = true;
  }
  return OkStatus();
}

void Session::ClosePortals() {
  std::erase_if(portals_, [](const auto& at) { return !at.second.outlives; });
}

void Session::EndPortals(bool committed) {
  ClosePortals();
  if (!committed) std::erase_if(portals_, [](const auto& at) { return at.second.is_new; });
  for (auto& [name, portal] : portals_) portal.is_new = false;
}

Status Session::RunDeclare(const ParsedDeclareCursor& node) {
  if (!node.hold && !transaction_.in_block() && !IsAmongOthers()) {
    return {Code::kFailedPrecondition, "25P01", "DECLARE CURSOR can only be used in transaction blocks"};
  }
  ASSIGN_OR_RETURN(CompiledStatementPtr compiled,
                   CompileParsed(node.query, "DECLARE " + std::string(node.query->text()), {}));
  if (!compiled->as_of.empty()) {
    return UnsupportedError("a cursor for SELECT ... AS OF SYSTEM TIME")
        .WithHint("Begin the transaction with BEGIN AS OF SYSTEM TIME.");
  }
  if (!RunsInPieces(*compiled) && compiled->command == "SELECT") {
    return {Code::kUnimplemented, "0A000", "DECLARE CURSOR must not contain data-modifying statements in WITH"};
  }
  if (!RunsInPieces(*compiled)) return UnsupportedError("cursor for " + std::string(compiled->command));
  if ((node.hold || node.scroll) && !PlanOf(*compiled->plan).read_only) {
    const std::string what = node.hold ? "DECLARE CURSOR WITH HOLD" : "DECLARE SCROLL CURSOR";
    return UnsupportedError(what + " ... FOR UPDATE")
        .WithDetail(node.hold ? "Holdable cursors must be READ ONLY." : "Scrollable cursors must be READ ONLY.");
  }
  RETURN_IF_ERROR(CheckStart(*compiled, {}));
  if (portals_.contains(node.name)) {
    return {Code::kAlreadyExists, "42P03", "cursor \"" + node.name + "\" already exists"};
  }
  Portal& portal = portals_[node.name];
  std::vector<ResultColumn> keys;
  portal = NewPortal(node.name, CurrentRow::WithoutKeys(compiled, keys));
  portal.keys = std::move(keys);
  portal.cursor = node;
  portal.text = *node.query->source;
  if (node.binary) portal.formats = {1};
  return OpenPortal(portal);
}

// The row that the cursor stands on, once more.
StatusOr<uint64_t> Session::FetchAgain(Portal& portal, bool backward, RowSink* sink) {
  const bool on_row = portal.position > 0 && !portal.is_behind_end;
  if (sink == nullptr) return uint64_t(on_row);
  if (!on_row && backward && !IsScrollable(portal)) return ForwardOnly();
  if (!on_row) return uint64_t{0};
  RETURN_IF_ERROR(StepBack(portal, 1, nullptr).status());
  return Advance(portal, 1, sink);
}

StatusOr<uint64_t> Session::FetchAbsolute(Portal& portal, int64_t row, RowSink* sink) {
  if (row < 0) {
    RETURN_IF_ERROR(Advance(portal, kAll, nullptr).status());
    RETURN_IF_ERROR(StepBack(portal, uint64_t(-(row + 1)), nullptr).status());
    return StepBack(portal, 1, sink);
  }
  const uint64_t here = portal.position + (portal.is_behind_end ? 1 : 0);
  const uint64_t before = row == 0 ? 0 : uint64_t(row) - 1;  // where to stand to read it by going on
  if (before < here) {
    RETURN_IF_ERROR(StepBack(portal, here - before, nullptr).status());
  } else {
    RETURN_IF_ERROR(Advance(portal, before - here, nullptr).status());
  }
  return Advance(portal, row == 0 ? 0 : 1, sink);
}

StatusOr<uint64_t> Session::Fetch(Portal& portal, const ParsedFetch& node, RowSink* sink) {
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
  if (backward && size == kAll && !sink && is_at_start) return uint64_t{0};  // any cursor is there already
  if (node.direction != Direction::kRelative) return move(size, sink);
  RETURN_IF_ERROR(move(size - 1, nullptr).status());
  return move(1, sink);
}

Status Session::RunFetch(const ParsedFetch& node, ResultSink& sink) {
  const auto it = portals_.find(node.cursor);
  if (it == portals_.end()) return {Code::kNotFound, "34000", "cursor \"" + node.cursor + "\" does not exist"};
  Portal& portal = it->second;
  if (!portal.is_open) RETURN_IF_ERROR(OpenPortal(portal));
  const StatusOr<uint64_t> rows = Fetch(portal, node, node.move ? nullptr : &sink);
  portal.has_failed = !rows.ok();
  if (!rows.ok()) return rows.status();
  sink.CommandComplete((node.move ? "MOVE " : "FETCH ") + std::to_string(*rows));
  return OkStatus();
}

// Text by the simple protocol, but for what comes from a BINARY cursor.
FormatCodes Session::SimpleFormats(const ParsedNode& node) const {
  const auto* fetch = std::get_if<ParsedFetch>(&node);
  const auto it = fetch ? portals_.find(fetch->cursor) : portals_.end();
  const bool is_binary = it != portals_.end() && it->second.cursor && it->second.cursor->binary;
  return is_binary ? FormatCodes{1} : FormatCodes{};
}

Status Session::RunClose(const ParsedClose& node) {
  if (node.cursor.empty()) {
    std::erase_if(portals_, [](const auto& at) { return !at.first.empty(); });
    return OkStatus();
  }
  if (portals_.erase(node.cursor) > 0) return OkStatus();
  return {Code::kNotFound, "34000", "cursor \"" + node.cursor + "\" does not exist"};
}

}  // namespace orrery::sql
