// ClientMemory: what one Redis connection holds outside its SQL statements, charged to the node's memory pool
// (docs/design/cache.md, "Memory"). Not thread-safe: part of a connection.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "cache/server_state.h"
#include "cache/stalled_clients.h"
#include "orrery/base/status.h"
#include "orrery/runtime/runtime.h"
#include "orrery/sql/exec/memory.h"

namespace orrery::cache {

class ClientMemory {
 public:
  ClientMemory(ServerState& state, ClientEntryPtr entry);

  sql::MemoryAccount& account() { return account_; }
  // For requests that were received, or queued by MULTI. An error: the node has no memory for them.
  Status ResizeInput(uint64_t bytes) { return account_.Resize(input_bytes_, bytes); }
  // Sends replies. Fails if the client has gone, or is disconnected because it does not read them.
  Status Send(const runtime::Context& context, runtime::ByteStream& stream, std::string_view replies);
  // The connection waits for more input; it may be disconnected until OnActive if it holds much.
  void OnIdle();
  void OnActive() { idle_.reset(); }

 private:
  void Disconnect() const;

  ServerState& state_;
  const ClientEntryPtr entry_;
  sql::MemoryAccount account_;
  uint64_t input_bytes_ = 0;
  std::optional<StalledClients::Wait> idle_;
};

}  // namespace orrery::cache
