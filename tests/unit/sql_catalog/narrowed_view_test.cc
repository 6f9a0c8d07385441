// What a system catalog finds by a column is all that has the value: compared with the whole, value by value.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>

#include "fake_reader.h"
#include "orrery/sql/catalog/finding_table.h"
#include "orrery/sql/types/text_io.h"

namespace orrery::sql {
namespace {

constexpr DescriptorId kCat{16384}, kChild{16392}, kOwned{16396}, kShared{16400}, kView{16404};

// `cat` and `heap`; `child` refers to `cat`, and its defaults ask a sequence of its own and another one; a view of
// `cat`.
class RelatedReader final : public FakeReader {
 public:
  RelatedReader() {
    TableDescriptor cat = tables[0]->descriptor;
    cat.referenced_by = {{.child = kChild, .foreign_key = DescriptorId(16395)}};
    tables[0] = MakeTable(std::move(cat), "public");
    TableDescriptor child = Relation(kChild, "child");
    child.columns = {{.id = 1,
                      .name = "id",
                      .type = oid::kInt4,
                      .not_null = true,
                      .default_sql = "nextval('16396'::regclass)",
                      .sequences = {kOwned}},
                     {.id = 2, .name = "cat_id", .type = oid::kInt4, .default_sql = "nextval('16400'::regclass)"}};
    child.primary_key_name = "child_pkey";
    child.primary_key = {{1, ordered::Direction::kAscending}};
    child.indexes = {{.id = DescriptorId(16394), .number = 2, .name = "child_cat", .parts = {{.column_id = 2}}}};
    child.foreign_keys = {{.id = DescriptorId(16395),
                           .name = "child_cat_id_fkey",
                           .columns = {2},
                           .parent = kCat,
                           .parent_columns = {1}}};
    child.checks = {{"odd_not_null", "(cat_id IS NOT NULL)"}};
    tables.push_back(MakeTable(std::move(child), "public"));
    TableDescriptor owned = Relation(kOwned, "child_id_seq");
    owned.kind = RelationKind::kSequence;
    owned.sequence = {.type = oid::kInt4, .owner_table = kChild, .owner_column = 1};
    tables.push_back(MakeTable(std::move(owned), "public"));
    TableDescriptor shared = Relation(kShared, "shared");
    shared.kind = RelationKind::kSequence;
    shared.sequence = {.type = oid::kInt8};
    shared.referenced_by = {{.child = kChild}};
    tables.push_back(MakeTable(std::move(shared), "public"));
    TableDescriptor view = Relation(kView, "cats");
    view.kind = RelationKind::kView;
    view.columns = {{.id = 1, .name = "id", .type = oid::kInt4}};
    view.view.query_sql = "SELECT cat.id FROM public.cat";
    tables.push_back(MakeTable(std::move(view), "public"));
  }
  StatusOr<std::vector<Dependency>> ListDependencies(const runtime::Context&) override {
    return std::vector<Dependency>{{.needed = kCat, .dependent = kView, .columns = {1}}};
  }
  StatusOr<SequenceState> ReadSequence(const runtime::Context&, const Table&) override { return SequenceState(); }

 private:
  static TableDescriptor Relation(DescriptorId id, const std::string& name) {
    TableDescriptor out;
    out.id = out.storage = id;
    out.schema = kPublicSchemaId;
    out.name = name;
    return out;
  }
};

class NarrowedViewTest : public ::testing::Test {
 protected:
  using Rows = std::vector<std::vector<Datum>>;

  // Those that have the value, as text.
  static std::multiset<std::string> With(const Table& table, uint32_t ordinal, const std::string& value,
                                         const Rows& rows) {
    std::multiset<std::string> out;
    for (const auto& row : rows) {
      if (row[ordinal].is_null() || Text(table, ordinal, row) != value) continue;
      std::string all;
      for (uint32_t i = 0; i < row.size(); ++i) all += "|" + (row[i].is_null() ? "~" : Text(table, i, row));
      out.insert(std::move(all));
    }
    return out;
  }
  static std::string Text(const Table& table, uint32_t ordinal, const std::vector<Datum>& row) {
    return FormatText(table.columns()[ordinal].type, row[ordinal], FormatContext());
  }

  RelatedReader reader_;
  NoRuntime runtime_;
  runtime::Context context_{runtime_};
  const std::shared_ptr<const FunctionCatalog> functions_ = BuildFunctionCatalog();
};

TEST_F(NarrowedViewTest, FindsAllThatHasAValue) {
  size_t found_values = 0;
  for (const TablePtr& table : reader_.virtual_tables) {
    for (uint32_t ordinal = 0; ordinal < table->columns().size(); ++ordinal) {
      const FindingTable* const finder = FilterBy(*table, ordinal);
      if (finder == nullptr) continue;
      SCOPED_TRACE(table->name() + "." + table->columns()[ordinal].name);
      VirtualContext source{reader_, *functions_, {}};
      const auto all = finder->Rows(context_, source);
      ASSERT_TRUE(all.ok());
      std::map<std::string, Datum> values;
      for (const auto& row : *all)
        if (!row[ordinal].is_null()) values.emplace(Text(*table, ordinal, row), row[ordinal].Owned());
      size_t looked_for = 0;
      for (const auto& [text, value] : values) {
        // Of the system's own there are thousands, which are all alike.
        const bool is_users = text.starts_with("16") || text.find("ca") != std::string::npos || text.size() > 9;
        if (!is_users && ++looked_for > 20) continue;
        const auto found = finder->Find(context_, source, {.ordinal = ordinal, .values = {value}});
        ASSERT_TRUE(found.ok());
        EXPECT_EQ(With(*table, ordinal, text, *found), With(*table, ordinal, text, *all)) << text;
        ++found_values;
      }
    }
  }
  EXPECT_GT(found_values, 300u);
}

TEST_F(NarrowedViewTest, ListingDomainsMakesNoRowTypes) {
  constexpr uint32_t kTypType = 6;
  const Table& types = **std::ranges::find(reader_.virtual_tables, "pg_type", &Table::name);
  EXPECT_EQ(FinderBy(types, kTypType), nullptr) << "the planner would expect few rows";
  VirtualContext source{reader_, *functions_, {}};
  const auto count_cats = [&](char kind) {
    const auto found = FilterBy(types, kTypType)->Find(context_, source, {kTypType, {Datum::Int(kind)}});
    return With(types, 1, "cat", *found).size();
  };
  EXPECT_EQ(count_cats('c'), 1u);
  EXPECT_EQ(count_cats('d'), 0u);
}

}  // namespace
}  // namespace orrery::sql
