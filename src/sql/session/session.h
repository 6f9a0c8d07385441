// Session: one client's state. What arrives through ClientSession is compiled (session_compile.cc), run with
// its transaction and retries (session_run.cc), or is a utility statement (session_utility.cc) or COPY
// (session_copy.cc). Not thread-safe, but for its CancelSlot.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "orrery/base/hash.h"
#include "orrery/runtime/runtime.h"
#include "orrery/sql/binder/binder.h"
#include "orrery/sql/catalog/object_names.h"
#include "orrery/sql/exec/copy_format.h"
#include "orrery/sql/exec/executor.h"
#include "orrery/sql/parser/parsed_sessions.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/session/session_manager.h"
#include "orrery/sql/types/catalog_info.h"
#include "orrery/sql/types/eval_cache.h"
#include "orrery/sql/types/sequence_source.h"
#include "sql/session/copy/copy_in.h"
#include "sql/session/kept_rows.h"
#include "sql/session/request_state.h"
#include "sql/session/session_audit.h"
#include "sql/session/session_locks.h"
#include "sql/session/session_names.h"
#include "sql/session/session_notifications.h"
#include "sql/session/session_roles.h"
#include "sql/session/session_sequences.h"
#include "sql/session/settings/settings.h"
#include "sql/session/shared_sessions.h"
#include "sql/session/transaction.h"

namespace orrery::sql {

class Session final : public ClientSession, private RequestState, private SessionInfo, private VolatileSource {
 public:
  Session(SharedSessions& shared, std::shared_ptr<CancelSlot> slot, const runtime::Context& context,
          const SessionStart& start);
  ~Session() override;
  // Whom `access` lets in, and the parameters of the start-up packet.
  Status ApplyStart(const SessionStart& start, AccessPtr access);
  RoleId acting_role() const { return roles_.acting(); }      // whose rights count: CURRENT_USER
  StatusOr<const Access*> access() { return roles_.Find(); }  // roles and rights as they are now

  StatusOr<Progress> Query(const runtime::Context&, std::string_view text, ResultSink& sink) override;
  Status Parse(const runtime::Context&, std::string_view name, std::string_view text,
               std::span<const Oid> parameter_types, ResultSink& sink) override;
  Status Bind(const runtime::Context&, std::string_view portal, std::string_view statement,
              const BindParameters& parameters, FormatCodes result_formats, ResultSink& sink) override;
  StatusOr<StatementDescription> DescribeStatement(const runtime::Context&, std::string_view name) override;
  StatusOr<StatementDescription> DescribePortal(const runtime::Context&, std::string_view, FormatCodes&) override;
  StatusOr<Progress> Execute(const runtime::Context&, std::string_view portal, uint64_t row_limit,
                             AfterExecute after, ResultSink& sink) override;
  StatusOr<bool> ReadByKeys(const runtime::Context&, std::string_view statement, const BindParameters& parameters,
                            size_t count, std::vector<bool>& found, ResultSink& sink) override;
  Status CloseStatement(std::string_view name) override;
  Status ClosePortal(std::string_view name) override;
  Status Sync(const runtime::Context&) override;
  Status CopyData(const runtime::Context&, std::string_view bytes) override;
  StatusOr<Progress> CopyDone(const runtime::Context&, ResultSink& sink) override;
  Status CopyFail(const runtime::Context&, std::string_view reason) override;
  void FailTransaction(const runtime::Context&) override { Fail(); }
  TransactionStatus transaction_status() const override { return transaction_.status(); }
  std::vector<std::pair<std::string, std::string>> TakeReportedParameters() override;
  void OnAnswered() override;
  std::vector<Notification> TakeNotifications() override;
  void SetWaker(std::function<void()> wake) override { slot_->SetWaker(std::move(wake)); }
  Status end_reason() const override { return slot_->end_reason(); }
  Duration IdleTimeout(Duration silent_for) const override;
  Status IdleTimeoutError() const override;
  static Status TransactionTimeoutError();
  runtime::Keepalive keepalive() const override { return settings_.hot().keepalive; }
  Status HoldOutput(uint64_t bytes) override { return memory_.Resize(output_bytes_, bytes); }
  Encoding client_encoding() const override { return settings_.hot().client_encoding; }
  int32_t backend_pid() const override { return slot_->pid(); }
  int32_t cancel_secret() const override { return slot_->secret(); }

 private:
  // session_parts.h: a statement's run that can be continued, what Parse and PREPARE leave, portals and cursors.
  struct Running;
  struct Prepared;
  struct Portal;
  enum class Commit : uint8_t { kWithStatement, kLater };
  class Scope;  // of one request: cancellation, timeouts, the clock of now()
  class ForeignKeys; class RestrictedOperation;  // each in a file of its own: session_foreign_keys.h, …
  class Rights; class Extensions; class Past; class Analysis; class CurrentRow; class Triggers; class Literals;
  class TwoPhase; class AbsentObjects; class Temporaries; class StatementLog; class PreparedCall;

  Status CheckBind(const CompiledStatement& compiled, std::string_view name, size_t value_count) const;
  Status FillPortal(Portal& target, std::string_view name, Prepared& prepared, const BindParameters& parameters,
                    FormatCodes result_formats);
  // One of Bind's, or a field of COPY; the result owns its bytes. `shown`: what an error of Bind says of the value.
  StatusOr<Datum> ReadParameter(Type type, std::string_view bytes, bool is_text, std::string* shown = nullptr) const;

  StatusOr<bool> ReadRows(Prepared& prepared, const BindParameters& parameters, size_t count, std::vector<bool>& found,
                          ResultSink& sink);  // ReadByKeys
  void NoteStatement(std::string_view text);
  void NoteQueued(const ParsedStatement& next);
  // Hands the result on; one that completes a statement is timed. A portal read in portions counts with its last one.
  StatusOr<Progress> Timed(StatementKind kind, StatusOr<Progress> progress);
  // session_compile.cc
  using ParsedPtr = std::shared_ptr<const ParsedStatement>;
  StatusOr<CompiledStatementPtr> CompileParsed(ParsedPtr parsed, std::string_view text, std::span<const Oid> declared);
  // As CompileParsed, which sees to it that the transaction is of the time that the statement asks for.
  StatusOr<CompiledStatementPtr> CompileHere(ParsedPtr parsed, std::string_view text, std::span<const Oid> declared);
  StatusOr<CompiledStatementPtr> CompileText(std::string_view text, std::span<const Oid> declared);
  // Puts a statement in its place whose tables are those of now, if they have changed.
  Status Revalidate(CompiledStatementPtr& compiled);
  // What can be said before the first row: missing privileges, errors that need no row.
  Status CheckStart(const CompiledStatement& compiled, std::span<const Datum> parameters);
  Status CheckNotFailed(const ParsedNode& node) const;
  static Status TransactionFailed();  // 25P02
  PlanKey KeyOf(std::string_view text, std::span<const Oid> declared);
  std::vector<ResultColumn> UtilityColumns(const ParsedNode& node) const;
  const CompiledStatement* RowsOf(const ParsedNode& node) const;
  CatalogTxn& Catalog();
  // session_run.cc
  StatusOr<Progress> RunCompiled(const CompiledStatementPtr& compiled, std::span<const Datum> parameters,
                                 const FormatCodes& formats, Commit commit, ResultSink& sink);
  bool NeedsNoTransaction(const PhysicalPlan& plan, bool alone) const;
  Status RunWithoutTransaction(const CompiledStatement& compiled, std::span<const Datum> parameters, Commit commit,
                               ResultSink& sink, RunResult& result);
  Status RunPlan(const CompiledStatement& compiled, std::span<const Datum> parameters, Commit commit,
                 ResultSink& sink, RunResult& result);
  Status RunPlanOnce(const CompiledStatement& compiled, std::span<const Datum> parameters, Commit commit, kv::Txn* txn,
                     ResultSink& sink, RunResult& result);
  // Runs `body` in the transaction, restarting it where T24 and B40 allow.
  Status WithRetries(Commit commit, ResultSink* sink, const std::function<Status(kv::Txn&)>& body);
  Status CheckMayRun(const ParsedNode& schema_change) const;
  // `tag`: of the command, where it is about rows.
  Status RunSchemaChange(const ParsedStatement& statement, ResultSink& sink, std::string& tag);
  Status RunDdl(const BoundDdl& ddl, ResultSink& sink, DdlResult& result);
  Status RunElements(const ParsedStatement& statement, ResultSink& sink);  // of CREATE SCHEMA, in that schema
  StatusOr<uint64_t> CountSessionsIn(uint64_t database, bool ends);  // session_names.cc
  Status RunJob(const TableJob& job, std::string_view command);
  StatusOr<std::vector<IndexFaultRow>> FindFaultsOfIndexes();
  Status Validate(const BoundDdl::Validation& validation);
  Status RunExplain(const CompiledStatement&, std::span<const Datum> parameters, Commit commit, ResultSink& sink);
  kv::Txn& OpenTxn();
  void NoteWrites(const PhysicalPlan& plan);
  Status CommitKv(kv::Txn& txn);
  Status CommitTransaction();
  void ReleaseCatalog();
  void Fail();
  void EndTransaction(bool committed);
  Status CheckWritable(const PhysicalPlan& plan) const;
  std::string CommandTag(const CompiledStatement& compiled, uint64_t rows) const;
  ExecEnv MakeEnv(std::span<const Datum> parameters, kv::Txn* txn, MemoryAccount& memory);
  StatusOr<Progress> RunQueue(ResultSink& sink);
  Status TranslateError(Status status);
  Status NameStatements(const Status& deadlock, std::span<const uint32_t> owners) const;

  std::unique_ptr<VirtualContext> NewVirtualContext(const std::vector<TableUse>& uses);
  void BeginTransaction(SessionTransaction::State state);
  void LeaveTransaction();
  // session_portal.cc
  static bool RunsInPieces(const CompiledStatement& compiled);
  static bool IsScrollable(const Portal& portal);
  Portal NewPortal(std::string_view name, CompiledStatementPtr compiled) const;
  std::unique_ptr<Running> NewRunning(const Portal& portal);
  std::unique_ptr<KeptRows> NewKeptRows(uint64_t first);
  static std::span<const Datum> ShownOf(const Portal& portal, uint64_t row);
  Status OpenPortal(Portal& portal);
  StatusOr<uint64_t> ReadOn(Portal& portal, uint64_t count, RowSink* sink);
  StatusOr<uint64_t> Advance(Portal& portal, uint64_t count, RowSink* sink);
  StatusOr<uint64_t> StepBack(Portal& portal, uint64_t count, RowSink* sink);
  StatusOr<Progress> RunPortal(Portal& portal, uint64_t row_limit, ResultSink& sink);
  StatusOr<Progress> RunInPortions(Portal& started, uint64_t row_limit, Commit commit, ResultSink& sink);
  Status KeepHeldCursors();
  void ClosePortals();
  void EndPortals(bool committed);
  void ClosePortalsSince(const SessionSavepoint& savepoint);
  void FailPortals(uint64_t savepoint_number);
  void LeaveFailedPortal(ParsedPtr parsed, const CompiledStatement* started);
  Status CheckNotInUse(const DdlCommand& command);
  Status RunDeclare(const ParsedDeclareCursor& node);
  StatusOr<uint64_t> Fetch(Portal& portal, const ParsedFetch& node, RowSink* sink);
  StatusOr<uint64_t> FetchAgain(Portal& portal, bool backward, RowSink* sink);
  StatusOr<uint64_t> FetchAbsolute(Portal& portal, int64_t row, RowSink* sink);
  Status RunFetch(const ParsedFetch& node, ResultSink& sink);
  Status RunClose(const ParsedClose& node);
  FormatCodes SimpleFormats(const ParsedNode& node) const;
  // session_fill.cc
  Status FillTable(const BoundStatement& rows, std::span<const Datum> values, ResultSink& sink, uint64_t& row_count);
  Status FillBeside(const CompiledStatement&, std::span<const Datum> values, const Table& table, uint64_t& row_count);
  // session_utility.cc
  StatusOr<Progress> RunUtility(const CompiledStatement& compiled, const FormatCodes& formats, Commit commit, ResultSink& sink);
  Status RunTransaction(const ParsedTransaction& node, ResultSink& sink);
  Status RunSavepoint(const ParsedTransaction& node);
  Status RollBackTo(const runtime::Context& context, const SessionSavepoint& savepoint);
  Status SetParameter(const std::string& name, const std::string& value, SettingScope scope);
  void AdoptFormat();
  void AdoptTransactionTimeout();
  Status ApplyModes(const std::vector<ParsedOption>& modes);
  Status RunSet(const ParsedSet& node, ResultSink& sink);
  Status RunShow(const ParsedShow& node, const FormatCodes& formats, ResultSink& sink);
  Status RunPrepare(const ParsedPrepare& node, const CompiledStatement& compiled);
  StatusOr<Progress> RunExecute(const ParsedExecute& node, const FormatCodes& formats, Commit commit, ResultSink& sink);
  Status RunDeallocate(const ParsedDeallocate& node);
  Status RunDiscard(const ParsedDiscard& node, ResultSink& sink);
  bool IsAmongOthers() const { return in_query_ && queue_.size() > 1; }  // in one Query, which is one transaction
  void Warn(ResultSink& sink, Severity severity, std::string_view sqlstate, std::string_view message,
            std::string_view detail = {}) const;
  StatusOr<std::string> ShowValue(std::string_view name) const;
  // session_statements.cc
  Status RunSessionStatement(const SessionStatement& statement, ResultSink& sink);
  Status RunLockTables(const LockTables& node, ResultSink& sink);
  // session_copy.cc
  StatusOr<Progress> StartCopy(const CompiledStatementPtr& compiled, Commit commit, ResultSink& sink);
  Status RunCopyOut(const CompiledStatement& compiled, const BoundCopy& copy, Commit commit, ResultSink& sink);
  Status HoldCopyMemory();
  Status ReadCopyRows();
  Status RunCopyRows(bool& more);
  StatusOr<bool> ReadCopyRow(const BoundCopy& copy, std::span<Datum> row);
  Status WriteCopyRows();
  kv::Loader::WriteBlock CopyBlockWriter();
  Status FinishCopyRows();
  const Table& CopyTable() const;
  Status FailCopy(Scope& scope, const Status& status);
  bool MayCopyBeside(const Table& table) const;
  Status CopyErrorAt(const Status& status, std::string_view place) const;
  Status CopyValueError(const Status& status, const BoundCopy& copy, size_t column) const;
  Status CopyWriteError(const Status& status) const;

  // SessionInfo
  std::string_view current_user() const override { return roles_.NameOf(roles_.acting()); }
  std::string_view session_user() const override { return roles_.NameOf(roles_.session_role()); }
  std::string_view current_database() const override { return database_; }
  std::string_view current_schema() const override;
  std::optional<std::string> Setting(std::string_view name) const override;
  std::optional<std::string> RegName(Oid reg_type, Oid value) const override;
  StatusOr<Oid> RegLookup(Oid reg_type, std::string_view name) const override;
  CatalogInfo* catalog_info() const override;
  std::vector<std::string> SearchPath() const override;
  std::shared_ptr<const UserType> TypeAsChanged(Oid type) const override;
  ObjectNames Names() const;
  StatusOr<std::string> ExportSnapshot() const;  // session_past.cc
  // VolatileSource
  TimestampUs WallNow() override;
  uint64_t NextRandom() override { return random_->Next(); }
  uint64_t NextSecret() override { return runtime_.random().Next(); }
  Status Sleep(Duration duration) override;
  StatusOr<bool> CancelOther(int32_t pid) override;
  StatusOr<bool> TerminateOther(int32_t pid, Duration timeout) override;
  StatusOr<bool> Signal(int32_t pid, SessionSignal::Kind kind);
  std::vector<ActivityRow> AllActivity();
  int64_t NextRowId() override { return shared_.NextRowId(runtime_.clock()); }
  StatusOr<std::string> ChangeSetting(std::string_view name, std::string_view value, SettingReach reach) override;
  StatusOr<std::string> Administer(std::string_view command, std::string_view arguments) override;
  SequenceSource* sequences() override { return &sequences_; }
  AdvisoryLocks* advisory_locks() override { return &locks_; }
  Status SendNotification(std::string_view channel, std::string_view payload) override;
  std::vector<std::string> ListeningChannels() override { return notifications_.channels(); }
  // session_notes.cc: for what is done beside a result. Functions(): those of the database's extensions, too.
  const FunctionCatalog& Functions() const { return shared_.Functions(ExtensionBits()); }
  uint32_t ExtensionBits() const;
  bool HasNewExtensions(const Status& error);
  void NeedTransaction();
  void NoteWarning(std::string_view sqlstate, std::string_view message);
  void NoteIfIgnored(std::string_view setting, std::string_view value);
  void WarnOfLongIdentifiers(std::string_view text, ResultSink& sink) const;
  void SendNotes(ResultSink& sink);
  Status DeadlockError(const SessionDeadlock& deadlock) const;
  Status EndForLostLocks();

  SharedSessions& shared_;
  friend class SessionSequences;
  SessionSequences sequences_{*this};
  friend class SessionLocks;
  SessionLocks locks_{*this};
  friend class SessionNotifications;
  SessionNotifications notifications_{*this};
  friend class SessionAudit;
  const SessionAudit audit_{*this};
  friend class SessionRoles;
  mutable SessionRoles roles_{*this};
  friend class SessionNames;
  mutable SessionNames names_{*this};
  const std::shared_ptr<CancelSlot> slot_;
  runtime::Runtime& runtime_;
  runtime::Context context_;  // of the present request
  std::unique_ptr<runtime::Random> random_;
  const std::string database_;
  MemoryAccount memory_;  // of all its statements and portals
  uint64_t output_bytes_ = 0;  // in `memory_`
  Settings settings_;
  EvalCache eval_cache_;
  EvalContext eval_;
  SessionTransaction transaction_;
  mutable std::unique_ptr<CatalogInfo> catalog_info_;  // of the present statement, made when asked for
  StringMap<Prepared> statements_;
  std::map<std::string, Portal, std::less<>> portals_;
  std::optional<CopyIn> copy_in_;
};

}  // namespace orrery::sql
