// The list under our memtables, beside a std::set, with readers beside a writer; and the memtable under RocksDB.
#include "storage/engine/sorted_list.h"

#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <bitset>
#include <memory>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "orrery/runtime/threads_runtime.h"
#include "rocksdb/db.h"
#include "storage/engine/memtable.h"

namespace orrery::storage {
namespace {

std::string Packed(std::string_view user, uint64_t trailer) {
  std::string out;
  size_t length = user.size() + sizeof(trailer);
  for (; length >= 0x80; length >>= 7) out.push_back(char(length | 0x80));
  out.push_back(char(length));
  out.append(user);
  out.append(reinterpret_cast<const char*>(&trailer), sizeof(trailer));
  return out;
}

// A list with memory for its entries.
class OwnedList {
 public:
  // By key, then by trailer, the greatest first.
  using Order = std::tuple<std::string, uint64_t>;
  static Order OrderOf(std::string_view user, uint64_t trailer) { return {std::string(user), ~trailer}; }
  static Order OrderOf(SortedList::Entry entry) {
    const SortedList::Key key = SortedList::KeyOf(entry);
    return OrderOf(key.user, key.trailer);
  }

  bool Insert(std::string_view user, uint64_t trailer) {
    const std::string packed = Packed(user, trailer);
    char* const entry = Allocate(sizeof(SortedList::Link) + packed.size()) + sizeof(SortedList::Link);
    std::memcpy(entry, packed.data(), packed.size());
    return list_.Insert(entry);
  }
  size_t tree_bytes() const { return tree_bytes_; }
  const SortedList& list() const { return list_; }

 private:
  char* Allocate(size_t bytes) {
    return reinterpret_cast<char*>(memory_.emplace_back(new uint64_t[(bytes + 7) / 8]).get());
  }

  std::vector<std::unique_ptr<uint64_t[]>> memory_;
  size_t tree_bytes_ = 0;
  SortedList list_{[this](size_t bytes) {
    tree_bytes_ += bytes;
    return Allocate(bytes);
  }};
};

// Against the set: every step forward and back, and a search before, at and behind each key.
void ExpectSame(const SortedList& list, const std::set<OwnedList::Order>& model) {
  SortedList::Entry at = list.First();
  for (const auto& want : model) {
    ASSERT_NE(at, nullptr);
    ASSERT_EQ(OwnedList::OrderOf(at), want);
    ASSERT_EQ(list.FirstAtOrAfter(SortedList::KeyOf(at)), at);
    const SortedList::Entry next = SortedList::Next(at);
    if (next == nullptr) {
      ASSERT_EQ(list.Last(), at);
    } else {
      ASSERT_EQ(list.LastBefore(SortedList::KeyOf(next)), at);
    }
    at = next;
  }
  ASSERT_EQ(at, nullptr);
  if (list.First() != nullptr) {
    ASSERT_EQ(list.LastBefore(SortedList::KeyOf(list.First())), nullptr);
  }
}

TEST(SortedListTest, AnEmptyListHasNothing) {
  OwnedList owned;
  EXPECT_EQ(owned.list().First(), nullptr);
  EXPECT_EQ(owned.list().Last(), nullptr);
  EXPECT_EQ(owned.list().FirstAtOrAfter({"a", 1}), nullptr);
  EXPECT_EQ(owned.list().LastBefore({"a", 1}), nullptr);
}

TEST(SortedListTest, NewestVersionsComeFirstAndLongKeysAreRead) {
  OwnedList owned;
  const std::string lengthy(20'000, 'x');
  for (uint64_t trailer : {5, 9, 7}) ASSERT_TRUE(owned.Insert(lengthy, trailer));
  ASSERT_TRUE(owned.Insert("", 3));
  ASSERT_FALSE(owned.Insert(lengthy, 7)) << "it is there";
  const SortedList& list = owned.list();
  EXPECT_EQ(SortedList::KeyOf(list.First()).user, "");
  EXPECT_EQ(SortedList::KeyOf(list.FirstAtOrAfter({lengthy, ~uint64_t{0}})).trailer, 9u);
  EXPECT_EQ(SortedList::KeyOf(list.FirstAtOrAfter({lengthy, 8})).trailer, 7u);
  EXPECT_EQ(SortedList::KeyOf(list.Last()).trailer, 5u);
}

// Keys of all kinds: logs that grow by turns, keys far behind their ends, versions of a few rows, keys that differ only
// behind a long beginning, and those that are the beginnings of others or end in zeros, which excerpts take for alike.
std::string RandomKey(std::mt19937_64& random, std::array<uint64_t, 4>& logs) {
  const size_t which = random() % logs.size();
  const std::string log = std::string("the log of range ") + char('a' + which);
  switch (random() % 8) {
    case 0: return std::to_string(random() % 3000);
    case 1: return log + std::to_string(100'000 + random() % logs[which]);
    case 2: return "hot" + std::to_string(which);
    case 3: return std::string(random() % 40, 'k') + std::to_string(random() % 50);
    case 4: {
      std::string bytes(random() % 14, '\0');
      for (char& byte : bytes) byte = random() % 4 != 0 ? '\0' : '\xff';
      return bytes;
    }
    default: return log + std::to_string(100'000 + logs[which]++);
  }
}

TEST(SortedListTest, IsAsASet) {
  for (uint64_t seed = 1; seed <= 24; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    std::mt19937_64 random(seed);
    OwnedList owned;
    std::set<OwnedList::Order> model;
    std::array<uint64_t, 4> logs = {100, 100, 100, 100};
    const uint64_t count = seed == 1 ? 50'000 : seed * seed * 8;  // trees of one to four levels
    const auto trailer_at = [&](uint64_t step) { return random() % 2 == 0 ? random() % 3 : step; };
    for (uint64_t step = 0; step < count; ++step) {
      const std::string user = RandomKey(random, logs);
      const uint64_t trailer = trailer_at(step);
      ASSERT_EQ(owned.Insert(user, trailer), model.insert(OwnedList::OrderOf(user, trailer)).second) << step;
    }
    ExpectSame(owned.list(), model);
    for (const auto& [user, inverted] : model) ASSERT_FALSE(owned.Insert(user, ~inverted)) << "it is there";
    for (int i = 0; i < 400; ++i) {
      const std::string user = RandomKey(random, logs);
      const uint64_t trailer = trailer_at(random() % count);
      const auto want = model.lower_bound(OwnedList::OrderOf(user, trailer));
      const SortedList::Entry found = owned.list().FirstAtOrAfter({user, trailer});
      ASSERT_EQ(found == nullptr, want == model.end());
      if (found != nullptr) {
        ASSERT_EQ(OwnedList::OrderOf(found), *want);
      }
    }
  }
}

// A slot is 16 bytes. Keys in order fill their nodes; in the reverse order, as versions come, half of each.
TEST(SortedListTest, TheTreeTakesLittleMemory) {
  constexpr uint64_t kCount = 20'000;
  OwnedList ascending;
  OwnedList versions;
  EXPECT_EQ(ascending.tree_bytes(), 0u);
  for (uint64_t i = 0; i < kCount; ++i) {
    ASSERT_TRUE(ascending.Insert(std::to_string(100'000 + i), 1));
    ASSERT_TRUE(versions.Insert("row", i));
  }
  EXPECT_LT(ascending.tree_bytes(), 19 * kCount);
  EXPECT_LT(versions.tree_bytes(), 37 * kCount);
}

// What a reader has been told is there, it finds, and in order, while the list grows.
TEST(SortedListTest, ReadersBesideAWriterSeeAllThatWasThere) {
  constexpr uint64_t kCount = 30'000;
  const auto runtime = runtime::ThreadsRuntime::Create();
  const runtime::Context root(*runtime);
  OwnedList owned;
  std::atomic<uint64_t> written{0};
  const auto user_of = [](uint64_t i) { return std::to_string(i * 2654435761u % 1'000'003); };
  runtime::TaskGroup group(root, "readers");
  for (uint64_t reader = 0; reader < 2; ++reader) {
    group.Spawn({}, [&, reader](const runtime::Context&) {
      std::mt19937_64 random(reader);
      for (uint64_t seen = 0; seen < kCount;) {
        seen = written.load(std::memory_order_acquire);
        if (seen == 0) continue;
        const std::string user = user_of(random() % seen);
        const SortedList::Key key{user, 1};
        SortedList::Entry at = owned.list().FirstAtOrAfter(key);
        if (at == nullptr || SortedList::KeyOf(at).user != user) return InternalError("lost " + user);
        for (int step = 0; step < 20 && at != nullptr; ++step) {
          const SortedList::Entry next = SortedList::Next(at);
          if (next != nullptr && !(SortedList::KeyOf(at) < SortedList::KeyOf(next))) return InternalError("out of order");
          at = next;
        }
        const SortedList::Entry before = owned.list().LastBefore(key);
        if (before != nullptr && !(SortedList::KeyOf(before) < key)) return InternalError("not before " + user);
      }
      return OkStatus();
    });
  }
  for (uint64_t i = 0; i < kCount; ++i) {
    ASSERT_TRUE(owned.Insert(user_of(i), 1));
    written.store(i + 1, std::memory_order_release);
  }
  const Status status = group.Join();
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// The reader asks for the very place at which the writer is. Keys of two letters have more in common after most splits,
// so their nodes get other excerpts under its eyes.
TEST(SortedListTest, ReadersAreNotMisledByNodesThatChange) {
  constexpr size_t kCount = 100'000;
  const auto runtime = runtime::ThreadsRuntime::Create();
  const runtime::Context root(*runtime);
  std::mt19937_64 random(1);
  std::vector<std::string> users(kCount);
  for (std::string& user : users) user = std::bitset<64>(random()).to_string();
  OwnedList owned;
  std::atomic<size_t> written{0};
  runtime::TaskGroup group(root, "readers");
  group.Spawn({}, [&](const runtime::Context&) {
    for (size_t next = 0; next < kCount; next = written.load(std::memory_order_acquire)) {
      const SortedList::Key key{users[next], 1};
      const SortedList::Entry before = owned.list().LastBefore(key);
      if (before != nullptr && !(SortedList::KeyOf(before) < key)) return InternalError("not before " + users[next]);
    }
    return OkStatus();
  });
  for (size_t i = 0; i < kCount; ++i) {
    EXPECT_TRUE(owned.Insert(users[i], 1));
    written.store(i + 1, std::memory_order_release);
  }
  const Status status = group.Join();
  EXPECT_TRUE(status.ok()) << status.ToString();
}

std::unique_ptr<rocksdb::DB> MustOpenDb(const rocksdb::Options& options, const std::string& path) {
  rocksdb::DB* db = nullptr;
  EXPECT_TRUE(rocksdb::DB::Open(options, path, &db).ok());
  return std::unique_ptr<rocksdb::DB>(db);
}

// RocksDB over this memtable and over its own, with the same writes: the same answers, before and after flushes.
TEST(MemtableTest, AnswersAsRocksDbsOwn) {
  const std::unique_ptr<rocksdb::Env> env(rocksdb::NewMemEnv(rocksdb::Env::Default()));
  const auto open = [&](const std::string& path, bool ours) {
    rocksdb::Options options;
    options.env = env.get();
    options.create_if_missing = true;
    options.flush_verify_memtable_count = true;
    options.write_buffer_size = 64 << 10;
    if (ours) {
      options.memtable_factory = MakeMemtableFactory();
      options.allow_concurrent_memtable_write = false;
    }
    return MustOpenDb(options, path);
  };
  const auto ours = open("/ours", true);
  const auto theirs = open("/theirs", false);
  std::mt19937_64 random(7);
  const auto key_of = [&] { return std::string(1, char('a' + random() % 3)) + std::to_string(random() % 500); };
  for (int round = 0; round < 40; ++round) {
    const std::unique_ptr<rocksdb::Iterator> old(ours->NewIterator({}));
    const std::unique_ptr<rocksdb::Iterator> same_old(theirs->NewIterator({}));
    for (int i = 0; i < 100; ++i) {
      rocksdb::WriteBatch batch;
      for (int op = 0; op < 5; ++op) {
        const std::string key = key_of();
        if (random() % 100 == 0) {
          batch.DeleteRange(key, key + "5");
        } else if (random() % 4 == 0) {
          batch.Delete(key);
        } else {
          batch.Put(key, std::string(random() % 60, char('A' + round % 26)));
        }
      }
      rocksdb::WriteBatch copy = batch;
      ASSERT_TRUE(ours->Write({}, &batch).ok());
      ASSERT_TRUE(theirs->Write({}, &copy).ok());
      const std::string asked = key_of();
      std::string a, b;
      ASSERT_EQ(ours->Get({}, asked, &a).ok(), theirs->Get({}, asked, &b).ok());
      ASSERT_EQ(a, b);
    }
    const auto expect_same = [](rocksdb::Iterator& a, rocksdb::Iterator& b) {
      ASSERT_EQ(a.Valid(), b.Valid());
      if (!a.Valid()) return;
      ASSERT_EQ(a.key().ToString(), b.key().ToString());
      ASSERT_EQ(a.value().ToString(), b.value().ToString());
    };
    const std::unique_ptr<rocksdb::Iterator> now(ours->NewIterator({}));
    const std::unique_ptr<rocksdb::Iterator> same_now(theirs->NewIterator({}));
    for (const auto& [a, b] : {std::pair(old.get(), same_old.get()), std::pair(now.get(), same_now.get())}) {
      for (a->SeekToFirst(), b->SeekToFirst(); a->Valid(); a->Next(), b->Next()) expect_same(*a, *b);
      expect_same(*a, *b);
      for (a->SeekToLast(), b->SeekToLast(); a->Valid(); a->Prev(), b->Prev()) expect_same(*a, *b);
      expect_same(*a, *b);
      for (int i = 0; i < 50; ++i) {
        const std::string target = key_of();
        a->Seek(target), b->Seek(target);
        expect_same(*a, *b);
        a->SeekForPrev(target), b->SeekForPrev(target);
        expect_same(*a, *b);
      }
    }
    if (round % 8 == 7) {
      ASSERT_TRUE(ours->Flush({}).ok());
      ASSERT_TRUE(theirs->Flush({}).ok());
    }
  }
}

}  // namespace
}  // namespace orrery::storage
