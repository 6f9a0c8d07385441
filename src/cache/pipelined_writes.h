// PipelinedWrites collects a client's consecutive brief writes to one namespace, so that they share a transaction with
// each other and with those of other clients (shared_writes.h).
//
// Invariant: they are executed and answered before the client's next other request, and before the connection waits for
// input. Not thread-safe: part of a connection.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "cache/connection.h"

namespace orrery::cache {

class PipelinedWrites {
 public:
  explicit PipelinedWrites(Connection& connection) : connection_(connection) {}

  // Whether the command writes one key, and normally takes no longer than a few lookups.
  static bool IsBrief(const Command& command, std::span<const std::string_view> words);
  // Returns whether the brief request may wait for others. Those that it cannot be written with are answered first.
  bool Add(const runtime::Context& context, const Command& command, std::span<const std::string_view> words);
  void Answer(const runtime::Context& context);

 private:
  Connection& connection_;
  TableShapePtr table_;  // of the waiting writes, or of the last ones
  std::vector<SharedWrite> writes_;
  size_t bytes_ = 0;
  MonoTime begun_;
};

}  // namespace orrery::cache
