#include "orrery/sql/catalog/clearing.h"

#include <utility>

#include "orrery/base/ordered_encoding.h"
#include "orrery/base/wire.h"
#include "orrery/kv/client/protection.h"

namespace orrery::sql {
namespace {

using runtime::Context;

std::string KeyOf(const WaitingClear& clear) { return kv::ClusterKey(kWaitingClears) + clear.span.start; }

}  // namespace

Status ClearWhenUnneeded(const Context& context, kv::Database& database, kv::Span span) {
  const WaitingClear clear{.span = std::move(span), .since = database.Now()};
  ASSIGN_OR_RETURN(const Timestamp needed, kv::ProtectedSince(context, database));
  if (clear.since <= needed) return database.ClearSpan(context, clear.span);
  return database.RunTxn(context, "clear later", [&](kv::Txn& txn) {
    kv::Batch write;
    write.Put(KeyOf(clear), wire::Encode(clear));
    return txn.Run(context, write);
  });
}

Status ClearWhatHasWaited(const Context& context, kv::Database& database) {
  const std::string first = kv::ClusterKey(kWaitingClears);
  kv::Batch read;
  read.Scan({first, ordered::PrefixEnd(first)});
  RETURN_IF_ERROR(database.Read(context, read));
  const auto& records = std::get<kv::ScanResponse>(read.responses[0]).rows;
  if (records.empty()) return OkStatus();
  ASSIGN_OR_RETURN(const Timestamp needed, kv::ProtectedSince(context, database));
  for (auto record = records.Begin(); record.Next();) {
    WaitingClear clear;
    RETURN_IF_ERROR(wire::Decode(record.value(), clear));
    if (clear.since > needed) continue;
    RETURN_IF_ERROR(database.ClearSpan(context, clear.span));
    RETURN_IF_ERROR(database.RunTxn(context, "cleared", [&](kv::Txn& txn) {
      kv::Batch write;
      write.Delete(KeyOf(clear));
      return txn.Run(context, write);
    }));
  }
  return OkStatus();
}

}  // namespace orrery::sql
