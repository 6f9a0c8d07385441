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
  NameCache cache([server](std::string_view) -> StatusOr<SocketAddress> {
    ++server->lookups;
    server->responses.acquire();
    if (server->port == 0) return UnavailableError("no such name");
    return ParseSocketAddress("127.0.0.1:" + std::to_string(server->port));
  });
  // Returns the port that callers get once the lookup has ended and the next one has begun.
  const auto respond = [&](int port, int lookup) {
    server->port = port;
    server->responses.release();
    while (server->lookups <= lookup && cache.Resolve(context, "peer:1").ok()) std::this_thread::yield();
    return cache.Resolve(context, "peer:1")->port();
  };
  EXPECT_EQ(cache.Resolve(context, "127.0.0.1:9")->port(), 9);
  EXPECT_EQ(cache.Resolve(context.WithTimeout(1ms), "peer:1").status().code(), Code::kDeadlineExceeded);
  EXPECT_EQ(respond(7, 1), 7);
  EXPECT_EQ(respond(0, 2), 7);
  EXPECT_EQ(respond(8, 3), 8);
  server->responses.release();
}

}  // namespace
}  // namespace orrery::runtime
