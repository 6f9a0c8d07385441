// One record of the cluster span, read and changed.
#pragma once

#include <functional>
#include <string_view>

#include "orrery/base/status_or.h"
#include "orrery/base/wire.h"
#include "orrery/kv/api/keys.h"
#include "orrery/kv/client/database.h"

namespace orrery::backup_jobs {

template <class Record>
StatusOr<Record> ParseRecord(const kv::Batch& batch) {
  const auto* const got = batch.responses.empty() ? nullptr : std::get_if<kv::GetResponse>(batch.responses.data());
  if (got == nullptr) return DataLossError("malformed response to a read");
  Record record;
  if (got->value) RETURN_IF_ERROR(wire::Decode(*got->value, record));
  return record;
}

template <class Record>
StatusOr<Record> ReadRecord(const runtime::Context& context, kv::Database& database, std::string_view name) {
  kv::Batch batch;
  batch.Get(kv::ClusterKey(name));
  RETURN_IF_ERROR(database.Read(context, batch));
  return ParseRecord<Record>(batch);
}

// `change` may be called several times. Its error leaves the record as it is.
template <class Record>
Status ChangeRecord(const runtime::Context& context, kv::Database& database, std::string_view name,
                    const std::function<Status(Record&)>& change) {
  const std::string key = kv::ClusterKey(name);
  return database.RunTxn(context, "backups", [&](kv::Txn& txn) -> Status {
    kv::Batch batch;
    batch.Get(key, kv::LockStrength::kExclusive);
    RETURN_IF_ERROR(txn.Run(context, batch));
    ASSIGN_OR_RETURN(Record record, ParseRecord<Record>(batch));
    RETURN_IF_ERROR(change(record));
    batch.Clear();
    batch.Put(key, wire::Encode(record));
    return txn.Run(context, batch);
  });
}

}  // namespace orrery::backup_jobs
