#include "cache/protocol/reply_writer.h"

#include <gtest/gtest.h>

#include <cmath>
#include <functional>

namespace orrery::cache {
namespace {

std::string Written(Protocol protocol, const std::function<void(ReplyWriter&)>& write) {
  std::string out;
  ReplyWriter writer(out);
  writer.SetProtocol(protocol);
  write(writer);
  return out;
}

TEST(ReplyWriterTest, WritesEachTypeInBothProtocols) {
  struct Case {
    std::function<void(ReplyWriter&)> write;
    std::string resp2;
    std::string resp3;
  };
  const Case cases[] = {
      {[](auto& w) { w.Ok(); }, "+OK\r\n", "+OK\r\n"},
      {[](auto& w) { w.Error("ERR a\r\nb"); }, "-ERR a  b\r\n", "-ERR a  b\r\n"},
      {[](auto& w) { w.Integer(-7); }, ":-7\r\n", ":-7\r\n"},
      {[](auto& w) { w.Bulk("a\r\n"); }, "$3\r\na\r\n\r\n", "$3\r\na\r\n\r\n"},
      {[](auto& w) { w.Null(); }, "$-1\r\n", "_\r\n"},
      {[](auto& w) { w.NullArray(); }, "*-1\r\n", "_\r\n"},
      {[](auto& w) { w.Double(1.5); }, "$3\r\n1.5\r\n", ",1.5\r\n"},
      {[](auto& w) { w.Double(-INFINITY); }, "$4\r\n-inf\r\n", ",-inf\r\n"},
      {[](auto& w) { w.Boolean(true); }, ":1\r\n", "#t\r\n"},
      {[](auto& w) { w.Verbatim("ab"); }, "$2\r\nab\r\n", "=6\r\ntxt:ab\r\n"},
      {[](auto& w) { w.Map(2); }, "*4\r\n", "%2\r\n"},
      {[](auto& w) { w.Set(2); }, "*2\r\n", "~2\r\n"},
      {[](auto& w) { w.Push(2); }, "*2\r\n", ">2\r\n"},
  };
  for (const Case& c : cases) {
    EXPECT_EQ(Written(Protocol::kResp2, c.write), c.resp2);
    EXPECT_EQ(Written(Protocol::kResp3, c.write), c.resp3);
  }
}

TEST(ReplyWriterTest, WrapsWhatWasWritten) {
  std::string out = "+OK\r\n";
  ReplyWriter writer(out);
  const size_t mark = writer.mark();
  writer.Integer(1);
  writer.Integer(2);
  writer.WrapArray(mark, 2);
  writer.InsertBulk(mark, "0");
  EXPECT_EQ(out, "+OK\r\n$1\r\n0\r\n*2\r\n:1\r\n:2\r\n");
  writer.Rewind(mark);
  EXPECT_EQ(out, "+OK\r\n");
}

}  // namespace
}  // namespace orrery::cache
