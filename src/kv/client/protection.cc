#include "orrery/kv/client/protection.h"

#include <algorithm>

#include "orrery/base/wire.h"
#include "orrery/kv/api/keys.h"

namespace orrery::kv {
namespace {

using runtime::Context;

// Nodes' clocks differ by less, whatever --max-clock-offset says: who finds that a protection has lapsed is never ahead
// of its owner by more. Owners renew theirs long before.
constexpr Duration kClocksDiffer = 30s;

StatusOr<Protections> ParseProtections(const Batch& read) {
  Protections out;
  const auto& value = std::get<GetResponse>(read.responses[0]).value;
  if (value) RETURN_IF_ERROR(wire::Decode(*value, out).Annotate("cluster record protections"));
  return out;
}

Status ChangeProtections(const Context& context, Database& database, const std::function<void(Protections&)>& change) {
  const std::string key = ClusterKey(kProtections);
  return database.RunTxn(context, "protections", [&](Txn& txn) -> Status {
    Batch read;
    read.Get(key, LockStrength::kExclusive);
    RETURN_IF_ERROR(txn.Run(context, read));
    ASSIGN_OR_RETURN(Protections protections, ParseProtections(read));
    change(protections);
    Batch write;
    write.Put(key, wire::Encode(protections));
    return txn.Run(context, write);
  });
}

enum class IfEnded : uint8_t { kBegin, kLeave };

StatusOr<bool> SetProtection(const Context& context, Database& database, Protection wanted, Duration length,
                             IfEnded if_ended) {
  bool has_held = false;
  RETURN_IF_ERROR(ChangeProtections(context, database, [&](Protections& protections) {
    const int64_t now = database.Now().wall_ns;
    has_held = std::ranges::any_of(protections.all, [&](const Protection& former) {
      return former.owner == wanted.owner && former.since <= wanted.since &&
             now < former.until_wall_ns - kClocksDiffer.count();
    });
    if (!has_held && if_ended == IfEnded::kLeave) return;
    std::erase_if(protections.all, [&](const Protection& protection) {
      return protection.owner == wanted.owner || protection.until_wall_ns < now - kClocksDiffer.count();
    });
    wanted.until_wall_ns = now + length.count();
    protections.all.push_back(wanted);
  }));
  return has_held;
}

}  // namespace

StatusOr<bool> Protect(const Context& context, Database& database, std::string_view owner, Timestamp since,
                       Duration length, const std::vector<DescriptorId>& tables) {
  return SetProtection(context, database, {std::string(owner), since, 0, tables}, length, IfEnded::kBegin);
}

StatusOr<bool> RenewProtection(const Context& context, Database& database, std::string_view owner, Timestamp since,
                               Duration length, const std::vector<DescriptorId>& tables) {
  return SetProtection(context, database, {std::string(owner), since, 0, tables}, length, IfEnded::kLeave);
}

Status EndProtection(const Context& context, Database& database, std::string_view owner) {
  return ChangeProtections(context, database, [&](Protections& protections) {
    std::erase_if(protections.all, [&](const Protection& protection) { return protection.owner == owner; });
  });
}

StatusOr<std::vector<Protection>> ListProtections(const Context& context, Database& database) {
  Batch read;
  read.Get(ClusterKey(kProtections));
  RETURN_IF_ERROR(database.Read(context, read));
  ASSIGN_OR_RETURN(Protections protections, ParseProtections(read));
  const int64_t now = database.Now().wall_ns;
  std::erase_if(protections.all, [now](const Protection& protection) { return protection.until_wall_ns <= now; });
  return std::move(protections.all);
}

StatusOr<Timestamp> ProtectedSince(const Context& context, Database& database) {
  ASSIGN_OR_RETURN(const std::vector<Protection> protections, ListProtections(context, database));
  Timestamp earliest = Timestamp::Max();
  for (const Protection& protection : protections) earliest = std::min(earliest, protection.since);
  return earliest;
}

}  // namespace orrery::kv
