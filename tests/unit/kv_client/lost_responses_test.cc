// A write is repeated however often its response is lost while its range is split (T40).
#include <algorithm>

#include "unit/kv_client/fixture.h"

namespace orrery::kv {
namespace {

class LostResponsesTest : public KvClientTest {
 protected:
  static constexpr std::string_view kKeys = "abcdefgh";

  // Each response for the last key is lost, and its range split, until that key is alone.
  Status WriteWhileSplitting() {
    const auto txn = db_->Begin({});
    RETURN_IF_ERROR(Put(*txn, "z", "anchor"));
    cluster_.fate = [this](const BatchRequest& request) {
      const bool has_last_key = std::ranges::any_of(request.requests, [](const Request& one) {
        const auto* const put = std::get_if<PutRequest>(&one);
        return put != nullptr && put->key.ends_with(kKeys.back());
      });
      if (!has_last_key || losses_ + 1 == kKeys.size()) return MiniCluster::Fate::kDeliver;
      is_repetition_ = !is_repetition_;
      if (is_repetition_) return MiniCluster::Fate::kLoseAnswer;
      runtime_.Advance(wait_);
      cluster_.Split(K({kKeys[++losses_]}), NodeId(1));
      return MiniCluster::Fate::kDeliver;
    };
    Batch batch;
    for (const char key : kKeys) batch.Put(K({key}), "new");
    RETURN_IF_ERROR(txn->Run(context_, batch));
    return txn->Commit(context_);
  }

  Duration wait_{0};  // before each split
  size_t losses_ = 0;
  bool is_repetition_ = false;  // of the next request
};

TEST_F(LostResponsesTest, DoNotFailTheTransaction) {
  EXPECT_EQ(WriteWhileSplitting().ToString(), OkStatus().ToString());
  EXPECT_EQ(losses_, kKeys.size() - 1);
  for (const char key : kKeys) EXPECT_EQ(Get(*db_->Begin({}), {key}), "new") << key;
}

TEST_F(LostResponsesTest, MayBeSpreadOverALongLockWait) {
  wait_ = 25s;
  EXPECT_EQ(WriteWhileSplitting().ToString(), OkStatus().ToString());
  EXPECT_EQ(losses_, kKeys.size() - 1);
}

TEST_F(LostResponsesTest, FailItWithThePlantedBug) {
  planted_ = PlantedBug::kGivesUpOnLoss;
  Reset();
  EXPECT_EQ(WriteWhileSplitting().sqlstate(), "40001");
}

}  // namespace
}  // namespace orrery::kv
