// The mixes A to F of the Yahoo! Cloud Serving Benchmark (Cooper et al., 2010), on records of ten 100-byte fields. A
// field repeats one token that contains the record's key, so that a torn or misplaced value can be detected.
#include <algorithm>
#include <atomic>
#include <cmath>

#include "absl/strings/str_cat.h"
#include "workload/builtin.h"

namespace orrery::workload {
namespace {

class YcsbWorkload final : public Workload {
 public:
  explicit YcsbWorkload(const WorkloadOptions& options)
      : records_(std::max<int64_t>(10, 10'000 * options.scale)),
        first_id_(records_ + options.first_id),
        mix_(options.ycsb_mix),
        select_("SELECT " + ForEachField("field", "", ", ") + " FROM @records WHERE id ") {}

  std::vector<std::string> Setup() const override {
    std::vector<std::string> statements = {"CREATE TABLE @records (id bigint PRIMARY KEY, " +
                                           ForEachField("field", " text NOT NULL", ", ") + ")"};
    AppendLoad("INSERT INTO @records SELECT n, " + ForEachField("rpad('', 100, n || ':", ";')", ", "), records_,
               statements);
    return statements;
  }

  void Transact(Client& client) override {
    const bool writes = client.Percent(mix_ == 'a' || mix_ == 'f' ? 50 : mix_ == 'c' ? 0 : 5);
    if (writes && (mix_ == 'd' || mix_ == 'e')) return Insert(client);
    if (writes) return Update(client);
    client.Name(mix_ == 'e' ? "scan" : "read");
    const int64_t key = mix_ == 'd' ? RecentKey(client) : PopularKey(client);
    if (mix_ == 'e') client.Query(select_ + ">= $1 ORDER BY id LIMIT $2", key, client.Random(1, 100));
    else if (key > records_) client.Query(select_ + "= $1", key);  // its insertion may not have committed
    else client.One(select_ + "= $1", key);
  }

  std::vector<Invariant> Invariants() const override {
    std::string damaged = "false";
    for (int i = 0; i < kFields; ++i) {
      absl::StrAppend(&damaged, " OR field", i, " <> rpad('', 100, id || ':' || split_part(split_part(field", i,
                      ", ';', 1), ':', 2) || ';')");
    }
    return {{"all loaded records exist",
             absl::StrCat("SELECT count(*) FROM @records WHERE id <= ", records_, " HAVING count(*) <> ", records_)},
            {"every field is intact", "SELECT id FROM @records WHERE " + damaged}};
  }

 private:
  static constexpr int kFields = 10;
  static constexpr size_t kFieldBytes = 100;

  static std::string ForEachField(const char* before, const char* after, const char* separator) {
    std::string text;
    for (int i = 0; i < kFields; ++i) absl::StrAppend(&text, i == 0 ? "" : separator, before, i, after);
    return text;
  }

  static std::string NewValue(Client& client, int64_t key) {
    std::string value = absl::StrCat(key, ":", client.Random(0, INT64_MAX - 1), ";");
    while (value.size() < kFieldBytes) value += value;
    return value.substr(0, kFieldBytes);
  }

  // From 0. Inverts the integral of x^-0.99, which approximates Zipf's distribution.
  int64_t Rank(Client& client) const {
    constexpr double kExponent = 1 - 0.99;
    const double low = std::pow(0.5, kExponent);
    const double high = std::pow(double(records_) + 0.5, kExponent);
    const double uniform = double(client.Random(0, INT32_MAX)) / INT32_MAX;
    return std::clamp<int64_t>(std::llround(std::pow(low + uniform * (high - low), 1 / kExponent)), 1, records_) - 1;
  }

  int64_t PopularKey(Client& client) const {
    constexpr int64_t kPrime = 1'000'000'007;  // scatters the popular keys
    return Rank(client) * kPrime % records_ + 1;
  }

  int64_t RecentKey(Client& client) const {
    const int64_t position = inserted_ - Rank(client);
    return position > 0 ? first_id_ + position : records_ + position;
  }

  void Insert(Client& client) {
    client.Name("insert");
    const int64_t key = first_id_ + ++inserted_;
    client.One("INSERT INTO @records VALUES ($1, $2, $2, $2, $2, $2, $2, $2, $2, $2, $2)", key, NewValue(client, key));
  }

  void Update(Client& client) const {
    client.Name(mix_ == 'f' ? "read-modify-write" : "update");
    const int64_t key = PopularKey(client);
    const int64_t field = client.Random(0, kFields - 1);
    if (mix_ == 'f') {
      client.Begin();
      client.One(select_ + "= $1 FOR UPDATE", key);
    }
    client.One(absl::StrCat("UPDATE @records SET field", field, " = $2 WHERE id = $1"), key, NewValue(client, key));
    if (mix_ == 'f') client.Commit();
  }

  const int64_t records_;
  const int64_t first_id_;
  const char mix_;
  const std::string select_;
  std::atomic<int64_t> inserted_{0};
};

}  // namespace

std::unique_ptr<Workload> NewYcsb(const WorkloadOptions& options) { return std::make_unique<YcsbWorkload>(options); }

}  // namespace orrery::workload
