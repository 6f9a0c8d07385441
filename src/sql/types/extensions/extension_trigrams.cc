// pg_trgm: how alike texts are, by the groups of three characters that they share.
#include <algorithm>
#include <charconv>

#include "orrery/sql/types/array.h"
#include "sql/types/errors.h"
#include "sql/types/extensions/extension_contents.h"
#include "sql/types/extensions/trigrams.h"

namespace orrery::sql {

namespace {

// The setting keeps what set_limit() has said.
constexpr std::string_view kThreshold = "pg_trgm.similarity_threshold";
constexpr float kThresholdDefault = 0.3f;

float ThresholdOf(const EvalContext& c, std::string_view setting = kThreshold, float value = kThresholdDefault) {
  const auto text = c.format.session ? c.format.session->Setting(setting) : std::nullopt;
  if (text) std::from_chars(text->data(), text->data() + text->size(), value);
  return value;
}

Status SetLimit(EvalContext& c, Args a, Datum* out) {
  if (c.volatile_source == nullptr) return InternalError("set_limit: no session");
  const auto limit = float(a[0].as_float());
  char text[32];
  const auto end = std::to_chars(text, std::end(text), limit).ptr;
  const std::string_view shown(text, size_t(end - text));
  if (!(limit >= 0 && limit <= 1)) {
    return InvalidParameter(std::string(shown) + " is outside the valid range for parameter \"" +
                            std::string(kThreshold) + "\" (0 .. 1)");
  }
  constexpr auto kReach = VolatileSource::SettingReach::kSession;
  RETURN_IF_ERROR(c.volatile_source->ChangeSetting(kThreshold, shown, kReach).status());
  *out = Datum::Float(limit);
  return OkStatus();
}

// Those that are a checksum are shown as a number.
Status ShowTrigrams(EvalContext&, Args a, Datum* out) {
  std::vector<Datum> texts;
  for (const Trigram& trigram : TrigramsOf(a[0].as_bytes())) {
    const auto is_plain = [](int8_t byte) { return byte >= ' ' && byte < 0x7F; };
    if (std::ranges::all_of(trigram.bytes, is_plain)) {
      texts.push_back(Datum::Bytes({reinterpret_cast<const char*>(trigram.bytes.data()), trigram.bytes.size()}));
      continue;
    }
    std::string shown = "0x";
    for (const int8_t byte : trigram.bytes) {
      constexpr std::string_view kDigits = "0123456789abcdef";
      shown += kDigits[uint8_t(byte) >> 4];
      shown += kDigits[uint8_t(byte) & 15];
    }
    texts.push_back(Datum::Bytes(shown).Owned());
  }
  *out = Array::OfList(oid::kText, std::move(texts)).Pack();
  return OkStatus();
}

// A word and the text that it is looked for in; the commutators have them the other way round.
enum class WordFirst : uint8_t { kNo, kYes };
template <Stretch kStretch, WordFirst kOrder>
float WordSimilarityOf(Args a) {
  constexpr bool kFirst = kOrder == WordFirst::kYes;
  return BestSimilarityOf(a[kFirst ? 0 : 1].as_bytes(), a[kFirst ? 1 : 0].as_bytes(), kStretch);
}

template <Stretch kStretch, WordFirst kOrder>
Status IsWordSimilar(EvalContext& c, Args a, Datum* out) {
  const float limit = kStretch == Stretch::kAny ? ThresholdOf(c, "pg_trgm.word_similarity_threshold", 0.6f)
                                                : ThresholdOf(c, "pg_trgm.strict_word_similarity_threshold", 0.5f);
  *out = Datum::Bool(WordSimilarityOf<kStretch, kOrder>(a) >= limit);
  return OkStatus();
}

template <Stretch kStretch, WordFirst kOrder>
Status WordDistance(EvalContext&, Args a, Datum* out) {
  *out = Datum::Float(1.0f - WordSimilarityOf<kStretch, kOrder>(a));
  return OkStatus();
}

template <Stretch kStretch>
void RegisterWordSimilarity(EvaluatorTable& table, const std::string& prefix) {
  table.Add(prefix + "word_similarity", [](EvalContext&, Args a, Datum* out) -> Status {
    *out = Datum::Float(WordSimilarityOf<kStretch, WordFirst::kYes>(a));
    return OkStatus();
  });
  table.Add(prefix + "word_similarity_op", &IsWordSimilar<kStretch, WordFirst::kYes>);
  table.Add(prefix + "word_similarity_commutator_op", &IsWordSimilar<kStretch, WordFirst::kNo>);
  table.Add(prefix + "word_similarity_dist_op", &WordDistance<kStretch, WordFirst::kYes>);
  table.Add(prefix + "word_similarity_dist_commutator_op", &WordDistance<kStretch, WordFirst::kNo>);
}

constexpr FunctionRow kTrigramFunctions[] = {
    {14440, "set_limit", "set_limit", "700", 700, 'f', 'v', true, false, 0},
    {14441, "show_limit", "show_limit", "", 700, 'f', 's', true, false, 0},
    {14442, "show_trgm", "show_trgm", "25", 1009, 'f', 'i', true, false, 0},
    {14443, "similarity", "similarity", "25 25", 700, 'f', 'i', true, false, 0},
    {14444, "similarity_op", "similarity_op", "25 25", 16, 'f', 's', true, false, 0},
    {14445, "similarity_dist", "similarity_dist", "25 25", 700, 'f', 'i', true, false, 0},
    {14446, "word_similarity", "word_similarity", "25 25", 700, 'f', 'i', true, false, 0},
    {14447, "word_similarity_op", "word_similarity_op", "25 25", 16, 'f', 's', true, false, 0},
    {14448, "word_similarity_commutator_op", "word_similarity_commutator_op", "25 25", 16, 'f', 's', true, false, 0},
    {14449, "word_similarity_dist_op", "word_similarity_dist_op", "25 25", 700, 'f', 'i', true, false, 0},
    {14450, "word_similarity_dist_commutator_op", "word_similarity_dist_commutator_op", "25 25", 700, 'f', 'i', true,
     false, 0},
    {14451, "strict_word_similarity", "strict_word_similarity", "25 25", 700, 'f', 'i', true, false, 0},
    {14452, "strict_word_similarity_op", "strict_word_similarity_op", "25 25", 16, 'f', 's', true, false, 0},
    {14453, "strict_word_similarity_commutator_op", "strict_word_similarity_commutator_op", "25 25", 16, 'f', 's', true,
     false, 0},
    {14454, "strict_word_similarity_dist_op", "strict_word_similarity_dist_op", "25 25", 700, 'f', 'i', true, false, 0},
    {14455, "strict_word_similarity_dist_commutator_op", "strict_word_similarity_dist_commutator_op", "25 25", 700, 'f',
     'i', true, false, 0},
};

constexpr OperatorRow kTrigramOperators[] = {
    {14460, "%", 25, 25, 16, 14444, 14460, 0, false, false},
    {14461, "<->", 25, 25, 700, 14445, 14461, 0, false, false},
    {14462, "<%", 25, 25, 16, 14447, 14463, 0, false, false},
    {14463, "%>", 25, 25, 16, 14448, 14462, 0, false, false},
    {14464, "<<->", 25, 25, 700, 14449, 14465, 0, false, false},
    {14465, "<->>", 25, 25, 700, 14450, 14464, 0, false, false},
    {14466, "<<%", 25, 25, 16, 14452, 14467, 0, false, false},
    {14467, "%>>", 25, 25, 16, 14453, 14466, 0, false, false},
    {14468, "<<<->", 25, 25, 700, 14454, 14469, 0, false, false},
    {14469, "<->>>", 25, 25, 700, 14455, 14468, 0, false, false},
};

void RegisterTrigrams(EvaluatorTable& table) {
  table.Add("set_limit", &SetLimit);
  table.Add("show_limit", [](EvalContext& c, Args, Datum* out) -> Status {
    *out = Datum::Float(ThresholdOf(c));
    return OkStatus();
  });
  table.Add("show_trgm", &ShowTrigrams);
  table.Add("similarity", [](EvalContext&, Args a, Datum* out) -> Status {
    *out = Datum::Float(SimilarityOf(a[0].as_bytes(), a[1].as_bytes()));
    return OkStatus();
  });
  table.Add("similarity_op", [](EvalContext& c, Args a, Datum* out) -> Status {
    *out = Datum::Bool(SimilarityOf(a[0].as_bytes(), a[1].as_bytes()) >= ThresholdOf(c));
    return OkStatus();
  });
  RegisterWordSimilarity<Stretch::kAny>(table, "");
  RegisterWordSimilarity<Stretch::kWholeWords>(table, "strict_");
  table.Add("similarity_dist", [](EvalContext&, Args a, Datum* out) -> Status {
    *out = Datum::Float(1.0f - SimilarityOf(a[0].as_bytes(), a[1].as_bytes()));
    return OkStatus();
  });
}

}  // namespace

ExtensionContents TrigramsContents() {
  return {kTrigramsExtension, kTrigramFunctions, kTrigramOperators, &RegisterTrigrams};
}

}  // namespace orrery::sql
