// The encoding of commands, which nodes of earlier releases must understand, and the keys that a command has read.
#include "orrery/kv/api/commands.h"

#include <gtest/gtest.h>

#include <map>
#include <utility>

#include "orrery/base/wire.h"
#include "orrery/kv/api/batch.h"

namespace orrery::kv {
namespace {

// The one request by which earlier releases send all three kinds of block.
struct ReleasedBlock {
  Span span;
  KvBlock rows;
  Timestamp backfill_of{};
  bool is_changes = false;
  template <class V>
  void Visit(V& v) {
    v(1, span);
    v(2, rows);
    v(13, backfill_of);
    v(14, is_changes);
  }
};

template <class Body>
struct Field {
  uint32_t number = 0;
  Body body;
  template <class V>
  void Visit(V& v) {
    v(number, body);
  }
};

TEST(Commands, BlocksKeepTheirReleasedBytes) {
  KvBlock rows;
  rows.Append("a", "1");
  rows.Append("b", "2");
  const Span span = SpanOfBlock(rows);
  EXPECT_EQ(span, (Span{"a", std::string("b\0", 2)}));
  const std::pair<Request, ReleasedBlock> cases[] = {{InsertManyRequest{span, rows}, {span, rows}},
                                                     {BackfillRequest{span, rows, {7, 0}}, {span, rows, {7, 0}}},
                                                     {ChangeManyRequest{span, rows}, {span, rows, {}, true}}};
  for (const auto& [request, released] : cases) {
    const std::string bytes = wire::Encode(Field<Field<ReleasedBlock>>{2, {16, released}});
    EXPECT_EQ(wire::Encode(Field<Request>{2, request}), bytes) << TraitsOf(request).name;
    BatchRequest batch;
    ASSERT_TRUE(wire::DecodeStrict(bytes, batch).ok());
    ASSERT_EQ(batch.requests.size(), 1u);
    EXPECT_EQ(TraitsOf(batch.requests[0]).name, TraitsOf(request).name);
    EXPECT_EQ(WriteSizeOf(batch.requests[0]).rows, 2u);
  }
}

template <size_t... I>
std::vector<Request> OneOfEachCommand(std::index_sequence<I...> /*unused*/) {
  return {Request(std::variant_alternative_t<I, RequestVariant>())...};
}

TEST(Commands, EachIsDecodedAsItself) {
  BatchRequest sent{.requests = OneOfEachCommand(std::make_index_sequence<kCommandTraits.size()>())};
  for (Request& request : sent.requests) {
    if (auto* backfill = std::get_if<BackfillRequest>(&request)) backfill->snapshot = {1, 0};
  }
  BatchRequest received;
  ASSERT_TRUE(wire::DecodeStrict(wire::Encode(sent), received).ok());
  ASSERT_EQ(received.requests.size(), sent.requests.size());
  for (size_t i = 0; i < sent.requests.size(); ++i) EXPECT_EQ(received.requests[i].index(), i);
  EXPECT_EQ(wire::DecodeStrict(wire::Encode(Field<Field<Span>>{2, {99, {"a"}}}), received).code(),
            Code::kUnimplemented);
}

TEST(Commands, KeepTheirReleasedNumbers) {
  const std::string_view released[] = {"Get",
                                       "Scan",
                                       "Put",
                                       "ConditionalPut",
                                       "Delete",
                                       "ClearRange",
                                       "EndTxn",
                                       "HeartbeatTxn",
                                       "PushTxn",
                                       "ResolveIntent",
                                       "Refresh",
                                       "Gc",
                                       "AdminSplit",
                                       "AdminTransferLease",
                                       "AdminChangeReplicas",
                                       "InsertMany",
                                       "RecallLoan",
                                       "Export",
                                       "QueryIntent",
                                       "RecoverTxn"};
  std::map<std::string_view, uint32_t> numbers;
  for (const CommandTraits& traits : kCommandTraits) numbers[traits.name] = traits.number;
  for (size_t i = 0; i < std::size(released); ++i) EXPECT_EQ(numbers[released[i]], i + 1) << released[i];
}

TEST(Commands, ALimitCutsTheKeysThatWereRead) {
  const auto read = [](Direction direction, std::optional<Span> rest) {
    const Request scan = ScanRequest{{"b", "y"}, direction};
    const Response response = ScanResponse{{}, std::move(rest)};
    const std::optional<KeySpan> keys = KeysRead(scan, &response);
    return keys ? std::string(keys->start).append(keys->end) : "none";
  };
  EXPECT_EQ(read(Direction::kForward, std::nullopt), "by");
  EXPECT_EQ(read(Direction::kForward, Span{"k", "y"}), "bk");
  EXPECT_EQ(read(Direction::kReverse, Span{"b", "k"}), "ky");
  EXPECT_EQ(read(Direction::kForward, Span{"b", "y"}), "none");
  EXPECT_EQ(read(Direction::kReverse, Span{"b", "y"}), "none");
}

}  // namespace
}  // namespace orrery::kv
