#include "orrery/sql/catalog/kept_storage.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "orrery/base/ignore_error.h"
#include "orrery/base/ordered_encoding.h"
#include "orrery/base/wire.h"
#include "orrery/kv/client/protection.h"
#include "orrery/runtime/runtime.h"
#include "orrery/sql/catalog/history.h"
#include "orrery/sql/catalog/regional_tables.h"

namespace orrery::sql {
namespace {

using runtime::Context;

constexpr Duration kReadFor = std::chrono::hours(12);  // the longest query; also after its node was lost
constexpr Duration kEndTimeout = std::chrono::seconds(5);
// The record is written just after the commit of the schema change.
constexpr int kLooksMax = 20;
constexpr Duration kLookAgain = std::chrono::milliseconds(50);

std::string KeptKey(std::string_view start) { return kv::ClusterKey(kKeptStorages) + std::string(start); }

StatusOr<std::optional<KeptStorage>> ReadKept(const Context& context, kv::Database& database, const std::string& key) {
  kv::Batch read;
  read.Get(key);
  RETURN_IF_ERROR(database.Read(context, read));
  const auto& value = std::get<kv::GetResponse>(read.responses[0]).value;
  if (!value) return std::optional<KeptStorage>();
  KeptStorage kept;
  RETURN_IF_ERROR(wire::Decode(*value, kept).Annotate("record of a storage that was given up"));
  return std::optional<KeptStorage>(std::move(kept));
}

Status WriteKept(const Context& context, kv::Database& database, const KeptStorage& kept) {
  return database.RunTxn(context, "keep storage", [&](kv::Txn& txn) {
    kv::Batch write;
    write.Put(KeptKey(kept.span.start), wire::Encode(kept));
    return txn.Run(context, write);
  });
}

// Who begins to read it protects it first, and then looks whether it is going. So either he sees that it is, or his
// protection is seen here.
Status Erase(const Context& context, kv::Database& database, KeptStorage kept) {
  kept.is_going = true;
  RETURN_IF_ERROR(WriteKept(context, database, kept));
  ASSIGN_OR_RETURN(const Timestamp needed, kv::ProtectedSince(context, database));
  if (needed < kept.since) return OkStatus();  // later
  RETURN_IF_ERROR(database.ClearSpan(context, kept.span));
  return database.RunTxn(context, "cleared", [&](kv::Txn& txn) {
    kv::Batch write;
    write.Delete(KeptKey(kept.span.start));
    return txn.Run(context, write);
  });
}

}  // namespace

std::vector<DescriptorId> StoragesInUse(const TableDescriptor& table) {
  std::vector<DescriptorId> storages;
  if (table.state == DescriptorState::kDropped) return storages;
  TableDescriptor target;
  if (table.change && !table.change->target.empty() && wire::Decode(table.change->target, target).ok())
    storages = StoragesOfCopy(target);
  storages.push_back(table.storage);
  return storages;
}

bool UsesStorage(const TableDescriptor& table, DescriptorId storage) {
  return std::ranges::count(StoragesInUse(table), storage) > 0;
}

Status KeepStorage(const Context& context, kv::Database& database, DescriptorId storage, Duration history) {
  const Timestamp now = database.Now();
  return WriteKept(context, database,
                   {.span = {kv::TablePrefix(storage), kv::TablePrefix(storage.Next())},
                    .since = now,
                    .until_wall_ns = now.wall_ns + history.count()});
}

StatusOr<std::vector<KeptStorage>> ListKeptStorages(const Context& context, kv::Database& database) {
  const std::string first = kv::ClusterKey(kKeptStorages);
  std::vector<KeptStorage> out;
  std::optional<kv::Span> rest = kv::Span{first, ordered::PrefixEnd(first)};
  while (rest) {
    kv::Batch read;
    read.Scan(*rest);
    read.max_bytes = 1 << 20;
    RETURN_IF_ERROR(database.Read(context, read));
    const auto& page = std::get<kv::ScanResponse>(read.responses[0]);
    for (auto record = page.rows.Begin(); record.Next();) {
      out.emplace_back();
      RETURN_IF_ERROR(wire::Decode(record.value(), out.back()).Annotate("record of a storage that was given up"));
    }
    rest = page.resume;
  }
  return out;
}

Status ClearKeptStorages(const Context& context, kv::Database& database, Room room) {
  ASSIGN_OR_RETURN(std::vector<KeptStorage> all, ListKeptStorages(context, database));
  const int64_t now = database.Now().wall_ns;
  std::erase_if(all, [&](const KeptStorage& kept) { return room == Room::kEnough && now < kept.until_wall_ns; });
  if (all.empty()) return OkStatus();
  ASSIGN_OR_RETURN(const Timestamp needed, kv::ProtectedSince(context, database));
  for (KeptStorage& kept : all)
    if (kept.since <= needed) RETURN_IF_ERROR(Erase(context, database, std::move(kept)));
  return OkStatus();
}

StatusOr<std::unique_ptr<KeptStorageReader>> KeptStorageReader::Begin(const Context& context, kv::Database& database,
                                                                      DescriptorId storage, Timestamp at) {
  const std::string owner = "as of " + std::to_string(context.runtime().random().Next());
  RETURN_IF_ERROR(kv::Protect(context, database, owner, at, kReadFor).status());
  std::unique_ptr<KeptStorageReader> reader(new KeptStorageReader(context, database, owner));
  const std::string key = KeptKey(kv::TablePrefix(storage));
  for (int look = 0; look < kLooksMax; ++look) {
    ASSIGN_OR_RETURN(const std::optional<KeptStorage> kept, ReadKept(context, database, key));
    if (kept && !kept->is_going) return reader;
    if (kept) break;
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, kLookAgain));
  }
  return std::unique_ptr<KeptStorageReader>();
}

KeptStorageReader::~KeptStorageReader() {
  // If nobody can be told, it lapses.
  IgnoreError(kv::EndProtection(context_.Detached().WithTimeout(kEndTimeout), database_, owner_),
              "the protection expires");
}

}  // namespace orrery::sql
