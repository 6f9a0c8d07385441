// Subplans: answers subquery expressions by running their subplans. One that depends on nothing runs once, and any
// other once for each row of the innermost query that it uses. A repeatable one runs once for each combination of
// values it is given, as far as there is room to remember the answers. State of one execution; not thread-safe.
#pragma once

#include <optional>
#include <vector>

#include "orrery/sql/types/hash_index.h"
#include "sql/exec/operator.h"
#include "sql/exec/value_memo.h"

namespace orrery::sql {

class Subplans final : public SubplanRunner {
 public:
  void Start(ExecState& state, OperatorBuilder& builder);
  Status Evaluate(const Expr& subquery, std::span<const Datum> row, Datum* out) override;
  bool RunsOnce(const Expr& subquery) const override;

 private:
  struct Subplan {
    OperatorPtr op;
    RowBatch batch;
    std::vector<OwnedRow> rows;  // of the last run; of EXISTS none are kept, of `= ANY` one of those that are the same
    bool any_row = false;
    std::optional<uint64_t> outer_row;  // OuterRowOf at the last run
    bool known = false;                 // another run for `given` would return the same `rows`
    OwnedRow given;                     // the variables of the last run
    uint64_t charged_bytes = 0;         // for `rows`
    // For `= ANY`, once there are many: `rows` by hash, and which of them have NULLs.
    HashIndex index;
    std::vector<size_t> null_rows;
    // Answers by what they depend on: the variables, then the left sides of a comparison.
    ValueMemo memo;
    std::vector<Datum> answers;
    uint64_t memo_bytes = 0;
    uint64_t commons_version = 0;  // VersionOfCommons after the last run
  };

  void ForgetAnswers(Subplan& subplan);
  bool HasRowsFor(const Subplan& subplan, std::span<const Datum> variables) const;
  Status Run(const Expr& e, Subplan& subplan);
  Status Keep(const Expr& e, Subplan& subplan, std::span<const Datum> row);
  uint64_t HashOf(const Expr& e, std::span<const Datum> row) const;
  void AddToIndex(const Expr& e, Subplan& subplan, std::span<const Datum> row, uint64_t hash);
  Status Answer(const Expr& e, Subplan& subplan, std::span<const Datum> left, Datum* out);
  Status Compare(const Expr& e, const Subplan& subplan, std::span<const Datum> left, Datum* out);
  Status CompareByHash(const Expr& e, const Subplan& subplan, std::span<const Datum> left, Datum* out);
  Status CompareRow(const Expr& e, const OwnedRow& row, std::span<const Datum> left, Datum* out);
  Status Remember(Subplan& subplan, std::span<const Datum> values, uint64_t hash, const Datum& answer);

  ExecState* state_ = nullptr;
  std::vector<Subplan> subplans_;
};

}  // namespace orrery::sql
