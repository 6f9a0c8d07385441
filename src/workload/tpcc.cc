// The five transactions of TPC-C in their standard mix, without keying and think times. They are correct at every
// isolation level, and lock rows in one order.
#include <algorithm>
#include <atomic>
#include <utility>

#include "absl/strings/str_format.h"
#include "workload/builtin.h"
#include "workload/tpcc_schema.h"

namespace orrery::workload {
namespace {

class TpccWorkload final : public Workload {
 public:
  explicit TpccWorkload(const WorkloadOptions& options)
      : size_(options.scale > 0 ? TpccSize{.warehouses = options.scale}
                                : TpccSize{.warehouses = 2, .districts = 2, .customers = 9, .items = 50}),
        next_payment_(options.first_id) {}

  std::vector<std::string> Setup() const override { return TpccSetup(size_); }
  std::vector<Invariant> Invariants() const override { return TpccInvariants(size_); }

  void Transact(Client& client) override {
    const int64_t w = client.RandomAtHome(size_.warehouses);
    const int64_t d = client.Random(1, size_.districts);
    const int64_t choice = client.Random(1, 100);
    client.Begin();
    if (choice <= 45) NewOrder(client, w, d);
    else if (choice <= 88) Payment(client, w, d);
    else if (choice <= 92) OrderStatus(client, w, d);
    else if (choice <= 96) Delivery(client, w);
    else StockLevel(client, w, d);
    client.Commit();
  }

  void ReadAll(Client& client) override {
    client.Record(Verb::kMembers, 0, client.Query("SELECT id FROM @history WHERE id > 0").Ints());
  }

 private:
  // The specification's non-uniform distribution, from 1 to `count`.
  static int64_t Skewed(Client& client, int64_t mask, int64_t count) {
    const int64_t bits = client.Random(0, mask);
    return (bits | client.Random(1, count)) % count + 1;
  }

  int64_t OtherWarehouse(Client& client, int64_t w) const {
    return size_.warehouses == 1 ? w : (w + client.Random(0, size_.warehouses - 2)) % size_.warehouses + 1;
  }

  int64_t ChooseCustomer(Client& client, int64_t w, int64_t d) const {
    if (client.Percent(40)) return Skewed(client, 1023, size_.customers);
    const Rows namesakes =
        client.Query("SELECT c FROM @customer WHERE w = $1 AND d = $2 AND last_name = $3 ORDER BY first_name", w, d,
                     "NAME" + std::to_string(Skewed(client, 255, size_.last_names()) - 1));
    return namesakes.Int(0, namesakes.size() / 2);
  }

  void NewOrder(Client& client, int64_t w, int64_t d) const {
    client.Name("new-order");
    const int64_t c = Skewed(client, 1023, size_.customers);
    std::vector<std::pair<int64_t, int64_t>> lines(client.Random(5, 15));
    bool all_local = true;
    for (auto& [item, supplier] : lines) {
      item = Skewed(client, 8191, size_.items);
      supplier = client.Percent(1) ? OtherWarehouse(client, w) : w;
      all_local = all_local && supplier == w;
    }
    std::ranges::sort(lines);
    if (client.Percent(1)) lines.back().first = size_.items + 1;
    client.One("SELECT tax FROM @warehouse WHERE w = $1", w);
    client.One("SELECT discount, last_name, credit FROM @customer WHERE w = $1 AND d = $2 AND c = $3", w, d, c);
    const Rows district = client.One(
        "UPDATE @district SET next_order = next_order + 1 WHERE w = $1 AND d = $2 RETURNING next_order, tax", w, d);
    const int64_t o = district.Int() - 1;
    client.One("INSERT INTO @orders VALUES ($1, $2, $3, $4, now(), $5, $6)", w, d, o, c, std::ssize(lines), all_local);
    client.One("INSERT INTO @new_order VALUES ($1, $2, $3)", w, d, o);
    int64_t number = 0;
    for (const auto& [i, supplier] : lines) {
      const int64_t quantity = client.Random(1, 10);
      const Rows item = client.Query("SELECT price, name, data FROM @item WHERE i = $1", i);
      if (item.empty()) return client.Refuse("INVALID_ITEM");
      const Rows stock = client.One(
          "UPDATE @stock SET quantity = quantity - $3 + CASE WHEN quantity - $3 < 10 THEN 91 ELSE 0 END, "
          "ytd = ytd + $3, orders = orders + 1, remote_orders = remote_orders + $4 WHERE w = $1 AND i = $2 "
          "RETURNING substr(district_info, $5, 24), quantity, data",
          supplier, i, quantity, supplier != w, d * 24 - 23);
      client.One("INSERT INTO @order_line VALUES ($1, $2, $3, $4, $5, $6, $7::int, $7::int * $8::numeric, $9)", w, d, o,
                 ++number, i, supplier, quantity, item.Text(), stock.Text());
    }
  }

  void Payment(Client& client, int64_t w, int64_t d) {
    client.Name("payment");
    const bool is_remote = client.Percent(15);
    const int64_t cw = is_remote ? OtherWarehouse(client, w) : w;
    const int64_t cd = is_remote ? client.Random(1, size_.districts) : d;
    const int64_t c = ChooseCustomer(client, cw, cd);
    const std::string amount = absl::StrFormat("%.2f", double(client.Random(100, 500'000)) / 100);
    const Rows customer = client.One(
        "UPDATE @customer SET balance = balance - $4, ytd = ytd + $4, payments = payments + 1 "
        "WHERE w = $1 AND d = $2 AND c = $3 RETURNING credit, first_name, last_name, address, since, discount, balance",
        cw, cd, c, amount);
    if (customer.Text() == "BC") {
      client.One("UPDATE @customer SET data = left($4 || data, 500) WHERE w = $1 AND d = $2 AND c = $3", cw, cd, c,
                 absl::StrFormat("%d %d %d %d %d %s|", c, cd, cw, d, w, amount));
    }
    const Rows district =
        client.One("UPDATE @district SET ytd = ytd + $3 WHERE w = $1 AND d = $2 RETURNING name, address", w, d, amount);
    const Rows warehouse =
        client.One("UPDATE @warehouse SET ytd = ytd + $2 WHERE w = $1 RETURNING name, address", w, amount);
    const int64_t id = next_payment_++;
    client.Record(Verb::kAdd, 0, {id});
    client.One("INSERT INTO @history VALUES ($1, $2, $3, $4, $5, $6, now(), $7, $8)", w, d, id, cw, cd, c,
               warehouse.Text() + "    " + district.Text(), amount);
  }

  void OrderStatus(Client& client, int64_t w, int64_t d) const {
    client.Name("order-status");
    const int64_t c = ChooseCustomer(client, w, d);
    client.One("SELECT balance, first_name, last_name FROM @customer WHERE w = $1 AND d = $2 AND c = $3", w, d, c);
    const Rows order = client.One(
        "SELECT o, entered, carrier FROM @orders WHERE w = $1 AND d = $2 AND c = $3 ORDER BY o DESC LIMIT 1", w, d, c);
    client.Query("SELECT i, supply_w, quantity, amount, delivered FROM @order_line WHERE w = $1 AND d = $2 AND o = $3",
                 w, d, order.Int());
  }

  void Delivery(Client& client, int64_t w) const {
    client.Name("delivery");
    const int64_t carrier = client.Random(1, 10);
    for (int64_t d = 1; d <= size_.districts; ++d) {
      const int64_t o = TakeOldestOrder(client, w, d);
      if (o == 0) continue;
      const Rows order = client.One("UPDATE @orders SET carrier = $4 WHERE w = $1 AND d = $2 AND o = $3 RETURNING c", w,
                                    d, o, carrier);
      client.Query("UPDATE @order_line SET delivered = now() WHERE w = $1 AND d = $2 AND o = $3", w, d, o);
      const Rows total = client.One("SELECT sum(amount) FROM @order_line WHERE w = $1 AND d = $2 AND o = $3", w, d, o);
      client.One(
          "UPDATE @customer SET balance = balance + $4, deliveries = deliveries + 1 "
          "WHERE w = $1 AND d = $2 AND c = $3",
          w, d, order.Int(), total.Text());
    }
  }

  // 0 if there is none. At READ COMMITTED, a concurrent delivery may take the order first.
  static int64_t TakeOldestOrder(Client& client, int64_t w, int64_t d) {
    for (;;) {
      const int64_t o = client.Query("SELECT o FROM @new_order WHERE w = $1 AND d = $2 ORDER BY o LIMIT 1", w, d).Int();
      if (o == 0) return 0;
      if (client.Query("DELETE FROM @new_order WHERE w = $1 AND d = $2 AND o = $3", w, d, o).affected == 1) return o;
    }
  }

  static void StockLevel(Client& client, int64_t w, int64_t d) {
    client.Name("stock-level");
    const int64_t next = client.One("SELECT next_order FROM @district WHERE w = $1 AND d = $2", w, d).Int();
    client.One(
        "SELECT count(DISTINCT s.i) FROM @order_line l JOIN @stock s ON s.w = l.w AND s.i = l.i "
        "WHERE l.w = $1 AND l.d = $2 AND l.o >= $3 AND l.o < $4 AND s.quantity < $5",
        w, d, next - 20, next, client.Random(10, 20));
  }

  const TpccSize size_;
  std::atomic<int64_t> next_payment_;
};

}  // namespace

std::unique_ptr<Workload> NewTpcc(const WorkloadOptions& options) { return std::make_unique<TpccWorkload>(options); }

}  // namespace orrery::workload
