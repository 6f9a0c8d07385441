// ColumnFiles owns this node's directory of column files. It builds them in the background, shares them with the other
// replicas of their ranges, and removes those that the cache no longer lists. Thread-safe.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "orrery/runtime/sync.h"
#include "sql/exec/chunks/column_cache.h"
#include "sql/exec/fragments/worker_pool.h"

namespace orrery::sql::columnar {

struct FileOrder {
  kv::Span span;
  Timestamp ts;  // a report has already read above it, so the read for the file delays no writer
  TablePtr table;
  uint32_t index = 0;
  std::vector<uint32_t> ordinals = {};  // in addition to the visible columns of built-in types
  kv::ImageSource::Limits limits = {};
  std::string replaced = {};  // the path of the span's present file; the order lapses if that changes
  bool fills_gaps = false;    // it is for all parts of a long span that have no file, and no report has read them
};

class ColumnFiles {
 public:
  // The references must outlive it.
  ColumnFiles(const QueryEngineOptions& node, ColumnCache& cache, WorkerPool& workers, uint64_t hash_seed);

  // As QueryEngine::MaintainColumnFiles.
  void Maintain(const runtime::Context& context);
  // Waits up to ten seconds for the files of the previous incarnation.
  void AwaitLoaded(const runtime::Context& context);

  // Calls `open` once no other task is opening this file. A second image would end the first.
  Status OpenExclusively(const runtime::Context& context, const ColumnFile& file, const std::function<Status()>& open);

  // It is dropped if too many are waiting.
  void Order(FileOrder order);
  Status Build(const runtime::Context& context, const FileOrder& order);
  // A file that another replica of one of this node's ranges has built.
  Status Adopt(const runtime::Context& context, std::string_view contents);
  // The chunk's file cannot be read.
  void Discard(const Chunk& chunk);

 private:
  void Load(const runtime::Context& context);
  std::optional<FileOrder> NextOrder(const runtime::Context& context);
  void YieldToQueries(const runtime::Context& context);
  Status FillGap(const runtime::Context& context, FileOrder order);
  Status CheckSource(const runtime::Context& context, const FileOrder& order);
  StatusOr<std::string> BuildOne(const runtime::Context& context, const FileOrder& order,
                                 const kv::RangeDescriptor& range, kv::Span& span);
  void Distribute(const runtime::Context& context, const kv::RangeDescriptor& range, const std::string& contents);
  Duration SendTimeout(NodeId node);
  bool IsFull();
  bool MakeSpace(uint64_t bytes);
  StatusOr<ColumnFilePtr> Write(std::string_view contents);
  void Register(const ColumnFilePtr& file);
  void Sweep();
  void RemoveUnlisted();

  const QueryEngineOptions& node_;
  ColumnCache& cache_;
  WorkerPool& workers_;
  const uint64_t hash_seed_;
  const std::string directory_;
  const std::string name_prefix_;  // identifies the cluster and the node
  observability::Counter& built_;
  observability::Counter& discarded_;
  std::atomic<bool> is_loaded_{false};
  std::string swept_to_;  // only Maintain uses these three
  uint64_t pieces_seen_ = 0;
  std::map<std::tuple<RangeId, RangeGeneration, NodeId>, MonoTime> counted_;  // when each leaseholder passed a census

  runtime::Mutex mutex_{"column files"};
  runtime::CondVar changed_;
  std::map<std::string, FileOrder> orders_ ABSL_GUARDED_BY(mutex_);  // by the start of their spans
  runtime::CondVar opened_;
  std::set<std::string> opening_ ABSL_GUARDED_BY(mutex_);  // paths
  bool is_building_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<ColumnFilePtr> files_ ABSL_GUARDED_BY(mutex_);  // all that are on disk
  uint64_t disk_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t last_number_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<NodeId, bool> has_failed_ ABSL_GUARDED_BY(mutex_);  // to receive the last file
  MonoTime full_until_ ABSL_GUARDED_BY(mutex_) = {};
};

}  // namespace orrery::sql::columnar
