// ColdTables starts moves on request and by rule, and deletes objects that are no longer needed. Thread-safe.
#pragma once

#include "orrery/cold/cold_objects.h"
#include "orrery/cold/cold_records.h"
#include "orrery/services/data_sources.h"

namespace orrery::cold {

class ColdTables {
 public:
  // Before the registry starts. Stop the registry before destroying this.
  ColdTables(const services::DataSources& sources, ColdObjects& objects);

  // The functions of schema `orrery` (sql/types/administrative_functions.h) whose commands begin with "cold.".
  StatusOr<std::string> Administer(const runtime::Context& context, std::string_view command,
                                   std::string_view arguments);
  // One node should call these regularly.
  Status ApplyRules(const runtime::Context& context);
  Status DeleteUnusedObjects(const runtime::Context& context);
  // Checks the objects of the tables that are due. Returns how many tables are unreadable. Calls must not overlap.
  StatusOr<size_t> CheckObjects(const runtime::Context& context);

 private:
  StatusOr<sql::TablePtr> Find(const runtime::Context& context, DescriptorId table) const;
  // Fails if the table or one of its partitions is cold under another URL.
  Status CheckNotElsewhere(const runtime::Context& context, const ColdRule& wanted) const;
  // Adds the table, or its partitions, unless they are at the destination already.
  Status AddLeaves(const runtime::Context& context, DescriptorId table, MoveSpec& spec) const;
  StatusOr<std::string> StartMove(const runtime::Context& context, const sql::Table& table, const MoveSpec& spec);
  Status ApplyRule(const runtime::Context& context, const ColdRule& rule);

  const services::DataSources sources_;
  ColdObjects& objects_;
  struct Checked {
    MonoTime next{};
    bool has_failed = false;
  };
  std::map<DescriptorId, Checked> checked_;  // by storage ID
};

void AddColdViews(kv::Database& database, std::vector<sql::TablePtr>& views);

}  // namespace orrery::cold
