// An append of partitions that opens only those which the present parameters and outer values select.
#include <algorithm>
#include <map>
#include <set>

#include "orrery/sql/binder/user_code.h"
#include "orrery/sql/catalog/placement_options.h"
#include "orrery/sql/optimizer/partition_pruning.h"
#include "sql/exec/operator.h"
#include "sql/exec/operators/sorted_inputs.h"

namespace orrery::sql {
namespace {

class BorrowedOperator final : public RowOperator {
 public:
  explicit BorrowedOperator(RowOperator& inner) : inner_(inner) {}
  Status Open(ExecState& state) override { return inner_.Open(state); }
  Status Next(ExecState& state, RowBatch& out) override { return inner_.Next(state, out); }

 private:
  RowOperator& inner_;
};

class PrunedAppend final : public RowOperator {
 public:
  PrunedAppend(const PhysicalSetOperation& node, const OperatorBuilder& builder) : node_(node), builder_(builder) {
    for (size_t i = 0; builder.is_counted() && i < node.inputs.size(); ++i) Input(i);
  }

  Status Open(ExecState& state) override {
    const std::vector<uint32_t>& planned = node_.pruning->planned;
    Status fault;
    const auto evaluate = [&](const Expr& expr) -> std::optional<Datum> {
      Datum value;
      const Status status = Evaluate(expr, state.expr, {}, &value);
      if (status.ok()) return value.Owned();
      // A scan reports an error in the data if a row gets that far. Subqueries and routines may have changed data.
      if (!IsErrorOfExpression(status) || HasSubquery(expr) || CallsUserCode(expr) ||
          std::ranges::any_of(expr.args, ContainsUserCode))
        fault = status;
      return std::nullopt;
    };
    std::vector<OperatorPtr> chosen;
    std::vector<uint32_t> members = node_.pruning->Select(evaluate);
    // A query that stops early then stays in its region. Statements that lock rows must do so in one order everywhere.
    if (!state.env.region.empty() && state.plan.read_only && node_.order.empty()) {
      std::stable_partition(members.begin(), members.end(), [&](uint32_t member) {
        return HomeRegionOf(*node_.pruning->family, member) == state.env.region;
      });
    }
    for (const uint32_t member : members) {
      const auto found = std::ranges::lower_bound(planned, member);
      if (found == planned.end() || *found != member) continue;
      const auto number = size_t(found - planned.begin());
      if (state.env.on_partition && reported_.insert(number).second) state.env.on_partition(*node_.inputs[number]);
      chosen.push_back(std::make_unique<BorrowedOperator>(Input(number)));
    }
    rows_.reset();
    if (chosen.empty() || !fault.ok()) return fault;
    const bool merges = !node_.order.empty() && chosen.size() > 1;
    rows_ = merges ? MakeMergeAppend(node_, std::move(chosen)) : MakeAppend(std::move(chosen));
    return rows_->Open(state);
  }

  Status Next(ExecState& state, RowBatch& out) override {
    if (rows_) return rows_->Next(state, out);
    out.Reset(node_.output.size());
    return OkStatus();
  }

 private:
  RowOperator& Input(size_t number) {
    OperatorPtr& input = inputs_[number];
    if (!input) input = builder_.Build(*node_.inputs[number]);
    return *input;
  }

  const PhysicalSetOperation& node_;
  OperatorBuilder builder_;
  std::map<size_t, OperatorPtr> inputs_;
  std::set<size_t> reported_;
  OperatorPtr rows_;
};

}  // namespace

OperatorPtr MakePrunedAppend(const PhysicalSetOperation& node, const OperatorBuilder& builder) {
  return std::make_unique<PrunedAppend>(node, builder);
}

}  // namespace orrery::sql
