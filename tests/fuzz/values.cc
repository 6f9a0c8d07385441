// Gives arbitrary bytes to the parsers of values. What they accept must survive its binary form.
#include <sstream>

#include "cli/schema_check/dump_reader.h"
#include "orrery/sql/types/stored_types.h"
#include "orrery/sql/types/text_io.h"
#include "sql/types/extensions/ltree.h"
#include "sql/types/text_search/ts_dictionary.h"

namespace orrery::sql {
namespace {

void FuzzForms(const TypeForms& forms, std::string_view input) {
  std::string text, binary;
  if (forms.is_valid(Datum::Borrowed(input))) forms.append_text(Datum::Borrowed(input), text);
  BinaryReader in(input);
  const auto value = IsValidText(input) ? forms.parse(input, {}) : forms.receive(in);
  if (!value.ok() || !in.fault().ok()) return;
  ORRERY_ASSERT(forms.is_valid(*value), "what is accepted can be stored");
  forms.append_text(*value, text);
  forms.append_binary(*value, binary);
  BinaryReader again(binary);
  ORRERY_ASSERT(forms.receive(again).ok(), "what is sent can be received");
}

void FuzzSearch(std::string_view text) {
  const Oid english = *FindSearchObject(kRegconfig, "english");
  auto dictionary = TsDictionary::Open(english);
  const auto document = ToTsVector(english, {&text, 1});
  const auto operand = [&](std::string_view word, uint16_t flags) -> StatusOr<std::string> {
    const std::string stem = dictionary->Stem(word);
    return stem.empty() ? stem : TsQuery::OfLexeme(stem, flags);
  };
  for (const auto& query : {ParseTsQuery(text, operand), ParseWebSearch(text, operand)}) {
    if (!query.ok() || !document.ok()) continue;
    MatchesQuery(TsQuery(*query), TsVector(*document));
    for (const std::string_view options : {text, {"MinWords=2,MaxWords=4"}, {"MinWords=1,MaxWords=3,MaxFragments=2"}})
      (void)MakeHeadline(*dictionary, text, TsQuery(*query), options);
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const char* data, size_t size) {
  const std::string_view input(data, size);
  for (const TypeForms* forms : {&kTsVectorForms, &kTsQueryForms, &kXmlForms, &kVectorForms, &kLtreeForms,
                                 &kLqueryForms, &kLtxtqueryForms, &kIntegerQueryForms})
    FuzzForms(*forms, input);
  for (const Oid type : {kPointType, kSegmentType, kPathType, kBoxType, kPolygonType, kLineType, kCircleType})
    FuzzForms(*FindShapeForms(type), input);
  if (IsValidText(input)) {
    FuzzSearch(input);
    (void)MatchesLquery("Sky.a_b.é.a", input);
    (void)MatchesLtxtquery("Sky.a_b.é.a", input);
  }
  std::istringstream dump{std::string(input)};
  for (cli::DumpReader reader(dump); reader.Next();) continue;
  return 0;
}

}  // namespace orrery::sql
