// DefinitionForms: stores definitions in the form that the cluster's version allows: by names while older
// nodes may read them, by ids from then on (docs/design/definitions.md). Lives within a statement.
#pragma once

#include <optional>
#include <string>

#include "orrery/sql/catalog/stored_definitions.h"
#include "sql/catalog/ddl/ddl_context.h"

namespace orrery::sql {

struct UpgradeDefinitionsCommand;
struct UpgradedRelation;

class DefinitionForms {
 public:
  explicit DefinitionForms(const DdlContext& ddl) : ddl_(ddl) {}

  Status Run(const UpgradeDefinitionsCommand& command);
  // Before cluster version 11, puts names in the place of ids. `changed`: a relation as it is about to be stored.
  Status Fit(TableDescriptor& relation, const TableDescriptor& changed) const;
  void Fit(TypeDescriptor& domain) const;
  // Before names of the relation change or columns come and go: converts the queries that still refer to it by names,
  // those of other relations and its own, in `after`.
  Status KeepMeanings(const Table& before, TableDescriptor& after) const;
  // Reads descriptors without locks or leases; `relation` is taken as it is.
  RelationLookup LookupWith(const TableDescriptor& relation) const;

 private:
  Status Upgrade(const UpgradeDefinitionsCommand& command, UpgradedRelation upgraded) const;
  StatusOr<std::optional<std::string>> Read(DescriptorId id) const;

  const DdlContext ddl_;
};

}  // namespace orrery::sql
