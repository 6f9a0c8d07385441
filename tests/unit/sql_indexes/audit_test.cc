// Data changes keep indexes true, and the audit of indexes sees where they are not.
#include <gtest/gtest.h>

#include "unit/sql_indexes/indexed_tables.h"

namespace orrery::sql {
namespace {

using Lines = std::vector<std::string>;

class AuditTest : public testing::Test {
 protected:
  AuditTest() {
    IndexDescriptor unique{.name = "t_u", .parts = {{.column_id = 2}}, .unique = true};
    IndexDescriptor plain{.name = "t_k", .parts = {{.column_id = 3}}, .included = {2}};
    IndexDescriptor partial{
        .name = "t_p",
        .parts = {{.expression_sql = "lower(k)", .type = oid::kText}},
        .unique = true,
        .predicate_sql = "u > 0",
    };
    table_ =
        tables_.AddTable("t", {{"id", oid::kInt4}, {"u", oid::kInt4}, {"k", oid::kText}}, 1, {unique, plain, partial});
    EXPECT_EQ(Run("INSERT INTO t VALUES (1, 1, 'a'), (2, 2, 'B'), (3, NULL, 'c'), (4, -4, 'a')"), Lines());
  }

  Lines Run(const std::string& sql) { return tables_.Run(sql).rows; }
  // Behind the back of whoever keeps the indexes.
  void Write(const std::function<void(kv::Batch&)>& change) {
    kv::Batch batch;
    change(batch);
    ASSERT_TRUE(tables_.db().Begin({})->RunAndCommit(tables_.context(), batch).ok());
  }
  // The entries of an index, in order.
  std::vector<std::pair<std::string, std::string>> Entries(size_t index) {
    const std::string& prefix = table_->indexes[index].key_prefix;
    kv::Batch read;
    read.Scan({prefix, ordered::PrefixEnd(prefix)});
    EXPECT_TRUE(tables_.db().Read(tables_.context(), read).ok());
    std::vector<std::pair<std::string, std::string>> out;
    for (auto at = std::get<kv::ScanResponse>(read.responses[0]).rows.Begin(); at.Next();)
      out.emplace_back(at.key(), at.value());
    return out;
  }

  IndexedTables tables_;
  TablePtr table_;
};

TEST_F(AuditTest, EveryChangeKeepsTheIndexes) {
  for (const std::string sql : {
           "UPDATE t SET u = 10 WHERE id = 1",
           "UPDATE t SET id = 30, k = 'C' WHERE id = 3",
           "UPDATE t SET u = u - 5 WHERE u < 100",
           "UPDATE t SET k = NULL",
           "INSERT INTO t VALUES (1, 7, 'x') ON CONFLICT (id) DO UPDATE SET u = excluded.u, k = excluded.k",
           "INSERT INTO t VALUES (5, 7, 'y') ON CONFLICT (u) DO UPDATE SET u = 8",
           "INSERT INTO t VALUES (6, 8, 'z') ON CONFLICT DO NOTHING",
           "DELETE FROM t WHERE id = 2",
           "DELETE FROM t WHERE u < 0 OR u IS NULL",
       }) {
    EXPECT_EQ(Run(sql), Lines()) << sql;
    EXPECT_EQ(tables_.Faults("t"), Lines()) << sql;
  }
  EXPECT_EQ(Entries(1).size() + Entries(2).size() + Entries(3).size(), 3u);
}

TEST_F(AuditTest, WhatChangesNoEntryWritesNone) {
  const auto before = Entries(2);
  EXPECT_EQ(Run("UPDATE t SET k = k WHERE id = 1"), Lines());
  EXPECT_EQ(Entries(2), before);
}

TEST_F(AuditTest, FindsALostEntry) {
  Write([&](kv::Batch& batch) { batch.Delete(Entries(2)[0].first); });
  EXPECT_EQ(tables_.Faults("t"), Lines{"t_k: Key (id)=(2) entry is missing"});
}

TEST_F(AuditTest, FindsAStaleEntry) {
  const auto entry = Entries(1)[1];
  EXPECT_EQ(Run("DELETE FROM t WHERE id = 1"), Lines());
  Write([&](kv::Batch& batch) { batch.Put(entry.first, entry.second); });
  EXPECT_EQ(tables_.Faults("t"), Lines{"t_u: Key (u)=(1) entry has no row"});
  EXPECT_EQ(Run("INSERT INTO t VALUES (1, 5, 'a')"), Lines());
  EXPECT_EQ(tables_.Faults("t"), Lines{"t_u: Key (u)=(1) entry is not of its row's values"});
}

TEST_F(AuditTest, FindsADuplicate) {
  const auto entry = Entries(1)[1];
  Write([&](kv::Batch& batch) { batch.Delete(entry.first); });
  EXPECT_EQ(Run("INSERT INTO t VALUES (5, 1, 'e')"), Lines());
  EXPECT_EQ(tables_.Faults("t"), Lines{"t_u: Key (id)=(1) entry is another row's"});
}

TEST_F(AuditTest, FindsOtherValues) {
  const auto entries = Entries(2);
  Write([&](kv::Batch& batch) { batch.Put(entries[0].first, entries[1].second); });
  EXPECT_EQ(tables_.Faults("t"), Lines{"t_k: Key (id)=(2) entry has other values"});
}

}  // namespace
}  // namespace orrery::sql
