// One firing of a trigger, as plain data.
#pragma once

#include <string_view>
#include <vector>

#include "orrery/sql/catalog/descriptor.h"
#include "orrery/sql/types/datum.h"

namespace orrery::sql {

// The full rows that a statement has changed in one table by one kind of change.
struct TransitionRows {
  TablePtr table;
  std::vector<std::vector<Datum>> before = {}, after = {};
};

struct TriggerCall {
  TablePtr table;
  const TriggerDescriptor* trigger = nullptr;  // in `table`
  TriggerEvent event = TriggerEvent::kInsert;
  std::vector<Datum> before = {}, after = {};  // full rows that own their bytes, or empty
  std::shared_ptr<const TransitionRows> transition = nullptr;
  uint64_t number = UINT64_MAX;  // it precedes the key changes from this ForeignKeyChange::number on
};

struct EventTriggerCall {
  std::string_view event, tag;
  std::vector<std::vector<Datum>> rows =
      {};  // of pg_event_trigger_ddl_commands() or pg_event_trigger_dropped_objects()
};

}  // namespace orrery::sql
