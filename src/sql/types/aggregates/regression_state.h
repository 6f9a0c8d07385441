// The state of corr, covar_pop, covar_samp and the regr_ functions; a header of its own, like those of
// aggregate_states.h otherwise.
#pragma once

#include <cmath>

#include "sql/types/aggregates/aggregate_states.h"

namespace orrery::sql {

enum class Regression : uint8_t {
  kCount,
  kAverageX,
  kAverageY,
  kSquaresX,
  kSquaresY,
  kProducts,
  kCovarPop,
  kCovarSamp,
  kCorrelation,
  kSlope,
  kIntercept,
  kDetermination
};

// Rows are (y, x); those with a null do not count. Youngs and Cramer's updating formulas (1971) for both columns.
struct RegressionState {
  Regression result = Regression::kCount;
  double count = 0;
  double sum_x = 0;
  double sum_y = 0;
  double squares_x = 0;  // Σ (x − mean)²
  double squares_y = 0;
  double products = 0;  // Σ (x − mean) (y − mean)

  Status Add(Row row) {
    if (row[1].is_null()) return OkStatus();
    const double x = row[1].as_float();
    const double y = row[0].as_float();
    const double before = count;
    count += 1;
    sum_x += x;
    sum_y += y;
    if (before > 0) {
      const double dx = x * count - sum_x;
      const double dy = y * count - sum_y;
      const double scale = 1.0 / (count * before);
      squares_x += dx * dx * scale;
      squares_y += dy * dy * scale;
      products += dx * dy * scale;
    } else if (!std::isfinite(x) || !std::isfinite(y)) {
      squares_x = squares_y = products = NAN;
    }
    return OkStatus();
  }
  Status Merge(const RegressionState& o) {
    if (o.count == 0) return OkStatus();
    if (count == 0) {
      const Regression wanted = result;
      *this = o;
      result = wanted;
      return OkStatus();
    }
    const double dx = sum_x / count - o.sum_x / o.count;
    const double dy = sum_y / count - o.sum_y / o.count;
    const double weight = count * o.count / (count + o.count);
    squares_x += o.squares_x + weight * dx * dx;
    squares_y += o.squares_y + weight * dy * dy;
    products += o.products + weight * dx * dy;
    count += o.count;
    sum_x += o.sum_x;
    sum_y += o.sum_y;
    return OkStatus();
  }
  Status Result(Datum* out) const {
    *out = result == Regression::kCount ? Datum::Int(int64_t(count)) : Value();
    return OkStatus();
  }
  Datum Value() const {
    const bool flat_x = squares_x == 0;
    const bool flat_y = squares_y == 0;
    if (count < 1) return Datum();
    switch (result) {
      case Regression::kCount: break;
      case Regression::kAverageX: return Datum::Float(sum_x / count);
      case Regression::kAverageY: return Datum::Float(sum_y / count);
      case Regression::kSquaresX: return Datum::Float(squares_x);
      case Regression::kSquaresY: return Datum::Float(squares_y);
      case Regression::kProducts: return Datum::Float(products);
      case Regression::kCovarPop: return Datum::Float(products / count);
      case Regression::kCovarSamp: return count < 2 ? Datum() : Datum::Float(products / (count - 1));
      case Regression::kCorrelation:
        return flat_x || flat_y ? Datum() : Datum::Float(products / std::sqrt(squares_x * squares_y));
      case Regression::kSlope: return flat_x ? Datum() : Datum::Float(products / squares_x);
      case Regression::kIntercept:
        return flat_x ? Datum() : Datum::Float((sum_y - sum_x * products / squares_x) / count);
      case Regression::kDetermination:
        if (flat_x) return Datum();
        return Datum::Float(flat_y ? 1.0 : products * products / (squares_x * squares_y));
    }
    return Datum();
  }
  template <class V>
  void Visit(V& v) {
    for (double* const field : {&count, &sum_x, &sum_y, &squares_x, &squares_y, &products}) v(*field);
  }
  size_t heap_bytes() const { return 0; }
};

}  // namespace orrery::sql
