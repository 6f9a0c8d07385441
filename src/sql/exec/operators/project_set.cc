// Set-returning functions, step by step: nobody pays for rows that are not asked for.
#include <algorithm>

#include "orrery/base/work_limits.h"
#include "orrery/sql/binder/user_code.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/compare.h"
#include "orrery/sql/types/infinite_interval.h"
#include "orrery/sql/types/numeric.h"
#include "orrery/sql/types/record.h"
#include "sql/exec/checkpoint.h"
#include "sql/exec/operator.h"

namespace orrery::sql {
namespace {

Status BadArgument(std::string_view message) { return {Code::kInvalidArgument, "22023", message}; }

// The values of one function for one input row.
class SetValues {
 public:
  SetValues(const PhysicalProjectSet& node, const SetCall& call)
      : call_(call), is_rows_(call.kind == SetFunction::kRows) {
    for (const ExprPtr& arg : call.args) types_.push_back(arg->type.oid);
    const bool is_volatile = call.kind == SetFunction::kValue ? VolatilityOf(*call.args[0]) == Volatility::kVolatile
                                                              : IsVolatileRoutine(call.function);
    keeps_result_ = is_volatile && IsCalledOnce(node, call);
  }
  size_t width() const { return call_.outputs.size(); }

  Status Start(ExecState& state, std::span<const Datum> row) {
    done_ = false;
    next_ = 0;
    if (has_result_) return OkStatus();
    RETURN_IF_ERROR(Call(state, row));
    has_result_ = keeps_result_;
    return OkStatus();
  }

  // False: there are no more. `out` has a cell for each output.
  StatusOr<bool> Next(ExecState& state, Datum* out) {
    if (done_) return false;
    if (is_rows_) {
      done_ = next_ >= elements_.size();
      for (size_t i = 0; !done_ && i < width(); ++i, ++next_)
        out[i] = keeps_result_ ? elements_[next_] : std::move(elements_[next_]);
      return !done_;
    }
    if (call_.kind == SetFunction::kValue) {
      done_ = true;
      *out = args_[0];
      return true;
    }
    if (call_.kind == SetFunction::kElements) {
      done_ = next_ >= elements_.size();
      if (!done_) *out = elements_[next_++].Owned();
      return !done_;
    }
    const auto order = Comparator(Type{type()}).Compare(args_[0], args_[1]);
    done_ = ascending_ ? order > 0 : order < 0;
    if (done_) return false;
    *out = args_[0];
    RETURN_IF_ERROR(Advance(state));
    return true;
  }

 private:
  Oid type() const { return call_.outputs[0].type.oid; }

  Status Call(ExecState& state, std::span<const Datum> row) {
    args_.resize(call_.args.size());
    const bool takes_nulls = call_.kind == SetFunction::kValue || (is_rows_ && !call_.function->strict);
    for (size_t i = 0; i < args_.size(); ++i) {
      RETURN_IF_ERROR(Evaluate(*call_.args[i], state.expr, row, &args_[i]));
      args_[i] = args_[i].Owned();
      // Nothing comes of NULL, but where it is the value itself.
      done_ = done_ || (args_[i].is_null() && !takes_nulls);
    }
    elements_.clear();
    state.env.memory.Release(charged_bytes_);
    charged_bytes_ = 0;
    if (done_ || call_.kind == SetFunction::kValue) return OkStatus();
    if (is_rows_) return ComputeRows(state);
    if (call_.kind == SetFunction::kElements) {
      return Interruptibly(0, [&] {
        elements_ = Array::Unpack(args_[0]).elements;
        return OkStatus();
      });
    }
    return StartSeries();
  }

  // All rows of a function at once.
  Status ComputeRows(ExecState& state) {
    const std::vector<Function::Output>& names = call_.function->outputs;
    const bool packs = names.size() > 1 && width() == 1;
    const size_t cells = packs ? names.size() : width();
    state.env.eval.argument_types = types_;
    const EmitRow keep = [&](std::span<const Datum> row) -> Status {
      if (row.size() != cells) return InternalError("a function gives rows of another width");
      uint64_t bytes = 0;
      if (packs) {
        std::vector<RowField> fields;
        for (size_t i = 0; i < cells; ++i) fields.push_back({names[i].type, row[i], std::string(names[i].name)});
        elements_.push_back(PackFields(fields));
        bytes = sizeof(Datum) + elements_.back().heap_bytes();
      } else {
        for (const Datum& cell : row) {
          elements_.push_back(cell.Owned());
          bytes += sizeof(Datum) + elements_.back().heap_bytes();
        }
      }
      charged_bytes_ += bytes;
      const NoUnwinding in_account;
      return state.Charge(bytes);
    };
    const Status status = Interruptibly(0, [&] {
      if (call_.function->volatility == Volatility::kVolatile) ForbidUnwinding();
      return call_.function->rows(state.env.eval, args_, keep);
    });
    state.env.eval.argument_types = {};
    return status;
  }

  bool integral() const { return type() == oid::kInt4 || type() == oid::kInt8; }

  Status StartSeries() {
    const bool numeric = type() == oid::kNumeric;
    if (args_.size() < 3) args_.push_back(numeric ? Numeric::FromInt(1).ToDatum() : Datum::Int(1));
    if (numeric) RETURN_IF_ERROR(CheckFinite());
    const auto sign = integral() ? args_[2].as_int() <=> 0
                      : numeric  ? Comparator(Type{oid::kNumeric}).Compare(args_[2], Numeric().ToDatum())
                                 : Comparator(Type{oid::kInterval}).Compare(args_[2], Datum::OfInterval({}));
    if (sign == 0) return BadArgument("step size cannot equal zero");
    if (!integral() && !numeric && InfinityOf(args_[2].as_interval()) != 0)
      return BadArgument("step size cannot be infinite");
    ascending_ = sign > 0;
    return OkStatus();
  }

  Status CheckFinite() const {
    constexpr std::string_view kNames[] = {"start value", "stop value", "step size"};
    for (size_t i = 0; i < 3; ++i) {
      const Numeric value = Numeric::FromDatum(args_[i]);
      if (value.is_nan()) return BadArgument(std::string(kNames[i]) + " cannot be NaN");
      if (value.is_infinite()) return BadArgument(std::string(kNames[i]) + " cannot be infinity");
    }
    return OkStatus();
  }

  // args_[0] is the value to come; for timestamps the session's time zone says how long a day is.
  Status Advance(ExecState& state) {
    if (integral()) {
      int64_t following = 0;
      done_ = __builtin_add_overflow(args_[0].as_int(), args_[2].as_int(), &following);
      args_[0] = Datum::Int(following);
      return OkStatus();
    }
    if (type() == oid::kNumeric) {
      ASSIGN_OR_RETURN(const Numeric sum, Numeric::Add(Numeric::FromDatum(args_[0]), Numeric::FromDatum(args_[2])));
      args_[0] = sum.ToDatum();
      return OkStatus();
    }
    const Datum operands[] = {args_[0], args_[2]};
    Datum sum;
    RETURN_IF_ERROR(call_.function->evaluate(state.env.eval, std::span<const Datum>(operands), &sum));
    args_[0] = sum.Owned();
    return OkStatus();
  }

  const SetCall& call_;
  const bool is_rows_;
  std::vector<Oid> types_;  // of the arguments
  std::vector<Datum> args_;
  std::vector<Datum> elements_;  // of an array: they borrow from args_[0]; or the cells of all rows
  uint64_t charged_bytes_ = 0;
  size_t next_ = 0;
  bool ascending_ = true;
  bool done_ = true;
  bool keeps_result_ = false;  // for later scans
  bool has_result_ = false;
};

class ProjectSetOperator final : public RowOperator {
 public:
  ProjectSetOperator(const PhysicalProjectSet& node, OperatorPtr input)
      : node_(node), input_(std::move(input)), input_width_(input_ ? node.inputs[0]->output.size() : 0) {
    for (const SetCall& call : node.sets) sets_.emplace_back(node, call);
  }

  Status Open(ExecState& state) override {
    in_.Reset(input_width_);
    if (!input_) in_.AddRow();
    next_ = 0;
    running_ = false;
    return input_ ? input_->Open(state) : OkStatus();
  }

  Status Next(ExecState& state, RowBatch& out) override {
    RETURN_IF_ERROR(Checkpoint(*state.context));
    out.Reset(node_.output.size());
    while (!out.full()) {
      if (running_) {
        RETURN_IF_ERROR(AddRow(state, out));
        continue;
      }
      if (next_ >= in_.count()) {
        // What stands in `out` borrows from the present input batch.
        if (!out.empty() || !input_) return OkStatus();
        RETURN_IF_ERROR(input_->Next(state, in_));
        next_ = 0;
        if (in_.empty()) return OkStatus();
      }
      for (SetValues& set : sets_) RETURN_IF_ERROR(set.Start(state, in_.row(next_)));
      ordinal_ = 0;
      running_ = true;
    }
    return OkStatus();
  }

 private:
  // The next row of the present input row, if any function has one.
  Status AddRow(ExecState& state, RowBatch& out) {
    const std::span<Datum> row = out.AddRow();
    bool any = false;
    size_t at = input_width_;
    for (SetValues& set : sets_) {
      std::fill_n(row.begin() + ptrdiff_t(at), set.width(), Datum());
      ASSIGN_OR_RETURN(const bool has_value, set.Next(state, &row[at]));
      any = any || has_value;
      at += set.width();
    }
    if (!any) {
      out.RemoveLast();
      running_ = false;
      ++next_;
      return OkStatus();
    }
    const std::span<const Datum> from = in_.row(next_);
    std::copy(from.begin(), from.end(), row.begin());
    if (node_.with_ordinality) row.back() = Datum::Int(++ordinal_);
    return OkStatus();
  }

  const PhysicalProjectSet& node_;
  OperatorPtr input_;
  const size_t input_width_;
  std::vector<SetValues> sets_;
  RowBatch in_;
  size_t next_ = 0;  // the present row of in_, if running_; else the one to come
  int64_t ordinal_ = 0;
  bool running_ = false;
};

}  // namespace

OperatorPtr MakeProjectSet(const PhysicalProjectSet& node, OperatorPtr input) {
  return std::make_unique<ProjectSetOperator>(node, std::move(input));
}

}  // namespace orrery::sql
