// ChangedView: the way from a view that INSERT, UPDATE or DELETE names to the table whose rows it changes.
#pragma once

#include <cstdint>
#include <vector>

#include "sql/binder/scopes.h"

namespace orrery::sql {

struct ChangedView {
  struct Level {
    TablePtr view;
    ParsedSelectPtr query;
    TablePtr base;               // the view or table that the query reads
    RoleId owner = 0;            // whose privileges and policies apply to the query; 0: the current user's
    uint32_t base_mention = 0;   // in Requirements
    std::vector<int> in_base;    // for each column of the view, its ordinal in `base`; −1: computed
    std::vector<uint32_t> read;  // ids of the columns of `base` that the query names
  };
  std::vector<Level> levels;  // the view that was named, then those between it and the table
  uint32_t mention = 0;       // of the first, in Requirements

  const TablePtr& view() const { return levels[0].view; }
};

// A row of the table as the view shows it.
struct ViewedRow {
  Scope scope;
  std::vector<ExprPtr> conditions;  // by level; null: that view has none
};

}  // namespace orrery::sql
