// ThreadsRuntime: the production Runtime. Tasks are pooled OS threads, files are POSIX files, byte streams are
// sockets; messages between nodes travel over gRPC streams, raft's and KV calls over TCP lanes. Thread-safe. Owned by
// main(); destroyed after every task has been joined.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/stack_limit.h"
#include "orrery/base/status_or.h"
#include "orrery/runtime/certificates.h"
#include "orrery/runtime/rpc.h"
#include "orrery/runtime/runtime.h"
#include "orrery/runtime/wire_compression.h"

namespace orrery::runtime {

class StoreKeys;

struct ThreadsRuntimeOptions {
  // Of a task that asks for less. Any task may evaluate or free an expression that a table stores.
  size_t stack_bytes = kSqlStackBytes;
  size_t idle_threads_max = 64;           // more than these end when their task ends
  size_t call_tasks_max = 4096;           // calls of peers handled at once; beyond: Unavailable to the caller
  size_t peer_queue_bytes_max = 128 << 20;  // unsent bytes for one peer; beyond: messages drop, calls Unavailable
  // Of one request, response or message. What a command or an answer may hold (kv::StoreOptions) must fit, or it would
  // never arrive.
  size_t message_bytes_max = 96 << 20;
  Duration reconnect_backoff_min = 50ms;
  Duration reconnect_backoff_max = 1s;
  std::optional<uint64_t> random_seed;    // default: from the system
  std::shared_ptr<Certificates> certificates;  // null: no TLS
  // With TLS; all other calls and messages are for nodes.
  std::vector<Method> administrators_may_call;
  std::vector<Method> strangers_may_call;  // who shows no certificate
  // Takes the gRPC calls of programs that are no nodes, which come to the same port. Null: they are not served.
  std::shared_ptr<RpcPort> rpc;
  // Of this node, for object stores whose address comes without.
  std::string s3_access_key;
  std::string s3_secret_key;
  std::string s3_session_token;
  // Without those: "NAME=value" each, where the variables of AWS name other sources of credentials.
  std::vector<std::string> s3_environment;
  bool s3_instance_metadata = false;  // the last of these sources is the machine's metadata service
  std::string wall_offset_file;       // tests: 8 bytes, the nanoseconds by which the wall clock is wrong at present
  std::shared_ptr<WireCompression> compression = {};  // null: none, in either direction
  std::shared_ptr<const StoreKeys> store_keys = {};   // null: the node's files are not encrypted
};

class ThreadsRuntime : public Runtime {
 public:
  static std::unique_ptr<ThreadsRuntime> Create(ThreadsRuntimeOptions options = {});
};

// The first IP address behind a listening address that other machines could reach, with its port, or "" when only this
// machine reaches all of them: 127.0.0.0/8, ::1, the former mapped into IPv6, unix sockets, names that mean nothing else.
// The wildcards (0.0.0.0, [::], an empty host) are reachable. InvalidArgument if malformed, Unavailable if the name does
// not resolve. May ask a name server and wait.
StatusOr<std::string> ReachableFromOutside(std::string_view listen_address);

// Tells the service manager that has started this process how it stands, as sd_notify(3) does: "READY=1", "STATUS=…".
// Without one (NOTIFY_SOCKET is not set) nothing happens.
Status TellServiceManager(std::string_view state);

// The CPUs that this process may run on.
size_t ProcessorCount();
// Replaces that number, by which all pools are sized. Call it before any pool exists.
void SetProcessorCount(size_t count);

}  // namespace orrery::runtime
