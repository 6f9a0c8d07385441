#include "storage/engine/load_tables.h"

#include <memory>
#include <optional>
#include <utility>

#include "rocksdb/threadpool.h"
#include "storage/engine/bulk/table_writer.h"

namespace orrery::storage {
namespace {

rocksdb::Status OpenLoadTable(rocksdb::DB& db, const LoadTable& table, std::optional<TableFileWriter>& writer) {
  // Intents are dense and short-lived: a filter would cost more to build than it saves.
  TableFileWriter::Options options{
      .family_id = table.family->GetID(), .has_filter = table.cf != ColumnFamily::kLock, .number = table.number};
  std::unique_ptr<rocksdb::FSWritableFile> file;
  rocksdb::Status status = db.GetDbSessionId(options.session);
  if (status.ok()) status = db.GetFileSystem()->NewWritableFile(table.path, {}, &file, nullptr);
  if (status.ok()) writer.emplace(std::move(file), db.GetOptions(table.family), std::move(options));
  return status;
}

rocksdb::Status WriteLoadTable(rocksdb::DB& db, const WriteBatch& rows, LoadTable& table) {
  std::optional<TableFileWriter> writer;
  rocksdb::Status opened;
  rows.ForEach([&](const WriteBatch::Op& op) {
    if (op.cf != table.cf) return;
    if (!std::exchange(table.exists, true)) opened = OpenLoadTable(db, table, writer);
    if (writer) writer->Add(op.key, op.value);
    if (table.first.empty()) table.first = op.key;
    table.last = op.key;
  });
  return writer ? writer->Finish() : opened;
}

}  // namespace

void FlushAheadOf(rocksdb::DB& db, const LoadTable& table) {
  constexpr uint64_t kLargeBytes = uint64_t{4} << 20;
  uint64_t bytes = 0;
  if (!db.GetIntProperty(table.family, rocksdb::DB::Properties::kCurSizeAllMemTables, &bytes) || bytes < kLargeBytes)
    return;
  uint64_t count = 0;
  db.GetApproximateMemTableStats(table.family, rocksdb::Range(table.first, table.last), &count, &bytes);
  if (count == 0) return;
  rocksdb::FlushOptions options;
  options.allow_write_stall = true;
  (void)db.Flush(options, table.family).ok();  // the listener is notified of errors
}

rocksdb::Status WriteLoadTables(rocksdb::DB& db, const WriteBatch& rows, LoadTable& versions, LoadTable& locks) {
  const std::unique_ptr<rocksdb::ThreadPool> pool(rocksdb::NewThreadPool(1));
  rocksdb::Status of_locks;
  pool->SubmitJob([&] { of_locks = WriteLoadTable(db, rows, locks); });
  const rocksdb::Status of_versions = WriteLoadTable(db, rows, versions);
  pool->WaitForJobsAndJoinAllThreads();
  return of_versions.ok() ? of_locks : of_versions;
}

}  // namespace orrery::storage
