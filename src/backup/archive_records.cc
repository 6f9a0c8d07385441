#include <utility>

#include "backup/archive.h"
#include "orrery/base/wire.h"
#include "orrery/kv/client/protection.h"

namespace orrery::backup {
namespace {

using runtime::Context;

template <class Record>
StatusOr<Record> ParseRecord(const kv::Batch& read, std::string_view name) {
  Record record;
  const auto& value = std::get<kv::GetResponse>(read.responses[0]).value;
  if (value) RETURN_IF_ERROR(wire::Decode(*value, record).Annotate("cluster record " + std::string(name)));
  return record;
}

template <class Record>
StatusOr<Record> ReadRecord(const Context& context, kv::Database& database, std::string_view name) {
  kv::Batch read;
  read.Get(kv::ClusterKey(name));
  RETURN_IF_ERROR(database.Read(context, read));
  return ParseRecord<Record>(read, name);
}

template <class Record>
Status ChangeRecord(const Context& context, kv::Database& database, std::string_view name,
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

}  // namespace

Status StartArchive(const Context& context, kv::Database& database, const ArchiveSettings& settings) {
  if (settings.url.empty()) return InvalidArgumentError("no archive location was specified");
  if (settings.interval_ns <= 0) return InvalidArgumentError("the archive's interval must be positive");
  return ChangeRecord<ArchiveSettings>(context, database, kArchiveSettings, [&](ArchiveSettings& present) -> Status {
    if (present.url == settings.url && present.passphrase_file == settings.passphrase_file) return OkStatus();
    if (!present.url.empty()) {
      return AlreadyExistsError("an archive already exists: " + present.url)
          .WithHint("Stop it with dbctl archive stop.");
    }
    present = settings;
    present.started_wall_ns = database.Now().wall_ns;
    return OkStatus();
  });
}

StatusOr<ArchiveSettings> StopArchive(const Context& context, kv::Database& database) {
  ArchiveSettings before;
  RETURN_IF_ERROR(ChangeRecord<ArchiveSettings>(context, database, kArchiveSettings, [&](ArchiveSettings& present) {
    before = std::exchange(present, ArchiveSettings());
    return OkStatus();
  }));
  RETURN_IF_ERROR(kv::EndProtection(context, database, kArchiveOwner));
  return before;
}

StatusOr<ArchiveSettings> FindArchive(const Context& context, kv::Database& database) {
  return ReadRecord<ArchiveSettings>(context, database, kArchiveSettings);
}

StatusOr<ArchiveStatus> ReadArchiveStatus(const Context& context, kv::Database& database) {
  return ReadRecord<ArchiveStatus>(context, database, kArchiveStatus);
}

Status ChangeArchiveStatus(const Context& context, kv::Database& database,
                           const std::function<Status(ArchiveStatus& status)>& change) {
  return ChangeRecord<ArchiveStatus>(context, database, kArchiveStatus, change);
}

}  // namespace orrery::backup
