#include "storage/engine/staged_files.h"

#include <vector>

#include "orrery/runtime/kernel_wait.h"
#include "rocksdb/sst_file_writer.h"
#include "storage/engine/rocksdb_errors.h"

namespace orrery::storage {
namespace {

std::string StagedDirectory(const rocksdb::DB& db) { return db.GetName() + "/staged/"; }
std::string StagedPath(const rocksdb::DB& db, uint64_t id) { return StagedDirectory(db) + std::to_string(id) + ".sst"; }

class StagedFile final : public StagedVersions {
 public:
  StagedFile(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family, uint64_t id)
      : db_(db),
        writer_(rocksdb::EnvOptions(db.GetDBOptions()), db.GetOptions(family), family, /*invalidate_page_cache=*/false),
        status_(db.GetEnv()->CreateDirIfMissing(StagedDirectory(db))) {
    if (status_.ok()) status_ = writer_.Open(StagedPath(db, id));
  }

  Status Add(const WriteBatch& versions) override {
    const runtime::KernelWait wait;
    versions.ForEach([&](const WriteBatch::Op& op) {
      if (status_.ok()) status_ = writer_.Put(op.key, op.value);
    });
    return Result();
  }

  Status Finish() override {
    const runtime::KernelWait wait;
    if (status_.ok()) status_ = writer_.Finish();
    for (const std::string& path : {StagedDirectory(db_), db_.GetName()}) {
      std::unique_ptr<rocksdb::Directory> directory;
      if (status_.ok()) status_ = db_.GetEnv()->NewDirectory(path, &directory);
      if (status_.ok()) status_ = directory->Fsync();
    }
    return Result();
  }

 private:
  Status Result() const {
    return status_.ok() ? OkStatus() : UnavailableError("staging a file: " + status_.ToString());
  }

  rocksdb::DB& db_;
  rocksdb::SstFileWriter writer_;
  rocksdb::Status status_;
};

}  // namespace

std::unique_ptr<StagedVersions> StagedFiles::Create(uint64_t id) const {
  return std::make_unique<StagedFile>(db_, family_, id);
}

rocksdb::Status StagedFiles::Ingest(uint64_t id) const {
  const runtime::KernelWait wait;
  // RocksDB removes the name of a file that it moves, and the staged one must remain.
  const std::string path = StagedPath(db_, id), link = path + ".link";
  IgnoreError(db_.GetEnv()->DeleteFile(link), "the link may not exist");
  rocksdb::IngestExternalFileOptions options;
  options.move_files = db_.GetEnv()->LinkFile(path, link).ok();
  options.write_global_seqno = false;
  const auto ingest = [&] { return db_.IngestExternalFile(family_, {options.move_files ? link : path}, options); };

  // If the file overlaps a memtable, RocksDB would stop all writes while it flushes that.
  options.allow_blocking_flush = false;
  rocksdb::Status status = ingest();
  if (!status.IsInvalidArgument()) return status;
  status = db_.Flush({}, family_);
  options.allow_blocking_flush = true;
  return status.ok() ? ingest() : status;
}

void StagedFiles::Drop(std::optional<uint64_t> id) const {
  const runtime::KernelWait wait;
  if (id) return IgnoreError(db_.GetEnv()->DeleteFile(StagedPath(db_, *id)), "a leftover only takes space");
  std::vector<std::string> names;
  IgnoreError(db_.GetEnv()->GetChildren(StagedDirectory(db_), &names), "the directory may not exist");
  for (const std::string& name : names)
    IgnoreError(db_.GetEnv()->DeleteFile(StagedDirectory(db_) + name), "a leftover only takes space");
}

}  // namespace orrery::storage
