// Exports as one store answers them: complete for good, whoever writes beside and after.
#include "orrery/kv/api/export.h"

#include <gtest/gtest.h>

#include "unit/kv_store/cluster.h"

namespace orrery::kv {
namespace {

using runtime::Context;

const Span kSpan{"\x10", "\x11"};

// Some time after all that was written before, and some time before all that comes.
Timestamp Moment(const Context& context) {
  runtime::Runtime& runtime = context.runtime();
  (void)runtime.scheduler().SleepFor(context, 100ms).ok();
  const Timestamp now{runtime.clock().WallNowNs(), 0};
  (void)runtime.scheduler().SleepFor(context, 100ms).ok();
  return now;
}

BatchResponse Export(Cluster& cluster, const Context& context, Timestamp from, Timestamp to, uint64_t bytes_max = 0) {
  BatchRequest batch;
  batch.header.ts = to;
  batch.header.max_bytes = bytes_max;
  batch.requests.push_back(ExportRequest{.span = kSpan, .from = from});
  return cluster.Send(context, batch);
}

// "k=a l" for a value and a deletion, or the error.
std::string Text(const BatchResponse& response) {
  if (response.error) return ToStatus(*response.error).ToString();
  const auto& answer = std::get<ExportResponse>(response.responses.at(0));
  std::string out;
  for (auto row = answer.versions.Begin(); row.Next();) {
    ExportedVersion version;
    if (!DecodeExportedVersion(row.value(), version)) return "malformed";
    out += out.empty() ? "" : " ";
    out += row.key().substr(1);
    if (version.value) out += "=" + std::string(*version.value);
  }
  return answer.resume ? out + " |" + answer.resume->start.substr(1) : out;
}

Status Delete(Cluster& cluster, const Context& context, const std::string& key) {
  BatchRequest batch;
  batch.requests.push_back(DeleteRequest{key});
  const BatchResponse response = cluster.Send(context, batch);
  return response.error ? ToStatus(*response.error) : OkStatus();
}

#define EXPECT_TEXT(response, expected)                                               \
  if (const std::string text = Text(response), wanted = (expected); text != wanted) { \
    return InternalError("line " + std::to_string(__LINE__) + ": " + text);           \
  }

TEST(Export, GivesWhatChangedSince) {
  Cluster cluster({});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(cluster.Put(context, "\x10k", "a"));
    RETURN_IF_ERROR(cluster.Put(context, "\x10l", "b"));
    const Timestamp first = Moment(context);
    RETURN_IF_ERROR(cluster.Put(context, "\x10k", "c"));
    RETURN_IF_ERROR(Delete(cluster, context, "\x10l"));
    const Timestamp second = Moment(context);
    EXPECT_TEXT(Export(cluster, context, {}, first), "k=a l=b");
    EXPECT_TEXT(Export(cluster, context, first, second), "k=c l");
    EXPECT_TEXT(Export(cluster, context, {}, second), "k=c");
    EXPECT_TEXT(Export(cluster, context, {}, first, 1), "k=a |l");
    // Nothing was written since, which the range knows without a look.
    EXPECT_TEXT(Export(cluster, context, second, Moment(context)), "");
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// T6, T7: whoever is late writes above what was exported.
TEST(Export, NothingIsCommittedInTheIntervalAfterwards) {
  Cluster cluster({});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(cluster.Put(context, "\x10k", "a"));
    Transaction late = cluster.NewTxn("\x10m", 0);
    const Timestamp to = Moment(context);
    EXPECT_TEXT(Export(cluster, context, {}, to), "k=a");
    BatchRequest batch;
    batch.header.txn = late;
    batch.requests.push_back(PutRequest{"\x10m", "late"});
    const BatchResponse put = cluster.Send(context, batch);
    CLUSTER_CHECK(!put.error && put.txn->meta.write_ts > to);
    EXPECT_TEXT(Export(cluster, context, {}, to), "k=a");
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// An intent below the interval may commit within it, above all that the range has seen.
TEST(Export, WaitsForWhatMayYetCommit) {
  Cluster cluster({});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    CLUSTER_CHECK(cluster.Eventually(context, 10s, [&] { return bool(cluster.LeaseholderOf("\x10k")); }));
    Transaction writer = cluster.NewTxn("\x10k", uint8_t(IsolationLevel::kSerializable));
    BatchRequest batch;
    batch.header.txn = writer;
    batch.requests.push_back(PutRequest{"\x10k", "a"});
    BatchResponse response = cluster.Send(context, batch);
    CLUSTER_CHECK(!response.error);
    const Timestamp from = Moment(context);
    writer = *response.txn;
    writer.read_ts = writer.meta.write_ts = Moment(context);
    writer.meta.sequence += 1;
    BatchRequest commit;
    commit.header.txn = writer;
    commit.requests.push_back(EndTxnRequest{.lock_spans = {}});  // leaves the intent where it is
    response = cluster.Send(context, commit);
    CLUSTER_CHECK(!response.error);
    EXPECT_TEXT(Export(cluster, context, from, Moment(context)), "k=a");
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

TEST(Export, IsRefusedWhereVersionsWereCollected) {
  Cluster cluster({.gc_interval = 1min, .gc_ttl = 1min});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(cluster.Put(context, "\x10k", "a"));
    const Timestamp early = Moment(context);
    RETURN_IF_ERROR(cluster.Put(context, "\x10k", "b"));
    const auto collected = [&] {
      for (const auto& range : cluster.store(NodeId(1))->ListRanges()) {
        if (range.descriptor.ContainsKey("\x10k")) return range.stats.version_count == 1;
      }
      return false;
    };
    CLUSTER_CHECK(cluster.Eventually(context, 5min, collected));
    const auto code = [&](const BatchResponse& response) {
      return response.error ? ToStatus(*response.error).code() : Code::kOk;
    };
    CLUSTER_CHECK(code(Export(cluster, context, early, Moment(context))) == Code::kFailedPrecondition);
    CLUSTER_CHECK(code(Export(cluster, context, {}, early)) == Code::kOutOfRange);
    EXPECT_TEXT(Export(cluster, context, {}, Moment(context)), "k=b");
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

TEST(Export, StandsAloneAndSaysItsTime) {
  Cluster cluster({});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    CLUSTER_CHECK(Export(cluster, context, {}, {}).error);
    CLUSTER_CHECK(Export(cluster, context, {5, 0}, {5, 0}).error);
    BatchRequest batch;
    batch.header.txn = cluster.NewTxn("\x10k");
    batch.requests.push_back(ExportRequest{.span = kSpan});
    CLUSTER_CHECK(cluster.Send(context, batch).error);
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

}  // namespace
}  // namespace orrery::kv
