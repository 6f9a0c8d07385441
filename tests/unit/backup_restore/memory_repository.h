// MemoryRepository: one backup of a database in memory, as a repository would give it. Reads may be concurrent.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/backup/repository.h"
#include "orrery/kv/client/database.h"

namespace orrery::backup {

class MemoryRepository final : public Repository {
 public:
  // Everything that the database has now, in objects of a few rows.
  void Take(const runtime::Context& context, kv::Database& database);

  Manifest& manifest() { return manifest_; }
  std::vector<KvBlock>& objects() { return objects_; }
  // From this object on nothing can be read.
  size_t readable = SIZE_MAX;
  Code failure = Code::kDataLoss;  // then
  std::atomic<size_t> reads = 0;

  StatusOr<std::vector<Manifest>> ListBackups(const runtime::Context&) override { return std::vector{manifest_}; }
  StatusOr<std::vector<Manifest>> ListSegments(const runtime::Context&, Timestamp) override {
    return std::vector<Manifest>();
  }
  StatusOr<Manifest> FindBackup(const runtime::Context&, std::string_view) override { return manifest_; }
  StatusOr<std::vector<Manifest>> FindChain(const runtime::Context&, Timestamp) override {
    return std::vector{manifest_};
  }
  StatusOr<KvBlock> Read(const runtime::Context&, const DataObject& object) override;
  StatusOr<DataObject> Write(const runtime::Context&, std::string_view, const kv::Span&, const KvBlock&) override {
    return UnsupportedError("writing");
  }
  Status Publish(const runtime::Context&, Manifest&) override { return UnsupportedError("writing"); }
  Status Delete(const runtime::Context&, std::string_view) override { return UnsupportedError("deleting"); }
  Status TrimArchive(const runtime::Context&, std::string_view, Timestamp) override {
    return UnsupportedError("deleting");
  }

 private:
  Manifest manifest_;
  std::vector<KvBlock> objects_;
};

}  // namespace orrery::backup
