#include "server/rule_keeper.h"

#include "orrery/kv/api/residence.h"
#include "orrery/sql/catalog/placement_options.h"

namespace orrery::server {
namespace {

constexpr Duration kRuleInterval = 1s;
constexpr Duration kRuleReadTimeout = 30s;

std::vector<kv::Span> GlobalSpansOf(const kv::SpanRules& rules) {
  std::vector<kv::Span> spans;
  for (const kv::SpanRule& one : rules) {
    if (one.rule.is_global) spans.push_back(one.span);
  }
  return spans;
}

StatusOr<bool> HasResidences(const runtime::Context& context, kv::Database& database) {
  kv::Batch read;
  read.Get(kv::ClusterKey(kv::kResidencesRecord));
  RETURN_IF_ERROR(database.Read(context, read));
  return std::get<kv::GetResponse>(read.responses[0]).value.has_value();
}

}  // namespace

void RuleKeeper::OnSchemaChange(bool has_placement) {
  if (!has_placement && !has_rules_) return;
  changed_ns_ = database_.Now().wall_ns;
}

// A schema change that stays open must not hide the committed rules.
StatusOr<std::shared_ptr<const kv::SpanRules>> RuleKeeper::Load(const runtime::Context& context) {
  auto rules = sql::ListPlacementRules(context, database_, kv::WaitPolicy::kBlock);
  if (!rules.ok()) is_outdated_ = true;
  if (kv::GetError<kv::LockConflictError>(rules.status()))
    rules = sql::ListPlacementRules(context, database_, kv::WaitPolicy::kReadCommitted);
  RETURN_IF_ERROR(rules.status());
  return std::make_shared<const kv::SpanRules>(std::move(*rules));
}

StatusOr<kv::RuleMap> RuleKeeper::Read(const runtime::Context& context) {
  ASSIGN_OR_RETURN(auto rules, Load(context));
  return kv::RuleMap(std::move(rules), kv::SystemVoters(placement_.Nodes()));
}

void RuleKeeper::Run(const runtime::Context& context) {
  using Signs = std::vector<std::tuple<bool, int64_t, Timestamp>>;
  Signs seen;
  bool has_residences = false;
  std::shared_ptr<const kv::SpanRules> rules;
  while (context.runtime().scheduler().SleepFor(context, kRuleInterval).ok()) {
    Signs signs;
    for (const kv::NodeState& node : membership_.Nodes())
      signs.emplace_back(node.live, node.descriptor.started_at_ns, node.load.rules_changed);
    if (!version_.IsActive(kv::Feature::kZones)) continue;
    // A single node can place nothing, but must know whether it may store strict tables.
    const bool is_alone = signs.size() == 1;
    if (is_alone && !has_residences && signs != seen) {
      const StatusOr<bool> found = HasResidences(context.WithTimeout(kRuleReadTimeout), database_);
      has_residences = found.ok() && *found;
      if (found.ok() && !*found) seen = signs;
    }
    if (is_alone && !has_residences) continue;
    if (is_outdated_.exchange(false) || signs != seen) {
      seen = std::move(signs);
      if (const auto loaded = Load(context.WithTimeout(kRuleReadTimeout)); loaded.ok()) {
        // OnSchemaChange may have ignored a change while the first rule was on its way here.
        if (!has_rules_.exchange(!(*loaded)->empty()) && has_rules_) OnSchemaChange(true);
        rules = *loaded;
      }
    }
    if (rules) placement_.SetRules(rules);
    if (rules && !is_alone && version_.IsActive(kv::Feature::kStandingLeases)) global_spans_.Set(GlobalSpansOf(*rules));
  }
}

}  // namespace orrery::server
