// A Bucket is one node's part of a shuffle: the rows of one or two fragments whose keys have certain hashes or lie in
// an interval, and the steps that need all of those rows. Its owner pulls the rows from the leaseholders, which keep
// nothing between calls. It can therefore be repeated on any node. docs/design/distributed_queries.md.
#pragma once

#include <string>
#include <vector>

#include "sql/exec/fragments/fragment.h"

namespace orrery::sql::columnar {

struct NodeSpans {
  NodeId node;
  std::vector<kv::Span> spans = {};
  template <class V>
  void Visit(V& v) {
    v(1, node);
    v(2, spans);
  }
};

struct BucketInput {
  std::string program;  // of a whole fragment, which has a step of kind kBucket or kInterval
  std::vector<NodeSpans> sources = {};
  template <class V>
  void Visit(V& v) {
    v(1, program);
    v(2, sources);
  }
};

struct Bucket {
  kv::BatchHeader header = {};
  std::vector<BucketInput> inputs = {};  // one, or the left and the right side of a join
  std::string program = {};              // of the shuffled step, without a join's table, and those that follow
  std::vector<uint32_t> right_keys = {};
  uint64_t memory_bytes_max = 0;
  uint64_t result_bytes_max = 0;
  uint64_t workers_max = 0;
  template <class V>
  void Visit(V& v) {
    v(1, header);
    v(2, inputs);
    v(3, program);
    v(4, right_keys);
    v(5, memory_bytes_max);
    v(6, result_bytes_max);
    v(7, workers_max);
  }
};

struct NodeWork {
  NodeId node;
  FragmentWork work = {};
  template <class V>
  void Visit(V& v) {
    v(1, node);
    v(2, work);
  }
};

struct InputCounts {
  std::vector<StepCounts> steps = {};
  std::vector<NodeWork> scans = {};
  template <class V>
  void Visit(V& v) {
    v(1, steps);
    v(2, scans);
  }
};

struct BucketResult {
  // The bucket exceeds a limit, an expression has failed, or it needs something that only the gateway has.
  bool is_declined = false;
  Piece piece = {};  // without a span
  std::vector<InputCounts> inputs = {};
  FragmentWork work = {};
  bool is_too_large = false;  // it was declined, but its halves may succeed
};

// Errors are those of KV.
StatusOr<BucketResult> RunBucket(const runtime::Context& context, QueryEngine& engine, const Bucket& bucket);

}  // namespace orrery::sql::columnar
