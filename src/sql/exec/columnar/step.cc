#include "sql/exec/columnar/step.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "orrery/base/assert.h"

namespace orrery::sql::columnar {
namespace {

class StepStream : public Stream {
 public:
  StepStream(const Step& step, StreamPtr input, BatchEvaluator& evaluator, StepCounts& counts)
      : step_(step), evaluator_(evaluator), input_(std::move(input)), counts_(counts) {}

  Status Next(ColumnBatch& out) final {
    for (out = {}; out.size == 0 && !ended_;) {
      RETURN_IF_ERROR(error_);
      RETURN_IF_ERROR(evaluator_.Check());
      error_ = Produce(out);
    }
    counts_.rows_out += out.size;
    return OkStatus();
  }

 protected:
  // May leave `out` empty, and may fill it although it fails.
  virtual Status Produce(ColumnBatch& out) = 0;

  Status Pull(ColumnBatch& batch) {
    ColumnBatch next;
    RETURN_IF_ERROR(input_->Next(next));
    batch = std::move(next);
    batch.Keep(step_.reads);
    counts_.rows_in += batch.size;
    return OkStatus();
  }
  Status End() {
    ended_ = true;
    return OkStatus();
  }

  const Step& step_;
  BatchEvaluator& evaluator_;

 private:
  StreamPtr input_;
  StepCounts& counts_;
  Status error_;
  bool ended_ = false;
};

class FilterStream final : public StepStream {
  using StepStream::StepStream;
  Status Produce(ColumnBatch& out) override {
    RETURN_IF_ERROR(Pull(out));
    if (out.size == 0) return End();
    if (step_.kind == Step::Kind::kKeyFilter)
      out = out.Take(step_.filter.Select(HashKeys(step_.types, out.Values(step_.keys), out.size)));
    if (step_.kind == Step::Kind::kBucket) out = out.Take(RowsOfBucket(out));
    if (step_.kind == Step::Kind::kInterval) out = out.Take(RowsOfInterval(out));
    Status error;  // a later condition can only fail on an earlier row
    for (const BatchExpr& condition : step_.exprs) {
      Selection rows;
      if (Status status = evaluator_.Select(condition, out, rows); !status.ok()) error = std::move(status);
      if (rows.size() < out.size) out = out.Take(std::move(rows));
      if (out.size == 0) break;
    }
    return error;
  }
  // By bits of the hash that tables and filters do not use.
  Selection RowsOfBucket(ColumnBatch& batch) const {
    const Buffer<uint64_t> hashes = HashKeys(step_.types, batch.Values(step_.keys), batch.size);
    Selection rows(batch.size);
    size_t count = 0;
    for (uint32_t i = 0; i < batch.size; ++i) {
      rows[count] = i;
      count += (hashes[i] >> 32 & 0xFFFFF) * step_.limit >> 20 == step_.bucket ? 1 : 0;
    }
    rows.resize(count);
    return rows;
  }
  Selection RowsOfInterval(ColumnBatch& batch) const {
    std::vector<const Vector*> keys;
    for (const RowSorter::Key& key : step_.order) keys.push_back(batch.Values(key.cell).get());
    const auto precedes = [&](size_t row, const std::vector<Datum>& bound) {
      for (size_t k = 0; k < keys.size(); ++k) {
        const RowSorter::Key& key = step_.order[k];
        const auto order = key.comparator.Order(keys[k]->At(row), bound[k], key.direction, key.nulls);
        if (order != 0) return order < 0;
      }
      return false;
    };
    Selection rows;
    for (uint32_t i = 0; i < batch.size; ++i)
      if ((step_.lower.empty() || !precedes(i, step_.lower)) && (step_.upper.empty() || precedes(i, step_.upper)))
        rows.push_back(i);
    return rows;
  }
};

class ResultsStream final : public StepStream {
  using StepStream::StepStream;
  Status Produce(ColumnBatch& out) override {
    ColumnBatch merged;
    RETURN_IF_ERROR(Pull(merged));
    if (merged.size == 0) return End();
    ColumnBatch results = merged;
    size_t next = step_.types.size();
    results.columns.resize(next);
    for (const Measurement& call : step_.measures) {
      std::vector<VectorPtr> states(MeasurementsOf(*call.function).size());
      for (VectorPtr& state : states) state = merged.Values(next++);
      ASSIGN_OR_RETURN(results.columns.emplace_back().values, FinalValues(*call.function, states, evaluator_.eval()));
    }
    out = std::move(results);
    return OkStatus();
  }
};

class ProjectStream final : public StepStream {
  using StepStream::StepStream;
  Status Produce(ColumnBatch& out) override {
    if (rest_.size == 0) RETURN_IF_ERROR(Pull(rest_));
    if (rest_.size == 0) return End();
    RETURN_IF_ERROR(evaluator_.Project(step_.exprs, rest_, out));
    rest_ = out.size < rest_.size ? rest_.Slice(out.size, rest_.size) : ColumnBatch();
    return OkStatus();
  }
  ColumnBatch rest_;
};

class JoinStream final : public StepStream {
  using StepStream::StepStream;
  using Pairs = JoinTable::Matches;

  Status Produce(ColumnBatch& out) override {
    if (next_ == matches_.left.size()) {
      RETURN_IF_ERROR(Pull(left_));
      if (left_.size == 0) return ProduceUnmatchedRight(out);
      matches_ = table_.Find(left_.Values(step_.keys), left_.size);
      left_.columns.resize(step_.width);
      next_ = undecided_ = 0;
    }
    Pairs pairs = NextPairs();
    for (const BatchExpr& condition : step_.exprs) {
      ColumnBatch joined = Joined(pairs);
      Selection kept;
      if (joined.size > 0) RETURN_IF_ERROR(evaluator_.Select(condition, joined, kept));
      for (Selection* const side : {&pairs.left, &pairs.right}) {
        for (size_t i = 0; i < kept.size(); ++i) (*side)[i] = (*side)[kept[i]];
        side->resize(kept.size());
      }
    }
    if (step_.needs_whole_input())
      for (const uint32_t row : pairs.right) matched_[row] = true;
    if (step_.join != JoinType::kInner && step_.join != JoinType::kRight) pairs = Decide(pairs);
    out = is_left_only_ ? left_.Take(std::move(pairs.left)) : Joined(std::move(pairs));
    return OkStatus();
  }

  // Candidates with equal keys, by left row.
  Pairs NextPairs() {
    constexpr size_t kTriesMin = 16;
    if (table_.is_unique() || (is_left_only_ && step_.exprs.empty())) return std::exchange(matches_, {});
    Pairs pairs;
    for (size_t tries = 0; next_ < matches_.left.size() && pairs.left.size() < kBatchRows;) {
      uint32_t& right = matches_.right[next_];
      if (right == kNoRow || (is_left_only_ && matches_.left[next_] < undecided_)) {
        ++next_;
        tries = tried_ = 0;
        continue;
      }
      // One match settles a semi join, so a long chain is tested in growing parts.
      if (is_left_only_ && ++tries > kTriesMin + ++tried_ / 2) break;
      pairs.left.push_back(matches_.left[next_]);
      pairs.right.push_back(std::exchange(right, table_.NextWithSameKey(right)));
    }
    return pairs;
  }

  // The output for the pairs that have passed, and for the left rows among them that have no match.
  Pairs Decide(const Pairs& passed) {
    Pairs out{Selection(passed.left.size() + left_.size), Selection(passed.left.size() + left_.size)};
    size_t count = 0;
    const auto add = [&](uint32_t left, uint32_t right) {
      out.left[count] = left;
      out.right[count++] = right;
    };
    const auto add_unmatched = [&](size_t end) {
      for (; step_.join != JoinType::kSemi && undecided_ < end; ++undecided_) add(undecided_, table_.size());
    };
    for (size_t i = 0; i < passed.left.size(); ++i) {
      const uint32_t left = passed.left[i];
      add_unmatched(left);
      if (!is_left_only_ || (step_.join == JoinType::kSemi && left >= undecided_)) add(left, passed.right[i]);
      undecided_ = left + 1;
    }
    add_unmatched(next_ < matches_.left.size() ? matches_.left[next_] : left_.size);
    out.left.resize(count);
    out.right.resize(count);
    return out;
  }

  Status ProduceUnmatchedRight(ColumnBatch& out) {
    Pairs pairs;
    for (; unmatched_ < matched_.size() && pairs.right.size() < kBatchRows; ++unmatched_)
      if (!matched_[unmatched_]) pairs.right.push_back(unmatched_);
    if (pairs.right.empty()) return End();
    left_.columns.assign(step_.width, {});
    pairs.left = pairs.right;
    out = Joined(std::move(pairs));
    return OkStatus();
  }

  ColumnBatch Joined(Pairs pairs) const {
    const bool is_each_once = table_.is_unique() && pairs.left.size() == left_.size;
    ColumnBatch out = is_each_once ? left_ : left_.Take(std::move(pairs.left));
    ColumnBatch right = table_.rows().Take(std::move(pairs.right));
    out.columns.insert(out.columns.end(), right.columns.begin(), right.columns.end());
    return out;
  }

  const JoinTable& table_ = *step_.table;
  const bool is_left_only_ = step_.join == JoinType::kSemi || step_.join == JoinType::kAnti;
  ColumnBatch left_;
  Pairs matches_;           // `right` moves along each chain
  size_t next_ = 0;         // in matches_
  size_t tried_ = 0;        // candidates of that left row
  uint32_t undecided_ = 0;  // the first left row that has neither matched nor been found unmatched
  std::vector<bool> matched_ = std::vector<bool>(step_.needs_whole_input() ? table_.size() : 0);
  uint32_t unmatched_ = 0;
};

class PartialStream final : public StepStream {
  using StepStream::StepStream;
  Status Produce(ColumnBatch& out) override {
    constexpr size_t kRowsMax = 16 * kBatchRows;
    constexpr uint64_t kBytesMax = uint64_t{2} << 20;
    Status error;
    for (size_t rows = 0; rows < kRowsMax && (rows == 0 || table_.bytes() < kBytesMax);) {
      ColumnBatch batch;
      error = Pull(batch);
      if (batch.size == 0) break;
      RETURN_IF_ERROR(table_.Add(batch));
      rows += batch.size;
    }
    ASSIGN_OR_RETURN(out, table_.Take());
    return out.size == 0 && error.ok() ? End() : error;
  }
  GroupTable table_{step_.types, step_.measures, evaluator_.eval()};
};

class TopRowsStream final : public StepStream {
  using StepStream::StepStream;
  Status Produce(ColumnBatch& out) override {
    RETURN_IF_ERROR(Pull(out));
    if (out.size == 0) return End();
    if (out.size <= step_.limit) return OkStatus();
    std::vector<const Vector*> keys;
    for (const RowSorter::Key& key : step_.order) keys.push_back(out.Values(key.cell).get());
    Selection rows(out.size);
    std::iota(rows.begin(), rows.end(), 0);
    std::nth_element(rows.begin(), rows.begin() + ptrdiff_t(step_.limit), rows.end(), [&](uint32_t a, uint32_t b) {
      for (size_t k = 0; k < keys.size(); ++k)
        if (const auto order = CompareRows(step_.order[k], *keys[k], a, b); order != 0) return order < 0;
      return a < b;
    });
    rows.resize(step_.limit);
    std::ranges::sort(rows);
    out = out.Take(std::move(rows));
    return OkStatus();
  }
  static std::strong_ordering CompareRows(const RowSorter::Key& key, const Vector& v, size_t a, size_t b) {
    const bool is_number = v.form == Form::kDecimal || v.form == Form::kInt;
    if (!is_number || v.IsNull(a) || v.IsNull(b))
      return key.comparator.Order(v.At(a), v.At(b), key.direction, key.nulls);
    return key.direction == SortDirection::kAscending ? v.words[a] <=> v.words[b] : v.words[b] <=> v.words[a];
  }
};

}  // namespace

StreamPtr Apply(const Step& step, StreamPtr input, BatchEvaluator& evaluator, StepCounts& counts) {
  ORRERY_ASSERT(step.kind != Step::Kind::kJoin || step.table, "the table of a join is built before the join runs");
  switch (step.kind) {
    case Step::Kind::kProject: return std::make_unique<ProjectStream>(step, std::move(input), evaluator, counts);
    case Step::Kind::kJoin: return std::make_unique<JoinStream>(step, std::move(input), evaluator, counts);
    case Step::Kind::kAggregate: return std::make_unique<PartialStream>(step, std::move(input), evaluator, counts);
    case Step::Kind::kTopRows: return std::make_unique<TopRowsStream>(step, std::move(input), evaluator, counts);
    case Step::Kind::kFinal: return std::make_unique<ResultsStream>(step, std::move(input), evaluator, counts);
    default: return std::make_unique<FilterStream>(step, std::move(input), evaluator, counts);
  }
}

}  // namespace orrery::sql::columnar
