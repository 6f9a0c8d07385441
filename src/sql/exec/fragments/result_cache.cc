#include "sql/exec/fragments/result_cache.h"

#include <algorithm>
#include <string>
#include <utility>

#include "sql/exec/fragments/fragment_stream.h"

namespace orrery::sql::columnar {
namespace {

constexpr uint64_t kResultBytesMax = uint64_t{1} << 20;

// PhysicalPlan::is_immutable covers expressions, but not the functions that nodes call themselves.
bool HasImmutableCalls(const PhysicalNode& node) {
  const auto are_immutable = [](const auto& calls) {
    return std::ranges::all_of(
        calls, [](const auto& call) { return !call.function || call.function->volatility == Volatility::kImmutable; });
  };
  const bool aggregates = node.kind == PhysicalKind::kHashAggregate || node.kind == PhysicalKind::kStreamAggregate;
  return (!aggregates || are_immutable(node.As<PhysicalAggregate>().aggregates)) &&
         (node.kind != PhysicalKind::kWindow || are_immutable(node.As<PhysicalWindow>().calls)) &&
         node.kind != PhysicalKind::kProjectSet && node.kind != PhysicalKind::kVirtualScan &&
         std::ranges::all_of(node.inputs, [](const PhysicalNodePtr& input) { return HasImmutableCalls(*input); });
}

bool HasRepeatableResult(const PhysicalPlan& plan) {
  return plan.read_only && plan.cacheable && plan.is_immutable && HasImmutableCalls(*plan.root) &&
         std::ranges::all_of(plan.subplans, [](const PhysicalSubplan& one) { return HasImmutableCalls(*one.root); });
}

class RecordingSink final : public RowSink {
 public:
  RecordingSink(RowSink& client, std::vector<Datum>& cells) : client_(client), cells_(cells) {}
  Status Row(std::span<const Datum> values) override {
    for (size_t i = 0; i < values.size() && bytes_ <= kResultBytesMax; ++i)
      bytes_ += sizeof(Datum) + cells_.emplace_back(values[i].Owned()).heap_bytes();
    return client_.Row(values);
  }
  Status CopyOut(std::string_view bytes) override { return client_.CopyOut(bytes); }
  uint64_t bytes() const { return bytes_; }

 private:
  RowSink& client_;
  std::vector<Datum>& cells_;
  uint64_t bytes_ = 0;
};

StatusOr<uint64_t> RunToEnd(const runtime::Context& context, const ExecutablePlanPtr& plan, ExecEnv& env,
                            RowSink& sink) {
  Execution execution(plan, env);
  RETURN_IF_ERROR(execution.Run(context, 0, sink));
  return execution.row_count();
}

}  // namespace

ResultCache::ResultCache(uint64_t bytes_max, observability::Registry& metrics)
    : hits_(metrics.GetCounter("orrery_result_cache_hits_total", "Queries answered from the result cache.")),
      misses_(metrics.GetCounter("orrery_result_cache_misses_total", "Queries that found no current result there.")),
      results_(bytes_max) {}

std::shared_ptr<const ResultCache::Result> ResultCache::Find(const std::string& key, const ExecutablePlanPtr& plan) {
  const runtime::MutexLock lock(mutex_);
  const auto at = results_.entries().find(key);
  return at != results_.entries().end() && at->second.value->plan.lock() == plan ? results_.Use(at) : nullptr;
}

StatusOr<uint64_t> ResultCache::Run(const runtime::Context& context, const ExecutablePlanPtr& plan, ExecEnv& env,
                                    RowSink& sink) {
  ExecState state(env, PlanOf(*plan), nullptr);
  state.context = &context;
  if (!CanRunFragments(state) || !HasRepeatableResult(state.plan)) return RunToEnd(context, plan, env, sink);
  const std::string plan_key = std::to_string(reinterpret_cast<uintptr_t>(plan.get()));
  if (Find(plan_key, plan)) return RunToEnd(context, plan, env, sink);
  std::string key = plan_key + ' ';
  key += std::string(env.eval.format.time_zone->name()) + '\0';  // joins and window frames also compare by it
  // Casts to text count as immutable for some types whose output depends on settings.
  const FormatContext& format = env.eval.format;
  key += {char(format.date_order),         char(format.date_style),   char(format.interval_style),
          char(format.extra_float_digits), char(format.bytea_output), char(format.dialect)};
  EncodeDatums(env.parameters, key);
  const std::shared_ptr<const Result> known = Find(key, plan);
  const auto result = std::make_shared<Result>(Result{.plan = plan});
  // A cheap query over large tables is faster than their stamp.
  ASSIGN_OR_RETURN(result->stamp, StampTables(state, 100'000 + 1000 * state.plan.root->estimate.total_cost));
  if (known &&
      (known->stamp == result->stamp || env.workspace->engine->options().planted == kv::PlantedBug::kStaleResults)) {
    hits_.Add();
    const size_t width = state.plan.root->output.size();
    for (size_t i = 0; i < known->rows; ++i)
      RETURN_IF_ERROR(sink.Row(std::span(known->cells).subspan(i * width, width)));
    return known->rows;
  }
  misses_.Add();
  RecordingSink recorder(sink, result->cells);
  ASSIGN_OR_RETURN(result->rows, RunToEnd(context, plan, env, result->stamp ? recorder : sink));
  result->cells.shrink_to_fit();
  const runtime::MutexLock lock(mutex_);
  if (recorder.bytes() <= kResultBytesMax) results_.Put(result->stamp ? key : plan_key, result, recorder.bytes());
  return result->rows;
}

}  // namespace orrery::sql::columnar
