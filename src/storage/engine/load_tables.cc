#include "storage/engine/load_tables.h"

#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "orrery/base/knobs.h"
#include "rocksdb/sst_file_writer.h"
#include "rocksdb/threadpool.h"
#include "storage/engine/bulk/table_writer.h"
#include "storage/engine/rocksdb_errors.h"

namespace orrery::storage {
namespace {

rocksdb::Status OpenLoadTable(rocksdb::DB& db, const LoadTable& table, std::optional<TableFileWriter>& writer) {
  // Intents are dense and short-lived: a filter or the best compression would cost more than it saves.
  const bool is_of_locks = table.cf == ColumnFamily::kLock;
  TableFileWriter::Options options{.family_id = table.family->GetID(),
                                   .has_filter = !is_of_locks,
                                   .acceleration = is_of_locks ? 3 : 1,
                                   .number = table.number};
  std::unique_ptr<rocksdb::FSWritableFile> file;
  rocksdb::Status status = db.GetDbSessionId(options.session);
  if (status.ok()) status = db.GetFileSystem()->NewWritableFile(table.path, {}, &file, nullptr);
  if (status.ok()) writer.emplace(std::move(file), db.GetOptions(table.family), std::move(options));
  return status;
}

template <class F>
rocksdb::Status WriteWithRocksDb(rocksdb::DB& db, const WriteBatch& rows, const LoadTable& table, F&& on_key) {
  rocksdb::SstFileWriter writer({}, db.GetOptions(table.family), table.family, /*invalidate_page_cache=*/false);
  rocksdb::Status status = writer.Open(table.path);
  rows.ForEach([&](const WriteBatch::Op& op) {
    if (op.cf != table.cf || !status.ok()) return;
    status = writer.Put(op.key, op.value);
    on_key(op.key);
  });
  return status.ok() ? writer.Finish() : status;
}

// Calls on_key(key) for each entry.
template <class F>
rocksdb::Status WriteLoadTable(rocksdb::DB& db, const WriteBatch& rows, const LoadTable& table, F&& on_key) {
  if (table.extent.count == 0) return rocksdb::Status::OK();
  if (!Knob<bool>("engine.writes_own_tables")) return WriteWithRocksDb(db, rows, table, on_key);
  std::optional<TableFileWriter> writer;
  rocksdb::Status opened = OpenLoadTable(db, table, writer);
  if (!writer) return opened;
  rows.ForEach([&](const WriteBatch::Op& op) {
    if (op.cf != table.cf) return;
    writer->Add(op.key, op.value);
    on_key(op.key);
  });
  return writer->Finish();
}

rocksdb::Status WriteLocks(rocksdb::DB& db, const WriteBatch& rows, const LoadTables& tables, LoadFiles& files) {
  std::vector<LoadExtent>& runs = files.lock_runs();
  size_t left = tables.locks.extent.count;
  size_t left_of_run = 0;
  return WriteLoadTable(db, rows, tables.locks, [&](std::string_view key) {
    if (left_of_run == 0) {
      left_of_run = left < tables.run_max + tables.run_max / 4 ? left : tables.run_max;  // the last is not tiny
      left -= left_of_run;
      runs.push_back({.first = std::string(key), .count = left_of_run});
    }
    if (--left_of_run == 0) runs.back().last = key;
  });
}

bool OverlapsLargeMemtables(rocksdb::DB& db, const LoadTable& table) {
  constexpr uint64_t kLargeBytes = uint64_t{4} << 20;
  uint64_t bytes = 0;
  if (!db.GetIntProperty(table.family, rocksdb::DB::Properties::kCurSizeAllMemTables, &bytes) || bytes < kLargeBytes)
    return false;
  uint64_t count = 0;
  db.GetApproximateMemTableStats(table.family, rocksdb::Range(table.extent.first, table.extent.last), &count, &bytes);
  return count > 0;
}

void FlushAndWait(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) {
  rocksdb::FlushOptions options;
  options.allow_write_stall = true;
  IgnoreError(db.Flush(options, family), "the listener is notified");
}

}  // namespace

rocksdb::Status WriteLoadTables(rocksdb::DB& db, const WriteBatch& rows, const LoadTables& tables, LoadFiles& files) {
  std::vector<std::function<void()>> jobs;
  for (const LoadTable* table : {&tables.versions, &tables.locks}) {
    if (table->extent.count == 0) continue;
    files.Add(table->cf, table->path);
    if (tables.flushes_ahead && OverlapsLargeMemtables(db, *table))
      jobs.emplace_back([&db, table] { FlushAndWait(db, table->family); });
  }
  rocksdb::Status of_locks;
  if (tables.locks.extent.count > 0) jobs.emplace_back([&] { of_locks = WriteLocks(db, rows, tables, files); });
  const std::unique_ptr<rocksdb::ThreadPool> pool(rocksdb::NewThreadPool(int(jobs.size())));
  for (const auto& job : jobs) pool->SubmitJob(job);
  const rocksdb::Status of_versions = WriteLoadTable(db, rows, tables.versions, [](std::string_view) {});
  pool->WaitForJobsAndJoinAllThreads();
  return of_versions.ok() ? of_locks : of_versions;
}

}  // namespace orrery::storage
