#include "sql/types/variadic_forms.h"

#include <array>
#include <iterator>
#include <utility>
#include <vector>

#include "orrery/sql/types/array.h"
#include "sql/types/evaluators.h"

namespace orrery::sql {
namespace {

constexpr std::string_view kVariadicSymbols[] = {
    "text_format",      "text_concat",       "text_concat_ws",    "pg_num_nulls",       "pg_num_nonnulls",
    "json_build_array", "json_build_object", "jsonb_build_array", "jsonb_build_object", "orrery_redis",
};

Evaluator PlainEvaluator(std::string_view symbol) {
  EvaluatorTable table;
  RegisterStringFormatFunctions(table);
  RegisterSizeFunctions(table);
  RegisterJsonFunctions(table);
  RegisterSessionFunctions(table);
  return table.Find(symbol)->evaluate;
}

// A NULL array gives NULL, except that format() takes it for an empty one.
template <size_t kIndex>
Status CallWithElements(EvalContext& context, Args args, Datum* out) {
  static const Evaluator kEvaluate = PlainEvaluator(kVariadicSymbols[kIndex]);
  *out = Datum();
  if (args.back().is_null() && kVariadicSymbols[kIndex] != "text_format") return OkStatus();
  const Array array = args.back().is_null() ? Array() : Array::Unpack(args.back());
  std::vector<Datum> values(args.begin(), args.end() - 1);
  values.insert(values.end(), array.elements.begin(), array.elements.end());
  const std::span<const Oid> declared = context.argument_types;
  std::vector<Oid> types(declared.begin(), declared.end() - 1);
  types.resize(values.size(), array.element);
  context.argument_types = types;
  const Status status = kEvaluate(context, values, out);
  context.argument_types = declared;
  *out = out->Owned();
  return status;
}

template <size_t... kIndexes>
constexpr std::array<Evaluator, sizeof...(kIndexes)> CallsWithElements(std::index_sequence<kIndexes...>) {
  return {&CallWithElements<kIndexes>...};
}

}  // namespace

std::optional<Function> MakeVariadicForm(const Function& function, std::string_view symbol) {
  constexpr auto kEvaluators = CallsWithElements(std::make_index_sequence<std::size(kVariadicSymbols)>());
  for (size_t i = 0; i < kEvaluators.size(); ++i) {
    if (kVariadicSymbols[i] != symbol) continue;
    Function form = function;
    form.arguments.back() = oid::kAnyarray;
    form.needs_argument_types = true;
    form.evaluate = kEvaluators[i];
    return form;
  }
  return std::nullopt;
}

}  // namespace orrery::sql
