// Column files, edits of packed columns, and the eviction of chunks.
#include <gtest/gtest.h>

#include <map>
#include <random>
#include <string>
#include <vector>

#include "orrery/sql/types/numeric.h"
#include "sql/exec/chunks/column_cache.h"
#include "sql/exec/spill/spill_file.h"

namespace orrery::sql::columnar {
namespace {

class OneFile final : public runtime::FileSystem {
 public:
  explicit OneFile(std::string contents) : contents_(std::move(contents)) {}
  StatusOr<std::string> ReadFile(std::string_view) override { return contents_; }
  Status WriteFileAtomic(std::string_view, std::string_view) override { std::abort(); }
  Status WriteAtSync(std::string_view, uint64_t, std::string_view) override { std::abort(); }
  Status CreateFolder(std::string_view) override { std::abort(); }
  StatusOr<std::vector<std::string>> List(std::string_view) override { std::abort(); }
  Status Remove(std::string_view) override { std::abort(); }
  StatusOr<bool> Exists(std::string_view) override { std::abort(); }
  StatusOr<std::unique_ptr<runtime::FileLock>> Lock(std::string_view) override { std::abort(); }

 private:
  const std::string contents_;
};

constexpr unsigned kValueKinds = 8;

Datum RandomValueOf(unsigned kind, std::mt19937_64& random) {
  if (kind == 0 || random() % 9 == 0) return {};
  const auto number = int64_t(random() % 16 == 0 ? random() : random() % 200);
  switch (kind) {
    case 1: return Datum::Bool(number % 2 == 0);
    case 2: return Datum::Int(number);
    case 3: return Datum::Int(int64_t(random() % 260));
    case 4: return Datum::Float(double(number) / 8);
    case 5: return Numeric::Parse(std::to_string(number) + (random() % 4 == 0 ? ".5" : ".25"))->ToDatum();
    case 6: return Datum::Bytes("a string that is kept apart, " + std::to_string(number % 7));
    default: return Datum::OfInterval({number, 1, 2});
  }
}

VectorPtr PackedValues(const std::vector<Datum>& values) {
  Vector out;
  for (const Datum& value : values) out.Append(value);
  return Pack(std::move(out));
}

std::string EncodedValues(const std::vector<Datum>& values) {
  std::string bytes;
  EncodeDatums(values, bytes);
  return bytes;
}

std::string EncodedColumn(const VectorPtr& column, size_t rows) {
  std::vector<Datum> values;
  const VectorPtr read = rows > 0 ? Gather(column, 0, nullptr, rows) : nullptr;
  for (size_t i = 0; i < rows; ++i) values.push_back(read->At(i));
  return EncodedValues(values);
}

TEST(ChunksTest, EditedColumnsEqualEditedLists) {
  std::mt19937_64 random(1);
  for (unsigned run = 0; run < 400; ++run) {
    const unsigned kind = run % kValueKinds;
    std::vector<Datum> values(random() % 30);
    for (Datum& value : values) value = RandomValueOf(run % 5 == 0 ? 0 : kind, random);
    VectorPtr column = PackedValues(values);
    for (int round = 0; round < 6; ++round) {
      std::vector<Datum> next;
      std::vector<RowEdit> edits;
      Vector added;
      for (uint32_t place = 0; place <= values.size(); ++place) {
        const auto edit = [&](bool removes, bool adds) {
          edits.push_back({place, removes, adds});
          if (adds) added.Append(next.emplace_back(RandomValueOf(kind, random)));
        };
        while (random() % 20 == 0) edit(false, true);
        if (place == values.size()) break;
        random() % 12 == 0 ? edit(true, random() % 3 != 0) : next.push_back(values[place]);
      }
      column = ApplyEdits(column, values.size(), edits, added);
      values = std::move(next);
      ASSERT_EQ(EncodedColumn(column, values.size()), EncodedValues(values)) << run;
      for (const Datum& value : values) {
        if (column->form != Form::kInt || value.is_null()) continue;
        ASSERT_TRUE(column->bounds.first <= value.as_int() && value.as_int() <= column->bounds.second) << run;
      }
    }
  }
}

TEST(ChunksTest, AnUpdateOfAnotherColumnCopiesNothing) {
  const VectorPtr column = PackedValues({Datum::Int(1), Datum::Int(2)});
  const RowEdit edit{1, true, true};
  EXPECT_EQ(ApplyEdits(column, 2, {&edit, 1}, *Repeat(Datum::Int(2), 1)), column);
}

class ColumnFileTest : public testing::Test {
 protected:
  static constexpr size_t kRows = 24;

  ColumnFileTest() {
    std::mt19937_64 random(2);
    KvBlock rows;
    for (size_t i = 0; i < kRows; ++i) rows.Append("key " + std::to_string(100 + i), "value");
    ColumnFileWriter writer({"k", "l"}, {7, 1}, rows, 99);
    for (unsigned kind = 0; kind < kValueKinds; ++kind) {
      std::vector<Datum> values(kRows);
      for (Datum& value : values) value = RandomValueOf(kind, random);
      writer.AddColumn(std::to_string(kind), *PackedValues(values));
      expected_ += EncodedValues(values);
    }
    contents_ = writer.Finish();
  }

  static StatusOr<std::string> ReadAll(std::string contents) {
    OneFile files(std::move(contents));
    ASSIGN_OR_RETURN(const ColumnFilePtr file, ColumnFile::Open(files, "file"));
    ASSIGN_OR_RETURN(const ChunkKeys keys, file->ReadKeys());
    EXPECT_EQ(keys.At(3), "key 103");
    EXPECT_EQ(file->header().snapshot.last_key, "key 123");
    std::string all;
    for (const FilePart& part : file->header().columns) {
      ASSIGN_OR_RETURN(const VectorPtr column, file->ReadColumn(part));
      all += EncodedColumn(column, kRows);
    }
    return all;
  }

  std::string contents_;
  std::string expected_;
};

TEST_F(ColumnFileTest, EveryFormIsReadBack) { EXPECT_EQ(*ReadAll(contents_), expected_); }

TEST_F(ColumnFileTest, EveryChangedOrMissingByteIsNoticed) {
  for (size_t i = 0; i < contents_.size(); ++i) {
    std::string changed = contents_;
    changed[i] = char(changed[i] ^ 1 << i % 8);
    ASSERT_EQ(ReadAll(changed).status().code(), Code::kDataLoss) << i;
    ASSERT_EQ(ReadAll(contents_.substr(0, i)).status().code(), Code::kDataLoss) << i;
  }
}

class ColumnCacheTest : public testing::Test {
 protected:
  class ManualClock final : public runtime::Clock {
   public:
    MonoTime MonoNow() const override { return MonoTime() + elapsed; }
    int64_t WallNowNs() const override { return 0; }
    Duration elapsed{0};
  };

  // Reads so many chunks of 80 KB, and returns the number of hits.
  int Scan(char table, int chunks) {
    int hits = 0;
    for (int i = 0; i < chunks; ++i) {
      kv::Span span{{table, char('0' + i)}, {table, char('1' + i)}};
      const ChunkPtr found = cache_.Use(span);
      if (found && !found->columns.empty()) {
        ++hits;
        continue;
      }
      cache_.Put(std::make_shared<const Chunk>(Chunk{.span = span, .columns = {{"c", Repeat(Datum::Int(1), 10'000)}}}));
      EXPECT_LE(cache_.bytes(), kBytesMax + kBytesMax / 20);
    }
    return hits;
  }

  static constexpr uint64_t kBytesMax = 860'000;  // ten chunks
  ManualClock clock_;
  ColumnCache cache_{clock_, kBytesMax};
};

TEST_F(ColumnCacheTest, ARepeatedScanThatIsTooLargeKeepsHitting) {
  Scan('a', 15);
  for (int i = 0; i < 3; ++i) EXPECT_EQ(Scan('a', 15), 10);
}

TEST_F(ColumnCacheTest, OneLargeScanEvictsNothingThatIsInUse) {
  Scan('a', 6);
  Scan('b', 40);
  EXPECT_EQ(Scan('a', 6), 6);
}

TEST_F(ColumnCacheTest, ARepeatedScanDisplacesChunksThatAreNoLongerRead) {
  Scan('a', 10);
  Scan('b', 8);
  Scan('b', 8);
  EXPECT_EQ(Scan('b', 8), 8);
  clock_.elapsed = 2min;
  Scan('c', 8);
  EXPECT_EQ(Scan('c', 8), 8);
}

}  // namespace
}  // namespace orrery::sql::columnar
