// Regions: clients in three regions read and change global tables, and order products that others delete (I26, T48).
#include <algorithm>
#include <array>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "orrery/base/ordered_encoding.h"
#include "simulator/sql_client.h"
#include "simulator/workloads/workload.h"

namespace orrery::cli {
namespace {

constexpr std::string_view kFreshReadRule = "I26 a read of a global table misses no acknowledged write";
constexpr std::string_view kStableReadRule = "I26 no write to a global table lands below a read";
constexpr std::string_view kParentRule = "T48 every order has its product";
constexpr std::string_view kProgressRule = "T21 without faults, no transaction waits for ever";
constexpr std::string_view kTicketRule = "a cached sequence returns no value twice";
constexpr std::string_view kRestartRule = "a cached sequence returns no value from before its restart";
constexpr std::string_view kPriceRule = "T41 a price equals the number of its committed increments";

class RegionsWorkload final : public Workload {
 public:
  RegionsWorkload(SimCluster& cluster, ClockPromise clocks, Faults faults)
      : report_(cluster.report()),
        clocks_(clocks),
        faults_(faults),
        clocks_may_differ_(cluster.options().clocks_may_fail),
        rng_(cluster.options().seed, "regions") {}

  Status Setup(ClientEnv& env) override {
    const std::string action = rng_.Percent(70) ? "CASCADE" : "NO ACTION";
    const std::string key = rng_.Percent(70) ? "id" : "code";
    has_regional_snapshots_ = rng_.Percent(50);
    revives_products_ = rng_.Percent(50);
    std::string sql = "DROP TABLE IF EXISTS prices, products, orders;";
    sql += "CREATE TABLE prices (id int PRIMARY KEY, n int) WITH (global = on);";
    sql += "CREATE TABLE products (id int PRIMARY KEY, code int UNIQUE, name text) WITH (";
    sql += rng_.Percent(75) ? "global = on);" : "lease_region = 'r2');";
    sql += "CREATE TABLE orders (id int PRIMARY KEY, product int REFERENCES products (" + key + ") ON DELETE " + action;
    sql += ") WITH (lease_region = 'r1'); CREATE INDEX ON orders (product);";
    sql += "INSERT INTO prices SELECT g, 0 FROM generate_series(0, " + std::to_string(kPrices - 1) + ") g;";
    sql += "INSERT INTO products SELECT g, g FROM generate_series(0, " + std::to_string(kProducts - 1) + ") g;";
    sql += "DROP SEQUENCE IF EXISTS tickets; CREATE SEQUENCE tickets CACHE 2;";
    sql += has_regional_snapshots_ ? "ALTER DATABASE postgres SET orrery.survive = 'region';"
                                   : "ALTER DATABASE postgres RESET orrery.survive;";
    SqlAnswer tables;
    RETURN_IF_ERROR(SqlClient(env).Run(sql + "SELECT oid::int::text FROM pg_class WHERE relname IN "
                                             "('prices', 'products', 'orders') ORDER BY relname DESC",
                                       tables));
    tables_.clear();
    for (const std::string& id : tables.rows) tables_.emplace_back(std::stoull(id));
    // The nodes learn the rules, and the global tables get a range.
    return env.context.runtime().scheduler().SleepFor(env.context, 4s);
  }

  void Step(ClientEnv& env) override {
    SqlClient client(env);
    const uint64_t choice = env.rng.Below(100);
    const Status status = choice < 10                                ? DrawTickets(env, client)
                          : choice < 50                              ? ReadPrices(env, client)
                          : choice < 60                              ? RaisePrice(env, client)
                          : choice < 92                              ? Order(env, client)
                          : revives_products_ && env.rng.Percent(60) ? ReviveProduct(env, client)
                                                                     : ChangeProducts(env, client);
    if (env.life->fenced) return;
    if (faults_ == Faults::kNone && status.sqlstate() == "57014") report_.Violate(kProgressRule, status.ToString());
    report_.Count(status.ok() ? "operations committed"
                              : "operations that ended with " + std::string(status.sqlstate()));
  }

  std::string SplitKey(Rng& rng) const override {
    std::string key = kv::TablePrefix(tables_.at(rng.Below(tables_.size())));
    ordered::AppendUint(key, 1);
    ordered::AppendNotNull(key, ordered::Direction::kAscending);
    ordered::AppendInt(key, int64_t(rng.Below(oldest_product_ + kProducts)));
    return key;
  }

  void Check(SimCluster& cluster, const VersionModel& /*model*/) override {
    SqlAnswer values;
    SqlAnswer orphans;
    const Status read = cluster.RunOn(NodeId(1), "check", [&](ClientEnv& env) -> Status {
      SqlClient client(env);
      RETURN_IF_ERROR(
          client.Run("BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT FROM prices; UPDATE prices SET n = n "
                     "WHERE id = 0; COMMIT"));
      RETURN_IF_ERROR(client.Run(kReadAll, values));
      return client.Run("SELECT product::text FROM orders EXCEPT SELECT id::text FROM products", orphans);
    });
    if (!read.ok()) return report_.Violate("the tables can be used when all is quiet", read.ToString());
    for (const std::string& product : orphans.rows) report_.Violate(kParentRule, "product " + product + " is missing");
    for (size_t id = 0; id < kPrices; ++id) {
      const Price& price = prices_.at(id);
      const int64_t value = std::stoll(values.rows.at(id));
      if (value < price.committed || value > price.committed + price.unknown)
        report_.Violate(kPriceRule, Describe(id, value, price.committed));
    }
  }

 private:
  static constexpr size_t kPrices = 6;
  static constexpr uint64_t kProducts = 5;  // at a time; the oldest never returns, so its orphans remain
  static constexpr const char* kReadAll = "SELECT n::text FROM prices ORDER BY id";
  static constexpr std::array<const char*, 3> kLevels{"READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"};

  struct Price {
    int64_t committed = 0;
    int64_t unknown = 0;
    int64_t known = 0;  // the highest value that a client has read, or has counted up to
  };

  static std::string Describe(size_t id, int64_t value, int64_t expected) {
    return "price " + std::to_string(id) + " is " + std::to_string(value) + " after " + std::to_string(expected);
  }

  static Status Think(ClientEnv& env) {
    const Duration pause = env.rng.Percent(25) ? env.rng.Between(100ms, 600ms) : env.rng.Between(0ms, 20ms);
    return env.context.runtime().scheduler().SleepFor(env.context, pause);
  }

  Status ReadPrices(ClientEnv& env, SqlClient& client) {
    const std::array<Price, kPrices> before = prices_;
    const bool scans = env.rng.Percent(40);
    const size_t first = scans ? 0 : env.rng.Below(kPrices);
    const std::string query = scans ? kReadAll : "SELECT n::text FROM prices WHERE id = " + std::to_string(first);
    const bool in_block = env.rng.Percent(40);
    const size_t level = in_block ? env.rng.Below(kLevels.size()) : 0;
    if (in_block) RETURN_IF_ERROR(client.Run(std::string("BEGIN ISOLATION LEVEL ") + kLevels.at(level)));
    SqlAnswer values;
    RETURN_IF_ERROR(client.Run(query, values));
    // T49: a regional snapshot covers differences of clocks only by distance, and this checker has none.
    const bool is_fresh =
        clocks_ == ClockPromise::kWithinBound && (level == 0 || !has_regional_snapshots_ || !clocks_may_differ_);
    for (size_t i = 0; i < values.rows.size() && is_fresh; ++i) {
      const int64_t value = std::stoll(values.rows[i]);
      const int64_t expected = before.at(first + i).known;
      if (value < expected) report_.Violate(kFreshReadRule, Describe(first + i, value, expected));
      prices_.at(first + i).known = std::max(prices_.at(first + i).known, value);
    }
    if (level == 0) return OkStatus();
    RETURN_IF_ERROR(Think(env));
    SqlAnswer again;
    RETURN_IF_ERROR(client.Run(query, again));
    if (again.rows != values.rows) report_.Violate(kStableReadRule, query + " gave two results in one snapshot");
    return client.Run("COMMIT");
  }

  Status RaisePrice(ClientEnv& env, SqlClient& client) {
    const size_t id = env.rng.Below(kPrices);
    std::string commit = "UPDATE prices SET n = n + 1 WHERE id = " + std::to_string(id);
    if (env.rng.Percent(30)) {  // the cursor turns the write into an intent
      RETURN_IF_ERROR(client.Run("BEGIN; " + commit + "; DECLARE c CURSOR FOR SELECT FROM prices; FETCH c"));
      RETURN_IF_ERROR(Think(env));
      commit = "COMMIT";
    } else if (env.rng.Percent(50)) {
      RETURN_IF_ERROR(client.Run(std::string("BEGIN ISOLATION LEVEL ") + kLevels.at(env.rng.Below(kLevels.size())) +
                                 "; SELECT FROM prices WHERE id = " + std::to_string(id) + "; " + commit));
      commit = "COMMIT";
    } else if (env.rng.Percent(50)) {  // the server restarts it until it commits
      RETURN_IF_ERROR(client.Run("SET default_transaction_isolation = serializable"));
      commit += " AND (SELECT sum(n) FROM prices) >= 0";
    }
    Price& price = prices_.at(id);
    ++price.unknown;
    Status status = client.Run(commit);
    if (env.life->fenced || (!status.ok() && status.sqlstate() != "40001")) return status;
    --price.unknown;
    if (status.ok()) price.known = std::max(price.known, ++price.committed);
    return status;
  }

  // One restart at a time moves the sequence far beyond all its values. None follows one whose outcome is unknown.
  Status DrawTickets(ClientEnv& env, SqlClient& client) {
    constexpr int64_t kRestartStep = 1'000'000'000;
    const int64_t least = least_ticket_;
    if (!is_restarting_ && env.rng.Percent(5)) {
      is_restarting_ = true;
      const std::string next = std::to_string(least + kRestartStep);
      RETURN_IF_ERROR(client.Run(env.rng.Percent(50) ? "SELECT setval('tickets', " + next + ", false)::text"
                                                     : "ALTER SEQUENCE tickets RESTART " + next));
      if (env.life->fenced) return OkStatus();
      least_ticket_ += kRestartStep;
      is_restarting_ = false;
      return OkStatus();
    }
    SqlAnswer values;
    const std::string count = std::to_string(1 + env.rng.Below(40));
    RETURN_IF_ERROR(client.Run("SELECT nextval('tickets')::text FROM generate_series(1, " + count + ")", values));
    if (env.life->fenced || clocks_ != ClockPromise::kWithinBound) return OkStatus();
    for (const std::string& text : values.rows) {
      const int64_t value = std::stoll(text);
      if (!tickets_.insert(value).second) report_.Violate(kTicketRule, text);
      if (value < least) report_.Violate(kRestartRule, text + " after " + std::to_string(least));
    }
    return OkStatus();
  }

  std::string SomeProduct(ClientEnv& env) const { return std::to_string(oldest_product_ + env.rng.Below(kProducts)); }

  Status Order(ClientEnv& env, SqlClient& client) {
    const auto insert = [&](const std::string& product) {
      return "INSERT INTO orders VALUES (" + std::to_string(++last_order_) + ", " + product + ")";
    };
    const std::string product = SomeProduct(env);
    if (env.rng.Percent(20)) return client.Run(insert(product));
    const std::string others[] = {
        insert(SomeProduct(env)), "SAVEPOINT s; " + insert(SomeProduct(env)) + "; ROLLBACK TO s",
        "DECLARE c CURSOR FOR SELECT FROM orders; FETCH c; CLOSE c",
        "UPDATE products SET name = 'sold' WHERE id = " + product,
        "SAVEPOINT s; UPDATE products SET name = 'sold' WHERE id = " + product + "; ROLLBACK TO s"};
    RETURN_IF_ERROR(client.Run(std::string("BEGIN ISOLATION LEVEL ") + kLevels.at(env.rng.Below(kLevels.size()))));
    RETURN_IF_ERROR(client.Run(insert(product)));
    if (env.rng.Percent(40)) RETURN_IF_ERROR(client.Run(others[env.rng.Below(std::size(others))]));
    RETURN_IF_ERROR(Think(env));
    return client.Run("COMMIT");
  }

  Status ChangeProducts(ClientEnv& env, SqlClient& client) {
    const std::string oldest = std::to_string(oldest_product_);
    const std::string next = std::to_string(oldest_product_++ + kProducts);
    RETURN_IF_ERROR(client.Run("INSERT INTO products VALUES (" + next + ", " + next + ")"));
    RETURN_IF_ERROR(client.Run(std::string("BEGIN ISOLATION LEVEL ") + kLevels.at(env.rng.Below(kLevels.size()))));
    if (env.rng.Percent(30)) {
      RETURN_IF_ERROR(client.Run("SELECT FROM products WHERE id = " + oldest + " FOR UPDATE"));
      RETURN_IF_ERROR(Think(env));
    }
    if (env.rng.Percent(50)) RETURN_IF_ERROR(client.Run("DELETE FROM orders WHERE product = " + oldest));
    RETURN_IF_ERROR(client.Run("DELETE FROM products WHERE id = " + oldest));
    return client.Run("COMMIT");
  }

  // An open order finds its product again at its commit. It must not commit at a time when the product was missing.
  Status ReviveProduct(ClientEnv& env, SqlClient& client) {
    const std::string product = std::to_string(oldest_product_ + kProducts - 1);
    RETURN_IF_ERROR(client.Run("DELETE FROM orders WHERE product = " + product));
    RETURN_IF_ERROR(client.Run("DELETE FROM products WHERE id = " + product));
    SqlAnswer missing_at;
    RETURN_IF_ERROR(client.Run("SELECT clock_timestamp()::text", missing_at));
    RETURN_IF_ERROR(client.Run("INSERT INTO products VALUES (" + product + ", " + product + ")"));
    RETURN_IF_ERROR(env.context.runtime().scheduler().SleepFor(env.context, 500ms));
    SqlAnswer orphans;
    RETURN_IF_ERROR(client.Run("SELECT product::text FROM orders AS OF SYSTEM TIME '" + missing_at.rows.at(0) +
                                   "' WHERE NOT EXISTS (SELECT FROM products WHERE id = product)",
                               orphans));
    report_.Count("products revived");
    for (const std::string& id : orphans.rows)
      report_.Violate(kParentRule, "product " + id + " was missing at " + missing_at.rows[0]);
    return OkStatus();
  }

  RunReport& report_;
  const ClockPromise clocks_;
  const Faults faults_;
  const bool clocks_may_differ_;
  Rng rng_;
  bool has_regional_snapshots_ = false;
  bool revives_products_ = false;
  std::vector<DescriptorId> tables_;
  std::array<Price, kPrices> prices_;
  uint64_t oldest_product_ = 0;
  uint64_t last_order_ = 0;
  std::set<int64_t> tickets_;
  int64_t least_ticket_ = 0;
  bool is_restarting_ = false;
};

}  // namespace

std::unique_ptr<Workload> NewRegionsWorkload(SimCluster& cluster, ClockPromise clocks, Faults faults) {
  return std::make_unique<RegionsWorkload>(cluster, clocks, faults);
}

}  // namespace orrery::cli
