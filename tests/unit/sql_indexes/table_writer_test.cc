// What the change of a row writes, request by request.
#include "sql/exec/dml/table_writer.h"

#include <gtest/gtest.h>

namespace orrery::sql {
namespace {

// id, u unique, k indexed with n beside it, n, and pad in no index.
TablePtr IndexedTable() {
  TableDescriptor d;
  d.id = d.storage = DescriptorId(20000);
  d.name = "t";
  for (const char* name : {"id", "u", "k", "n", "pad"})
    d.columns.push_back({.id = d.next_column_id++, .name = name, .type = oid::kInt4});
  d.columns[0].not_null = true;
  d.primary_key_name = "t_pkey";
  d.primary_key = {{.column_id = 1}};
  IndexDescriptor unique{.id = DescriptorId(20001), .number = 2, .name = "u", .parts = {{.column_id = 2}}};
  unique.unique = true;
  d.indexes = {unique,
               {.id = DescriptorId(20002), .number = 3, .name = "k", .parts = {{.column_id = 3}}, .included = {4}}};
  return MakeTable(std::move(d), "public");
}

std::string Names(const kv::Batch& batch) {
  std::string out;
  for (const kv::Request& request : batch.requests) {
    if (const auto* put = std::get_if<kv::PutRequest>(&request)) out += put->is_entry ? "PutEntry " : "Put ";
    if (const auto* del = std::get_if<kv::DeleteRequest>(&request)) out += del->is_entry ? "DeleteEntry " : "Delete ";
    const auto* cput = std::get_if<kv::ConditionalPutRequest>(&request);
    if (cput) out += cput->deletes != 0 ? "DeleteUnique " : cput->expected ? "ChangeUnique " : "Insert ";
  }
  return out;
}

TEST(TableWriterTest, OnlyEntriesThatChangeAreWritten) {
  const TablePtr table = IndexedTable();
  const PhysicalRowRules rules;
  const TableWriter writer(*table, rules);
  EvalContext eval;
  ExprEnv env{{.eval = eval}};
  const std::vector<Datum> row = {Datum::Int(1), Datum::Int(2), Datum::Int(3), Datum::Int(4), Datum::Int(5)};
  const auto update = [&](const std::vector<std::pair<size_t, Datum>>& changes) {
    std::vector<Datum> after = row;
    for (const auto& [column, value] : changes) after[column] = value;
    kv::Batch batch;
    EXPECT_TRUE(writer.Update(env, writer.Key(row), row, after, batch).ok());
    return Names(batch);
  };
  EXPECT_EQ(update({{4, Datum::Int(50)}}), "Put ");
  EXPECT_EQ(update({{3, Datum::Int(40)}}), "Put PutEntry ");
  EXPECT_EQ(update({{2, Datum::Int(30)}}), "Put DeleteEntry PutEntry ");
  EXPECT_EQ(update({{1, Datum::Int(20)}}), "Put DeleteUnique Insert ");
  EXPECT_EQ(update({{1, Datum()}}), "Put DeleteUnique PutEntry ");
  EXPECT_EQ(update({{0, Datum::Int(10)}}), "Delete Insert ChangeUnique DeleteEntry PutEntry ");
  kv::Batch batch;
  EXPECT_TRUE(writer.Insert(env, row, batch).ok());
  EXPECT_TRUE(writer.Delete(env, writer.Key(row), row, batch).ok());
  EXPECT_EQ(Names(batch), "Insert Insert PutEntry Delete DeleteUnique DeleteEntry ");
}

}  // namespace
}  // namespace orrery::sql
