// SiblingFates determines what became of the other parts of a joint entry (T31, docs/design/commits.md). Nearly always
// the sibling's replica on this store knows. If it has been removed or is behind, other stores are queried.
// Thread-safe.
//
// Invariant: only committed parts of logs are reported, which are the same everywhere. A report is therefore never
// outdated, and may be forgotten at any time.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "kv/store/replica_map.h"
#include "kv/store/store_part.h"

namespace orrery::kv {

class SiblingFates {
 public:
  struct Peers {
    std::function<void(NodeId, RaftMessageBatch)> send;
    std::function<StatusOr<std::optional<RangeDescriptor>>(const runtime::Context&, std::string_view key)> find_range;
  };
  SiblingFates(const StoreOptions& options, const StoreDeps& deps, const ReplicaMap& replicas, Peers peers)
      : options_(options), deps_(deps), replicas_(replicas), peers_(std::move(peers)) {}

  // See ReplicaHost for these two.
  Fate FateOf(runtime::Runtime& runtime, const Sibling& sibling, const ReplicaPtr& asker);
  void AskAbout(RaftDriver& driver, const std::vector<Sibling>& siblings);
  // Responds to the batch's questions, and takes its reports.
  void HearOfLogs(RaftDriver& driver, NodeId from, RaftMessageBatch& batch);
  void Learn(CommittedTerms told);
  void Run(const runtime::Context& context);

 private:
  Status AskOtherStores(const runtime::Context& context, const Sibling& sibling);

  const StoreOptions& options_;
  const StoreDeps& deps_;
  const ReplicaMap& replicas_;
  const Peers peers_;
  runtime::Mutex mutex_{"store.siblings"};
  std::map<RangeId, Sibling> to_ask_about_ ABSL_GUARDED_BY(mutex_);
  std::map<RangeId, CommittedTerms> told_terms_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::kv
