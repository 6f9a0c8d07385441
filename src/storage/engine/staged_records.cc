// Staging for engines without files: each batch of versions is a store-local record.
#include <memory>
#include <string>

#include "orrery/base/ignore_error.h"
#include "orrery/base/ordered_encoding.h"
#include "orrery/storage/engine/engine.h"

namespace orrery::storage {
namespace {

std::string StagedRecordPrefix(std::optional<uint64_t> id) {
  std::string prefix = "\x01staged";
  if (id) ordered::AppendUint(prefix, *id);
  return prefix;
}

class StagedRecords final : public StagedVersions {
 public:
  StagedRecords(Engine& engine, uint64_t id) : engine_(engine), id_(id) {}
  Status Add(const WriteBatch& versions) override {
    std::string key = StagedRecordPrefix(id_);
    ordered::AppendUint(key, count_++);
    WriteBatch record;
    record.Put(ColumnFamily::kState, key, versions.bytes());
    return engine_.Write(record, SyncMode::kNoSync);
  }
  Status Finish() override { return OkStatus(); }

 private:
  Engine& engine_;
  const uint64_t id_;
  uint64_t count_ = 0;
};

}  // namespace

std::unique_ptr<StagedVersions> Engine::Stage(uint64_t id) { return std::make_unique<StagedRecords>(*this, id); }

Status Engine::IngestStaged(uint64_t id, const IteratorOptions& /*bounds*/) {
  const std::string prefix = StagedRecordPrefix(id);
  const auto records = NewIterator(ColumnFamily::kState, {prefix, ordered::PrefixEnd(prefix)});
  std::string bytes;
  for (records->SeekToFirst(); records->Valid(); records->Next()) bytes += records->value();
  RETURN_IF_ERROR(records->status());
  if (bytes.empty()) return DataLossError("staged versions are missing");
  ASSIGN_OR_RETURN(const WriteBatch versions, WriteBatch::FromBytes(std::move(bytes)));
  return Ingest(versions, nullptr);
}

void Engine::DropStaged(std::optional<uint64_t> id) {
  const std::string prefix = StagedRecordPrefix(id);
  const auto records = NewIterator(ColumnFamily::kState, {prefix, ordered::PrefixEnd(prefix)});
  WriteBatch batch;
  for (records->SeekToFirst(); records->Valid(); records->Next()) batch.Delete(ColumnFamily::kState, records->key());
  if (!batch.empty()) IgnoreError(Write(batch, SyncMode::kNoSync), "the records only take space");
}

}  // namespace orrery::storage
