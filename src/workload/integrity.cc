// The workloads that test row locks, keys, triggers and the reported outcomes of transactions.
#include <algorithm>
#include <atomic>

#include "orrery/runtime/sync.h"
#include "workload/builtin.h"

namespace orrery::workload {
namespace {

// Only the row lock keeps two transactions from appending the same number to a ledger (T33).
class MutexWorkload final : public Workload {
 public:
  std::vector<std::string> Setup() const override {
    return {
        "CREATE TABLE @locks (id int PRIMARY KEY, unchanged int);"
        "CREATE TABLE @ledger (lock_id int, number bigint, token bigint, PRIMARY KEY (lock_id, number, token));"
        "INSERT INTO @locks VALUES (1, 0), (2, 0)"};
  }

  void Transact(Client& client) override {
    client.Name("enter");
    const int64_t lock = client.Random(1, 2);
    const int64_t token = ++tokens_;
    client.Begin();
    // A snapshot predates the lock, so only a write reveals the previous holder.
    client.One(client.has_snapshots() || client.Percent(50) ? "UPDATE @locks SET unchanged = 0 WHERE id = $1"
                                                            : "SELECT id FROM @locks WHERE id = $1 FOR UPDATE",
               lock);
    const int64_t number =
        client.Query("SELECT number FROM @ledger WHERE lock_id = $1 ORDER BY number DESC LIMIT 1", lock).Int() + 1;
    client.Record(Verb::kEnter, lock, {number});
    client.Record(Verb::kAdd, 0, {token});
    client.One("INSERT INTO @ledger VALUES ($1, $2, $3)", lock, number, token);
    client.Sleep(client.Random(0, client.Percent(2) ? 1000 : 5) * 1ms);  // the lease may move meanwhile
    client.Commit();
  }

  std::vector<Invariant> Invariants() const override {
    return {{"ledger numbers are consecutive",
             "SELECT lock_id, count(*), max(number) FROM @ledger GROUP BY lock_id HAVING count(*) <> max(number)"}};
  }

  void ReadAll(Client& client) override {
    client.Record(Verb::kMembers, 0, client.Query("SELECT token FROM @ledger").Ints());
  }

 private:
  std::atomic<int64_t> tokens_{0};
};

// Consecutive transactions compete for one unique key and one parent row.
class KeysWorkload final : public Workload {
 public:
  std::vector<std::string> Setup() const override {
    return {
        "CREATE TABLE @parents (id bigint PRIMARY KEY);"
        "CREATE TABLE @children (id bigint PRIMARY KEY, parent bigint REFERENCES @parents, name bigint UNIQUE);"
        "CREATE INDEX ON @children (parent)"};
  }

  void Transact(Client& client) override {
    constexpr int64_t kTransactionsPerKey = 6;
    const int64_t id = next_++;
    const int64_t key = id / kTransactionsPerKey;
    const bool is_block = client.Percent(60);
    if (is_block) client.Begin();
    if (id % kTransactionsPerKey == 0) {
      client.Name("create");
      client.One("INSERT INTO @parents VALUES ($1)", key + 2);
    } else if (client.Percent(30)) {
      client.Name("remove");
      client.Record(Verb::kRemove, key, {});
      if (client.Query("DELETE FROM @parents WHERE id = $1", key).affected == 0) client.Refuse("ABSENT");
    } else {
      const bool claims = client.Percent(55);
      client.Name(claims ? "claim" : "reference");
      client.Record(claims ? Verb::kClaim : Verb::kReference, key, {id});
      client.Record(Verb::kAdd, 0, {id});
      client.One(claims ? "INSERT INTO @children VALUES ($1, NULL, $2)" : "INSERT INTO @children VALUES ($1, $2)", id,
                 key);
    }
    if (is_block) {
      client.Sleep(client.Random(0, 10) * 1ms);
      client.Commit();
    }
    client.Tolerate("23505", "UNIQUE_VIOLATION");
    client.Tolerate("23503", "FOREIGN_KEY_VIOLATION");
  }

  // The additions keep the planner from relying on the constraints and their indexes.
  std::vector<Invariant> Invariants() const override {
    return {{"names are unique", "SELECT name + 0 AS name FROM @children GROUP BY 1 HAVING count(name) > 1"},
            {"every child has its parent",
             "SELECT parent FROM @children WHERE parent + 0 >= 0 EXCEPT SELECT id FROM @parents"}};
  }

  void ReadAll(Client& client) override {
    client.Record(Verb::kMembers, 0, client.Query("SELECT id FROM @children").Ints());
  }

 private:
  std::atomic<int64_t> next_{0};
};

// Clients change only the entries. A PL/pgSQL trigger maintains the totals.
class TriggerWorkload final : public Workload {
 public:
  std::vector<std::string> Setup() const override {
    return {R"(
      CREATE TABLE @totals (account int PRIMARY KEY, total bigint);
      CREATE TABLE @entries (id int PRIMARY KEY, account int, amount bigint);
      INSERT INTO @totals VALUES (1, 0), (2, 0), (3, 0))",
            R"(
      CREATE FUNCTION @maintain_totals() RETURNS trigger LANGUAGE plpgsql AS $$
      BEGIN
        IF TG_OP <> 'INSERT' THEN
          UPDATE @totals SET total = total - OLD.amount WHERE account = OLD.account;
        END IF;
        IF TG_OP <> 'DELETE' THEN
          UPDATE @totals SET total = total + NEW.amount WHERE account = NEW.account;
        END IF;
        RETURN NULL;
      END $$)",
            "CREATE TRIGGER maintain_totals AFTER INSERT OR UPDATE OR DELETE ON @entries "
            "FOR EACH ROW EXECUTE FUNCTION @maintain_totals()"};
  }

  void Transact(Client& client) override {
    const int64_t id = client.Random(1, 20);
    const int64_t account = client.Random(1, 3);
    const bool is_block = client.Percent(50);
    if (is_block) client.Begin();
    if (client.Percent(60)) {
      client.Name("upsert");
      client.One("INSERT INTO @entries VALUES ($1, $2, $3) ON CONFLICT (id) DO UPDATE SET amount = $3", id, account,
                 client.Random(1, 1000));
    } else if (client.Percent(50)) {
      client.Name("move");
      client.Query("UPDATE @entries SET account = $2 WHERE id = $1 AND account < $2", id, account);
    } else {
      client.Name("delete");
      client.Query("DELETE FROM @entries WHERE id = $1", id);
    }
    if (!is_block) return;
    if (client.Percent(10)) client.Refuse("ROLLBACK");
    client.Commit();
  }

  std::vector<Invariant> Invariants() const override {
    return {{"each total is the sum of its entries",
             "SELECT account, total, sum(amount) FROM @totals LEFT JOIN @entries USING (account) "
             "GROUP BY account, total HAVING total <> coalesce(sum(amount), 0)"}};
  }
};

// Each transaction inserts its own ID, and other clients request its outcome, also while it runs (T36).
class OutcomesWorkload final : public Workload {
 public:
  std::vector<std::string> Setup() const override {
    return {"CREATE TABLE @commits (shard int, xid bigint, PRIMARY KEY (shard, xid))",
            "SELECT pg_xact_status(pg_current_xact_id()), pg_current_snapshot()"};  // 0A000 from an older server
  }

  void Transact(Client& client) override {
    if (const int64_t id = RecentId(client.Random(0, 5)); id != 0 && client.Percent(50)) {
      client.Name("status");
      // T44: an ID that has ended in a snapshot which lacks its row has aborted.
      constexpr char kHasAborted[] =
          "SELECT (txid_visible_in_snapshot($1, txid_current_snapshot()) AND NOT EXISTS "
          "(SELECT FROM @commits WHERE xid = $1))::int";
      if (client.Percent(50) && client.One(kHasAborted, id).Int() == 1)
        return client.Record(Verb::kStatus, id, {checker::kReportedAborted});
      return client.Record(Verb::kStatus, id, {StatusOf(client, id)});
    }
    client.Name("insert");
    client.Begin();
    const int64_t id = client.One("SELECT pg_current_xact_id()").Int();
    if (!client.ok()) return;
    {
      const runtime::MutexLock lock(mutex_);
      ids_.push_back(id);
    }
    client.Record(Verb::kTakeId, id, {});
    client.Record(Verb::kAdd, 0, {id});
    client.One("INSERT INTO @commits VALUES ($1, $2)", client.Random(0, kShards - 1), id);
    client.Sleep(client.Random(0, client.Percent(3) ? 1000 : 5) * 1ms);
    if (client.Percent(10)) client.Refuse("ROLLBACK");
    if (client.Percent(15)) client.CommitImpatiently(client.Random(10, 2000) * 1us);
    else client.Commit();
  }

  // A transaction whose client has left may take some seconds to end.
  void ReadAll(Client& client) override {
    int waits_left = 60;
    for (int64_t age = 0; RecentId(age) != 0; ++age) {
      const int64_t id = RecentId(age);
      int64_t status = StatusOf(client, id);
      for (; status == checker::kReportedInProgress && waits_left > 0; --waits_left) {
        client.Sleep(500ms);
        status = StatusOf(client, id);
      }
      client.Record(Verb::kStatus, id, {status});
    }
    client.Record(Verb::kMembers, 0, client.Query("SELECT xid FROM @commits").Ints());
  }

 private:
  static int64_t StatusOf(Client& client, int64_t id) {
    const std::string answer = client.One("SELECT pg_xact_status($1)", id).Text();
    if (answer == "committed") return checker::kReportedCommitted;
    if (answer == "aborted") return checker::kReportedAborted;
    return answer == "in progress" ? checker::kReportedInProgress : checker::kReportedNull;
  }

  // 0 if there is none so old.
  int64_t RecentId(int64_t age) {
    const runtime::MutexLock lock(mutex_);
    return age < std::ssize(ids_) ? ids_.rbegin()[age] : 0;
  }

  runtime::Mutex mutex_{"outcomes_workload"};
  std::vector<int64_t> ids_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

std::unique_ptr<Workload> NewMutex(const WorkloadOptions&) { return std::make_unique<MutexWorkload>(); }
std::unique_ptr<Workload> NewKeys(const WorkloadOptions&) { return std::make_unique<KeysWorkload>(); }
std::unique_ptr<Workload> NewTrigger(const WorkloadOptions&) { return std::make_unique<TriggerWorkload>(); }
std::unique_ptr<Workload> NewOutcomes(const WorkloadOptions&) { return std::make_unique<OutcomesWorkload>(); }

}  // namespace orrery::workload
