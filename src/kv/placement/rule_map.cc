#include "orrery/kv/placement/rule_map.h"

#include <algorithm>

namespace orrery::kv {

RuleMap::RuleMap(std::shared_ptr<const SpanRules> rules, size_t system_voters) : rules_(std::move(rules)) {
  if (system_voters != default_.voters) system_ = {{std::string(kMinKey), UserDataStart()}, {.voters = system_voters}};
}

const SpanRule* RuleMap::FindEndingAfter(std::string_view key) const {
  if (key < system_.span.end) return &system_;
  if (!rules_) return nullptr;
  const auto found = std::ranges::partition_point(*rules_, [&](const SpanRule& rule) { return rule.span.end <= key; });
  return found == rules_->end() ? nullptr : &*found;
}

const PlacementRule& RuleMap::Find(std::string_view key) const {
  const SpanRule* const next = FindEndingAfter(key);
  return next && next->span.start <= key ? next->rule : default_;
}

std::optional<std::string> RuleMap::FindBorder(std::string_view start, std::string_view end) const {
  const SpanRule* const next = FindEndingAfter(start);
  if (next == nullptr) return std::nullopt;
  const std::string& border = next->span.start > start ? next->span.start : next->span.end;
  return border < end ? std::optional(border) : std::nullopt;
}

}  // namespace orrery::kv
