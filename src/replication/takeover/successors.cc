#include "orrery/replication/successors.h"

#include "orrery/kv/client/protection.h"
#include "orrery/replication/abandoned_cutovers.h"
#include "orrery/replication/slots.h"
#include "orrery/services/cluster_records.h"
#include "orrery/sql/catalog/fenced_database.h"
#include "replication/standby/standby_source.h"

namespace orrery::replication {

StatusOr<std::vector<Successor>> ListSuccessors(const runtime::Context& context, kv::Database& database,
                                                sql::Catalog& catalog) {
  std::vector<Successor> successors;
  ASSIGN_OR_RETURN(const sql::AccessPtr access, catalog.FindAccessIn(context, sql::kDatabaseId));
  ASSIGN_OR_RETURN(const auto own, services::ReadClusterRecord<StandbyRecord>(context, database, kStandbyRecord));
  if (access->cluster().is_standby && own.role != StandbyRole::kFrozen) return successors;
  ASSIGN_OR_RETURN(const auto promotion,
                   services::ReadClusterRecord<PromotionRecord>(context, database, kPromotionRecord));
  ASSIGN_OR_RETURN(const auto protections, kv::ListProtections(context, database));
  for (const kv::Protection& one : protections) {
    if (one.owner.starts_with(StandbyProtection("")) && one.owner != StandbyProtection(promotion.former))
      successors.push_back({one.owner, "", "standby", one.since.wall_ns});
  }
  ASSIGN_OR_RETURN(const auto slots, services::ListClusterRecords<Slot>(context, database, kSlotRecords));
  for (const Slot& slot : slots) {
    const sql::DatabaseDescriptor* const source = access->FindDatabase(slot.database);
    if (source == nullptr || (sql::IsFenced(*source) && !FindCutoverPause(*source))) continue;
    for (const std::string& setting : source->settings) {
      if (!setting.starts_with("dbctl.follower_") || !setting.ends_with(" " + slot.name)) continue;
      const size_t value = setting.find('=') + 1;
      successors.push_back(
          {slot.name, source->name, setting.substr(value, setting.rfind(' ') - value), slot.held_until_ns});
    }
  }
  return successors;
}

}  // namespace orrery::replication
