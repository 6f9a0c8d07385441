// hstore's functions and operators: PostgreSQL documentation, appendix F.18.
#include <algorithm>
#include <compare>

#include "orrery/base/work_limits.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/json_text.h"
#include "orrery/sql/types/jsonb.h"
#include "orrery/sql/types/record.h"
#include "orrery/sql/types/text_io.h"
#include "orrery/sql/types/user_types.h"
#include "sql/types/containers/record_fields.h"
#include "sql/types/extensions/extension_contents.h"
#include "sql/types/extensions/hstore.h"

namespace orrery::sql {
namespace {

using Pairs = std::vector<HstorePair>;

// Those of an array of text that are not NULL.
std::vector<Datum> KeysOf(const Datum& array) {
  std::vector<Datum> keys = Array::Unpack(array).elements;
  std::erase_if(keys, [](const Datum& key) { return key.is_null(); });
  return keys;
}
Datum TextOf(const HstoreValue& value) { return value ? Datum::Bytes(*value) : Datum(); }
Status SetTexts(std::vector<Datum> texts, Datum* out) {
  *out = Array::OfList(oid::kText, std::move(texts)).Pack();
  return OkStatus();
}

std::strong_ordering CompareBytes(const Datum& a, const Datum& b) { return a.as_bytes() <=> b.as_bytes(); }

Status FetchValue(EvalContext&, Args a, Datum* out) {
  const Pairs pairs = HstorePairs(a[0]);
  const HstorePair* const found = FindPair(pairs, a[1].as_bytes());
  *out = found ? TextOf(found->value) : Datum();
  return OkStatus();
}

Status FetchValues(EvalContext&, Args a, Datum* out) {
  const Pairs pairs = HstorePairs(a[0]);
  Array wanted = Array::Unpack(a[1]);
  for (Datum& key : wanted.elements) {
    const HstorePair* const found = key.is_null() ? nullptr : FindPair(pairs, key.as_bytes());
    key = found ? TextOf(found->value) : Datum();
  }
  *out = wanted.Pack();
  return OkStatus();
}

enum class Wanted : uint8_t { kAny, kAll };
template <Wanted kWanted>
Status HasKeys(EvalContext&, Args a, Datum* out) {
  const Pairs pairs = HstorePairs(a[0]);
  const std::vector<Datum> keys = KeysOf(a[1]);
  const auto is_there = [&](const Datum& key) { return FindPair(pairs, key.as_bytes()) != nullptr; };
  const bool is_any = kWanted == Wanted::kAny;
  *out = Datum::Bool(is_any ? std::ranges::any_of(keys, is_there) : std::ranges::all_of(keys, is_there));
  return OkStatus();
}

bool ContainsPairs(const Datum& whole, const Datum& part) {
  const Pairs pairs = HstorePairs(whole);
  return std::ranges::all_of(HstorePairs(part), [&](const HstorePair& pair) {
    const HstorePair* const found = FindPair(pairs, pair.key);
    return found != nullptr && found->value == pair.value;
  });
}

Status ConcatenatePairs(EvalContext&, Args a, Datum* out) {
  Pairs pairs = HstorePairs(a[1]);  // its values win
  const Pairs before = HstorePairs(a[0]);
  pairs.insert(pairs.end(), before.begin(), before.end());
  *out = MakeHstore(std::move(pairs));
  return OkStatus();
}

template <class Goes>
Status Without(const Datum& from, const Goes& goes, Datum* out) {
  Pairs pairs = HstorePairs(from);
  std::erase_if(pairs, goes);
  *out = MakeHstore(std::move(pairs));
  return OkStatus();
}

Status FromPair(EvalContext&, Args a, Datum* out) {
  *out = Datum();
  if (a[0].is_null()) return OkStatus();
  *out = MakeHstore({{a[0].as_bytes(), a[1].is_null() ? HstoreValue() : HstoreValue(a[1].as_bytes())}});
  return OkStatus();
}

StatusOr<Datum> FromTexts(const std::vector<Datum>& texts, size_t step, const std::vector<Datum>& values,
                          size_t first) {
  Pairs pairs;
  for (size_t i = 0; i < texts.size(); i += step) {
    if (texts[i].is_null()) return Status(Code::kInvalidArgument, "22004", "null value not allowed for hstore key");
    const size_t at = i + first;
    const bool is_null = at >= values.size() || values[at].is_null();
    pairs.push_back({texts[i].as_bytes(), is_null ? HstoreValue() : HstoreValue(values[at].as_bytes())});
  }
  return MakeHstore(std::move(pairs));
}

Status FromArray(EvalContext&, Args a, Datum* out) {
  const Array array = Array::Unpack(a[0]);
  const auto fault = [](std::string_view message) { return Status(Code::kInvalidArgument, "2202E", message); };
  if (array.dimensions.size() > 2) return fault("wrong number of array subscripts");
  if (array.dimensions.size() == 2 && array.dimensions[1].length != 2) return fault("array must have two columns");
  if (array.elements.size() % 2 != 0) return fault("array must have even number of elements");
  ASSIGN_OR_RETURN(*out, FromTexts(array.elements, 2, array.elements, 1));
  return OkStatus();
}

Status FromArrays(EvalContext&, Args a, Datum* out) {
  *out = Datum();
  if (a[0].is_null()) return OkStatus();
  const Array keys = Array::Unpack(a[0]);
  const Array values = a[1].is_null() ? Array() : Array::Unpack(a[1]);
  if (keys.dimensions.size() > 1 || values.dimensions.size() > 1)
    return {Code::kInvalidArgument, "2202E", "wrong number of array subscripts"};
  if (!a[1].is_null() && keys.elements.size() != values.elements.size())
    return {Code::kInvalidArgument, "2202E", "arrays must have same bounds"};
  ASSIGN_OR_RETURN(*out, FromTexts(keys.elements, 1, values.elements, 0));
  return OkStatus();
}

StatusOr<const UserType*> TypeOfRowArgument(const EvalContext& context) {
  const Oid type = BaseTypeOf(context.argument_types[0]);
  const UserType* const made = FindUserType(type);
  if (made != nullptr && made->info.kind == 'c' && made->info.oid == type) return made;
  if (type == oid::kRecord) return UnsupportedError("hstore with a row of no composite type");
  return Status(Code::kInvalidArgument, "42804", "first argument must be a rowtype");
}

std::vector<RowField> FieldsOfRowArgument(const UserType& type, const Datum& row) {
  std::vector<RowField> fields = row.is_null() ? std::vector<RowField>() : FieldsOf(row);
  while (fields.size() < type.fields.size()) fields.push_back({type.fields[fields.size()].type.oid, Datum()});
  return fields;
}

Status PairsOfRow(EvalContext& context, Args a, Datum* out) {
  std::vector<Datum> keys, values;
  for (const RowField& field : FieldsOf(context.argument_types[0], a[0].is_null() ? PackFields({}) : a[0])) {
    keys.push_back(Datum::Bytes(field.name.empty() ? "f" + std::to_string(keys.size() + 1) : field.name));
    values.push_back(field.value.is_null() ? Datum()
                                           : Datum::Bytes(FormatText(field.type, field.value, context.format)));
  }
  ASSIGN_OR_RETURN(*out, FromTexts(keys, 1, values, 0));
  return OkStatus();
}

Status RowWithPairs(EvalContext& context, Args a, Datum* out) {
  ASSIGN_OR_RETURN(const UserType* const type, TypeOfRowArgument(context));
  *out = a[0];
  if (a[1].is_null()) return OkStatus();
  std::vector<RowField> fields = FieldsOfRowArgument(*type, a[0]);
  const Pairs pairs = HstorePairs(a[1]);
  for (size_t i = 0; i < type->fields.size(); ++i) {
    const UserType::Field& field = type->fields[i];
    const HstorePair* const found = field.dropped ? nullptr : FindPair(pairs, field.name);
    if (found == nullptr) continue;
    ASSIGN_OR_RETURN(fields[i].value,
                     found->value ? ParseText(field.type, *found->value, context.format) : StatusOr<Datum>(Datum()));
  }
  *out = PackFields(fields);
  return OkStatus();
}

void RegisterLists(EvaluatorTable& table) {
  table.Add("hstore_akeys", [](EvalContext&, Args a, Datum* out) -> Status {
    std::vector<Datum> texts;
    for (const HstorePair& pair : HstorePairs(a[0])) texts.push_back(Datum::Bytes(pair.key));
    return SetTexts(std::move(texts), out);
  });
  table.Add("hstore_avals", [](EvalContext&, Args a, Datum* out) -> Status {
    std::vector<Datum> texts;
    for (const HstorePair& pair : HstorePairs(a[0])) texts.push_back(TextOf(pair.value));
    return SetTexts(std::move(texts), out);
  });
  table.Add("hstore_to_array", [](EvalContext&, Args a, Datum* out) -> Status {
    std::vector<Datum> texts;
    for (const HstorePair& pair : HstorePairs(a[0])) {
      texts.push_back(Datum::Bytes(pair.key));
      texts.push_back(TextOf(pair.value));
    }
    return SetTexts(std::move(texts), out);
  });
  table.AddRows("skeys", [](EvalContext&, Args a, const EmitRow& emit) -> Status {
    for (const HstorePair& pair : HstorePairs(a[0])) {
      const Datum key = Datum::Bytes(pair.key);
      RETURN_IF_ERROR(emit({&key, 1}));
    }
    return OkStatus();
  });
  table.AddRows("svals", [](EvalContext&, Args a, const EmitRow& emit) -> Status {
    for (const HstorePair& pair : HstorePairs(a[0])) {
      const Datum value = TextOf(pair.value);
      RETURN_IF_ERROR(emit({&value, 1}));
    }
    return OkStatus();
  });
  table.AddRows("each", [](EvalContext&, Args a, const EmitRow& emit) -> Status {
    for (const HstorePair& pair : HstorePairs(a[0])) {
      const Datum row[] = {Datum::Bytes(pair.key), TextOf(pair.value)};
      RETURN_IF_ERROR(emit(row));
    }
    return OkStatus();
  });
}

void RegisterTests(EvaluatorTable& table) {
  table.Add("hstore_exists", [](EvalContext&, Args a, Datum* out) -> Status {
    *out = Datum::Bool(FindPair(HstorePairs(a[0]), a[1].as_bytes()) != nullptr);
    return OkStatus();
  });
  table.Add("hstore_defined", [](EvalContext&, Args a, Datum* out) -> Status {
    const Pairs pairs = HstorePairs(a[0]);
    const HstorePair* const found = FindPair(pairs, a[1].as_bytes());
    *out = Datum::Bool(found != nullptr && found->value.has_value());
    return OkStatus();
  });
  table.Add("hstore_exists_any", &HasKeys<Wanted::kAny>);
  table.Add("hstore_exists_all", &HasKeys<Wanted::kAll>);
  table.Add("hstore_contains", [](EvalContext&, Args a, Datum* out) -> Status {
    *out = Datum::Bool(ContainsPairs(a[0], a[1]));
    return OkStatus();
  });
  table.Add("hstore_contained", [](EvalContext&, Args a, Datum* out) -> Status {
    *out = Datum::Bool(ContainsPairs(a[1], a[0]));
    return OkStatus();
  });
  table.AddComparisons<&CompareBytes>("hstore_");
}

void RegisterHstore(EvaluatorTable& table) {
  RegisterLists(table);
  RegisterTests(table);
  table.Add("hstore_fetchval", &FetchValue);
  table.AddTyped("hstore_from_record", &PairsOfRow);
  table.AddTyped("hstore_populate_record", &RowWithPairs);
  table.Add("hstore_slice_to_array", &FetchValues);
  table.Add("hstore_concat", &ConcatenatePairs);
  table.Add("hstore_from_text", &FromPair);
  table.Add("hstore_from_array", &FromArray);
  table.Add("hstore_from_arrays", &FromArrays);
  table.Add("hstore_delete", [](EvalContext&, Args a, Datum* out) {
    return Without(
        a[0], [&](const HstorePair& pair) { return pair.key == a[1].as_bytes(); }, out);
  });
  table.Add("hstore_delete_array", [](EvalContext&, Args a, Datum* out) {
    const std::vector<Datum> keys = KeysOf(a[1]);
    const auto goes = [&](const HstorePair& pair) {
      SpendWork(keys.size());
      return std::ranges::any_of(keys, [&](const Datum& key) { return key.as_bytes() == pair.key; });
    };
    return Without(a[0], goes, out);
  });
  table.Add("hstore_delete_hstore", [](EvalContext&, Args a, Datum* out) {
    const Pairs others = HstorePairs(a[1]);
    const auto goes = [&](const HstorePair& pair) {
      const HstorePair* const other = FindPair(others, pair.key);
      return other != nullptr && other->value == pair.value;
    };
    return Without(a[0], goes, out);
  });
  table.Add("hstore_slice_to_hstore", [](EvalContext&, Args a, Datum* out) {
    const std::vector<Datum> keys = KeysOf(a[1]);
    const auto goes = [&](const HstorePair& pair) {
      SpendWork(keys.size());
      return std::ranges::none_of(keys, [&](const Datum& key) { return key.as_bytes() == pair.key; });
    };
    return Without(a[0], goes, out);
  });
  table.Add("hstore_to_json", [](EvalContext&, Args a, Datum* out) { return SetText(JsonOfHstore(a[0]), out); });
  table.Add("hstore_to_jsonb", [](EvalContext&, Args a, Datum* out) -> Status {
    ASSIGN_OR_RETURN(*out, ParseJsonb(JsonOfHstore(a[0])));
    return OkStatus();
  });
}

constexpr FunctionRow kHstoreFunctions[] = {
    {14710, "hstore_eq", "hstore_eq", "14700 14700", 16, 'f', 'i', true, false, 0},
    {14711, "hstore_ne", "hstore_ne", "14700 14700", 16, 'f', 'i', true, false, 0},
    {14712, "fetchval", "hstore_fetchval", "14700 25", 25, 'f', 'i', true, false, 0},
    {14713, "slice_array", "hstore_slice_to_array", "14700 1009", 1009, 'f', 'i', true, false, 0},
    {14714, "slice", "hstore_slice_to_hstore", "14700 1009", 14700, 'f', 'i', true, false, 0},
    {14715, "exist", "hstore_exists", "14700 25", 16, 'f', 'i', true, false, 0},
    {14716, "defined", "hstore_defined", "14700 25", 16, 'f', 'i', true, false, 0},
    {14717, "exists_any", "hstore_exists_any", "14700 1009", 16, 'f', 'i', true, false, 0},
    {14718, "exists_all", "hstore_exists_all", "14700 1009", 16, 'f', 'i', true, false, 0},
    {14719, "hs_contains", "hstore_contains", "14700 14700", 16, 'f', 'i', true, false, 0},
    {14720, "hs_contained", "hstore_contained", "14700 14700", 16, 'f', 'i', true, false, 0},
    {14721, "hs_concat", "hstore_concat", "14700 14700", 14700, 'f', 'i', true, false, 0},
    {14722, "delete", "hstore_delete", "14700 25", 14700, 'f', 'i', true, false, 0},
    {14723, "delete", "hstore_delete_array", "14700 1009", 14700, 'f', 'i', true, false, 0},
    {14724, "delete", "hstore_delete_hstore", "14700 14700", 14700, 'f', 'i', true, false, 0},
    {14725, "hstore", "hstore_from_text", "25 25", 14700, 'f', 'i', false, false, 0},
    {14726, "hstore", "hstore_from_array", "1009", 14700, 'f', 'i', true, false, 0},
    {14727, "hstore", "hstore_from_arrays", "1009 1009", 14700, 'f', 'i', false, false, 0},
    {14728, "akeys", "hstore_akeys", "14700", 1009, 'f', 'i', true, false, 0},
    {14729, "avals", "hstore_avals", "14700", 1009, 'f', 'i', true, false, 0},
    {14730, "hstore_to_array", "hstore_to_array", "14700", 1009, 'f', 'i', true, false, 0},
    {14731, "hstore_to_json", "hstore_to_json", "14700", 114, 'f', 'i', true, false, 0},
    {14732, "hstore_to_jsonb", "hstore_to_jsonb", "14700", 3802, 'f', 'i', true, false, 0},
    {14733, "hstore", "hstore_from_record", "2249", 14700, 'f', 'i', false, false, 0},
    {14734, "populate_record", "hstore_populate_record", "2283 14700", 2283, 'f', 'i', false, false, 0},
};

constexpr SetFunctionRow kHstoreSetFunctions[] = {
    {14740, "skeys", "14700", 25, 'i', true, 0, true, ""},
    {14741, "svals", "14700", 25, 'i', true, 0, true, ""},
    {14742, "each", "14700", 2249, 'i', true, 0, true, "key:25 value:25"},
};

constexpr OperatorRow kHstoreOperators[] = {
    {14750, "=", 14700, 14700, 16, 14710, 14750, 14751, true, true},
    {14751, "<>", 14700, 14700, 16, 14711, 14751, 14750, false, false},
    {14752, "->", 14700, 25, 25, 14712, 0, 0, false, false},
    {14753, "->", 14700, 1009, 1009, 14713, 0, 0, false, false},
    {14754, "?", 14700, 25, 16, 14715, 0, 0, false, false},
    {14755, "?|", 14700, 1009, 16, 14717, 0, 0, false, false},
    {14756, "?&", 14700, 1009, 16, 14718, 0, 0, false, false},
    {14757, "@>", 14700, 14700, 16, 14719, 14758, 0, false, false},
    {14758, "<@", 14700, 14700, 16, 14720, 14757, 0, false, false},
    {14759, "||", 14700, 14700, 14700, 14721, 0, 0, false, false},
    {14760, "-", 14700, 25, 14700, 14722, 0, 0, false, false},
    {14761, "-", 14700, 1009, 14700, 14723, 0, 0, false, false},
    {14762, "-", 14700, 14700, 14700, 14724, 0, 0, false, false},
    {14763, "%%", 0, 14700, 1009, 14730, 0, 0, false, false},
    {14764, "#=", 2283, 14700, 2283, 14734, 0, 0, false, false},
};

constexpr CastRowData kHstoreCasts[] = {
    {1009, 14700, 14726, 'e', 'f'},
    {14700, 114, 14731, 'e', 'f'},
    {14700, 3802, 14732, 'e', 'f'},
};

}  // namespace

ExtensionContents HstoreContents() {
  return {kHstoreExtension, kHstoreFunctions, kHstoreOperators, &RegisterHstore, kHstoreCasts, kHstoreSetFunctions};
}

}  // namespace orrery::sql
