// The workload that tests the order of sequence values and transaction IDs (I29).
#include <memory>
#include <string>
#include <vector>

#include "workload/builtin.h"

namespace orrery::workload {
namespace {

// There are several sequences, so that most nodes hold one when a fault begins.
class SequenceWorkload final : public Workload {
 public:
  std::vector<std::string> Setup() const override {
    std::string statements;
    for (int64_t key = 1; key <= kSequences; ++key) statements += "CREATE SEQUENCE " + NameOf(key) + ";";
    return {statements,
            "CREATE TABLE @tickets (id bigint PRIMARY KEY DEFAULT nextval('" + NameOf(1) + "'), seen bigint)"};
  }

  void Transact(Client& client) override {
    const int64_t key = client.Random(1, kSequences);
    const std::string select = "SELECT nextval('" + NameOf(key) + "')";
    if (client.Percent(5)) {
      client.Name("xid");
      client.Record(Verb::kDraw, 0, client.One("SELECT pg_current_xact_id()").Ints());
    } else if (client.Percent(5)) {
      client.Name("insert");
      client.Record(Verb::kDraw, 1,
                    client.Query("INSERT INTO @tickets VALUES (DEFAULT), (DEFAULT) RETURNING id").Ints());
    } else if (client.Percent(20)) {
      client.Name("follow");
      client.One("INSERT INTO @tickets (seen) SELECT max(id) FROM @tickets");
    } else if (client.Percent(5)) {
      client.Name("abandon");  // the values of the later rows are returned to the holder
      client.Query(select + " / (g - 2) FROM generate_series(1, 5) g");
      client.Tolerate("22012", "DIVISION_BY_ZERO");
    } else {
      client.Name("nextval");
      client.Record(Verb::kDraw, key,
                    client.Query(select + " FROM generate_series(1, $1::int)", client.Random(1, 3)).Ints());
    }
    client.Sleep(client.Random(0, 5) * 1ms);
  }

  std::vector<Invariant> Invariants() const override {
    return {{"a value follows those that its statement has read", "SELECT id, seen FROM @tickets WHERE seen > id"}};
  }

 private:
  static constexpr int64_t kSequences = 4;
  static std::string NameOf(int64_t key) { return "@numbers" + std::to_string(key); }
};

}  // namespace

std::unique_ptr<Workload> NewSequence(const WorkloadOptions&) { return std::make_unique<SequenceWorkload>(); }

}  // namespace orrery::workload
