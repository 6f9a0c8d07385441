// What the binders of queries and data changes need to know while RuleRewriter uses them. Plain data.
#pragma once

#include <vector>

#include "sql/binder/scopes.h"

namespace orrery::sql {

// The rows for which a rule fires.
struct RuleRows {
  RelationPtr relation;
  Scope scope;  // OLD and NEW
};

// Where a data change stands. Only at the top level may rules turn it into several statements.
enum class ChangePlace : uint8_t { kTop, kInWith, kInCopy };

enum class ChangeUse : uint8_t {
  kRuns,
  kProvidesRows,  // the statement provides RuleRows and will not run
  kCountsRows,    // the same for a rule that uses neither OLD nor NEW
};

struct RuleState {
  // Set for a statement that rules apply to. Its target is then the first relation, on the way through views, that has
  // rules for the event and is not listed here.
  const std::vector<DescriptorId>* applied = nullptr;
  ChangeUse use = ChangeUse::kRuns;
  // Of a rule's command: `rows` are joined with this FROM list, or if that is null, with the VALUES of INSERT.
  const RuleRows* rows = nullptr;
  const std::vector<ParsedFromPtr>* from = nullptr;
};

}  // namespace orrery::sql
