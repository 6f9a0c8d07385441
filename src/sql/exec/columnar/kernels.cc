#include "sql/exec/columnar/kernels.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstring>
#include <string_view>

#include "orrery/sql/types/record.h"
#include "sql/exec/columnar/loops.h"

namespace orrery::sql::columnar {
namespace {

unsigned OrdersOf(const Expr& e) {
  constexpr std::string_view kNames[] = {"<", "=", "<=", ">", "<>", ">="};
  if (e.kind != Expr::Kind::kFunction || e.op == nullptr || e.op->oid >= kFirstUserOid || e.args.size() != 2) return 0;
  return unsigned(std::ranges::find(kNames, e.op->name) - std::begin(kNames) + 1) % 7;
}

void AddNulls(const Vector& from, Vector& to) {
  if (from.tags.empty() || std::memchr(from.tags.data(), kNullTag, from.tags.size()) == nullptr) return;
  to.tags.resize(to.size());
  std::ranges::transform(from.tags, to.tags, to.tags.begin(),
                         [](uint8_t a, uint8_t b) { return a == kNullTag ? a : b; });
}

// The result of a strict function, whose words are still to be set.
std::shared_ptr<Vector> StrictResult(Form form, std::span<const VectorPtr> args) {
  auto out = NewVector(form, args[0]->size());
  for (const VectorPtr& arg : args) AddNulls(*arg, *out);
  return out;
}

bool FitsType(const Vector& integers, Oid type) {
  if (type == oid::kInt8) return true;
  const int64_t limit = type == oid::kInt2 ? INT16_MAX : INT32_MAX;
  const auto [min, max] = BoundsOf(integers);
  return min >= -limit - 1 && max <= limit;
}

// Dates from 1000 to 2999, roughly: neither infinite nor BC, and all within the range of timestamps.
bool AreOrdinaryDates(const Vector& dates) {
  const auto [min, max] = BoundsOf(dates);
  return min >= -365'000 && max <= 365'000;
}

template <class Compute>
std::shared_ptr<Vector> MapWords(Form form, const VectorPtr& arg, const Compute& compute) {
  auto out = StrictResult(form, {&arg, 1});
  for (size_t i = 0; i < out->words.size(); ++i) out->words[i] = compute(arg->IsNull(i) ? 0 : arg->words[i]);
  return out;
}

bool AlignScales(VectorPtr& a, VectorPtr& b) {
  if (a->scale != b->scale) {
    VectorPtr& lower = a->scale < b->scale ? a : b;
    lower = Rescaled(*lower, std::max(a->scale, b->scale));
  }
  return a && b;
}

VectorPtr CompareVectors(const Expr& e, std::span<const VectorPtr> args) {
  constexpr int64_t kDayMicroseconds = 86'400'000'000;
  VectorPtr a = args[0];
  VectorPtr b = args[1];
  if (a->form == Form::kDecimal) {
    if (!AlignScales(a, b)) return nullptr;
  } else if (a->form == Form::kFloat) {
    a = MapWords(Form::kInt, a, OrderOfFloat);
    b = MapWords(Form::kInt, b, OrderOfFloat);
  } else if (e.op->left == oid::kDate && e.op->right == oid::kTimestamp && AreOrdinaryDates(*a)) {
    a = MapWords(Form::kInt, a, [](int64_t days) { return days * kDayMicroseconds; });
  } else if (IntegerComparison(e) == 0) {
    return nullptr;
  }
  auto out = StrictResult(Form::kBool, args);
  CompareWords(a->words.data(), b->words.data(), OrdersOf(e), out->words);
  return out;
}

bool ComputeWords(char op, const Vector& a, const Vector& b, Vector& out) {
  if (op == '+') return AddWords(a.words.data(), b.words.data(), out.words);
  if (op == '-') return SubtractWords(a.words.data(), b.words.data(), out.words);
  if (op == '*') return MultiplyWords(a.words.data(), b.words.data(), out.words);
  if (out.form != Form::kInt || (op != '/' && op != '%')) return false;
  for (size_t i = 0; i < out.words.size(); ++i) {
    const int64_t divisor = out.IsNull(i) ? 1 : b.words[i];
    if (divisor == 0 || divisor == -1) return false;
    out.words[i] = op == '/' ? a.words[i] / divisor : a.words[i] % divisor;
  }
  return true;
}

VectorPtr DecimalArithmetic(char op, VectorPtr a, VectorPtr b) {
  if (op != '*' && !AlignScales(a, b)) return nullptr;
  auto out = NewVector(Form::kDecimal, a->size());
  out->scale = uint8_t(op == '*' ? a->scale + b->scale : a->scale);
  if (out->scale > kDecimalScaleMax || !ComputeWords(op, *a, *b, *out)) return nullptr;
  // A product's display scale is the sum of those of its factors; a sum has the larger one.
  if (op == '*' ? !a->tags.empty() || !b->tags.empty() : !a->tags.empty() && !b->tags.empty()) {
    out->tags.resize(out->size());
    for (size_t i = 0; i < out->tags.size(); ++i)
      out->tags[i] = op == '*' ? uint8_t(a->tag(i) + b->tag(i)) : std::min(a->tag(i), b->tag(i));
  }
  AddNulls(*a, *out);
  AddNulls(*b, *out);
  return out;
}

VectorPtr FloatArithmetic(char op, std::span<const VectorPtr> args) {
  if (op != '+' && op != '-' && op != '*' && op != '/') return nullptr;
  auto out = StrictResult(Form::kFloat, args);
  for (size_t i = 0; i < out->words.size(); ++i) {
    const auto a = std::bit_cast<double>(args[0]->words[i]);
    const auto b = std::bit_cast<double>(args[1]->words[i]);
    const double result = op == '+' ? a + b : op == '-' ? a - b : op == '*' ? a * b : a / b;
    const bool underflows = (op == '*' || op == '/') && result == 0 && a != 0 && b != 0;
    if ((underflows || !std::isfinite(result)) && !out->IsNull(i)) return nullptr;
    out->words[i] = std::bit_cast<int64_t>(result);
  }
  return out;
}

VectorPtr BinaryOperator(const Expr& e, std::span<const VectorPtr> args) {
  const Form form = args[0]->form;
  if (form != args[1]->form || form == Form::kNull || args[0]->has_datums()) return nullptr;
  if (OrdersOf(e) != 0) return CompareVectors(e, args);
  if (e.op->name.size() != 1 || e.op->oid >= kFirstUserOid) return nullptr;
  const char op = e.op->name[0];
  if (form == Form::kDecimal) return DecimalArithmetic(op, args[0], args[1]);
  if (form == Form::kFloat) return e.op->result == oid::kFloat8 ? FloatArithmetic(op, args) : nullptr;
  const auto counts = [](Oid type, const Vector& v) {
    return IsIntegerType(type) || (type == oid::kDate && AreOrdinaryDates(v));
  };
  if (!counts(e.op->left, *args[0]) || !counts(e.op->right, *args[1])) return nullptr;
  auto out = StrictResult(Form::kInt, args);
  const bool fits =
      ComputeWords(op, *args[0], *args[1], *out) && counts(e.op->result, *out) && FitsType(*out, e.op->result);
  return fits ? out : nullptr;
}

VectorPtr CastVector(const CastPath& cast, const VectorPtr& arg) {
  if (cast.target.typmod != -1) return nullptr;
  if (cast.source == oid::kVarchar && cast.target.oid == oid::kText) return arg;
  if (!IsIntegerType(cast.source) || arg->form != Form::kInt) return nullptr;
  if (IsIntegerType(cast.target.oid)) return FitsType(*arg, cast.target.oid) ? arg : nullptr;
  if (cast.target.oid == oid::kNumeric) return MapWords(Form::kDecimal, arg, [](int64_t value) { return value; });
  if (cast.target.oid != oid::kFloat8) return nullptr;
  return MapWords(Form::kFloat, arg, [](int64_t value) { return std::bit_cast<int64_t>(double(value)); });
}

VectorPtr FindInList(const Expr& e, const VectorPtr& values) {
  constexpr size_t kListMax = 32;
  const auto is_integer = [](const ExprPtr& arg) {
    return arg->kind == Expr::Kind::kConstant && arg->value.kind() == Datum::Kind::kInt;
  };
  if (values->form != Form::kInt || e.function->oid >= kFirstUserOid || e.args.size() > kListMax ||
      !std::ranges::all_of(e.function->arguments, IsOrderedLikeWords) ||
      e.function->arguments[0] != e.function->arguments[1] ||
      !std::all_of(e.args.begin() + 1, e.args.end(), is_integer))
    return nullptr;
  auto out = StrictResult(Form::kBool, {&values, 1});
  FillWords(0, out->words);
  for (const ExprPtr& arg : std::span(e.args).subspan(1))
    MarkEqualWords(values->words.data(), arg->value.as_int(), out->words);
  if (e.negated)
    for (int64_t& word : out->words) word ^= 1;
  return out;
}

// AND and OR. `decisive` is the value that settles the result even beside a NULL.
VectorPtr CombineTruths(std::span<const VectorPtr> args, int64_t decisive) {
  auto out = StrictResult(Form::kBool, args);
  const std::span<int64_t> words = out->words;
  FillWords(1 - decisive, words);
  for (const VectorPtr& arg : args) {
    const int64_t* const in = arg->words.data();
    if (arg->tags.empty()) {
      for (size_t i = 0; i < words.size(); ++i) words[i] = decisive != 0 ? words[i] | in[i] : words[i] & in[i];
    } else {
      for (size_t i = 0; i < words.size(); ++i) words[i] = in[i] == decisive && !arg->IsNull(i) ? decisive : words[i];
    }
  }
  for (size_t i = 0; i < out->tags.size(); ++i)
    if (words[i] == decisive) out->tags[i] = 0;
  return out;
}

VectorPtr TestNulls(const Vector& arg, bool negated) {
  auto out = NewVector(Form::kBool, arg.size());
  for (size_t i = 0; i < out->words.size(); ++i) out->words[i] = arg.IsNull(i) != negated;
  return out;
}

}  // namespace

bool IsIntegerType(Oid type) { return type == oid::kInt2 || type == oid::kInt4 || type == oid::kInt8; }

bool IsOrderedLikeWords(Oid type) {
  constexpr Oid kOthers[] = {oid::kBool, oid::kDate, oid::kTime, oid::kTimestamp, oid::kTimestamptz};
  return IsIntegerType(type) || std::ranges::count(kOthers, type) > 0;
}

int64_t OrderOfFloat(int64_t bits) {
  const int64_t magnitude = bits & INT64_MAX;
  return std::isnan(std::bit_cast<double>(bits)) ? INT64_MAX : bits < 0 ? -magnitude : magnitude;
}

unsigned IntegerComparison(const Expr& e) {
  const unsigned orders = OrdersOf(e);
  if (orders == 0 || (IsIntegerType(e.op->left) && IsIntegerType(e.op->right))) return orders;
  return e.op->left == e.op->right && IsOrderedLikeWords(e.op->left) ? orders : 0;
}

VectorPtr TryKernel(const Expr& e, std::span<const VectorPtr> args) {
  switch (e.kind) {
    case Expr::Kind::kFunction: return args.size() == 2 && e.op != nullptr ? BinaryOperator(e, args) : nullptr;
    case Expr::Kind::kIn: return FindInList(e, args[0]);
    case Expr::Kind::kCast: return CastVector(*e.cast, args[0]);
    case Expr::Kind::kAnd: return CombineTruths(args, 0);
    case Expr::Kind::kOr: return CombineTruths(args, 1);
    case Expr::Kind::kNot: return MapWords(Form::kBool, args[0], [](int64_t truth) { return truth ^ 1; });
    case Expr::Kind::kIsNull: return e.index == kTestsFields ? nullptr : TestNulls(*args[0], e.negated);
    default: return nullptr;
  }
}

Selection SelectTrue(const Vector& truth) {
  Selection rows(truth.size());
  size_t count = 0;
  for (size_t i = 0; i < rows.size(); ++i) {
    rows[count] = uint32_t(i);
    count += size_t(truth.words[i] & 1);
  }
  rows.resize(count);
  if (!truth.tags.empty()) std::erase_if(rows, [&](uint32_t row) { return truth.IsNull(row); });
  return rows;
}

}  // namespace orrery::sql::columnar
