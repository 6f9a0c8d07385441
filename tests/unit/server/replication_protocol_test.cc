#include <gtest/gtest.h>

#include "orrery/replication/pgoutput.h"
#include "orrery/replication/replication_command.h"

namespace orrery::replication {
namespace {

TEST(Pgoutput, RejectsOrShortensEveryTruncatedUpdate) {
  const pgoutput::Message update{
      .type = 'U', .relation = {.id = 7}, .before = {{{'t', "old"}, {}}}, .after = {{'t', ""}, {'u', ""}}};
  const std::string frame = pgoutput::DataFrame(1, pgoutput::Encode(update));
  const auto whole = pgoutput::DecodeFrame(frame);
  ASSERT_TRUE(whole.ok());
  EXPECT_EQ(whole->before, update.before);
  EXPECT_EQ(whole->after, update.after);
  for (size_t size = 0; size < frame.size(); ++size) {
    const auto part = pgoutput::DecodeFrame(frame.substr(0, size));
    EXPECT_TRUE(part.ok() ? part->after.empty() : part.status().sqlstate() == "08P01") << size;
  }
}

TEST(ReplicationCommand, ReadsQuotesAndRejectsEveryTruncatedOptionList) {
  const std::string text = R"(start_replication SLOT "s" LOGICAL 1/A (binary, "publication_names" 'A, "b""''c"'))";
  const auto command = ParseReplicationCommand(text);
  ASSERT_TRUE(command.ok());
  EXPECT_EQ(command->start, 0x10000000AU);
  EXPECT_EQ(command->options.at("binary"), "true");
  EXPECT_EQ(*ParseNameList(command->options.at("publication_names")), (std::vector<std::string>{"a", "b\"'c"}));
  for (size_t size = text.find('(') + 1; size < text.size(); ++size)
    EXPECT_EQ(ParseReplicationCommand(text.substr(0, size)).status().sqlstate(), "42601") << size;
}

}  // namespace
}  // namespace orrery::replication
