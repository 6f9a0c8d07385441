#include "server/active_clients.h"

#include <algorithm>
#include <utility>

namespace orrery::server {

using runtime::MutexLock;

class ActiveClients::Client final : public runtime::StreamHandler {
 public:
  Client(ActiveClients& all, std::unique_ptr<runtime::StreamHandler> handler)
      : all_(all), handler_(std::move(handler)) {}
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;
  ~Client() override { all_.Remove(counted_in_); }

  void SetWaker(std::shared_ptr<runtime::StreamWaker> waker) override { handler_->SetWaker(std::move(waker)); }
  runtime::StreamNext Handle(const runtime::Context& context, runtime::ByteStream& stream,
                             runtime::StreamEvent event) override {
    if (event == runtime::StreamEvent::kReadable) all_.Add(counted_in_);
    return handler_->Handle(context, stream, event);
  }
  void OnPeerClosed() override { handler_->OnPeerClosed(); }

 private:
  ActiveClients& all_;
  const std::unique_ptr<runtime::StreamHandler> handler_;
  uint64_t counted_in_ = 0;
};

std::unique_ptr<runtime::StreamHandler> ActiveClients::Counted(std::unique_ptr<runtime::StreamHandler> handler) {
  return std::make_unique<Client>(*this, std::move(handler));
}

uint64_t ActiveClients::Count(MonoTime now) {
  const MutexLock lock(mutex_);
  if (now >= period_end_) {
    period_end_ = now + kPeriod;
    period_.fetch_add(1, std::memory_order_relaxed);
    count_before_ = std::exchange(count_, 0);
  }
  return std::max(count_, count_before_);
}

void ActiveClients::Add(uint64_t& counted_in) {
  if (counted_in == period_.load(std::memory_order_relaxed)) return;
  const MutexLock lock(mutex_);
  counted_in = period_.load(std::memory_order_relaxed);
  ++count_;
}

// A program that connects anew for each statement is one client.
void ActiveClients::Remove(uint64_t counted_in) {
  const MutexLock lock(mutex_);
  if (counted_in == period_.load(std::memory_order_relaxed)) --count_;
}

}  // namespace orrery::server
