#include "sql/session/stats/statement_recorder.h"

#include <algorithm>
#include <string>
#include <utility>

#include "orrery/base/task_state.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/parser/fingerprint.h"
#include "orrery/sql/parser/hidden_passwords.h"
#include "orrery/sql/session/plan_outline.h"
#include "orrery/sql/session/statement_statistics.h"
#include "sql/session/session_state.h"

namespace orrery::sql {
namespace {

constexpr size_t kRecordedTextMax = 8 << 10;
constexpr size_t kRecordedTablesMax = 100;

bool UsesStoredTables(const CompiledStatement& compiled) {
  return std::ranges::any_of(compiled.uses, [](const TableUse& use) { return use.table && !use.table->virtual_table; });
}

}  // namespace

StatementRecorder::StatementRecorder(SessionState& state, const SessionStart& start)
    : state_(state), statistics_(start.is_node ? nullptr : state.shared.services.statements) {
  for (const auto& [name, value] : start.parameters)
    is_console_ |= name == "application_name" && value == "orrery console";
}

void StatementRecorder::Begin(const CompiledStatementPtr& compiled, MonoTime start) {
  CurrentTask().statement = compiled->query_id;
  if (statistics_ == nullptr) return;
  // The console's polling would dominate an idle cluster's statistics.
  compiled_ = is_console_ && !UsesStoredTables(*compiled) ? nullptr : compiled;
  start_ = start;
  plan_id_ = rows_ = retries_ = 0;
  measured_.clear();
  state_.slot->activity().SetQueryId(compiled->query_id);
  runtime::Activity& activity = state_.slot->activity().waits();
  if (activity.is_traced()) activity.FinishTrace();
  constexpr int64_t kSampledOneIn = 997;  // a prime, so that the clock's resolution does not matter
  const bool is_sampled = start.ns % kSampledOneIn == 0 && state_.settings.Get("orrery.sample_traces") == "on";
  if (!state_.settings.hot().logging.traces && !is_sampled) return;
  activity.StartTrace();
  activity.AddSpan({0, start.ns, (state_.runtime.clock().MonoNow() - start).count(), "plan", ""});
}

void StatementRecorder::Substitute(const CompiledStatementPtr& prepared) {
  if (compiled_ && state_.routine_depth == 0) compiled_ = prepared;
}

bool StatementRecorder::NotePlan(const CompiledStatement& compiled, const ExecutablePlanPtr& plan) {
  constexpr size_t kPendingScansMax = 256;
  if (statistics_ == nullptr) return false;
  if (scans_.size() > kPendingScansMax) FlushScans();
  const uint64_t id = OutlinePlan(PlanOf(*plan), scans_, PrunablePartitions::kSkip);
  if (&compiled != compiled_.get()) return false;
  plan_id_ = id;
  plan_ = plan == compiled.plan ? nullptr : plan;
  measured_.clear();
  if (PlanOf(*plan).direct) return false;
  return state_.settings.hot().logging.traces || statistics_->WantsMeasurement(compiled.query_id ^ id, start_);
}

void StatementRecorder::NotePartition(const PhysicalNode& input) {
  if (statistics_ != nullptr) OutlinePartition(input, scans_);
}

void StatementRecorder::NoteRetry() {
  state_.shared.metrics.Restarted();
  ++retries_;
  const runtime::ScopedSpan span(state_.context, "retry", [] { return "after a conflict"; });
}

void StatementRecorder::FlushScans() {
  statistics_->CountScans(scans_);
  scans_.clear();
}

void StatementRecorder::End(Duration duration, const Status& status, uint64_t calls) {
  if (!compiled_) return;
  const runtime::Activity& activity = state_.slot->activity().waits();
  const Settings::Hot& settings = state_.settings.hot();
  StatementOutcome outcome{.key = {compiled_->query_id, state_.slot->database().value(), settings.acting_role},
                           .started = state_.eval.statement_time,
                           .duration = duration,
                           .failed = !status.ok(),
                           .calls = calls,
                           .rows = rows_,
                           .retries = retries_,
                           .requests = activity.requests() - requests_before_,
                           .plan = plan_id_,
                           .is_measured = status.ok() && !measured_.empty()};
  requests_before_ += outcome.requests;
  for (size_t i = 0; i < runtime::kWaitEventCount; ++i) {
    outcome.waits[i] = activity.waited(runtime::WaitEvent(i)) - waits_before_[i];
    waits_before_[i] += outcome.waits[i];
  }
  statistics_->Record(outcome, [this] { return Describe(); });
  for (ScanCount& scan : scans_) scan.count *= calls;
  FlushScans();
  const bool is_slow = settings.logging.slow_duration && duration >= *settings.logging.slow_duration;
  if (is_slow || activity.is_traced()) LogRun(outcome, status, is_slow);
  compiled_ = nullptr;
  plan_ = nullptr;
}

StatementDetails StatementRecorder::Describe() const {
  // The text of a statement that PREPARE compiled is only a key of the plan cache.
  const std::string_view text = compiled_->text.starts_with("PREPARE ") ? compiled_->parsed->text() : compiled_->text;
  StatementDetails details;
  details.text = WithoutConstants(text, kRecordedTextMax);
  if (plan_id_ == 0) return details;
  const PhysicalPlan& plan = PlanOf(plan_ ? *plan_ : *compiled_->plan);
  details.steps = StepsOf(plan, measured_);
  for (const TableUse& use : compiled_->uses) {
    if (use.table && details.tables.size() < kRecordedTablesMax) details.tables.push_back(use.table->id().value());
  }
  const bool may_need_index = compiled_->is_plan() && !plan.direct && UsesStoredTables(*compiled_);
  if (!may_need_index || compiled_->text.size() > kRecordedTextMax) return details;
  details.example.text = text;
  details.example.search_path = state_.settings.hot().search_path;
  for (const Type type : compiled_->parameter_types) details.example.parameter_types.push_back(type.oid);
  return details;
}

void StatementRecorder::LogRun(const StatementOutcome& outcome, const Status& status, bool is_slow) {
  // A shared plan's text has parameters in place of the client's constants.
  const bool is_whole_request = !state_.IsAmongOthers() && !state_.query_text.empty();
  std::string text = WithoutPasswords(is_whole_request ? state_.query_text : compiled_->text);
  size_t length = std::min(text.size(), kRecordedTextMax);
  while (length > 0 && (uint8_t(text[length]) & 0xC0) == 0x80) --length;
  StatementRun run{.key = outcome.key,
                   .pid = state_.slot->pid(),
                   .started = state_.WallNow() - outcome.duration / 1us,
                   .duration_ns = outcome.duration.count(),
                   .lock_wait_ns = outcome.waits[size_t(runtime::WaitEvent::kLock)].count(),
                   .rows = outcome.rows,
                   .retries = outcome.retries,
                   .sqlstate = status.ok() ? "" : std::string(ToSqlError(status).sqlstate()),
                   .text = text.substr(0, length),
                   .plan = Describe().steps,
                   .spans = {}};
  if (is_slow) statistics_->Append(StatementStatistics::Log::kSlow, run);
  run.spans = state_.slot->activity().waits().FinishTrace();
  if (run.spans.empty()) return;
  for (runtime::TraceSpan& span : run.spans) span.start_ns -= start_.ns;
  std::ranges::stable_sort(run.spans, {}, &runtime::TraceSpan::start_ns);
  statistics_->Append(StatementStatistics::Log::kTraced, std::move(run));
}

}  // namespace orrery::sql
