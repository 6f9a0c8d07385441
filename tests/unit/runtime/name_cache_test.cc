#include "runtime/threads/name_cache.h"

#include <gtest/gtest.h>

#include <atomic>
#include <semaphore>
#include <thread>

#include "orrery/runtime/threads_runtime.h"

namespace orrery::runtime {
namespace {

// Each lookup blocks until the test releases it. A port of 0 makes it fail.
struct HeldNameServer {
  std::counting_semaphore<> responses{0};
  std::atomic<int> port{0};
  std::atomic<int> lookups{0};
};

TEST(NameCacheTest, OnlyTheFirstLookupIsAwaited) {
  const auto runtime = ThreadsRuntime::Create();
  const Context context(*runtime);
  const auto server = std::make_shared<HeldNameServer>();
  const auto lookup = [server](std::string_view) -> StatusOr<SocketAddress> {
    ++server->lookups;
    server->responses.acquire();
    if (server->port == 0) return UnavailableError("no such name");
    return ParseSocketAddress("127.0.0.1:" + std::to_string(server->port));
  };
  NameCache cache(lookup, 1h);
  // Returns the port that callers get once the lookup has ended and the next one has begun.
  const auto respond = [&](int port, int number) {
    server->port = port;
    server->responses.release();
    while (server->lookups <= number && cache.Resolve(context, "peer:1").ok()) std::this_thread::yield();
    return cache.Resolve(context, "peer:1")->port();
  };
  EXPECT_EQ(cache.Resolve(context, "127.0.0.1:9")->port(), 9);
  EXPECT_EQ(cache.Resolve(context.WithTimeout(1ms), "peer:1").status().code(), Code::kDeadlineExceeded);
  EXPECT_EQ(respond(7, 1), 7);
  EXPECT_EQ(respond(0, 2), 7);
  EXPECT_EQ(respond(8, 3), 8);
  server->responses.release();
}

TEST(NameCacheTest, LostLookupIsRepeatedAndItsLateAnswerIgnored) {
  const auto runtime = ThreadsRuntime::Create();
  const Context context(*runtime);
  const auto server = std::make_shared<HeldNameServer>();
  // The first lookup is held, the second one is answered, and all others fail.
  const auto lookup = [server](std::string_view) -> StatusOr<SocketAddress> {
    const int number = ++server->lookups;
    if (number == 1) server->responses.acquire();
    if (number > 2) return UnavailableError("no such name");
    return ParseSocketAddress("127.0.0.1:" + std::to_string(number));
  };
  NameCache cache(lookup, 0ms);
  const auto idle_owners = server.use_count();  // each running lookup is one more
  EXPECT_EQ(cache.Resolve(context.WithTimeout(1ms), "peer:1").status().code(), Code::kDeadlineExceeded);
  while (server->lookups == 0) std::this_thread::yield();
  EXPECT_EQ(cache.Resolve(context, "peer:1")->port(), 2);
  server->responses.release();
  while (server.use_count() > idle_owners) std::this_thread::yield();
  EXPECT_EQ(cache.Resolve(context, "peer:1")->port(), 2);
}

}  // namespace
}  // namespace orrery::runtime
