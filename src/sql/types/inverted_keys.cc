#include "orrery/sql/types/inverted_keys.h"

#include <algorithm>
#include <array>

#include "orrery/base/hash.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/jsonb.h"
#include "orrery/sql/types/row_codec.h"
#include "orrery/sql/types/vector_lists.h"
#include "sql/types/extensions/hstore.h"
#include "sql/types/extensions/trigrams.h"
#include "sql/types/text_search/ts_values.h"

namespace orrery::sql {
namespace {

// So that a name and a path never share a key.
constexpr uint64_t kNameSeed = 1;
constexpr uint64_t kPathSeed = 2;

std::string InvertedKey(uint64_t hash) {
  std::string key(sizeof hash, '\0');
  for (size_t i = key.size(); i > 0; --i, hash >>= 8) key[i - 1] = char(hash);
  return key;
}

std::string KeyOfName(std::string_view name) { return InvertedKey(Hash64(name, kNameSeed)); }

// Calls use(key, length) for each scalar within the value, by the keys of objects that lead to it. Arrays do not count:
// `[[1], 2]` has what `[2]` and `2` ask for.
template <class Use>
void ForEachPath(const Jsonb& value, uint64_t path, const Use& use) {
  if (value.is_scalar()) {
    const bool has_bytes = value.kind() == JsonKind::kString || value.kind() == JsonKind::kNumber;
    return use(InvertedKey(HashJsonb(value, path)), has_bytes ? value.bytes().size() : 0);
  }
  for (size_t i = 0; i < value.size(); ++i) {
    if (value.is_object()) ForEachPath(value.value(i), Hash64(value.key(i), path), use);
    else ForEachPath(value.element(i), path, use);
  }
}

// What `?` finds.
void AddNames(const Jsonb& value, std::vector<std::string>& keys) {
  if (value.kind() == JsonKind::kString) keys.push_back(KeyOfName(value.string()));
  for (size_t i = 0; i < value.size(); ++i) {
    if (value.is_object()) keys.push_back(KeyOfName(value.key(i)));
    else if (value.element(i).kind() == JsonKind::kString) keys.push_back(KeyOfName(value.element(i).string()));
  }
}

std::string FormOfElement(Oid type, const Datum& element) {
  std::string form;
  AppendKeyColumn(form, type, element);
  return form;
}

// Of what is asked for, the longest is taken to be the rarest. Nothing: all rows may pass.
class Rarest {
 public:
  void Offer(std::string key, size_t bytes) {
    if (!key_.empty() && bytes <= bytes_) return;
    key_ = std::move(key);
    bytes_ = bytes;
  }
  Datum Take() { return Datum::Bytes(key_); }

 private:
  std::string key_;
  size_t bytes_ = 0;
};

Status KeyOfJsonb(EvalContext&, std::span<const Datum> args, Datum* out) {
  Rarest rarest;
  const auto offer = [&](std::string key, size_t bytes) { rarest.Offer(std::move(key), bytes); };
  ForEachPath(Jsonb::Of(args[0]), kPathSeed, offer);
  *out = rarest.Take();
  return OkStatus();
}

Status KeyOfText(EvalContext&, std::span<const Datum> args, Datum* out) {
  *out = Datum::Bytes(KeyOfName(args[0].as_bytes()));
  return OkStatus();
}

// `?&` passes over NULL.
Status KeyOfNames(EvalContext&, std::span<const Datum> args, Datum* out) {
  Rarest rarest;
  for (const Datum& name : Array::Unpack(args[0]).elements) {
    if (!name.is_null()) rarest.Offer(KeyOfName(name.as_bytes()), name.as_bytes().size());
  }
  *out = rarest.Take();
  return OkStatus();
}

// No array is said to contain NULL.
Status KeyOfArray(EvalContext&, std::span<const Datum> args, Datum* out) {
  const Array array = Array::Unpack(args[0]);
  *out = Datum();
  if (std::ranges::any_of(array.elements, &Datum::is_null)) return OkStatus();
  Rarest rarest;
  for (const Datum& element : array.elements) {
    const std::string form = FormOfElement(array.element, element);
    rarest.Offer(InvertedKey(Hash64(form)), form.size());
  }
  *out = rarest.Take();
  return OkStatus();
}

std::string KeyOfPair(const HstorePair& pair) {
  return InvertedKey(Hash64(pair.value.value_or("\0null"), Hash64(pair.key, kPathSeed)));
}

Status KeyOfHstore(EvalContext&, std::span<const Datum> args, Datum* out) {
  Rarest rarest;
  for (const HstorePair& pair : HstorePairs(args[0]))
    rarest.Offer(KeyOfPair(pair), pair.key.size() + pair.value.value_or("").size());
  *out = rarest.Take();
  return OkStatus();
}

std::string KeyOfTrigram(const Trigram& trigram) {
  return {reinterpret_cast<const char*>(trigram.bytes.data()), trigram.bytes.size()};
}

// How rare a trigram is likely to be, by its letters: as they come in English, which is better than nothing.
size_t RarityOf(const Trigram& trigram) {
  constexpr std::string_view kByFrequency = " etaoinsrhldcumfpgwybvkxjqz";
  size_t rarity = 0;
  for (const int8_t byte : trigram.bytes) rarity += std::min(kByFrequency.find(char(byte)), kByFrequency.size());
  return rarity + 1;
}

Datum RarestOf(std::span<const Trigram> trigrams) {
  Rarest rarest;
  for (const Trigram& trigram : trigrams) rarest.Offer(KeyOfTrigram(trigram), RarityOf(trigram));
  return rarest.Take();
}

Status KeyOfPattern(EvalContext&, std::span<const Datum> args, Datum* out) {
  *out = RarestOf(TrigramsOfPattern(args[0].as_bytes()));
  return OkStatus();
}
Status KeyOfString(EvalContext&, std::span<const Datum> args, Datum* out) {
  *out = RarestOf(TrigramsOf(args[0].as_bytes()));
  return OkStatus();
}

void OfferRequiredLexemes(const TsQuery& query, Rarest& rarest) {
  if (query.kind() == TsQuery::Kind::kLexeme && !query.is_prefix())
    rarest.Offer(std::string(query.lexeme()), query.lexeme().size());
  if (!query.is_binary() || query.kind() == TsQuery::Kind::kOr) return;
  OfferRequiredLexemes(query.left(), rarest);
  OfferRequiredLexemes(query.right(), rarest);
}

Status KeyOfTsQuery(EvalContext&, std::span<const Datum> args, Datum* out) {
  Rarest rarest;
  OfferRequiredLexemes(TsQuery(args[0].as_bytes()), rarest);
  *out = rarest.Take();
  return OkStatus();
}

struct Answered {
  std::string_view op;
  bool by_paths;  // jsonb_path_ops has it too
  Function function;
};

Function KeyFunction(Oid argument, Evaluator evaluate) {
  Function f;
  f.name = "gin_key";
  f.arguments = {argument};
  f.result = oid::kBytea;
  f.evaluate = evaluate;
  return f;
}

}  // namespace

InvertedClass InvertedClassNamed(std::string_view operator_class) {
  if (operator_class.empty()) return InvertedClass::kNone;
  if (operator_class == "array_ops" || operator_class == "gin__int_ops") return InvertedClass::kArray;
  if (operator_class == "jsonb_ops") return InvertedClass::kJsonb;
  if (MetricOfClass(operator_class) || operator_class == "shape_ops") return InvertedClass::kDeclared;
  if (operator_class == "tsvector_ops") return InvertedClass::kLexemes;
  if (operator_class == "gin_trgm_ops") return InvertedClass::kTrigrams;
  if (operator_class == "gin_hstore_ops") return InvertedClass::kHstore;
  return operator_class == "jsonb_path_ops" ? InvertedClass::kJsonbPaths : InvertedClass::kNone;
}

bool TakesInvertedClass(Oid type, InvertedClass of) {
  type = BaseTypeOf(type);
  if (of == InvertedClass::kTrigrams) return type == oid::kText || type == oid::kVarchar;
  const InvertedClass usual = InvertedClassNamed(DefaultInvertedClass(type));
  return of != InvertedClass::kNone &&
         (of == usual || (of == InvertedClass::kJsonbPaths && usual == InvertedClass::kJsonb));
}

std::string_view DefaultInvertedClass(Oid type) {
  type = BaseTypeOf(type);
  if (type == oid::kJsonb) return "jsonb_ops";
  if (type == kTsVector) return "tsvector_ops";
  if (type == kHstore) return "gin_hstore_ops";
  const Oid element = ElementTypeOf(type);
  return element != oid::kInvalid && IsKeyType(element) ? "array_ops" : "";
}

std::vector<std::string> InvertedKeys(InvertedClass of, const Datum& value) {
  std::vector<std::string> keys(1);
  if (of == InvertedClass::kDeclared) return keys;
  if (of == InvertedClass::kArray) {
    const Array array = Array::Unpack(value);
    for (const Datum& element : array.elements) {
      if (!element.is_null()) keys.push_back(InvertedKey(Hash64(FormOfElement(array.element, element))));
    }
  } else if (of == InvertedClass::kHstore) {
    for (const HstorePair& pair : HstorePairs(value)) {
      keys.push_back(KeyOfName(pair.key));
      keys.push_back(KeyOfPair(pair));
    }
  } else if (of == InvertedClass::kLexemes) {
    const TsVector document(value);
    for (size_t i = 0; i < document.size(); ++i) keys.emplace_back(document.lexeme(i));
  } else if (of == InvertedClass::kTrigrams) {
    for (const Trigram& trigram : TrigramsOf(value.as_bytes())) keys.push_back(KeyOfTrigram(trigram));
  } else {
    const Jsonb json = Jsonb::Of(value);
    if (of == InvertedClass::kJsonb) AddNames(json, keys);
    ForEachPath(json, kPathSeed, [&](std::string key, size_t) { keys.push_back(std::move(key)); });
  }
  std::sort(keys.begin(), keys.end());
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  return keys;
}

const Function* InvertedKeyFunction(InvertedClass of, std::string_view op) {
  static const Function kOfArray = KeyFunction(oid::kAnyarray, &KeyOfArray);
  static const std::array<Answered, 4> kOfJsonb = {
      Answered{"@>", true, KeyFunction(oid::kJsonb, &KeyOfJsonb)},
      Answered{"?", false, KeyFunction(oid::kText, &KeyOfText)},
      Answered{"?&", false, KeyFunction(ArrayTypeOf(oid::kText), &KeyOfNames)},
      Answered{"?|", false, KeyFunction(ArrayTypeOf(oid::kText), &KeyOfNames)}};
  if (of == InvertedClass::kNone || of == InvertedClass::kDeclared) return nullptr;
  static const Function kOfTsQuery = KeyFunction(kTsQuery, &KeyOfTsQuery);
  if (of == InvertedClass::kLexemes) return op == "@@" ? &kOfTsQuery : nullptr;
  static const Function kOfHstore = KeyFunction(kHstore, &KeyOfHstore);
  if (of == InvertedClass::kHstore && op == "@>") return &kOfHstore;
  static const Function kOfPattern = KeyFunction(oid::kText, &KeyOfPattern);
  static const Function kOfString = KeyFunction(oid::kText, &KeyOfString);
  if (of == InvertedClass::kTrigrams) return op == "~~" || op == "~~*" ? &kOfPattern : op == "=" ? &kOfString : nullptr;
  if (of == InvertedClass::kArray) return op == "@>" || op == "&&" ? &kOfArray : nullptr;
  for (const Answered& answered : kOfJsonb) {
    if (answered.op == op && (of != InvertedClass::kJsonbPaths || answered.by_paths)) return &answered.function;
  }
  return nullptr;
}

std::string KeyInColumn(size_t position, std::string_view key) {
  return std::string(1, char(position + 1)).append(key);
}

const Function& KeyInColumnFunction() {
  static const Function kFunction{.name = "gin_column",
                                  .arguments = {oid::kBytea, oid::kInt4},
                                  .result = oid::kBytea,
                                  .evaluate = [](EvalContext&, std::span<const Datum> args, Datum* out) {
                                    *out = Datum::Bytes(KeyInColumn(size_t(args[1].as_int()), args[0].as_bytes()));
                                    return OkStatus();
                                  }};
  return kFunction;
}

std::string InvertedKeyOfScalar(Oid type, const Datum& value) {
  return InvertedKey(Hash64(FormOfElement(type, value)));
}

const Function& InvertedKeyOfScalarFunction() {
  static const Function kFunction{.name = "gin_key",
                                  .arguments = {oid::kAny, oid::kOid},
                                  .result = oid::kBytea,
                                  .evaluate = [](EvalContext&, std::span<const Datum> args, Datum* out) {
                                    *out = Datum::Bytes(InvertedKeyOfScalar(Oid(args[1].as_int()), args[0]));
                                    return OkStatus();
                                  }};
  return kFunction;
}

}  // namespace orrery::sql
