// ListBounds reads lists of a vector index, and bounds the distance of each entry from a target. Leaseholders do that
// for their own lists, so that codes do not cross the network. Not thread-safe.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "orrery/base/kv_block.h"
#include "orrery/sql/types/vector_lists.h"
#include "sql/exec/operator.h"

namespace orrery::sql {

class QueryEngine;

struct BoundsTarget {
  VectorMetric metric = VectorMetric::kEuclidean;
  std::string vector = {};  // as AsVector returns it; empty for NULL
  double deviations = 0;    // as for ResidualBounds
  double horizon = 0;       // entries with a greater bound are left out
  template <class V>
  void Visit(V& v) {
    v(1, metric);
    v(2, vector);
    v(3, deviations);
    v(4, horizon);
  }
};

struct UnreadList {
  kv::Span span;
  std::string centroid = {};  // its floats, if the list has residual codes
  template <class V>
  void Visit(V& v) {
    v(1, span);
    v(2, centroid);
  }
};

// The result of reading one page of some lists.
struct BoundedEntries {
  KvBlock entries;                // without their codes
  std::vector<double> bounds;     // one for each of them
  std::vector<std::string> ends;  // for each list, the key before which it has been read
  uint64_t entries_read = 0;
  uint64_t bytes_read = 0;
  template <class V>
  void Visit(V& v) {
    v(1, entries);
    v(2, bounds);
    v(3, ends);
    v(4, entries_read);
    v(5, bytes_read);
  }
};

class ListBounds {
 public:
  // The references must outlive it.
  ListBounds(const Table& table, const Table::Index& index) : table_(table), index_(index) {}

  // Reads the lists completely, as part of the transaction, and passes on each entry once.
  using Take = absl::FunctionRef<Status(BoundedEntries)>;
  Status Read(ExecState& state, const BoundsTarget& target, std::vector<UnreadList> lists, Take take);

  // The leaseholder's side, a request of Method::kFragment.
  static bool IsRequest(std::string_view bytes);
  static StatusOr<std::string> Serve(const runtime::Context& context, QueryEngine& engine, std::string_view bytes);

 private:
  struct Call {
    std::vector<UnreadList> lists;
    StatusOr<BoundedEntries> result = BoundedEntries();
  };
  using Calls = std::map<NodeId, Call>;
  // Moves the lists that other nodes are to read out of `lists`.
  StatusOr<Calls> AssignToLeaseholders(ExecState& state, std::vector<UnreadList>& lists);
  Status RunCalls(ExecState& state, const BoundsTarget& target, Calls& calls);

  const Table& table_;
  const Table::Index& index_;
  std::map<NodeId, bool> has_failed_;  // of the nodes that have been called; the gateway reads for those that have
};

}  // namespace orrery::sql
