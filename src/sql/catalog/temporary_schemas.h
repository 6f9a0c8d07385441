// TemporarySchemas: the temporary schemas of this node's sessions, and what other nodes have left of theirs.
//
// Each has a record that says which node, and which run of it, it belongs to. While a node has any, it renews a
// record of its own. What belongs to a run that is over, or to a node whose record has run out, is dropped by whoever
// sees it first. Thread-safe.
#pragma once

#include <functional>
#include <set>

#include "orrery/kv/client/database.h"
#include "orrery/runtime/runtime.h"
#include "orrery/runtime/sync.h"
#include "orrery/sql/catalog/descriptor.h"

namespace orrery::sql {

class TemporarySchemas {
 public:
  // Drops all that is in the schema, and its record, in a transaction of its own.
  using Drop = std::function<Status(const runtime::Context&, DescriptorId schema)>;
  // All must outlive it.
  TemporarySchemas(runtime::Runtime& runtime, kv::Database& db, NodeId node, Drop drop)
      : runtime_(runtime), db_(db), node_(node), run_(runtime.random().Next() | 1), drop_(std::move(drop)) {}

  // A transaction makes something in the schema of one of this node's sessions.
  Status Note(const runtime::Context& context, kv::Txn& txn, DescriptorId schema);
  // The session has ended, or wants to be rid of what it has made.
  void Forget(DescriptorId schema);
  // Renews the node's record if that is due. The caller must never wait for a user's lock.
  Status Renew(const runtime::Context& context);
  // Now and then drops what other nodes and ended sessions have left.
  Status Tend(const runtime::Context& context);
  // The record of a schema that has been dropped.
  static std::string RecordKey(DescriptorId schema);

 private:
  Status Hold(const runtime::Context& context);
  Status Sweep(const runtime::Context& context);

  runtime::Runtime& runtime_;
  kv::Database& db_;
  const NodeId node_;
  const uint64_t run_;
  const Drop drop_;
  runtime::Mutex mutex_{"temporary_schemas"};
  std::set<DescriptorId> schemas_ ABSL_GUARDED_BY(mutex_);
  MonoTime held_until_ ABSL_GUARDED_BY(mutex_);
  MonoTime next_sweep_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::sql
