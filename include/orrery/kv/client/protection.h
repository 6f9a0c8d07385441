// Protections: what backups and the archive still have to read of the past. Until one ends or lapses, no version that
// it needs is collected, and storages that were given up since are not erased. One record of the cluster span has all.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/kv/client/database.h"

namespace orrery::kv {

inline constexpr std::string_view kProtections = "protections";  // docs/formats/keys.md
struct Protection {
  std::string owner;
  Timestamp since;            // any moment from then on may be read
  int64_t until_wall_ns = 0;  // then it lapses, if nobody renews it
  // It covers the spans of these tables and their descendants, now and later, and the catalog. Empty: everything. Older
  // releases drop the list, which only protects more.
  std::vector<DescriptorId> tables = {};
  template <class V>
  void Visit(V& v) {
    v(1, owner);
    v(2, since);
    v(3, until_wall_ns);
    v(4, tables);
  }
};
struct Protections {
  std::vector<Protection> all;
  template <class V>
  void Visit(V& v) {
    v(1, all);
  }
};

// Begins the owner's, or renews it for `length` from now on. Whether one of his held all of this time, so that
// everything since then is still there.
StatusOr<bool> Protect(const runtime::Context& context, Database& database, std::string_view owner, Timestamp since,
                       Duration length, const std::vector<DescriptorId>& tables = {});
// Like Protect, but changes nothing if it returns false, so that a later call cannot overlook the interruption.
StatusOr<bool> RenewProtection(const runtime::Context& context, Database& database, std::string_view owner,
                               Timestamp since, Duration length, const std::vector<DescriptorId>& tables = {});
Status EndProtection(const runtime::Context& context, Database& database, std::string_view owner);

// Those that have not lapsed.
StatusOr<std::vector<Protection>> ListProtections(const runtime::Context& context, Database& database);
// The earliest moment that somebody protects; Timestamp::Max(): nobody does. Who protects later than this was read
// reads as of later, too.
StatusOr<Timestamp> ProtectedSince(const runtime::Context& context, Database& database);

}  // namespace orrery::kv
