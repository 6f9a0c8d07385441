// Single-row reads, writes and compare-and-set operations. The Redis variant reads the same rows with HGET.
#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <map>

#include "absl/strings/str_cat.h"
#include "orrery/runtime/runtime.h"
#include "workload/builtin.h"

namespace orrery::workload {
namespace {

class RegisterWorkload : public Workload {
 public:
  explicit RegisterWorkload(uint64_t read_percent) : read_percent_(read_percent) {}

  std::vector<std::string> Setup() const override {
    return {"CREATE TABLE @registers (id bigint PRIMARY KEY, value bigint)"};
  }

  void Transact(Client& client) override {
    const int64_t value = ++operations_;
    const int64_t key = value / kOperationsPerKey;
    if (client.Percent(read_percent_)) {
      client.Name("read");
      return client.Record(Verb::kRead, key, {Read(client, key)});
    }
    const int64_t expected = last_written_;
    if (client.Percent(60)) {
      client.Name("write");
      client.Record(Verb::kWrite, key, {value});
      client.One("INSERT INTO @registers VALUES ($1, $2) ON CONFLICT (id) DO UPDATE SET value = $2", key, value);
    } else {
      client.Name("cas");
      client.Record(Verb::kCompareAndSet, key, {expected, value});
      const Rows rows =
          client.Query("UPDATE @registers SET value = $3 WHERE id = $1 AND value = $2", key, expected, value);
      if (rows.affected == 0) client.Refuse("MISMATCH");
    }
    if (client.ok()) last_written_ = value;
  }

  void ReadAll(Client& client) override {
    const Rows rows = client.Query("SELECT id, value FROM @registers");
    std::map<int64_t, int64_t> values;
    for (int64_t key = 0; key <= operations_ / kOperationsPerKey; ++key) values[key] = 0;
    for (size_t row = 0; row < rows.size(); ++row) values[rows.Int(0, row)] = rows.Int(1, row);
    for (const auto& [key, value] : values) client.Record(Verb::kRead, key, {value});
  }

 private:
  static constexpr int64_t kOperationsPerKey = 100;

  virtual int64_t Read(Client& client, int64_t key) {
    return client.Query("SELECT value FROM @registers WHERE id = $1", key).Int();
  }

  const uint64_t read_percent_;
  std::atomic<int64_t> operations_{0};
  std::atomic<int64_t> last_written_{0};
};

// Writes are rarer here, so that nodes have time to cache the row.
class RedisRegisterWorkload final : public RegisterWorkload {
 public:
  RedisRegisterWorkload() : RegisterWorkload(/*read_percent=*/85) {}

 private:
  int64_t Read(Client& client, int64_t key) override {
    const StatusOr<int64_t> value = HashGet(client.context(), client.options(), key);
    client.Fail(value.status());
    return value.ok() ? *value : 0;
  }

  // Ends with a read by HGET, so that the run cannot pass if Redis clients are never served.
  void ReadAll(Client& client) override {
    RegisterWorkload::ReadAll(client);
    client.Record(Verb::kRead, 0, {Read(client, 0)});
  }

  static StatusOr<int64_t> HashGet(const runtime::Context& context, const ClientOptions& options, int64_t key) {
    ASSIGN_OR_RETURN(const auto stream, context.runtime().network().Connect(context, options.redis_address));
    RETURN_IF_ERROR(stream->Write(context, absl::StrCat("HGET ", options.schema, ".registers:", key, " value\r\n")));
    std::string reply;
    while (std::ranges::count(reply, '\n') < 2) {
      char buffer[256];
      ASSIGN_OR_RETURN(const size_t size, stream->Read(context, buffer, sizeof buffer));
      if (size == 0) return UnavailableError("the Redis connection was closed");
      reply.append(buffer, size);
      if (reply.starts_with("$-1")) return 0;
      if (reply[0] != '$') return UnavailableError(reply.substr(0, reply.find('\r')));
    }
    return std::strtoll(reply.c_str() + reply.find('\n'), nullptr, 10);
  }
};

// The registers are a global table. So are products, which are deleted while orders for them are being placed.
class GlobalWorkload final : public RegisterWorkload {
 public:
  GlobalWorkload() : RegisterWorkload(/*read_percent=*/85) {}

  std::vector<std::string> Setup() const override {
    return {R"(DO $$ BEGIN IF current_setting('orrery.survive', true) IS NULL THEN
                 RAISE 'the server has no global tables' USING ERRCODE = '0A000'; END IF; END $$)",
            "CREATE TABLE @registers (id bigint PRIMARY KEY, value bigint) WITH (global = on);"
            "CREATE TABLE @products (id bigint PRIMARY KEY) WITH (global = on);"
            "CREATE TABLE @orders (id bigint PRIMARY KEY, product bigint REFERENCES @products ON DELETE CASCADE);"
            "CREATE INDEX ON @orders (product)"};
  }

  void Transact(Client& client) override {
    if (client.Percent(60)) return RegisterWorkload::Transact(client);
    if (client.Percent(15)) {
      client.Name("replace product");
      const int64_t product = ++products_;  // none is inserted twice, so an order without its product stays so
      client.Query("WITH gone AS (DELETE FROM @products WHERE id <= $2) INSERT INTO @products VALUES ($1)", product,
                   product - kProducts);
      return;
    }
    client.Name("order");
    client.Begin();
    client.Query("INSERT INTO @orders VALUES ($1, $2)", ++orders_, products_ - client.Random(0, kProducts));
    client.Sleep(client.Random(0, client.Percent(20) ? 600 : 10) * 1ms);
    client.Commit();
    client.Tolerate("23503", "NO_PRODUCT");
  }

  std::vector<Invariant> Invariants() const override {
    return {{"every order has its product",
             "SELECT NOT EXISTS (SELECT product FROM @orders EXCEPT SELECT id FROM @products)"}};
  }

 private:
  static constexpr int64_t kProducts = 4;
  std::atomic<int64_t> products_{0};
  std::atomic<int64_t> orders_{0};
};

}  // namespace

std::unique_ptr<Workload> NewGlobal(const WorkloadOptions&) { return std::make_unique<GlobalWorkload>(); }
std::unique_ptr<Workload> NewRegister(const WorkloadOptions&) {
  return std::make_unique<RegisterWorkload>(/*read_percent=*/50);
}
std::unique_ptr<Workload> NewRedisRegister(const WorkloadOptions&) { return std::make_unique<RedisRegisterWorkload>(); }

}  // namespace orrery::workload
