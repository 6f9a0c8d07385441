// Statements made at random, over the same rows with random indexes and without: the answers are the same.
#include <gtest/gtest.h>

#include <algorithm>

#include "support/repetitions.h"
#include "unit/sql_indexes/indexed_tables.h"

namespace orrery::sql {
namespace {

class RandomIndexes {
 public:
  explicit RandomIndexes(uint64_t seed) : state_(seed * 0x9E3779B97F4A7C15u + 1) {}

  uint64_t Pick(uint64_t count) {
    state_ = state_ * 6364136223846793005u + 1442695040888963407u;
    return (state_ >> 33) % count;
  }
  std::string OneOf(const std::vector<std::string>& all) { return all[Pick(all.size())]; }

  // Columns: id, a int, b text, c numeric, d bool, e bigint NOT NULL.
  static constexpr uint32_t kColumns = 6;

  IndexDescriptor Index(size_t number) {
    IndexDescriptor index;
    index.name = "i" + std::to_string(number);
    const uint64_t parts = 1 + Pick(3);
    for (uint64_t i = 0; i < parts; ++i) {
      IndexPart part{.column_id = uint32_t(1 + Pick(kColumns)), .expression_sql = {}};
      if (Pick(6) == 0) part = {.column_id = 0, .expression_sql = "lower(b)", .type = oid::kText};
      if (Pick(8) == 0) part = {.column_id = 0, .expression_sql = "(a + 1)", .type = oid::kInt4};
      if (Pick(3) == 0) part.direction = ordered::Direction::kDescending;
      part.nulls_moved = Pick(4) == 0;
      const auto same = [&](const IndexPart& p) { return p.column_id != 0 && p.column_id == part.column_id; };
      if (std::none_of(index.parts.begin(), index.parts.end(), same)) index.parts.push_back(std::move(part));
    }
    const auto is_id = [](const IndexPart& p) { return p.column_id == 1; };
    index.unique = std::any_of(index.parts.begin(), index.parts.end(), is_id) && Pick(2) == 0;
    for (uint32_t id = 2; id <= kColumns; ++id) {
      const auto same = [&](const IndexPart& p) { return p.column_id == id; };
      if (Pick(4) == 0 && std::none_of(index.parts.begin(), index.parts.end(), same)) index.included.push_back(id);
    }
    if (Pick(4) == 0) {
      index.predicate_sql =
          OneOf({"d", "a > 3", "b IS NOT NULL", "NOT d", "a = 5 OR a = 6", "b <> 'Xa'", "a IN (1, 2, 3) AND e < 9"});
    }
    return index;
  }

  std::string Row(int id) {
    return std::to_string(id) + ", " + OneOf({"NULL", Number(12), Number(12), Number(12)}) + ", " +
           OneOf({"NULL", "'xa'", "'Xa'", "'xab'", "'x'", "''", "'xb%'", "'é'", "'xa" + Number(9) + "'"}) + ", " +
           OneOf({"NULL", "1.5", "1.50", "2", "0.0", "-3.25", "'NaN'"}) + ", " + OneOf({"NULL", "true", "false"}) +
           ", " + Number(20);
  }
  std::string Number(uint64_t below) { return std::to_string(Pick(below)); }

  std::string Condition(const std::string& t) {
    const std::string n = Number(13);
    const std::string s = OneOf({"'xa'", "'x'", "'Xa'", "'xab'"});
    const std::string op = OneOf({" = ", " < ", " <= ", " > ", " >= ", " = ", " = "});
    switch (Pick(27)) {
      case 20: return "(" + t + ".a = " + n + " OR " + t + ".e" + op + Number(20) + ")";
      case 21:
        return "(" + t + ".e = " + n + " AND " + t + ".b = " + s + " OR " + t + ".id < " + Number(9) + " OR " + t +
               ".c = 2)";
      case 22: return "(" + t + ".a, " + t + ".e) IN ((" + n + ", " + Number(20) + "), (3, 7), (NULL, 1))";
      case 23:
        return "(" + t + ".a, " + t + ".b, " + t + ".id)" + OneOf({" > ", " <= "}) + "(" + n + ", " + s + ", 99)";
      case 24: return t + ".a = (SELECT max(v.a) FROM % v WHERE v.e = " + n + ")";
      case 25: return t + ".e IN (SELECT v.a FROM % v WHERE v.id < " + Number(30) + ")";
      case 26: return t + ".id IN (SELECT v.e FROM % v ORDER BY v.id LIMIT " + Number(9) + ")";
      case 0: return t + ".a IN (" + n + ", " + Number(13) + ", 5)";
      case 1: return t + ".a IS NULL";
      case 2: return t + ".a IS NOT NULL";
      case 3: return t + ".b LIKE " + OneOf({"'x%'", "'xa%'", "'%a'", "'x_'", "'xb\\%'", "''", "'xa'"});
      case 4: return t + ".b" + op + s;
      case 5: return "lower(" + t + ".b)" + op + s;
      case 6: return t + OneOf({".d", ".d IS TRUE", ".d = true", ".d IS NOT NULL", ".d IS NULL"});
      case 7: return "NOT " + t + ".d";
      case 8: return t + ".c" + op + OneOf({"1.5", "2.00", "0", "'NaN'::numeric"});
      case 9: return t + ".id" + op + Number(200);
      case 10:
        return "(" + t + ".a, " + t + ".e)" + OneOf({" > ", " < ", " >= ", " = "}) + "(" + n + ", " + Number(20) + ")";
      case 11: return t + ".a = ANY (ARRAY[" + n + ", 3, NULL]::int[])";
      case 12: return t + ".e BETWEEN " + n + " AND " + Number(20);
      case 13: return "(" + t + ".a = " + n + " OR " + t + ".a = 6)";
      case 14: return t + ".a + 1" + op + n;
      case 15: return t + ".a <> " + n;
      case 16: return t + ".id IN (" + Number(200) + ", " + Number(200) + ")";
      default: return t + OneOf({".a", ".a", ".e", ".e"}) + op + n;
    }
  }
  std::string Where(const std::string& t) {
    std::string out = " WHERE " + Condition(t);
    for (uint64_t i = Pick(3); i > 0; --i) out += " AND " + Condition(t);
    return Pick(10) == 0 ? "" : out;
  }
  std::string Order(const std::string& t) {
    std::string out = " ORDER BY ";
    for (uint64_t i = Pick(3); i > 0; --i) {
      out += t + OneOf({".a", ".b", ".c", ".d", ".e", ".id"}) +
             OneOf({"", " DESC", " NULLS FIRST", " DESC NULLS LAST"}) + ", ";
    }
    return out + t + ".id" + OneOf({"", " DESC"});
  }

  // A transaction's own writes, which a query after it finds.
  std::string Change() {
    const std::string where = Where("t");
    switch (Pick(5)) {
      case 0: return "DELETE FROM % t" + where;
      case 1: return "INSERT INTO % (id, a, b, c, d, e) VALUES (" + Row(int(1000 + Pick(1000000))) + ")";
      case 2: return "UPDATE % t SET a = t.a + 1, b = 'xa'" + where;
      case 3: return "UPDATE % t SET c = 1.50, d = NOT t.d" + where;
      default: return "UPDATE % t SET e = " + Number(20) + where;
    }
  }
  std::vector<std::string> Changes() {
    std::vector<std::string> out;
    if (Pick(3) == 0) {
      for (uint64_t i = 1 + Pick(3); i > 0; --i) out.push_back(Change());
    }
    return out;
  }

  // Over table %, whose rows come in an order of their own or in none that matters.
  std::string Query() {
    switch (Pick(9)) {
      case 0: return "SELECT min(t.a), max(t.e) FROM % t" + Where("t");
      case 1:
        return "SELECT " + OneOf({"max(t.id)", "min(t.b)", "max(t.c)::float8", "max(lower(t.b))"}) + " FROM % t" +
               Where("t");
      case 2: return "SELECT count(*), sum(t.e) FROM % t" + Where("t");
      case 3:
        return "SELECT t.id, u.id, u.b FROM % t JOIN % u ON t." + OneOf({"a", "e", "id"}) + " = u." +
               OneOf({"a", "e", "id"}) + Where("t") + " AND " + Condition("u") + " ORDER BY t.id, u.id";
      case 4:
        return "SELECT t.id, u.* FROM % t LEFT JOIN % u ON t.a = u.a AND t.b = u.b AND " + Condition("u") + " WHERE " +
               Condition("t") + " ORDER BY t.id, u.id";
      case 5:
        return "SELECT t.id, (SELECT max(u.e) FROM % u WHERE u.a = t.a AND " + Condition("u") + ") FROM % t" +
               Where("t") + " ORDER BY t.id";
      case 6:
        return "SELECT t.id FROM % t WHERE " + OneOf({"", "NOT "}) + "EXISTS (SELECT 1 FROM % u WHERE u.a = t.e AND " +
               Condition("u") + ") ORDER BY t.id";
      case 7:
        return "SELECT " + OneOf({"t.a, t.id", "t.id, t.e", "t.b, t.c, t.id"}) + " FROM % t" + Where("t") + Order("t");
      default:
        return "SELECT * FROM % t" + Where("t") + Order("t") + (Pick(2) ? " LIMIT " + Number(9) : "") +
               OneOf({"", "", " FOR UPDATE", " FOR SHARE SKIP LOCKED"});
    }
  }

 private:
  uint64_t state_;
};

std::string Over(std::string sql, const std::string& table) {
  for (size_t at = 0; (at = sql.find("% ", at)) != std::string::npos;) {
    if (sql.find_first_of("tuvS(", at) == at + 2) sql.replace(at, 1, table);  // no pattern of LIKE
    ++at;
  }
  return sql;
}

std::string Shown(const std::vector<std::string>& lines) {
  std::string out;
  for (const std::string& line : lines) out += line + "\n";
  return out;
}

std::string Shown(const std::vector<IndexDescriptor>& indexes) {
  std::string out;
  for (const IndexDescriptor& index : indexes) {
    out += index.name + (index.unique ? " unique (" : " (");
    for (const IndexPart& part : index.parts) {
      out += (part.column_id ? "#" + std::to_string(part.column_id) : part.expression_sql) +
             (part.direction == ordered::Direction::kDescending ? " desc" : "") +
             (part.nulls_moved ? " moved, " : ", ");
    }
    out += ") where " + index.predicate_sql + "\n";
  }
  return out;
}

TEST(SameRowsTest, WithAndWithoutIndexes) {
  const uint64_t tables = Repetitions(60);
  constexpr int kQueries = 80;
  constexpr int kRows = 200;
  int by_index = 0;
  for (uint64_t seed = 1; seed <= tables && !testing::Test::HasFailure(); ++seed) {
    RandomIndexes random(seed);
    IndexedTables tables;
    const std::vector<IndexedTables::Column> columns = {{"id", oid::kInt4}, {"a", oid::kInt4},
                                                        {"b", oid::kText},  {"c", oid::kNumeric},
                                                        {"d", oid::kBool},  {"e", oid::kInt8, true}};
    std::vector<IndexDescriptor> indexes;
    for (uint64_t i = 1 + random.Pick(4); i > 0; --i) indexes.push_back(random.Index(indexes.size()));
    tables.AddTable("plain", columns, 1, {});
    tables.AddTable("indexed", columns, 1, indexes);
    for (int id = 0; id < kRows; ++id) {
      const std::string row = random.Row(id);
      tables.Insert("plain", row);
      tables.Insert("indexed", row);
    }
    for (int i = 0; i < kQueries && !testing::Test::HasFailure(); ++i) {
      const std::string sql = random.Query();
      std::vector<std::string> on_plain;
      std::vector<std::string> on_indexed;
      for (const std::string& change : random.Changes()) {
        on_plain.push_back(Over(change, "plain"));
        on_indexed.push_back(Over(change, "indexed"));
      }
      const auto expected = tables.Run(Over(sql, "plain"), on_plain);
      const auto answer = tables.Run(Over(sql, "indexed"), on_indexed);
      for (const std::string& line : answer.plan) by_index += line.find("using i") != std::string::npos;
      EXPECT_EQ(Shown(expected.rows), Shown(answer.rows)) << "seed " << seed << ", query " << i << "\n"
                                                          << Shown(on_indexed) << sql << "\n"
                                                          << Shown(indexes) << Shown(answer.plan);
    }
  }
  EXPECT_GT(by_index, int(tables) * kQueries / 4);
}

}  // namespace
}  // namespace orrery::sql
