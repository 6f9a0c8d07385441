// The functions, operators and casts of the extension isn.
#include <algorithm>
#include <array>
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "sql/types/extensions/extension_contents.h"
#include "sql/types/extensions/isn.h"
#include "sql/types/numeric/random_numbers.h"

namespace orrery::sql {
namespace {

struct IsnComparison {
  std::string_view name, function, symbol;
  Oid commutator, negator;  // positions in kIsnComparisons
};
constexpr std::array<IsnComparison, 6> kIsnComparisons = {{{"=", "isneq", "int8eq", 0, 1},
                                                           {"<>", "isnne", "int8ne", 1, 0},
                                                           {"<", "isnlt", "int8lt", 4, 5},
                                                           {"<=", "isnle", "int8le", 5, 4},
                                                           {">", "isngt", "int8gt", 2, 3},
                                                           {">=", "isnge", "int8ge", 3, 2}}};
constexpr std::array<std::string_view, 5> kIsnCastSymbols = {"", "ean_to_isbn", "ean_to_ismn", "ean_to_issn",
                                                             "ean_to_upc"};

// The rows get their OIDs in the order in which they are added, so that order must not change.
class IsnRows {
 public:
  IsnRows() {
    AddFunction("isn_weak", "isn_weak", "", oid::kBool).volatility = 'v';
    AddFunction("isn_weak", "isn_weak", "16", oid::kBool).volatility = 'v';
    for (size_t i = 0; i < kIsnTypes.size(); ++i) AddType(i);
    for (const auto& [left, right] : comparable_) AddComparisons(left, right);
  }

  ExtensionContents Contents(void (*add)(EvaluatorTable&)) const {
    return {kIsnExtension, functions_, operators_, add, casts_};
  }

 private:
  FunctionRow& AddFunction(std::string_view name, std::string_view symbol, std::string arguments, Oid result) {
    const auto id = Oid(kFirstIsnFunction + functions_.size());
    const std::string& stored = arguments_.emplace_back(std::move(arguments));
    return functions_.emplace_back(FunctionRow{id, name, symbol, stored, result, 'f', 'i', true, false, 0});
  }

  void AddType(size_t position) {
    const IsnType& type = kIsnTypes[position];
    const Oid own = IsnTypeOid(position), ean = IsnTypeOid(0);
    AddFunction("is_valid", "isn_is_valid", std::to_string(own), oid::kBool);
    AddFunction("make_valid", "isn_make_valid", std::to_string(own), own);
    if (own != ean) {
      const Oid function = AddFunction(type.name, kIsnCastSymbols[size_t(type.kind)], std::to_string(ean), own).oid;
      casts_.push_back({ean, own, function, 'e', 'f'});
    }
    for (size_t i = 0; i < kIsnTypes.size(); ++i) {
      const bool includes_own = IsnTypeOid(i) == ean || kIsnTypes[i].kind == type.kind;
      if (includes_own || own == ean) comparable_.emplace_back(own, IsnTypeOid(i));
      if (includes_own && i != position) casts_.push_back({own, IsnTypeOid(i), 0, 'a', 'b'});
    }
  }

  Oid FirstOperatorOf(const std::pair<Oid, Oid>& types) const {
    constexpr Oid kFirstOperator = 16215;
    return kFirstOperator +
           Oid(kIsnComparisons.size()) * Oid(std::ranges::find(comparable_, types) - comparable_.begin());
  }

  void AddComparisons(Oid left, Oid right) {
    const Oid first = FirstOperatorOf({left, right}), commuted = FirstOperatorOf({right, left});
    const std::string arguments = std::to_string(left) + " " + std::to_string(right);
    for (Oid i = 0; i < kIsnComparisons.size(); ++i) {
      const IsnComparison& one = kIsnComparisons[i];
      const Oid function = AddFunction(one.function, one.symbol, arguments, oid::kBool).oid;
      const bool joins = one.name == "=" && left == right;
      operators_.push_back({first + i, one.name, left, right, oid::kBool, function, commuted + one.commutator,
                            first + one.negator, joins, joins});
    }
  }

  std::deque<std::string> arguments_;
  std::vector<std::pair<Oid, Oid>> comparable_;
  std::vector<FunctionRow> functions_;
  std::vector<OperatorRow> operators_;
  std::vector<CastRowData> casts_;
};

Status WeakIsnMode(EvalContext& context, Args a, Datum* out) {
  *out = a.empty() ? Datum::Bool(IsWeakIsnInput(context.format)) : a[0];
  if (a.empty()) return OkStatus();
  ASSIGN_OR_RETURN(VolatileSource* const source, VolatileSourceOf(context));
  const std::string_view value = a[0].as_bool() ? "on" : "off";
  return source->ChangeSetting(kWeakIsnSetting, value, VolatileSource::SettingReach::kSession).status();
}

template <IsnKind kKind>
void RegisterIsnCast(EvaluatorTable& table) {
  table.Add(kIsnCastSymbols[size_t(kKind)], [](EvalContext&, Args a, Datum* out) {
    *out = a[0];
    return CheckIsnKind(a[0], kKind);
  });
}

void RegisterIsn(EvaluatorTable& table) {
  table.Add("isn_weak", &WeakIsnMode);
  table.Add("isn_make_valid", [](EvalContext&, Args a, Datum* out) { return SetInt(a[0].as_int() / 2 * 2, out); });
  table.Add("isn_is_valid", [](EvalContext&, Args a, Datum* out) {
    *out = Datum::Bool(a[0].as_int() % 2 == 0);
    return OkStatus();
  });
  RegisterIsnCast<IsnKind::kIsbn>(table);
  RegisterIsnCast<IsnKind::kIsmn>(table);
  RegisterIsnCast<IsnKind::kIssn>(table);
  RegisterIsnCast<IsnKind::kUpc>(table);
}

}  // namespace

ExtensionContents IsnContents() {
  static const IsnRows kRows;
  return kRows.Contents(&RegisterIsn);
}

}  // namespace orrery::sql
