// R15: the time that a request waits for a lock is no time without a leaseholder.
#include "kv/client/routing.h"
#include "orrery/kv/api/errors.h"
#include "unit/kv_client/fixture.h"

namespace orrery::kv {
namespace {

// Turns each of the first writes away after 50 seconds.
class MovingLeases final : public NodeSender {
 public:
  MovingLeases(InlineRuntime& runtime, MiniCluster& cluster, Timestamp arrived)
      : runtime_(runtime), cluster_(cluster), arrived_(arrived) {}
  BatchResponse SendTo(const runtime::Context& context, NodeId node, const BatchRequest& request) override {
    if (!HasWrites(request) || --refusals_left_ < 0) return cluster_.SendTo(context, node, request);
    runtime_.Advance(50s);
    BatchResponse response;
    response.error = KvError{NotLeaseholderError{}, std::nullopt};
    response.ts = arrived_;
    return response;
  }

 private:
  InlineRuntime& runtime_;
  MiniCluster& cluster_;
  const Timestamp arrived_;
  int refusals_left_ = 12;
};

using LongWaitsTest = KvClientTest;

TEST_F(LongWaitsTest, AWaiterOutlastsManyChangesOfLease) {
  for (const bool waits_for_lock : {false, true}) {
    MovingLeases leases(runtime_, cluster_, waits_for_lock ? clock_.Now() : Timestamp());
    const auto client = KvClient::Create({}, {runtime_, clock_, [this] { return cluster_.FirstRange(); }, &leases});
    db_ = &client->database();
    const Status status = AutoCommit({{"a", "1"}});
    EXPECT_EQ(status.code(), waits_for_lock ? Code::kOk : Code::kUnavailable) << status.ToString();
  }
}

}  // namespace
}  // namespace orrery::kv
