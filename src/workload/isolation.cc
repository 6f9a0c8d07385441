// The workloads that test isolation and the order of commits. Their keys advance as transactions run, so that the
// values that a transaction reads stay small.
#include <algorithm>
#include <atomic>
#include <map>
#include <sstream>
#include <utility>

#include "workload/builtin.h"

namespace orrery::workload {
namespace {

class AppendWorkload final : public Workload {
 public:
  std::vector<std::string> Setup() const override {
    return {
        "CREATE TABLE @lists (shard int, id bigint, alias bigint, elements text, PRIMARY KEY (shard, id));"
        "CREATE INDEX ON @lists (alias)"};
  }

  void Transact(Client& client) override {
    client.Name("txn");
    const int64_t first_key = transactions_++ / kTransactionsPerKey;
    const auto random_key = [&] { return first_key + client.Random(0, kActiveKeys - 1); };
    std::vector<int64_t> keys(client.Random(1, 5));
    std::ranges::generate(keys, random_key);
    if (client.Percent(95)) std::ranges::sort(keys);  // or deadlocks would take most of the time
    if (keys.size() > 1) client.Begin();
    for (const int64_t key : keys) {
      if (client.Percent(45)) Append(client, key);
      else Read(client, random_key());
    }
    if (keys.size() == 1) return;
    if (client.Percent(3)) client.Refuse("ROLLBACK");
    client.Commit();
  }

  void ReadAll(Client& client) override {
    const Rows rows = client.Query("SELECT id, elements FROM @lists");
    std::map<int64_t, std::string> lists;
    for (int64_t key = 0; key < transactions_ / kTransactionsPerKey + kActiveKeys; ++key) lists[key];
    for (size_t row = 0; row < rows.size(); ++row) lists[rows.Int(0, row)] += rows.Text(1, row);
    for (const auto& [key, text] : lists) client.Record(Verb::kReadList, key, ParseList(text));
  }

 private:
  static constexpr int64_t kTransactionsPerKey = 12;
  static constexpr int64_t kActiveKeys = 5;

  static std::vector<int64_t> ParseList(const std::string& text) {
    std::vector<int64_t> elements;
    std::istringstream words(text);
    for (int64_t element = 0; words >> element;) elements.push_back(element);
    return elements;
  }

  void Append(Client& client, int64_t key) {
    const int64_t element = ++elements_;
    const std::string text = " " + std::to_string(element);
    client.Record(Verb::kAppend, key, {element});
    constexpr std::string_view kUpdate = "UPDATE @lists SET elements = elements || $3 WHERE shard = $1 AND id = $2";
    if (client.Percent(50) && client.Query(kUpdate, key % kShards, key, text).affected == 1) return;
    client.One(
        "INSERT INTO @lists AS l VALUES ($1, $2, $2, $3) "
        "ON CONFLICT (shard, id) DO UPDATE SET elements = l.elements || excluded.elements",
        key % kShards, key, text);
  }

  static void Read(Client& client, int64_t key) {
    const Rows rows = client.Percent(25) ? client.Query("SELECT elements FROM @lists WHERE alias = $1", key)
                                         : client.Query("SELECT elements FROM @lists WHERE shard = $1 AND id = $2",
                                                        key % kShards, key);
    client.Record(Verb::kReadList, key, ParseList(rows.Text()));
  }

  std::atomic<int64_t> transactions_{0};
  std::atomic<int64_t> elements_{0};
};

// Inserts consecutive numbers, and reads the current group of them.
class GroupWorkload : public Workload {
 public:
  explicit GroupWorkload(int64_t group_size) : group_size_(group_size) {}

  std::vector<std::string> Setup() const override {
    return {
        "CREATE TABLE @members (shard int, element bigint, grp bigint, PRIMARY KEY (shard, element));"
        "CREATE INDEX ON @members (grp)"};
  }

  void Transact(Client& client) override {
    if (client.Percent(50)) {
      client.Name("read");
      return ReadGroup(client, std::max<int64_t>(0, next_ - 1) / group_size_);
    }
    client.Name("add");
    const int64_t element = next_++;
    client.Record(Verb::kAdd, element / group_size_, {element});
    client.One("INSERT INTO @members VALUES ($1, $2, $3)", element % kShards, element, element / group_size_);
  }

  void ReadAll(Client& client) override {
    std::map<int64_t, std::vector<int64_t>> groups;
    for (int64_t group = 0; group <= next_ / group_size_; ++group) groups[group];
    for (const int64_t element : client.Query("SELECT element FROM @members").Ints()) {
      groups[element / group_size_].push_back(element);
    }
    for (auto& [group, elements] : groups) client.Record(Verb::kMembers, group, std::move(elements));
  }

 private:
  virtual void ReadGroup(Client& client, int64_t group) {
    client.Record(Verb::kMembers, group, client.Query("SELECT element FROM @members WHERE grp = $1", group).Ints());
  }

  const int64_t group_size_;
  std::atomic<int64_t> next_{0};
};

// A group has one row in each shard.
class LongForkWorkload final : public GroupWorkload {
 public:
  LongForkWorkload() : GroupWorkload(kShards) {}

 private:
  void ReadGroup(Client& client, int64_t group) override {
    std::vector<std::string> reads;
    const int64_t start = client.Random(0, kShards - 1);
    for (int64_t i = 0; i < kShards; ++i) {
      const std::string shard = std::to_string((start + i) % kShards);
      const std::string read = "SELECT element FROM @members WHERE shard = " + shard + " AND element = $1 + " + shard;
      if (reads.empty() || client.has_snapshots()) reads.push_back(read);
      else reads[0] += " UNION ALL " + read;
    }
    std::vector<int64_t> seen;
    client.Begin();
    for (const std::string& read : reads) {
      for (const int64_t element : client.Query(read, group * kShards).Ints()) seen.push_back(element);
    }
    client.Record(Verb::kFork, group, std::move(seen));
    client.Commit();
  }
};

class MonotonicWorkload final : public Workload {
 public:
  std::vector<std::string> Setup() const override {
    std::vector<std::string> statements = {"CREATE TABLE @counters (id int PRIMARY KEY, value bigint)"};
    AppendLoad("INSERT INTO @counters SELECT n, 0", kCounters, statements);
    return statements;
  }

  void Transact(Client& client) override {
    const int64_t id = client.Random(1, kCounters);
    if (client.Percent(50)) {
      client.Name("read");
      return client.Record(Verb::kCounter, id, {Read(client, id)});
    }
    client.Name("increment");
    if (client.has_snapshots() && client.Percent(50)) {
      client.Begin();
      const int64_t value = Read(client, id) + 1;
      client.Record(Verb::kIncrement, id, {value});
      client.One("UPDATE @counters SET value = $2 WHERE id = $1", id, value);
      return client.Commit();
    }
    client.Record(Verb::kIncrement, id, {0});  // it counts even if the response is lost
    const Rows updated = client.One("UPDATE @counters SET value = value + 1 WHERE id = $1 RETURNING value", id);
    if (client.ok()) client.operation().steps.back().values = {updated.Int()};
  }

  void ReadAll(Client& client) override {
    for (int64_t id = 1; id <= kCounters; ++id) client.Record(Verb::kCounter, id, {Read(client, id)});
  }

 private:
  static constexpr int64_t kCounters = 3;
  static int64_t Read(Client& client, int64_t id) {
    return client.One("SELECT value FROM @counters WHERE id = $1", id).Int();
  }
};

}  // namespace

std::unique_ptr<Workload> NewAppend(const WorkloadOptions&) { return std::make_unique<AppendWorkload>(); }
std::unique_ptr<Workload> NewSet(const WorkloadOptions&) { return std::make_unique<GroupWorkload>(/*group_size=*/50); }
std::unique_ptr<Workload> NewLongFork(const WorkloadOptions&) { return std::make_unique<LongForkWorkload>(); }
std::unique_ptr<Workload> NewMonotonic(const WorkloadOptions&) { return std::make_unique<MonotonicWorkload>(); }

}  // namespace orrery::workload
