// Reads and changes a record of the cluster span. An absent record has its default value.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "orrery/base/status_or.h"
#include "orrery/base/wire.h"
#include "orrery/kv/api/keys.h"
#include "orrery/kv/client/database.h"

namespace orrery::backup {

template <class Record>
StatusOr<Record> ParseRecord(const kv::Batch& read, std::string_view name) {
  Record record;
  const auto& value = std::get<kv::GetResponse>(read.responses[0]).value;
  if (value) RETURN_IF_ERROR(wire::Decode(*value, record).Annotate("cluster record " + std::string(name)));
  return record;
}

template <class Record>
StatusOr<Record> ReadRecord(const runtime::Context& context, kv::Database& database, std::string_view name) {
  kv::Batch read;
  read.Get(kv::ClusterKey(name));
  RETURN_IF_ERROR(database.Read(context, read));
  return ParseRecord<Record>(read, name);
}

template <class Record>
Status ChangeRecord(const runtime::Context& context, kv::Database& database, std::string_view name,
                    const std::function<Status(Record&)>& change) {
  return database.RunTxn(context, "archive", [&](kv::Txn& txn) -> Status {
    const std::string key = kv::ClusterKey(name);
    kv::Batch read;
    read.Get(key, kv::LockStrength::kExclusive);
    RETURN_IF_ERROR(txn.Run(context, read));
    ASSIGN_OR_RETURN(Record record, ParseRecord<Record>(read, name));
    RETURN_IF_ERROR(change(record));
    kv::Batch write;
    write.Put(key, wire::Encode(record));
    return txn.Run(context, write);
  });
}

}  // namespace orrery::backup
