// A database is fenced while another one accepts its writes (docs/design/operations.md). Pure.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

#include "orrery/sql/catalog/access.h"

namespace orrery::sql {

inline bool IsFenced(const DatabaseDescriptor& database) {
  const auto has = [&](std::string_view setting) { return std::ranges::count(database.settings, setting) > 0; };
  return has("dbctl.fenced=on") && has("default_transaction_read_only=on");
}

// Whether dbctl has subscribed the database in this way to the one that accepts its writes.
inline bool IsOfMigration(const SubscriptionDescriptor& subscription, const DatabaseDescriptor& database) {
  constexpr size_t kNameBytesMax = 53;  // as in dbctl
  return subscription.database == database.id &&
         std::ranges::any_of(database.settings, [&](const std::string& setting) {
           return setting.starts_with("dbctl.source_" + subscription.name.substr(0, kNameBytesMax) + "=") ||
                  setting == "dbctl.standby=" + subscription.name;
         });
}

}  // namespace orrery::sql
