// A rule on INSERT, UPDATE or DELETE as its relation stores it (docs/formats/catalog.md). Plain data.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "orrery/sql/parser/routine_kinds.h"

namespace orrery::sql {

inline constexpr uint32_t kPgRewriteClass = 2618;

struct RuleCommand {
  std::string sql;  // a stored statement; empty for NOTIFY
  std::string channel;
  std::string payload;
  bool reads_rows = false;  // it refers to OLD or NEW
  bool has_returning = false;
  std::vector<uint32_t> returned_columns = {};  // the IDs of the columns that RETURNING computes; may be unknown
  template <class V>
  void Visit(V& v) {
    v(1, sql);
    v(2, channel);
    v(3, payload);
    v(4, reads_rows);
    v(5, has_returning);
    v(6, returned_columns);
  }
};

struct RuleDescriptor {
  uint32_t oid = 0;
  std::string name;
  TriggerEvent event{};
  bool is_instead = false;
  std::string condition_sql;  // the stored statement SELECT WHERE condition; empty: none
  std::vector<RuleCommand> commands;
  TriggerFiring firing = TriggerFiring::kOrigin;
  std::string comment;

  bool replaces_statement() const { return is_instead && condition_sql.empty(); }
  std::string event_name() const {
    return event == TriggerEvent::kInsert ? "INSERT" : event == TriggerEvent::kUpdate ? "UPDATE" : "DELETE";
  }
  template <class V>
  void Visit(V& v) {
    v(1, oid);
    v(2, name);
    v(3, event);
    v(4, is_instead);
    v(5, condition_sql);
    v(6, commands);
    v(7, firing);
    v(8, comment);
  }
};

}  // namespace orrery::sql
