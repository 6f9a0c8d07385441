#include "storage/engine/load_tables.h"

#include <memory>
#include <utility>

#include "rocksdb/sst_file_writer.h"
#include "rocksdb/table.h"
#include "rocksdb/threadpool.h"

namespace orrery::storage {
namespace {

rocksdb::Status WriteLoadTable(rocksdb::DB& db, const WriteBatch& rows, LoadTable& table) {
  rocksdb::Options options = db.GetOptions(table.family);
  if (table.cf == ColumnFamily::kLock) {
    // Intents are dense and short-lived: a filter would cost more to build than it saves.
    auto format = *options.table_factory->GetOptions<rocksdb::BlockBasedTableOptions>();
    format.filter_policy = nullptr;
    format.partition_filters = false;
    options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(format));
  }
  // What was just loaded is read next: it stays in the page cache.
  rocksdb::SstFileWriter writer(rocksdb::EnvOptions(db.GetDBOptions()), options, table.family,
                                /*invalidate_page_cache=*/false);
  rocksdb::Status status;
  rows.ForEach([&](const WriteBatch::Op& op) {
    if (op.cf != table.cf) return;
    if (!std::exchange(table.exists, true)) status = writer.Open(table.path);
    if (status.ok()) status = writer.Put(op.key, op.value);
  });
  return table.exists && status.ok() ? writer.Finish() : status;
}

}  // namespace

rocksdb::Status WriteLoadTables(rocksdb::DB& db, const WriteBatch& rows, LoadTable& versions, LoadTable& locks) {
  const std::unique_ptr<rocksdb::ThreadPool> pool(rocksdb::NewThreadPool(1));
  rocksdb::Status of_locks;
  pool->SubmitJob([&] { of_locks = WriteLoadTable(db, rows, locks); });
  const rocksdb::Status of_versions = WriteLoadTable(db, rows, versions);
  pool->WaitForJobsAndJoinAllThreads();
  return of_versions.ok() ? of_locks : of_versions;
}

}  // namespace orrery::storage
