// RuleMap finds the placement rule of a key: a user's, that of the system ranges, or the default. Immutable.
#pragma once

#include <memory>
#include <optional>

#include "orrery/kv/api/placement_rule.h"

namespace orrery::kv {

class RuleMap {
 public:
  RuleMap() = default;
  // `system_voters` applies to range 1 and the system tables.
  RuleMap(std::shared_ptr<const SpanRules> rules, size_t system_voters);

  const PlacementRule& Find(std::string_view key) const;
  // The first key after `start` and before `end` at which another rule begins.
  std::optional<std::string> FindBorder(std::string_view start, std::string_view end) const;

 private:
  const SpanRule* FindEndingAfter(std::string_view key) const;

  std::shared_ptr<const SpanRules> rules_;
  SpanRule system_;  // its span is empty if its rule is the default
  PlacementRule default_;
};

}  // namespace orrery::kv
