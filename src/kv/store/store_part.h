// StorePart is the base of the classes that do a store's background work. The store owns them. A part uses the store
// only through PartHost, and names the other parts that it needs in its constructor.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string_view>

#include "kv/replica/replica.h"
#include "kv/store/replica_map.h"
#include "orrery/kv/store/store.h"

namespace orrery::kv {

using ReplicaPtr = std::shared_ptr<Replica>;

// What a part needs of its store, in addition to what a replica needs. Thread-safe, except where a cycle is required.
class PartHost : public ReplicaHost {
 public:
  virtual const StoreOptions& options() const = 0;
  virtual const StoreDeps& deps() const = 0;
  virtual runtime::Runtime& runtime() const = 0;
  virtual ReplicaMap& replicas() = 0;
  // Sends the batch immediately.
  virtual void Transmit(NodeId to, RaftMessageBatch batch) = 0;
  // Runs the action in an exclusive cycle.
  virtual void RunInCycle(std::function<void(CycleOutput&)> action) = 0;
  // Reads the meta record of the range that contains the key.
  virtual StatusOr<std::optional<RangeDescriptor>> FindRangeOf(const runtime::Context& context,
                                                               std::string_view key) = 0;
  // Inside a cycle: deletes the replica and its data with `batch`, unless it is installing a snapshot.
  virtual void Bury(const ReplicaPtr& replica, ReplicaId next_replica, storage::WriteBatch& batch,
                    CycleOutput& out) = 0;
  // Inside a cycle: creates the replica without data that a message is addressed to. Null if it is barred (B21).
  virtual ReplicaPtr MakeUninitialised(const RaftEnvelope& envelope, CycleOutput& out) = 0;
};

class StorePart {
 public:
  explicit StorePart(PartHost& store) : store_(store) {}

 protected:
  PartHost& store() const { return store_; }
  const StoreOptions& options() const { return store_.options(); }
  const StoreDeps& deps() const { return store_.deps(); }
  MonoTime Now() const { return store_.mono_clock().MonoNow(); }
  static Status Sleep(const runtime::Context& context, Duration duration) {
    return context.runtime().scheduler().SleepFor(context, duration);
  }

 private:
  PartHost& store_;
};

}  // namespace orrery::kv
