// Rpc: gRPC for programs that are no nodes of the cluster, without gRPC's types: what a server sees of a call, and a
// client. Messages are bytes here; who sends them knows their meaning (proto/). Only the threads runtime has it.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/runtime/context.h"
#include "orrery/runtime/runtime.h"
#include "orrery/runtime/tls.h"

namespace orrery::runtime {

// A call that a task serves. One task at a time.
class RpcCall {
 public:
  virtual ~RpcCall() = default;
  virtual std::string_view method() const = 0;  // "/orrery.v1.Sql/Query"
  virtual const std::string& peer() const = 0;  // as ByteStream::peer()
  // Absent: no TLS. What the peer's certificate says has been checked.
  virtual const std::optional<TlsPeer>& tls() const = 0;
  // Of the request's metadata, by its name in lower case; nothing: there is none.
  virtual std::optional<std::string> Header(std::string_view name) const = 0;
  // The next message; nothing: the client has said all. 54000: it is too long. A wait that ends early may be gone on
  // with.
  virtual StatusOr<std::optional<std::string>> Read(const Context& context) = 0;
  // Waits until the message before is on its way, so that a client that reads slowly is waited for.
  virtual Status Write(const Context& context, std::string message) = 0;
};

// How a call ends.
struct RpcEnd {
  Status status;
  std::string details = {};                                        // a google.rpc.Status; empty: none
  std::vector<std::pair<std::string, std::string>> trailers = {};  // more metadata
};
// gRPC's number for an error (google.rpc.Code).
int RpcCodeOf(const Status& status);

// Where the runtime leaves calls, and a node serves them, once it can. Thread-safe.
class RpcPort {
 public:
  using Handler = std::function<RpcEnd(const Context&, RpcCall&)>;

  // Once; `handler` lives until Close has returned. Calls before and after it are Unavailable.
  void Open(Handler handler);
  // Cancels what is being served, and waits for it. Idempotent.
  void Close(const Context& context);
  // Of the runtime, on a task for each call.
  RpcEnd Serve(const Context& context, RpcCall& call);

 private:
  Mutex mutex_{"rpc_port"};
  CondVar idle_;
  Handler handler_ ABSL_GUARDED_BY(mutex_);
  bool is_open_ ABSL_GUARDED_BY(mutex_) = false;
  uint64_t last_call_ ABSL_GUARDED_BY(mutex_) = 0;
  std::vector<std::pair<uint64_t, Context::Cancellable>> calls_ ABSL_GUARDED_BY(mutex_);
};

struct RpcClientOptions {
  std::string address;      // "host:port"
  std::string authority;    // PEM of who signs the servers' certificates; empty: no TLS
  std::string certificate;  // PEM; empty: the client shows none
  std::string key;          // PEM
  std::vector<std::pair<std::string, std::string>> headers;  // with each call
};

// One task at a time.
class RpcClient {
 public:
  virtual ~RpcClient() = default;
  using Take = std::function<Status(std::string_view answer)>;
  // Sends one message and gives all answers to `take`, whose error ends the call.
  virtual RpcEnd Call(std::string_view method, std::string_view request, const Take& take) = 0;
};
// `timeout`: of a call; zero: none.
std::unique_ptr<RpcClient> NewRpcClient(RpcClientOptions options, Duration timeout);

}  // namespace orrery::runtime
