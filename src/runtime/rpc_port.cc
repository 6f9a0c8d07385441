#include <algorithm>

#include "orrery/base/assert.h"
#include "orrery/base/ignore_error.h"
#include "orrery/runtime/rpc.h"

namespace orrery::runtime {
namespace {

RpcEnd Refusal(std::string_view why) { return {.status = Status(Code::kUnavailable, "57P03", why)}; }

}  // namespace

int RpcCodeOf(const Status& status) {
  constexpr int kUnknown = 2;
  constexpr int kUnauthenticated = 16;
  // Who the caller is has not been shown, which gRPC tells from what he may not.
  if (status.sqlstate().starts_with("28")) return kUnauthenticated;
  switch (status.code()) {
    case Code::kOk: return 0;
    case Code::kCancelled: return 1;
    case Code::kInvalidArgument: return 3;
    case Code::kDeadlineExceeded: return 4;
    case Code::kNotFound: return 5;
    case Code::kAlreadyExists: return 6;
    case Code::kPermissionDenied: return 7;
    case Code::kResourceExhausted: return 8;
    case Code::kFailedPrecondition: return 9;
    case Code::kAborted: return 10;
    case Code::kOutOfRange: return 11;
    case Code::kUnimplemented: return 12;
    case Code::kInternal: return 13;
    case Code::kUnavailable: return 14;
    case Code::kDataLoss: return 15;
    case Code::kAmbiguous: return kUnknown;
  }
  return kUnknown;
}

void RpcPort::Open(Handler handler) {
  const MutexLock lock(mutex_);
  ORRERY_ASSERT(!handler_, "a port is opened once");
  handler_ = std::move(handler);
  is_open_ = true;
}

void RpcPort::Close(const Context& context) {
  const auto calls = [this] {
    const MutexLock lock(mutex_);
    is_open_ = false;
    return calls_;
  }();
  for (const auto& [number, call] : calls) call.Cancel();
  const MutexLock lock(mutex_);
  const auto is_idle = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return calls_.empty(); };
  IgnoreError(WaitUntil(context, mutex_, idle_, is_idle), "the drain ends at its deadline");
}

RpcEnd RpcPort::Serve(const Context& context, RpcCall& call) {
  const Context::Cancellable scope = context.WithCancel();
  uint64_t number = 0;
  Handler* handler = nullptr;  // it does not change once the port is open
  {
    const MutexLock lock(mutex_);
    if (!is_open_) return Refusal(handler_ ? "the node is shutting down" : "the node is starting up");
    handler = &handler_;
    number = ++last_call_;
    calls_.emplace_back(number, scope);
  }
  RpcEnd end = (*handler)(scope.context, call);
  const MutexLock lock(mutex_);
  if (!end.status.ok() && !is_open_ && !context.cancelled())
    end = {.status = Status(Code::kUnavailable, "57P01", "terminating the call: the node is shutting down")};
  std::erase_if(calls_, [number](const auto& one) { return one.first == number; });
  if (calls_.empty()) idle_.NotifyAll();
  return end;
}

}  // namespace orrery::runtime
