// Session implements the protocol-facing ClientSession for one client. It owns the session's components and passes each
// request to them; none of them refers back to it (docs/design/sql_execution.md). Not thread-safe, except for its
// CancelSlot.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/jobs/job.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "orrery/sql/session/client_session.h"
#include "sql/session/commands/absent_objects.h"
#include "sql/session/commands/extension_commands.h"
#include "sql/session/commands/trigger_commands.h"
#include "sql/session/commands/utility_runner.h"
#include "sql/session/copy/copy_runner.h"
#include "sql/session/portals/current_row.h"
#include "sql/session/portals/cursor_runner.h"
#include "sql/session/portals/portal.h"
#include "sql/session/portals/portal_set.h"
#include "sql/session/routines/routine_runner.h"
#include "sql/session/runner/plan_cache.h"
#include "sql/session/runner/privilege_checker.h"
#include "sql/session/runner/repeated_key_read.h"
#include "sql/session/runner/schema_change_runner.h"
#include "sql/session/runner/session_literals.h"
#include "sql/session/runner/statement_compiler.h"
#include "sql/session/runner/statement_dispatcher.h"
#include "sql/session/runner/statement_runner.h"
#include "sql/session/session_audit.h"
#include "sql/session/session_catalog.h"
#include "sql/session/session_functions.h"
#include "sql/session/session_info_source.h"
#include "sql/session/session_locks.h"
#include "sql/session/session_names.h"
#include "sql/session/session_notifications.h"
#include "sql/session/session_roles.h"
#include "sql/session/session_sequences.h"
#include "sql/session/session_state.h"
#include "sql/session/settings/setting_commands.h"
#include "sql/session/shared_sessions.h"
#include "sql/session/stats/session_statement_log.h"
#include "sql/session/stats/session_statistics.h"
#include "sql/session/stats/statement_metrics.h"
#include "sql/session/transaction/current_transaction.h"
#include "sql/session/transaction/transaction_controller.h"
#include "sql/session/transaction/transaction_replay.h"
#include "sql/session/transaction/two_phase_commit.h"

namespace orrery::sql {

class Session final : public ClientSession {
 public:
  Session(SharedSessions& shared, std::shared_ptr<CancelSlot> slot, const runtime::Context& context,
          const SessionStart& start);
  ~Session() override;
  // Whom `access` lets in, and the parameters of the start-up packet.
  Status ApplyStart(const SessionStart& start, AccessPtr access);
  // Runs them in a transaction of their own. After an error, the client must not get the session.
  Status FireLoginTriggers(ResultSink& sink);
  // Continues an online schema change whose client is gone.
  Status ResumeJob(jobs::Job& job);
  // Ends the session after a request was unwound (containment.h).
  void Abandon(const Status& reason);
  TransactionReplay& replay() { return replay_; }

  StatusOr<Progress> Query(const runtime::Context&, std::string_view text, ResultSink& sink) override;
  Status Parse(const runtime::Context&, std::string_view name, std::string_view text,
               std::span<const Oid> parameter_types, ResultSink& sink) override;
  Status Bind(const runtime::Context&, std::string_view portal, std::string_view statement,
              const BindParameters& parameters, FormatCodes result_formats, ResultSink& sink) override;
  StatusOr<StatementDescription> DescribeStatement(const runtime::Context&, std::string_view name) override;
  StatusOr<StatementDescription> DescribePortal(const runtime::Context&, std::string_view, FormatCodes&) override;
  StatusOr<Progress> Execute(const runtime::Context&, std::string_view portal, uint64_t row_limit, AfterExecute after,
                             ResultSink& sink) override;
  StatusOr<bool> ReadByKeys(const runtime::Context&, std::string_view statement, const BindParameters& parameters,
                            size_t count, std::vector<bool>& found, ResultSink& sink) override;
  Status CloseStatement(std::string_view name) override;
  Status ClosePortal(std::string_view name) override;
  Status Sync(const runtime::Context&) override;
  Status CopyData(const runtime::Context&, std::string_view bytes) override;
  StatusOr<Progress> CopyDone(const runtime::Context&, ResultSink& sink) override;
  Status CopyFail(const runtime::Context&, std::string_view reason) override;
  StatusOr<std::shared_ptr<ReplicationSender>> NewReplicationSender() override;
  Status RunInBlock(const std::function<Status(kv::Txn&)>& body) override;
  void ExpectRetries() override { state_.client_retries = true; }
  void FailTransaction(const runtime::Context&) override { Fail(); }
  TransactionStatus transaction_status() const override { return transaction_.status(); }
  std::vector<std::pair<std::string, std::string>> TakeReportedParameters() override;
  void OnAnswered() override;
  std::vector<Notification> TakeNotifications() override;
  void SetWaker(std::function<void()> wake) override { state_.slot->SetWaker(std::move(wake)); }
  Status end_reason() const override { return state_.slot->end_reason(); }
  Duration IdleTimeout(Duration silent_for) const override;
  Status IdleTimeoutError() const override;
  static Status TransactionTimeoutError();
  runtime::Keepalive keepalive() const override { return state_.settings.hot().keepalive; }
  Status HoldOutput(uint64_t bytes) override { return state_.memory.Resize(output_bytes_, bytes); }
  Encoding client_encoding() const override { return state_.settings.hot().client_encoding; }
  int32_t backend_pid() const override { return state_.slot->pid(); }
  int32_t cancel_secret() const override { return state_.slot->secret(); }
  // See front_end.h.
  Status UseForCommands(const bool& is_removing);
  runtime::Context OutputContext() const {
    return state_.slot->lifetime().WithDeadline(state_.client != nullptr ? transaction_deadline_
                                                                         : transaction_.deadline);
  }
  Duration statement_timeout() const { return state_.settings.hot().statement_timeout; }

 private:
  class Scope;  // of one request: cancellation, timeouts, the clock of now()

  void StartTimeouts();
  StatusOr<Progress> RunQueue(ResultSink& sink);
  Status CheckBind(const CompiledStatement& compiled, std::string_view name, size_t value_count) const;
  Status FillPortal(Portal& target, std::string_view name, Prepared& prepared, const BindParameters& parameters,
                    FormatCodes result_formats);
  StatusOr<bool> ReadRows(Prepared& prepared, const BindParameters& parameters, size_t count, std::vector<bool>& found,
                          ResultSink& sink);
  MonoTime BeginKeyReads(const CompiledStatementPtr& compiled);
  void EndKeyReads(MonoTime begun, const std::vector<bool>& found);
  void NoteStatement(std::string_view text);
  void NoteQueued(const ParsedStatement& next);
  void WarnOfLongIdentifiers(std::string_view text, ResultSink& sink) const;
  // Applies the session's string syntax. `text` may then refer to `storage`.
  Status StandardizeStrings(std::string_view& text, std::string& storage, ResultSink& sink) const;
  // Returns `progress`, and records the duration if the statement is complete.
  StatusOr<Progress> Timed(StatementKind kind, StatusOr<Progress> progress);
  Status TranslateError(Status status);
  void Fail();
  Status FailCopy(Scope& scope, const Status& status);

  // Each component refers only to those declared before it.
  SessionState state_;
  CurrentTransaction transaction_{state_};
  SessionRoles roles_{state_, transaction_};
  SessionNames names_{state_, transaction_, roles_};
  SessionCatalog catalog_{state_, transaction_, roles_, names_};
  SessionInfoSource info_{state_, transaction_, roles_, names_, catalog_};
  PrivilegeChecker privileges_{state_, transaction_, roles_, catalog_};
  SessionSequences sequences_{state_, transaction_, roles_, catalog_, info_};
  SessionLocks locks_{state_, transaction_, names_};
  SessionNotifications notifications_{state_, transaction_, names_};
  PortalSet portal_set_{state_, transaction_, catalog_};
  CurrentRow current_row_{portal_set_};
  SessionAudit audit_{state_, info_, portal_set_};
  StatementLog statement_log_{state_, info_, portal_set_};
  StatementCompiler compiler_{state_, transaction_, roles_, names_, catalog_, privileges_, portal_set_};
  RepeatedKeyRead repeated_read_{state_, compiler_};
  LiteralPlans literal_plans_{state_, transaction_, audit_, compiler_};
  StatementRunner runner_{state_,         transaction_, roles_,    catalog_, privileges_,
                          notifications_, portal_set_,  compiler_, audit_};
  CursorRunner cursors_{state_, transaction_, portal_set_, compiler_, runner_};
  TransactionController controller_{state_, transaction_,   roles_,      names_,  sequences_,
                                    locks_, notifications_, portal_set_, runner_, cursors_};
  TransactionReplay replay_{state_, transaction_, sequences_, portal_set_, controller_};
  TwoPhaseCommit two_phase_{state_,         transaction_, roles_,  catalog_,   locks_,
                            notifications_, portal_set_,  runner_, controller_};
  TableAnalyzer analyzer_{state_, transaction_, roles_, catalog_, compiler_, runner_};
  ExtensionCommands extensions_{state_, transaction_, roles_, names_, catalog_, info_, controller_};
  TriggerCommands triggers_{state_, roles_, catalog_};
  AbsentObjects absent_objects_{state_};
  SettingCommands setting_commands_{state_, transaction_, roles_, info_, controller_};
  UtilityRunner utility_{state_,      transaction_, roles_,          names_,           catalog_,
                         sequences_,  locks_,       notifications_,  portal_set_,      compiler_,
                         runner_,     cursors_,     controller_,     two_phase_,       analyzer_,
                         extensions_, triggers_,    absent_objects_, setting_commands_};
  SchemaChangeRunner schema_changes_{state_,      transaction_, roles_,  names_,      catalog_, info_,
                                     portal_set_, compiler_,    runner_, controller_, audit_};
  CopyRunner copy_{state_, transaction_, privileges_, compiler_, runner_, controller_};
  StatementDispatcher dispatcher_{state_,      transaction_, catalog_,        sequences_, locks_,
                                  portal_set_, current_row_, compiler_,       runner_,    cursors_,
                                  controller_, utility_,     schema_changes_, copy_};
  SessionFunctions functions_{state_, transaction_,   info_,  sequences_,
                              locks_, notifications_, audit_, setting_commands_};

  const std::unique_ptr<RoutineHost> routines_ =
      NewRoutineRunner({state_, transaction_, roles_, names_, catalog_, privileges_, portal_set_, current_row_,
                        compiler_, runner_, cursors_, controller_, dispatcher_, audit_});
  uint64_t output_bytes_ = 0;  // charged to the session's memory account
  bool shows_standby_ = false;  // in_hot_standby
  MonoTime statement_begun_;
  const runtime::Context* request_context_ = nullptr;  // without timeouts
  MonoTime transaction_deadline_ = MonoTime::Infinite();  // transaction_timeout, for the current request
  // The statements of a Query message.
  std::vector<std::shared_ptr<const ParsedStatement>> queue_;
  size_t queue_next_ = 0;
  CompiledStatementPtr queue_compiled_;  // the only statement, from the plan cache
  std::vector<Datum> queue_literals_;    // its parameters, if the plan is shared by texts with other literals
};

}  // namespace orrery::sql
