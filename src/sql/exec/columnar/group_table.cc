#include "sql/exec/columnar/group_table.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "orrery/sql/types/aggregates.h"
#include "orrery/sql/types/numeric.h"
#include "sql/exec/columnar/kernels.h"

namespace orrery::sql::columnar {

// The states of one measure. `groups` has the group of each row.
class Accumulator {
 public:
  virtual ~Accumulator() = default;
  virtual void Resize(size_t groups) = 0;
  virtual Status Update(const Selection& groups, const Vector& values) = 0;
  virtual Status Merge(const Selection& groups, const Vector& states) = 0;
  virtual Status Take(Vector& states) = 0;
  virtual uint64_t bytes() const = 0;
};

namespace {

class CountAccumulator final : public Accumulator {
 public:
  void Resize(size_t groups) override { counts_.resize(groups, 0); }
  Status Update(const Selection& groups, const Vector& values) override {
    if (counts_.size() == 1) {
      counts_[0] += std::ssize(groups) - std::ranges::count(values.tags, kNullTag);
    } else {
      for (size_t i = 0; i < groups.size(); ++i) counts_[groups[i]] += values.IsNull(i) ? 0 : 1;
    }
    return OkStatus();
  }
  Status Merge(const Selection& groups, const Vector& states) override {
    for (size_t i = 0; i < groups.size(); ++i) counts_[groups[i]] += states.IsNull(i) ? 0 : states.words[i];
    return OkStatus();
  }
  Status Take(Vector& states) override {
    states = {.form = Form::kInt, .words = std::exchange(counts_, {})};
    return OkStatus();
  }
  uint64_t bytes() const override { return counts_.size() * 8; }

 private:
  Buffer<int64_t> counts_;
};

// A sum is a scaled integer plus a numeric for whatever does not fit that.
class SumAccumulator final : public Accumulator {
 public:
  void Resize(size_t groups) override {
    sums_.resize(groups);
    tags_.resize(groups, kNullTag);
  }
  Status Update(const Selection& groups, const Vector& values) override {
    if (values.form == Form::kNull) return OkStatus();
    if (!values.has_datums() && values.scale > scale_) {
      RETURN_IF_ERROR(MoveToNumerics());
      scale_ = values.scale;
    }
    if (!values.has_datums() && values.scale == scale_) {
      AddWordsOf(groups, values);
      return OkStatus();
    }
    if (const VectorPtr wider = values.has_datums() ? nullptr : Rescaled(values, scale_)) return Update(groups, *wider);
    for (size_t i = 0; i < groups.size(); ++i)
      if (!values.IsNull(i)) RETURN_IF_ERROR(AddNumeric(groups[i], values.At(i)));
    return OkStatus();
  }
  Status Merge(const Selection& groups, const Vector& states) override { return Update(groups, states); }

  Status Take(Vector& states) override {
    if (numerics_.empty() && std::ranges::all_of(sums_, [](__int128 sum) { return sum == int64_t(sum); })) {
      states = {.form = Form::kDecimal, .scale = scale_, .words = Buffer<int64_t>(sums_.begin(), sums_.end())};
      if (std::ranges::count(tags_, 0) < std::ssize(tags_)) states.tags = std::move(tags_);
    } else {
      RETURN_IF_ERROR(MoveToNumerics());
      numerics_.resize(sums_.size());
      for (const Datum& sum : numerics_) states.Append(sum);
    }
    *this = {};
    return OkStatus();
  }
  uint64_t bytes() const override { return sums_.size() * 17 + numerics_.size() * sizeof(Datum) + heap_bytes_; }

 private:
  void AddWordsOf(std::span<const uint32_t> groups, const Vector& values) {
    __int128* const sums = sums_.data();
    uint8_t* const tags = tags_.data();
    const int64_t* const words = values.words.data();
    if (const uint8_t* const own = values.tags.data(); !values.tags.empty()) {
      for (size_t i = 0; i < groups.size(); ++i) {
        sums[groups[i]] += own[i] == kNullTag ? 0 : words[i];
        tags[groups[i]] = std::min(tags[groups[i]], own[i]);
      }
    } else if (sums_.size() == 1) {
      for (const int64_t word : values.words) sums[0] += word;
      tags[0] = 0;
    } else {
      for (size_t i = 0; i < groups.size(); ++i) {
        sums[groups[i]] += words[i];
        tags[groups[i]] = 0;
      }
    }
  }
  Status AddNumeric(size_t group, const Datum& value) {
    numerics_.resize(sums_.size());
    Datum& sum = numerics_[group];
    ASSIGN_OR_RETURN(const Numeric total,
                     Numeric::Add(sum.is_null() ? Numeric() : Numeric::FromDatum(sum), Numeric::FromDatum(value)));
    heap_bytes_ -= sum.heap_bytes();
    sum = total.ToDatum();
    heap_bytes_ += sum.heap_bytes();
    return OkStatus();
  }
  Status MoveToNumerics() {
    for (size_t i = 0; i < sums_.size(); ++i) {
      const uint8_t tag = std::exchange(tags_[i], kNullTag);
      if (tag != kNullTag)
        RETURN_IF_ERROR(AddNumeric(i, DecimalDatum(std::exchange(sums_[i], 0), scale_, scale_ - tag)));
    }
    return OkStatus();
  }

  uint8_t scale_ = 0;
  std::vector<__int128> sums_;
  std::vector<uint8_t> tags_;
  std::vector<Datum> numerics_;
  uint64_t heap_bytes_ = 0;
};

struct StateDeleter {
  const Aggregate* aggregate = nullptr;
  void operator()(void* state) const {
    aggregate->Destroy(state);
    ::operator delete(state);
  }
};
using StatePtr = std::unique_ptr<void, StateDeleter>;

StatusOr<StatePtr> LoadState(const Aggregate& aggregate, const Datum& saved) {
  StatePtr state(::operator new(aggregate.state_bytes()), {&aggregate});
  if (saved.is_null()) aggregate.Init(state.get());
  if (!saved.is_null()) RETURN_IF_ERROR(aggregate.Load(saved.as_bytes(), state.get()));
  return state;
}

class OtherAccumulator final : public Accumulator {
 public:
  OtherAccumulator(const Function& function, EvalContext& eval)
      : function_(function), aggregate_(*function.aggregate), eval_(eval) {}

  void Resize(size_t groups) override { states_.resize(groups); }
  Status Update(const Selection& groups, const Vector& values) override {
    for (const uint32_t row : RelevantRows(groups, values)) {
      const Datum value = values.At(row);
      RETURN_IF_ERROR(Change(groups[row], [&](void* state) { return aggregate_.Update(eval_, state, {&value, 1}); }));
    }
    return OkStatus();
  }
  Status Merge(const Selection& groups, const Vector& states) override {
    for (size_t i = 0; i < groups.size(); ++i) {
      if (states.IsNull(i)) continue;
      ASSIGN_OR_RETURN(const StatePtr other, LoadState(aggregate_, states.Stored(i)));
      RETURN_IF_ERROR(Change(groups[i], [&](void* state) { return aggregate_.Merge(eval_, state, other.get()); }));
    }
    return OkStatus();
  }
  Status Take(Vector& states) override {
    std::string saved;
    for (const StatePtr& state : std::exchange(states_, {})) {
      saved.clear();
      if (state) aggregate_.Save(state.get(), saved);
      states.Append(state ? Datum::Bytes(saved) : Datum());
    }
    heap_bytes_ = 0;
    return OkStatus();
  }
  uint64_t bytes() const override {
    return states_.size() * (sizeof(StatePtr) + aggregate_.state_bytes()) + heap_bytes_;
  }

 private:
  // For min and max of numbers, only the best row of each group. Otherwise all that are not NULL.
  Selection RelevantRows(const Selection& groups, const Vector& values) {
    const bool is_min = function_.name == "min";
    const bool picks =
        (is_min || function_.name == "max") && (values.form == Form::kInt || values.form == Form::kDecimal);
    places_.resize(states_.size(), kNoRow);
    Selection rows;
    for (uint32_t i = 0; i < groups.size(); ++i) {
      if (values.IsNull(i)) continue;
      if (uint32_t& place = places_[groups[i]]; !picks || place == kNoRow) {
        place = uint32_t(rows.size());
        rows.push_back(i);
      } else if (is_min ? values.words[i] < values.words[rows[place]] : values.words[i] > values.words[rows[place]]) {
        rows[place] = i;
      }
    }
    for (const uint32_t row : rows) places_[groups[row]] = kNoRow;
    return rows;
  }
  template <class Apply>
  Status Change(size_t group, const Apply& apply) {
    StatePtr& state = states_[group];
    if (state) {
      heap_bytes_ -= aggregate_.heap_bytes(state.get());
    } else {
      ASSIGN_OR_RETURN(state, LoadState(aggregate_, {}));
    }
    RETURN_IF_ERROR(apply(state.get()));
    heap_bytes_ += aggregate_.heap_bytes(state.get());
    return OkStatus();
  }

  const Function& function_;
  const Aggregate& aggregate_;
  EvalContext& eval_;
  std::vector<StatePtr> states_;  // null: no rows
  Selection places_;
  uint64_t heap_bytes_ = 0;
};

}  // namespace

GroupTable::GroupTable(std::vector<Comparator> key_types, std::vector<Measurement> measures, EvalContext& eval)
    : key_count_(key_types.size()), measures_(std::move(measures)), keys_(std::move(key_types)) {
  for (const Measurement& measure : measures_) {
    switch (measure.kind) {
      case Measurement::Kind::kCount: accumulators_.push_back(std::make_unique<CountAccumulator>()); break;
      case Measurement::Kind::kSum: accumulators_.push_back(std::make_unique<SumAccumulator>()); break;
      case Measurement::Kind::kOther:
        accumulators_.push_back(std::make_unique<OtherAccumulator>(*measure.function, eval));
    }
  }
}

GroupTable::~GroupTable() = default;

Status GroupTable::Add(ColumnBatch& batch) { return AddInputs(batch, false); }
Status GroupTable::AddStates(ColumnBatch& batch) { return AddInputs(batch, true); }

Status GroupTable::AddInputs(ColumnBatch& batch, bool are_states) {
  if (batch.size == 0) return OkStatus();
  std::vector<VectorPtr> keys;
  for (size_t i = 0; i < key_count_; ++i) keys.push_back(batch.Values(i));
  const Selection groups = keys_.FindOrAdd(keys, batch.size);
  for (size_t i = 0; i < measures_.size(); ++i) {
    Accumulator& states = *accumulators_[i];
    const Vector& input = *batch.Values(key_count_ + i);
    states.Resize(size());
    RETURN_IF_ERROR(are_states || measures_[i].takes_states ? states.Merge(groups, input)
                                                            : states.Update(groups, input));
  }
  return OkStatus();
}

uint64_t GroupTable::bytes() const {
  uint64_t bytes = keys_.bytes();
  for (const auto& accumulator : accumulators_) bytes += accumulator->bytes();
  return bytes;
}

StatusOr<ColumnBatch> GroupTable::Take() {
  ColumnBatch out{size()};
  std::vector<Vector> columns = keys_.TakeKeys();
  for (const auto& accumulator : accumulators_) RETURN_IF_ERROR(accumulator->Take(columns.emplace_back()));
  for (Vector& column : columns) out.columns.push_back({Share(std::move(column))});
  return out;
}

std::vector<Measurement> MeasurementsOf(const Function& aggregate) {
  constexpr std::string_view kMergeable[] = {"sum",     "avg",     "min",         "max",       "bool_and", "bool_or",
                                             "every",   "bit_and", "bit_or",      "bit_xor",   "variance", "var_samp",
                                             "var_pop", "stddev",  "stddev_samp", "stddev_pop"};
  constexpr Oid kOtherTypes[] = {oid::kBool, oid::kFloat4,    oid::kFloat8,      oid::kDate,
                                 oid::kTime, oid::kTimestamp, oid::kTimestamptz, oid::kInterval,
                                 oid::kText, oid::kBpchar,    oid::kMoney};
  if (aggregate.oid >= kFirstUserOid || aggregate.aggregate == nullptr || aggregate.needs_argument_types) return {};
  if (aggregate.name == "count") return {{Measurement::Kind::kCount}};
  if (std::ranges::count(kMergeable, aggregate.name) == 0) return {};
  const Oid type = aggregate.arguments[0];
  const bool is_exact = IsIntegerType(type) || type == oid::kNumeric;
  if (is_exact && aggregate.name == "sum") return {{Measurement::Kind::kSum}};
  if (is_exact && aggregate.name == "avg") return {{Measurement::Kind::kSum}, {Measurement::Kind::kCount}};
  if (!is_exact && std::ranges::count(kOtherTypes, type) == 0) return {};
  return {{Measurement::Kind::kOther, &aggregate}};
}

StatusOr<VectorPtr> FinalValues(const Function& aggregate, std::span<const VectorPtr> states, EvalContext& eval) {
  const Measurement::Kind kind = MeasurementsOf(aggregate)[0].kind;
  const Vector& first = *states[0];
  const bool is_sum = kind == Measurement::Kind::kSum && states.size() == 1;
  if (kind == Measurement::Kind::kCount || (is_sum && aggregate.result == oid::kNumeric)) return states[0];
  if (is_sum && first.form == Form::kDecimal)
    return Share({.form = Form::kInt, .words = first.words, .tags = first.tags});
  Vector out;
  for (size_t i = 0; i < first.size(); ++i) {
    Datum value = first.At(i);
    if (kind == Measurement::Kind::kOther) {
      ASSIGN_OR_RETURN(const StatePtr state, LoadState(*aggregate.aggregate, value));
      RETURN_IF_ERROR(aggregate.aggregate->Final(eval, state.get(), &value));
      value = value.Owned();
    } else if (!value.is_null() && is_sum) {
      ASSIGN_OR_RETURN(const int64_t sum, Numeric::FromDatum(value).ToInt64());
      value = Datum::Int(sum);
    } else if (!value.is_null()) {
      ASSIGN_OR_RETURN(const Numeric mean,
                       Numeric::Divide(Numeric::FromDatum(value), Numeric::FromInt(states[1]->words[i])));
      value = mean.ToDatum();
    }
    out.Append(value);
  }
  return Share(std::move(out));
}

}  // namespace orrery::sql::columnar
