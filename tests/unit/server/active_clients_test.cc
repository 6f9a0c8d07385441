#include "server/active_clients.h"

#include <gtest/gtest.h>

#include <vector>

#include "orrery/runtime/threads_runtime.h"

namespace orrery::server {
namespace {

using runtime::StreamEvent;

class SilentStream final : public runtime::ByteStream {
 public:
  StatusOr<size_t> Read(const runtime::Context& /*context*/, char* /*buffer*/, size_t /*size*/) override {
    return size_t{0};
  }
  StatusOr<std::optional<size_t>> TryRead(char* /*buffer*/, size_t /*size*/) override {
    return std::optional<size_t>();
  }
  Status Write(const runtime::Context& /*context*/, std::string_view /*bytes*/) override { return OkStatus(); }
  bool Readable() override { return false; }
  std::string peer() const override { return ""; }
  void Close() override {}
};

class PatientHandler final : public runtime::StreamHandler {
 public:
  runtime::StreamNext Handle(const runtime::Context& /*context*/, runtime::ByteStream& /*stream*/,
                             StreamEvent /*event*/) override {
    return {.idle_timeout = 7s};
  }
};

class ActiveClientsTest : public ::testing::Test {
 protected:
  ActiveClientsTest() { CountAfter(0s); }

  std::unique_ptr<runtime::StreamHandler> Connect() { return clients_.Counted(std::make_unique<PatientHandler>()); }
  void Tell(runtime::StreamHandler& client, StreamEvent event = StreamEvent::kReadable) {
    EXPECT_EQ(client.Handle(runtime::Context(*runtime_), stream_, event).idle_timeout, 7s);
  }
  uint64_t CountAfter(Duration time) {
    now_ = now_ + time;
    return clients_.Count(now_);
  }

 private:
  const std::unique_ptr<runtime::Runtime> runtime_ = runtime::ThreadsRuntime::Create();
  SilentStream stream_;
  MonoTime now_{1'000'000'000};
  ActiveClients clients_;
};

TEST_F(ActiveClientsTest, CountsEachThatSpeaksOnce) {
  const auto busy = Connect();
  const auto brief = Connect();
  const auto idle = Connect();
  for (int i = 0; i < 5; ++i) Tell(*busy);
  Tell(*brief);
  Tell(*idle, StreamEvent::kWoken);
  EXPECT_EQ(CountAfter(0s), 2U);
  EXPECT_EQ(CountAfter(1s), 2U);
  Tell(*busy);
  EXPECT_EQ(CountAfter(1s), 1U);
  EXPECT_EQ(CountAfter(1s), 0U);
}

TEST_F(ActiveClientsTest, ForgetsThoseThatLeave) {
  auto earlier = Connect();
  Tell(*earlier);
  CountAfter(1s);
  CountAfter(1s);
  const auto staying = Connect();
  Tell(*staying);
  for (int i = 0; i < 5; ++i) Tell(*Connect());
  earlier.reset();
  EXPECT_EQ(CountAfter(0s), 1U);
}

}  // namespace
}  // namespace orrery::server
