// Reads and writes of wire-encoded records in the cluster span (docs/formats/keys.md).
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "orrery/base/wire.h"
#include "orrery/kv/client/database.h"

namespace orrery::services {

// An absent record reads as a default one.
template <class Record>
StatusOr<Record> ReadClusterRecord(const runtime::Context& context, kv::Database& database, std::string_view name) {
  kv::Batch read;
  read.Get(kv::ClusterKey(name));
  RETURN_IF_ERROR(database.Read(context, read));
  Record record;
  RETURN_IF_ERROR(wire::Decode(std::get<kv::GetResponse>(read.responses[0]).value.value_or(""), record));
  return record;
}

template <class Record>
StatusOr<Record> LockClusterRecord(const runtime::Context& context, kv::Txn& txn, std::string_view name) {
  kv::Batch read;
  read.Get(kv::ClusterKey(name), kv::LockStrength::kExclusive);
  RETURN_IF_ERROR(txn.Run(context, read));
  Record record;
  RETURN_IF_ERROR(wire::Decode(std::get<kv::GetResponse>(read.responses[0]).value.value_or(""), record));
  return record;
}

// Writing a default record deletes it.
template <class Record>
Status WriteClusterRecord(const runtime::Context& context, kv::Txn& txn, std::string_view name, const Record& record) {
  kv::Batch write;
  const std::string bytes = wire::Encode(record);
  if (bytes == wire::Encode(Record())) write.Delete(kv::ClusterKey(name));
  else write.Put(kv::ClusterKey(name), bytes);
  return txn.Run(context, write);
}

// Both in one transaction. `edit` returns a Status, and may be called more than once.
template <class Record, class Edit>
StatusOr<Record> EditClusterRecord(const runtime::Context& context, kv::Database& database, std::string_view name,
                                   const Edit& edit) {
  Record record;
  RETURN_IF_ERROR(database.RunTxn(context, "cluster record", [&](kv::Txn& txn) -> Status {
    ASSIGN_OR_RETURN(record, LockClusterRecord<Record>(context, txn, name));
    RETURN_IF_ERROR(edit(record));
    return WriteClusterRecord(context, txn, name, record);
  }));
  return record;
}

template <class Record>
Status PutClusterRecord(const runtime::Context& context, kv::Database& database, std::string_view name,
                        const Record& record) {
  return database.RunTxn(context, "cluster record",
                         [&](kv::Txn& txn) { return WriteClusterRecord(context, txn, name, record); });
}

template <class Record>
StatusOr<std::vector<Record>> ListClusterRecords(const runtime::Context& context, kv::Database& database,
                                                 std::string_view prefix) {
  kv::Batch read;
  read.Scan({kv::ClusterKey(prefix), ordered::PrefixEnd(kv::ClusterKey(prefix))});
  RETURN_IF_ERROR(database.Read(context, read));
  std::vector<Record> records;
  for (auto row = std::get<kv::ScanResponse>(read.responses[0]).rows.Begin(); row.Next();)
    RETURN_IF_ERROR(wire::Decode(row.value(), records.emplace_back()));
  return records;
}

}  // namespace orrery::services
