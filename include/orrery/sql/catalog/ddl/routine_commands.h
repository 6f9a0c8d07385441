// A statement about routines or triggers, as the binder hands it to the catalog. Plain data.
#pragma once

#include <string>
#include <vector>

#include "orrery/sql/catalog/routines.h"
#include "orrery/sql/catalog/rule_descriptor.h"
#include "orrery/sql/catalog/trigger_descriptor.h"
#include "orrery/sql/parser/parsed_routines.h"

namespace orrery::sql {

struct RoutineCommand {
  RoutineStatementPtr statement;
  RoutineDescriptor made = {};            // CREATE: all but id, schema, owner and options
  ParsedRoutineOptions options = {};      // with the values of FROM CURRENT
  TriggerDescriptor trigger = {};         // CREATE TRIGGER: all but the OID
  std::vector<Oid> targets = {};          // ALTER and DROP, except of triggers
  std::vector<std::string> missing = {};  // messages about what DROP … IF EXISTS has not found
  RuleDescriptor rule = {};               // CREATE RULE: all but the OID
  Oid extension_function = 0;             // ALTER FUNCTION: changes its volatility, in place of `targets`
};

}  // namespace orrery::sql
