#include "runtime/threads/stream_server.h"

#include <sched.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>

#include <algorithm>

#include "orrery/base/assert.h"
#include "orrery/runtime/threads_runtime.h"

namespace orrery::runtime {

using internal::RawLock;
using Found = internal::StreamCrew::Found;

namespace {

constexpr uint64_t kWakeKey = UINT64_MAX;
constexpr uint64_t kNudgeKey = UINT64_MAX - 1;
constexpr uint32_t kEvents = EPOLLIN | EPOLLRDHUP | EPOLLET;
constexpr Duration kAtOnce = 3us;  // a thread that slept and was woken takes longer
constexpr int kRoundsMax = 16;  // of one stream, before others have their turn

}  // namespace

SocketStreamServer::SocketStreamServer(const Context& context, const StreamServerOptions& options)
    : context_(context),
      first_timeout_(options.first_timeout),
      poll_set_(std::make_shared<internal::PollSet>()),
      wake_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)),
      crew_(context,
            {.name = std::string(options.name), .stack_bytes = options.stack_bytes,
             .running_max = options.running_max > 0 ? options.running_max : ProcessorCount(), .fibers = options.fibers,
             .poll_set = poll_set_},
            [this](internal::Fiber& self) { Work(self); }, [this] { return Tick(); }) {
  ORRERY_ASSERT(wake_.valid(), "the system gives an eventfd");
  gate_->server = this;
  epoll_event event{EPOLLIN, {.u64 = kWakeKey}};
  ::epoll_ctl(poll_set_->epoll_fd(), EPOLL_CTL_ADD, wake_.get(), &event);
  event = {EPOLLIN | EPOLLET, {.u64 = kNudgeKey}};
  ::epoll_ctl(poll_set_->epoll_fd(), EPOLL_CTL_ADD, crew_.nudge_fd(), &event);
  CancelScope* scope = CancelScope::Of(context_);
  listens_ = scope && scope->Register(stop_listener_);
  if (scope && !listens_) Stop();
}

SocketStreamServer::~SocketStreamServer() {
  ORRERY_ASSERT(joined_, "StreamServer: joined before it is dropped");
  RawLock lock(gate_->mutex);
  gate_->server = nullptr;
}

void SocketStreamServer::Stop() {
  stopping_.store(true);
  crew_.WakeWatcher();
}

void SocketStreamServer::Join() {
  while (count_.load() > 0) joiner_.ParkUntil(MonoTime::Infinite());
  if (listens_) CancelScope::Of(context_)->Unregister(stop_listener_);
  crew_.End([this] { ::eventfd_write(wake_.get(), 1); });
  joined_ = true;
}

void SocketStreamServer::Add(std::unique_ptr<ByteStream> stream, std::unique_ptr<StreamHandler> handler) {
  std::unique_ptr<SocketStream> socket(static_cast<SocketStream*>(stream.release()));
  const int fd = socket->fd();
  count_.fetch_add(1);
  Slot* slot = nullptr;
  bool stopping = false;
  {
    RawLock lock(mutex_);
    slot = &slots_.Allocate(std::move(socket), std::move(handler));
    stopping = all_told_;
  }
  if (stopping) ::shutdown(fd, SHUT_RD);  // the event that brings kStopping
  const uint64_t key = slot->key();
  ORRERY_ASSERT(!internal::PollSet::IsAwaited(key), "an event tells whether it is a stream's");
  slot->handler->SetWaker(std::make_shared<Waker>(gate_, key));
  // Before any event: from then on the slot is the thread's that serves it.
  if (first_timeout_ > Duration(0)) SetTimer(*slot, first_timeout_);
  epoll_event event{kEvents, {.u64 = key}};
  if (::epoll_ctl(poll_set_->epoll_fd(), EPOLL_CTL_ADD, fd, &event) == 0) return;
  if (!slots_.Claim(key)) return;
  (void)TakeEvent(*slot);  // its timer
  End(*slot);              // no memory for it: as if the client had been refused
}

void SocketStreamServer::Waker::Wake() {
  RawLock lock(gate_->mutex);
  if (gate_->server != nullptr) gate_->server->Wake(key_);
}

// That there is room to write is an event, and at once.
void SocketStreamServer::Wake(uint64_t key) {
  RawLock lock(mutex_);
  Slot& slot = slots_.At(key);
  if (slot.key() != key || !slot.stream || slot.woken.exchange(true)) return;
  epoll_event event{kEvents | EPOLLOUT, {.u64 = key}};
  ::epoll_ctl(poll_set_->epoll_fd(), EPOLL_CTL_MOD, slot.stream->fd(), &event);
}

void SocketStreamServer::Work(internal::Fiber& self) {
  const Clock& clock = context_.runtime().clock();
  while (crew_.StayOn(self)) {
    // Whether the event was there already is told by the time: asking first whether the thread would sleep costs
    // a system call more than reading the clock twice.
    const MonoTime before = clock.MonoNow();
    if (crew_.TickIfDue(before) || !crew_.BeginPoll(self)) continue;
    epoll_event event;
    const int n = ::epoll_wait(poll_set_->epoll_fd(), &event, 1, -1);
    const auto found = clock.MonoNow() - before < kAtOnce ? Found::kAtOnce : Found::kAfterSleep;
    crew_.EndPoll();
    if (n > 0 && event.data.u64 == kNudgeKey) crew_.Nudged();
    if (n <= 0 || event.data.u64 >= kNudgeKey) continue;
    if (internal::PollSet::IsAwaited(event.data.u64)) {
      crew_.GoOnWith(self, poll_set_->Tell(event.data.u64), found);
      continue;
    }
    crew_.Start(self, found);
    const bool closed = (event.events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0;
    if (Slot* slot = slots_.Claim(event.data.u64)) {
      if (closed) slot->handler->OnPeerClosed();
      Serve(*slot, closed ? ShortRead::kIsNotLast : ShortRead::kIsLast);
    } else if (closed) {
      TellClosed(event.data.u64);
    }
    crew_.Finish(self);
  }
}

void SocketStreamServer::Serve(Slot& slot, ShortRead short_read) {
  for (int round = 0; round < kRoundsMax; ++round) {
    slot.stream->StartEvent(short_read);
    short_read = ShortRead::kIsNotLast;  // of the events of the meantime only their being is known
    StreamEvent event = TakeEvent(slot);
    StreamNext next = slot.handler->Handle(context_, *slot.stream, event);
    if (next.action == StreamNext::Action::kWait && event != StreamEvent::kStopping && context_.cancelled()) {
      event = StreamEvent::kStopping;
      next = slot.handler->Handle(context_, *slot.stream, event);
    }
    if (next.action == StreamNext::Action::kClose || event == StreamEvent::kStopping) return End(slot);
    if (next.keepalive) slot.stream->SetKeepalive(*next.keepalive);
    if (!slot.stream->exhausted()) break;
    if (next.idle_timeout > Duration(0)) SetTimer(slot, next.idle_timeout);
    if (internal::StreamSlots::Release(slot)) return;
  }
  Requeue(slot);
}

void SocketStreamServer::TellClosed(uint64_t key) {
  RawLock lock(mutex_);
  Slot& slot = slots_.At(key);
  if (slot.key() == key && slot.handler) slot.handler->OnPeerClosed();
}

// Others first: modifying an edge-triggered entry reports it anew, behind all that is ready now. That there is room to
// write is an event, too: what TLS has taken from the socket already is none there. It is asked for in any case, since
// another thread may serve the stream from the moment of its release, and may have left it with such a rest already.
void SocketStreamServer::Requeue(Slot& slot) {
  const uint64_t key = slot.key();
  internal::StreamSlots::ReleaseDirty(slot);
  RawLock lock(mutex_);
  if (slot.key() != key || !slot.stream) return;  // served to its end by another thread meanwhile
  epoll_event event{kEvents | EPOLLOUT, {.u64 = key}};
  ::epoll_ctl(poll_set_->epoll_fd(), EPOLL_CTL_MOD, slot.stream->fd(), &event);
}

StreamEvent SocketStreamServer::TakeEvent(Slot& slot) {
  bool timed_out = false;
  if (slot.timer_set) {
    slot.timer_set = false;
    RawLock lock(mutex_);
    timed_out = timers_.erase({slot.idle_deadline, slot.key()}) == 0;  // the watcher has taken it
  }
  const bool woken = slot.woken.load(std::memory_order_relaxed);
  if (woken) {
    RawLock lock(mutex_);  // or else the event of who wakes it now would be taken away
    slot.woken = false;
    epoll_event event{kEvents, {.u64 = slot.key()}};  // room to write is no event any more
    ::epoll_ctl(poll_set_->epoll_fd(), EPOLL_CTL_MOD, slot.stream->fd(), &event);
  }
  if (context_.cancelled()) return StreamEvent::kStopping;
  return timed_out ? StreamEvent::kIdleTimeout : woken ? StreamEvent::kWoken : StreamEvent::kReadable;
}

void SocketStreamServer::SetTimer(Slot& slot, Duration timeout) {
  const MonoTime deadline = context_.runtime().clock().MonoNow() + timeout;
  slot.timer_set = true;
  bool is_next = false;
  {
    RawLock lock(mutex_);
    slot.idle_deadline = deadline;
    // Two steps: in one expression begin() may be asked before there is a first timer, and nobody would look at it.
    const auto added = timers_.emplace(deadline, slot.key()).first;
    is_next = added == timers_.begin();
  }
  if (is_next) crew_.WakeWatcher();
}

void SocketStreamServer::End(Slot& slot) {
  std::unique_ptr<SocketStream> stream;
  std::unique_ptr<StreamHandler> handler;
  {
    RawLock lock(mutex_);
    slots_.Retire(slot);
    handler = std::move(slot.handler);
    stream = std::move(slot.stream);
  }
  handler.reset();
  stream->Close();
  stream.reset();
  {
    RawLock lock(mutex_);
    slots_.GiveBack(slot);
  }
  if (count_.fetch_sub(1) == 1) joiner_.Unpark();
}

MonoTime SocketStreamServer::Tick() {
  RawLock lock(mutex_);
  if (stopping_.load() && !all_told_) {
    all_told_ = true;
    slots_.ForEach([](Slot& slot) { ::shutdown(slot.stream->fd(), SHUT_RD); });
  }
  while (!timers_.empty()) {
    const auto [deadline, key] = *timers_.begin();
    if (deadline > context_.runtime().clock().MonoNow()) return deadline;
    timers_.erase(timers_.begin());
    Slot& slot = slots_.At(key);
    ::shutdown(slot.stream->fd(), SHUT_RD);  // an event, which finds its timer gone: kIdleTimeout
  }
  return MonoTime::Infinite();
}

}  // namespace orrery::runtime
