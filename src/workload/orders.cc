// A shop: one transaction takes the stock, charges the customer, and records the order and its payment. No CHECK
// constraint guards stock or balances, so that only isolation keeps them from becoming negative.
#include <algorithm>
#include <atomic>

#include "workload/builtin.h"

namespace orrery::workload {
namespace {

class OrdersWorkload final : public Workload {
 public:
  explicit OrdersWorkload(const WorkloadOptions& options)
      : products_(std::max<int64_t>(5, 1000 * options.scale)),
        customers_(std::max<int64_t>(5, 10'000 * options.scale)),
        next_id_(options.first_id) {}

  std::vector<std::string> Setup() const override {
    std::vector<std::string> statements = {R"(
      CREATE TABLE @products (id int PRIMARY KEY, price int NOT NULL, supplied bigint NOT NULL, stock bigint NOT NULL);
      CREATE TABLE @customers (id int PRIMARY KEY, deposited bigint NOT NULL, balance bigint NOT NULL);
      CREATE TABLE @orders (id bigint PRIMARY KEY, customer int NOT NULL REFERENCES @customers,
                            product int NOT NULL REFERENCES @products, quantity int NOT NULL, amount bigint NOT NULL);
      CREATE TABLE @payments (order_id bigint PRIMARY KEY REFERENCES @orders, customer int NOT NULL,
                              amount bigint NOT NULL))"};
    AppendLoad("INSERT INTO @products SELECT n, 10 + n % 9 * 10, n % 50 * 10, n % 50 * 10", products_, statements);
    AppendLoad("INSERT INTO @customers SELECT n, n % 50 * 500, n % 50 * 500", customers_, statements);
    return statements;
  }

  // Supplies and deposits roughly match the demand, so that a run of any length sees all outcomes.
  void Transact(Client& client) override {
    const int64_t product = client.Random(1, products_);
    const int64_t customer = client.Random(1, customers_);
    if (client.Percent(90)) return Order(client, product, customer);
    if (client.Percent(50)) {
      client.Name("restock");
      client.Query("UPDATE @products SET stock = stock + 60, supplied = supplied + 60 WHERE id = $1 AND stock < 500",
                   product);
    } else {
      client.Name("deposit");
      client.Query(
          "UPDATE @customers SET balance = balance + 3000, deposited = deposited + 3000 "
          "WHERE id = $1 AND balance < 25000",
          customer);
    }
  }

  std::vector<Invariant> Invariants() const override {
    return {{"stock is never negative", "SELECT id, stock FROM @products WHERE stock < 0"},
            {"no balance is negative", "SELECT id, balance FROM @customers WHERE balance < 0"},
            {"every order has its payment",
             "SELECT id FROM @orders o WHERE amount IS DISTINCT FROM "
             "(SELECT p.amount FROM @payments p WHERE p.order_id = o.id)"},
            {"there are as many payments as orders",
             "SELECT (SELECT count(*) FROM @payments) = (SELECT count(*) FROM @orders) AS equal"},
            {"supplies equal stock plus orders",
             "SELECT id, sum(n) AS missing FROM (SELECT id, supplied - stock AS n FROM @products "
             "UNION ALL SELECT product, -quantity FROM @orders) t GROUP BY id HAVING sum(n) <> 0"},
            {"deposits equal balance plus payments",
             "SELECT id, sum(n) AS missing FROM (SELECT id, deposited - balance AS n FROM @customers "
             "UNION ALL SELECT customer, -amount FROM @payments) t GROUP BY id HAVING sum(n) <> 0"}};
  }

  void ReadAll(Client& client) override {
    client.Record(Verb::kMembers, 0, client.Query("SELECT id FROM @orders").Ints());
  }

 private:
  void Order(Client& client, int64_t product, int64_t customer) {
    client.Name("order");
    const int64_t id = next_id_++;
    const int64_t quantity = client.Random(1, 5);
    client.Record(Verb::kAdd, 0, {id});
    client.Begin();
    const Rows taken = client.Query(
        "UPDATE @products SET stock = stock - $2 WHERE id = $1 AND stock >= $2 RETURNING price", product, quantity);
    if (taken.empty()) client.Refuse("INSUFFICIENT_INVENTORY");
    const int64_t amount = taken.Int() * quantity;
    const Rows charged =
        client.Query("UPDATE @customers SET balance = balance - $2 WHERE id = $1 AND balance >= $2", customer, amount);
    if (charged.affected == 0) client.Refuse("PAYMENT_FAILED");
    client.One("INSERT INTO @orders VALUES ($1, $2, $3, $4, $5)", id, customer, product, quantity, amount);
    client.One("INSERT INTO @payments VALUES ($1, $2, $3)", id, customer, amount);
    client.Commit();
  }

  const int64_t products_;
  const int64_t customers_;
  std::atomic<int64_t> next_id_;
};

}  // namespace

std::unique_ptr<Workload> NewOrders(const WorkloadOptions& options) {
  return std::make_unique<OrdersWorkload>(options);
}

}  // namespace orrery::workload
