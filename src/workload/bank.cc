// Transfers between accounts, each with a row in a journal.
#include <algorithm>
#include <atomic>
#include <utility>

#include "absl/strings/str_cat.h"
#include "workload/builtin.h"

namespace orrery::workload {
namespace {

class BankWorkload final : public Workload {
 public:
  explicit BankWorkload(const WorkloadOptions& options)
      : accounts_(std::max(kAccountsMin, 1000 * options.scale)), next_id_(options.first_id) {}

  std::vector<std::string> Setup() const override {
    std::vector<std::string> statements = {
        "CREATE TABLE @accounts (id int PRIMARY KEY, balance bigint NOT NULL);"
        "CREATE TABLE @transfers (id bigint PRIMARY KEY, payer int, payee int, amount bigint)"};
    AppendLoad(absl::StrCat("INSERT INTO @accounts SELECT n, ", kOpeningBalance), accounts_, statements);
    return statements;
  }

  void Transact(Client& client) override {
    if (accounts_ == kAccountsMin && client.Percent(30)) return ReadBalances(client);
    client.Name("transfer");
    const int64_t id = next_id_++;
    const int64_t payer = client.Random(1, accounts_);
    const int64_t payee = (payer + client.Random(0, accounts_ - 2)) % accounts_ + 1;
    const int64_t amount = client.Random(1, 100);
    client.Record(Verb::kAdd, 0, {id});
    client.Begin();
    for (const int64_t account : {std::min(payer, payee), std::max(payer, payee)}) {
      const Rows before = client.One(client.has_snapshots() ? "SELECT balance FROM @accounts WHERE id = $1"
                                                            : "SELECT balance FROM @accounts WHERE id = $1 FOR UPDATE",
                                     account);
      const int64_t balance = before.Int() + (account == payer ? -amount : amount);
      if (balance < 0) client.Refuse("INSUFFICIENT_FUNDS");
      client.One("UPDATE @accounts SET balance = $2 WHERE id = $1", account, balance);
    }
    client.One("INSERT INTO @transfers VALUES ($1, $2, $3, $4)", id, payer, payee, amount);
    client.Commit();
  }

  std::vector<Invariant> Invariants() const override {
    return {{"the total is unchanged",
             absl::StrCat("SELECT sum(balance) FROM @accounts HAVING sum(balance) IS DISTINCT FROM ", total())},
            {"no balance is negative", "SELECT id, balance FROM @accounts WHERE balance < 0"},
            {"each balance agrees with its transfers",
             absl::StrCat("SELECT id, sum(balance) AS opening_balance FROM (SELECT id, balance FROM @accounts "
                          "UNION ALL SELECT payer, amount FROM @transfers "
                          "UNION ALL SELECT payee, -amount FROM @transfers) t GROUP BY id HAVING sum(balance) <> ",
                          kOpeningBalance)}};
  }

  void ReadAll(Client& client) override {
    client.Record(Verb::kMembers, 0, client.Query("SELECT id FROM @transfers").Ints());
  }

 private:
  static constexpr int64_t kAccountsMin = 6;
  static constexpr int64_t kOpeningBalance = 1000;

  int64_t total() const { return accounts_ * kOpeningBalance; }

  void ReadBalances(Client& client) const {
    client.Name("balances");
    if (!client.has_snapshots() || client.Percent(50)) {
      return client.Record(Verb::kBalances, total(), client.Query("SELECT balance FROM @accounts ORDER BY id").Ints());
    }
    std::vector<int64_t> balances;
    client.Begin();
    for (int64_t id = 1; id <= accounts_; ++id) {
      balances.push_back(client.One("SELECT balance FROM @accounts WHERE id = $1", id).Int());
    }
    client.Record(Verb::kBalances, total(), std::move(balances));
    client.Commit();
  }

  const int64_t accounts_;
  std::atomic<int64_t> next_id_;
};

}  // namespace

std::unique_ptr<Workload> NewBank(const WorkloadOptions& options) { return std::make_unique<BankWorkload>(options); }

}  // namespace orrery::workload
