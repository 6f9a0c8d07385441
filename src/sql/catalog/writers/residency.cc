#include "sql/catalog/writers/residency.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/wire.h"
#include "orrery/kv/api/residence.h"
#include "orrery/sql/catalog/placement_options.h"
#include "orrery/sql/catalog/table_statistics.h"
#include "orrery/sql/types/version_19.h"
#include "sql/catalog/ddl_errors.h"
#include "sql/catalog/partitions/inherited_parts.h"

namespace orrery::sql {
namespace {

// Nothing if the relation is not strict, or stores no rows itself.
std::optional<kv::Residence> ResidenceWantedBy(const TableDescriptor& relation) {
  const OwnResidency own = ResidencyOf(relation.options);
  if (!own.is_strict || relation.is_partitioned()) return std::nullopt;
  return kv::Residence{own.locations};
}

Status CheckResidencyOptions(const TableDescriptor& relation) {
  const OwnResidency own = ResidencyOf(relation.options);
  if (!own.is_strict) return OkStatus();
  if (relation.temporary) return UnsupportedError("strict residency of a temporary table");
  const auto invalid = [&](const std::string& problem) {
    return Status(Code::kInvalidArgument, "22023", "strict table \"" + relation.name + "\" " + problem);
  };
  if (own.has_distant_replicas) return invalid("cannot be global or have non-voters");
  if (!own.locations.empty() || relation.is_partitioned()) return OkStatus();
  return invalid("has no regions").WithHint("Set its parameter \"regions\" or \"lease_region\".");
}

// A residence is never removed, not even by a rollback, so an ordinary role must not be able to use up all of them.
Status CheckMayAddResidence(const DdlContext& ddl, const kv::Residence& wanted) {
  constexpr size_t kOrdinaryResidencesMax = 32;
  if (ddl.scope.role() == kRoleOid) return OkStatus();
  ASSIGN_OR_RETURN(const AccessPtr access, ddl.schemas.FindAccess(ddl.context));
  if (access->IsSuperuser(ddl.scope.role())) return OkStatus();
  kv::Batch read;
  read.Get(kv::ClusterKey(kv::kResidencesRecord));
  RETURN_IF_ERROR(ddl.scope.catalog().db().Read(ddl.context, read));
  kv::Residences known;
  RETURN_IF_ERROR(wire::Decode(std::get<kv::GetResponse>(read.responses[0]).value.value_or(""), known));
  if (known.all.size() < kOrdinaryResidencesMax || std::ranges::count(known.all, wanted) > 0) return OkStatus();
  return Status(Code::kResourceExhausted, "54000",
                "strict tables have had " + std::to_string(known.all.size()) + " different lists of regions")
      .WithHint("A superuser must create the first strict table with another list.");
}

}  // namespace

Status PlaceStorage(const DdlContext& ddl, TableDescriptor& relation) {
  RETURN_IF_ERROR(CheckResidencyOptions(relation));
  kv::ResidenceId residence;
  if (const std::optional<kv::Residence> wanted = ResidenceWantedBy(relation)) {
    if (!ddl.scope.catalog().has_version_26()) return AwaitsUpgrade("strict residency");
    RETURN_IF_ERROR(CheckMayAddResidence(ddl, *wanted));
    ASSIGN_OR_RETURN(residence, ddl.scope.catalog().ProvideResidence(ddl.context, *wanted));
  }
  relation.storage = kv::InResidence(residence, relation.storage);
  return OkStatus();
}

Status RenewStorage(const DdlContext& ddl, TableDescriptor& relation) {
  ASSIGN_OR_RETURN(relation.storage, ddl.scope.NewId(ddl.context));
  return PlaceStorage(ddl, relation);
}

Status CheckResidency(const TableDescriptor& relation) {
  RETURN_IF_ERROR(CheckResidencyOptions(relation));
  if (ResidenceWantedBy(relation).has_value() == bool(kv::ResidenceOf(relation.storage))) return OkStatus();
  return InternalError("R17: the storage of table \"" + relation.name + "\" contradicts its residency");
}

bool ChangesResidence(const TableDescriptor& before, const TableDescriptor& after) {
  return ResidenceWantedBy(before) != ResidenceWantedBy(after);
}

Status FollowResidency(const DdlContext& ddl, const TableDescriptor& before, const TableDescriptor& after) {
  if (before.storage == after.storage && ChangesResidence(before, after)) {
    return UnsupportedError("changing the strict residency of \"" + after.name + "\" without a rewrite")
        .WithHint("Create the relation again with the new parameters.");
  }
  const bool becomes_strict = !ResidencyOf(before.options).is_strict && ResidencyOf(after.options).is_strict;
  if (!becomes_strict || ddl.scope.locking().is_trial) return OkStatus();
  return DropStoredValues(ddl.context, ddl.scope.catalog().db(), after.id);
}

void InheritResidency(const TableDescriptor& parent, TableDescriptor& partition) {
  const auto has = [&](std::string_view name) {
    return std::ranges::any_of(partition.options, [&](const std::string& option) { return option.starts_with(name); });
  };
  if (ResidencyOf(parent.options).is_strict && !has("residency=")) partition.options.emplace_back("residency=strict");
  const OwnResidency own = ResidencyOf(partition.options);
  if (!own.is_strict || !own.locations.empty()) return;
  for (const std::string& option : parent.options) {
    for (const std::string_view name : {"regions=", "lease_region="})
      if (option.starts_with(name) && !has(name)) partition.options.push_back(option);
  }
}

Status CheckResidencyOfPartition(const TableDescriptor& parent, const TableDescriptor& partition) {
  const OwnResidency outer = ResidencyOf(parent.options);
  const OwnResidency inner = ResidencyOf(partition.options);
  const bool is_within =
      outer.locations.empty() || (!inner.locations.empty() && std::ranges::includes(outer.locations, inner.locations));
  if (!outer.is_strict || (inner.is_strict && is_within)) return OkStatus();
  return Status(Code::kInvalidArgument, "42P17",
                "partition \"" + partition.name + "\" must be strict within the regions of \"" + parent.name + "\"")
      .WithHint("Set residency = strict and the regions on each partition first.");
}

Status CheckResidencyOfFamily(const DdlContext& ddl, const TableDescriptor& table) {
  if (table.is_partition) {
    ASSIGN_OR_RETURN(const TablePtr parent, LoadRelative(ddl, table.parents[0]));
    RETURN_IF_ERROR(CheckResidencyOfPartition(parent->descriptor, table));
  }
  if (!table.is_partitioned() || !ResidencyOf(table.options).is_strict) return OkStatus();
  for (const ChildTable& child : table.children) {
    ASSIGN_OR_RETURN(const TablePtr partition, LoadRelative(ddl, child.id));
    RETURN_IF_ERROR(CheckResidencyOfPartition(table, partition->descriptor));
  }
  return OkStatus();
}

}  // namespace orrery::sql
