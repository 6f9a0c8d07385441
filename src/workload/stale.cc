// Increments counters, and reads them with each kind of staleness. Commits and reads record their timestamps.
#include <atomic>

#include "absl/strings/str_cat.h"
#include "workload/builtin.h"

namespace orrery::workload {
namespace {

class StaleWorkload final : public Workload {
 public:
  std::vector<std::string> Setup() const override {
    return {R"(DO $$ BEGIN IF current_setting('orrery.read_token', true) IS NULL THEN
                 RAISE 'the server has no stale reads' USING ERRCODE = '0A000'; END IF; END $$)",
            absl::StrCat("CREATE TABLE @cells (id int PRIMARY KEY, n bigint NOT NULL) WITH (non_voters = 'z1'); "
                         "INSERT INTO @cells SELECT generate_series(0, ",
                         kCells - 1, "), 0")};
  }

  void Transact(Client& client) override {
    if (client.Percent(40)) return Write(client);
    const int64_t kind = client.Random(0, 2);
    const int64_t age_ms = kind == 0 ? client.Random(700, 3000) : client.Percent(50) ? 1500 : 30'000;
    const int64_t token = kind == 2 ? token_.load() : 0;
    client.Name(kind == 0 ? "exact" : kind == 1 ? "bounded" : "token");
    // A read with a token mostly goes to the leaseholder, which would then keep the slow writers above it.
    const std::string filter = absl::StrCat(" WHERE id < ", kind == 2 ? kBusyCells : kCells);
    const std::string query = "SELECT id, n, current_setting('orrery.read_timestamp') FROM @cells";
    Rows rows;
    if (kind != 2 && client.Percent(30)) {
      rows = client.Query(absl::StrCat(query, " AS OF SYSTEM TIME '", kind == 0 ? "-" : "max ", age_ms, "ms'", filter));
    } else {
      client.Begin();
      client.Query(absl::StrCat("SET LOCAL orrery.read_after = '", token, "'; SET LOCAL orrery.",
                                kind == 0 ? "exact" : "max", "_staleness = ", age_ms));
      rows = client.Query(query + filter);
      client.Commit();
    }
    if (token == 0) client.Tolerate("42P01", "BEFORE_SETUP");
    else client.Tolerate("22023", "CLOCK_BEHIND");
    for (size_t row = 0; row < rows.size(); ++row)
      client.Record(Verb::kSnapshot, rows.Int(0, row),
                    {rows.Int(1, row), rows.Int(2, row), kind == 0 ? age_ms : 0, age_ms, token});
    if (client.ok() && std::ssize(rows) != (kind == 2 ? kBusyCells : kCells))
      client.operation().violation = "a stale read lacks rows";
  }

  std::vector<Invariant> Invariants() const override {
    return {{"cells change in pairs", absl::StrCat("SELECT sum(n) % 2 = 0 FROM @cells WHERE id < ", kBusyCells)}};
  }

  void ReadAll(Client& client) override {
    const Rows rows = client.Query("SELECT id, n FROM @cells");
    for (size_t row = 0; row < rows.size(); ++row)
      client.Record(Verb::kSnapshot, rows.Int(0, row), {rows.Int(1, row), INT64_MAX, 0, 0, 0});
  }

 private:
  static constexpr int64_t kBusyCells = 6;
  static constexpr int64_t kCells = 20;

  // A slow writer keeps its timestamp until that is closed, and writes a cell that others seldom touch.
  void Write(Client& client) {
    const bool is_slow = client.Percent(6);
    client.Name(is_slow ? "slow write" : "write");
    std::vector<int64_t> cells = {client.Random(0, 1), client.Random(2, kBusyCells - 1)};
    client.Begin();
    if (is_slow) {
      cells = {client.Random(kBusyCells, kCells - 1)};
      client.One("SELECT n FROM @cells WHERE id = $1", cells[0]);
      client.Sleep(client.Random(600, 950) * 1ms);
    }
    std::vector<int64_t> values;
    for (const int64_t cell : cells)
      values.push_back(client.One("UPDATE @cells SET n = n + 1 WHERE id = $1 RETURNING n", cell).Int());
    client.Commit();
    if (!client.ok()) return;
    const int64_t committed = client.Query("SHOW orrery.read_token").Int();
    for (size_t i = 0; i < cells.size(); ++i) client.Record(Verb::kStamp, cells[i], {values[i], committed});
    if (client.ok()) token_ = committed + 1;
    else client.operation().outcome = checker::Outcome::kUnknown;
  }

  std::atomic<int64_t> token_{0};
};

}  // namespace

std::unique_ptr<Workload> NewStale(const WorkloadOptions&) { return std::make_unique<StaleWorkload>(); }

}  // namespace orrery::workload
