// TriggerDescriptor: a trigger as its table stores it (docs/formats/catalog.md). Plain data.
#pragma once

#include <string>
#include <vector>

#include "orrery/sql/parser/routine_kinds.h"

namespace orrery::sql {

struct TriggerDescriptor {
  uint32_t oid = 0;
  std::string name;
  uint32_t function = 0;
  TriggerTiming timing = TriggerTiming::kAfter;
  uint32_t events = 0;  // TriggerEvent bits
  bool for_each_row = false;
  std::vector<uint32_t> columns;  // UPDATE OF, by id
  std::string when_sql;           // columns are old."#3" and new."#3"; empty: no condition
  std::vector<std::string> arguments;
  std::string old_table;  // REFERENCING
  std::string new_table;
  bool is_constraint = false;
  bool deferrable = false;
  bool initially_deferred = false;
  TriggerFiring firing = TriggerFiring::kOrigin;
  std::string comment;
  uint32_t copy_of = 0;  // a trigger of the partitioned table

  bool IsFor(TriggerEvent event) const { return (events & uint32_t(event)) != 0; }
  template <class V>
  void Visit(V& v) {
    v(1, oid);
    v(2, name);
    v(3, function);
    v(4, timing);
    v(5, events);
    v(6, for_each_row);
    v(7, columns);
    v(8, when_sql);
    v(9, arguments);
    v(10, old_table);
    v(11, new_table);
    v(12, is_constraint);
    v(13, deferrable);
    v(14, initially_deferred);
    v(15, firing);
    v(16, comment);
    v(17, copy_of);
  }
};

}  // namespace orrery::sql
