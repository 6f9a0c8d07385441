// The functions of text search that read text by a configuration.
#include <algorithm>
#include <set>

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/jsonb.h"
#include "sql/types/errors.h"
#include "sql/types/evaluators.h"
#include "sql/types/extensions/unaccent_rules.h"
#include "sql/types/text/unicode.h"
#include "sql/types/text_search/ts_dictionary.h"

namespace orrery::sql {
namespace {

StatusOr<Oid> CurrentSearchConfiguration(const EvalContext& context) {
  const SessionInfo* const session = context.format.session;
  const auto name = session != nullptr ? session->Setting("default_text_search_config") : std::nullopt;
  return FindSearchObject(kRegconfig, name.value_or("english"), session);
}

// The configuration is the first argument, which is the only one that is a number, or else the session's.
template <StatusOr<Datum> (*kFunction)(TsDictionary&, Args)>
Status WithDictionary(EvalContext& context, Args a, Datum* out) {
  const bool is_given = a[0].kind() == Datum::Kind::kInt;
  ASSIGN_OR_RETURN(const Oid chosen, is_given ? Oid(a[0].as_int()) : CurrentSearchConfiguration(context));
  ASSIGN_OR_RETURN(TsDictionary dictionary, TsDictionary::Open(chosen, context.format.session));
  dictionary.SetDialect(context.format.dialect);
  ASSIGN_OR_RETURN(*out, kFunction(dictionary, a.subspan(is_given ? 1 : 0)));
  return OkStatus();
}

StatusOr<Datum> AsSearchDatum(const StatusOr<std::string>& bytes) {
  if (!bytes.ok()) return bytes.status();
  return Datum::Bytes(*bytes);
}

// No phrase reaches from one text into the next.
StatusOr<Datum> VectorOfTexts(TsDictionary& dictionary, std::span<const std::string_view> texts) {
  std::vector<TsEntry> entries;
  int position = 0;
  for (const std::string_view text : texts) {
    const size_t before = entries.size();
    RETURN_IF_ERROR(dictionary.Read(text, position, entries));
    if (entries.size() > before) ++position;
  }
  return TsVector::Pack(std::move(entries), TsVector::kPlacesMax - 1);
}

StatusOr<Datum> VectorOfText(TsDictionary& dictionary, Args a) {
  const std::string_view text = a[0].as_bytes();
  return VectorOfTexts(dictionary, {&text, 1});
}

StatusOr<std::set<JsonNode::Kind>> SearchedJsonKinds(const Jsonb& flags) {
  using Kind = JsonNode::Kind;
  std::set<Kind> out;
  for (size_t i = 0; i < (flags.is_array() ? flags.size() : 1); ++i) {
    const Jsonb flag = flags.is_array() ? flags.element(i) : flags;
    if (flag.kind() != JsonKind::kString) return InvalidParameter("flag array element is not a string");
    const std::string name = ToLowerText(flag.string());
    if (name == "all") out.insert({Kind::kKey, Kind::kString, Kind::kNumber, Kind::kTrue, Kind::kFalse});
    else if (name == "key") out.insert(Kind::kKey);
    else if (name == "string") out.insert(Kind::kString);
    else if (name == "numeric") out.insert(Kind::kNumber);
    else if (name == "boolean") out.insert({Kind::kTrue, Kind::kFalse});
    else return InvalidParameter("wrong flag in flag array: \"" + name + "\"");
  }
  return out;
}

template <bool kIsBinary>
StatusOr<Datum> VectorOfJson(TsDictionary& dictionary, Args a) {
  std::set<JsonNode::Kind> kinds = {JsonNode::Kind::kString};
  if (a.size() > 1) {
    ASSIGN_OR_RETURN(kinds, SearchedJsonKinds(Jsonb::Of(a[1])));
  }
  const std::string text = kIsBinary ? JsonbToText(Jsonb::Of(a[0])) : std::string(a[0].as_bytes());
  ASSIGN_OR_RETURN(const JsonText json, JsonText::Parse(text, JsonText::Strings::kUnescaped));
  std::vector<std::string_view> texts;
  for (const JsonNode& node : json.nodes())
    if (kinds.contains(node.kind))
      texts.push_back(node.kind >= JsonNode::Kind::kString ? json.String(node) : json.Written(node));
  return VectorOfTexts(dictionary, texts);
}

StatusOr<std::string> JoinWords(TsDictionary& dictionary, TsQuery::Kind kind, std::string_view text, uint16_t flags) {
  std::vector<TsEntry> words;
  int position = 0;
  RETURN_IF_ERROR(dictionary.Read(text, position, words));
  std::string query;
  for (const TsEntry& word : words) {
    const int distance = word.places[0].position - std::exchange(position, word.places[0].position);
    RETURN_IF_ERROR(TsQuery::Apply(kind, std::max(distance, 0), query, TsQuery::OfLexeme(word.lexeme, flags)));
  }
  return query;
}

template <TsQuery::Kind kKind>
StatusOr<Datum> QueryOfWords(TsDictionary& dictionary, Args a) {
  return AsSearchDatum(JoinWords(dictionary, kKind, a[0].as_bytes(), 0));
}

template <auto kParse>
StatusOr<Datum> QueryOfSyntax(TsDictionary& dictionary, Args a) {
  return AsSearchDatum(kParse(a[0].as_bytes(), [&](std::string_view text, uint16_t flags) {
    return JoinWords(dictionary, TsQuery::Kind::kPhrase, text, flags);
  }));
}

StatusOr<Datum> TextMatchesQuery(TsDictionary& dictionary, Args a) {
  ASSIGN_OR_RETURN(const Datum document, VectorOfText(dictionary, a));
  return Datum::Bool(MatchesQuery(TsQuery(a[1].as_bytes()), TsVector(document)));
}

StatusOr<Datum> TextMatchesWords(TsDictionary& dictionary, Args a) {
  Datum with_query[] = {a[0], Datum()};
  ASSIGN_OR_RETURN(with_query[1], QueryOfWords<TsQuery::Kind::kAnd>(dictionary, a.subspan(1)));
  return TextMatchesQuery(dictionary, with_query);
}

StatusOr<std::string> HeadlineBy(TsDictionary& dictionary, std::string_view text, Args a) {
  return MakeHeadline(dictionary, text, TsQuery(a[1].as_bytes()), a.size() > 2 ? a[2].as_bytes() : "");
}

StatusOr<Datum> HeadlineOfText(TsDictionary& dictionary, Args a) {
  return AsSearchDatum(HeadlineBy(dictionary, a[0].as_bytes(), a));
}

template <bool kIsBinary>
StatusOr<Datum> HeadlineOfJson(TsDictionary& dictionary, Args a) {
  const std::string text = kIsBinary ? JsonbToText(Jsonb::Of(a[0])) : std::string(a[0].as_bytes());
  ASSIGN_OR_RETURN(const JsonText json, JsonText::Parse(text, JsonText::Strings::kUnescaped));
  std::string out;
  size_t at = 0;
  const auto copy_without_blanks = [&](size_t end) {
    for (; at < end; ++at)
      if (text[at] > ' ') out += text[at];
  };
  for (const JsonNode& node : json.nodes()) {
    if (node.kind != JsonNode::Kind::kString && node.kind != JsonNode::Kind::kKey) continue;
    copy_without_blanks(node.begin);
    std::string string(json.String(node));
    if (node.kind == JsonNode::Kind::kString) {
      ASSIGN_OR_RETURN(string, HeadlineBy(dictionary, json.String(node), a));
    }
    AppendJsonString(string, out);
    at = node.end;
  }
  copy_without_blanks(text.size());
  return kIsBinary ? ParseJsonb(out) : Datum::Bytes(out);
}

StatusOr<Datum> Lexize(TsDictionary& dictionary, Args a) {
  const std::string stem = dictionary.Stem(a[0].as_bytes());
  return Array::OfList(oid::kText, std::vector<Datum>(stem.empty() ? 0 : 1, Datum::Bytes(stem))).Pack();
}

// unaccent does not recognize a word that it leaves unchanged.
Status LexizeOrFilter(EvalContext& context, Args a, Datum* out) {
  if (a[0].as_int() != kUnaccentDictionary) return WithDictionary<Lexize>(context, a, out);
  const std::string plain = WithoutAccents(a[1].as_bytes());
  *out = plain == a[1].as_bytes() ? Datum() : Array::OfList(oid::kText, {Datum::Bytes(plain)}).Pack();
  return OkStatus();
}

Status CheckSearchParser(const Datum& parser) {
  const bool is_oid = parser.kind() == Datum::Kind::kInt;
  const std::string name = is_oid ? std::to_string(parser.as_int()) : std::string(parser.as_bytes());
  if (is_oid ? parser.as_int() == kDefaultSearchParser : name == "default" || name == "pg_catalog.default")
    return OkStatus();
  return {Code::kNotFound, "42704", "text search parser \"" + name + "\" does not exist"};
}

// Names and descriptions, in the order of TsToken::Kind.
constexpr std::pair<std::string_view, std::string_view> kSearchTokenTypes[] = {{"asciiword", "ASCII word"},
                                                                               {"word", "word"},
                                                                               {"numword", "word with digits"},
                                                                               {"email", "mail address"},
                                                                               {"url", "URL"},
                                                                               {"host", "host name"},
                                                                               {"sfloat", "number with an exponent"},
                                                                               {"version", "version"},
                                                                               {"hword_numpart", "part with digits"},
                                                                               {"hword_part", "part of a compound"},
                                                                               {"hword_asciipart", "ASCII part"},
                                                                               {"blank", "separator"},
                                                                               {"tag", "markup tag"},
                                                                               {"protocol", "URL scheme"},
                                                                               {"numhword", "compound with digits"},
                                                                               {"asciihword", "ASCII compound"},
                                                                               {"hword", "compound"},
                                                                               {"url_path", "path of a URL"},
                                                                               {"file", "file name"},
                                                                               {"float", "number with a fraction"},
                                                                               {"int", "integer with a sign"},
                                                                               {"uint", "integer"},
                                                                               {"entity", "markup entity"}};

Status ListSearchTokenTypes(EvalContext&, Args a, const EmitRow& emit) {
  RETURN_IF_ERROR(CheckSearchParser(a[0]));
  int64_t number = 0;
  for (const auto& [name, description] : kSearchTokenTypes) {
    const Datum row[] = {Datum::Int(++number), Datum::Bytes(name), Datum::Bytes(description)};
    RETURN_IF_ERROR(emit(row));
  }
  return OkStatus();
}

Status ListSearchTokens(EvalContext&, Args a, const EmitRow& emit) {
  RETURN_IF_ERROR(CheckSearchParser(a[0]));
  TsTokenizer tokenizer(a[1].as_bytes());
  while (const auto token = tokenizer.Next()) {
    const Datum row[] = {Datum::Int(token->kind), Datum::Bytes(token->text)};
    RETURN_IF_ERROR(emit(row));
  }
  return OkStatus();
}

}  // namespace

StatusOr<uint32_t> FindSearchTokenType(std::string_view name) {
  for (uint32_t i = 0; i < std::size(kSearchTokenTypes); ++i)
    if (kSearchTokenTypes[i].first == name) return i + 1;
  return InvalidParameter("token type \"" + std::string(name) + "\" does not exist");
}

void RegisterSearchTextFunctions(EvaluatorTable& table) {
  for (const std::string form : {"", "_byid"}) {
    table.Add("to_tsvector" + form, &WithDictionary<VectorOfText>);
    table.Add("to_tsquery" + form, &WithDictionary<QueryOfSyntax<ParseTsQuery>>);
    table.Add("websearch_to_tsquery" + form, &WithDictionary<QueryOfSyntax<ParseWebSearch>>);
    table.Add("plainto_tsquery" + form, &WithDictionary<QueryOfWords<TsQuery::Kind::kAnd>>);
    table.Add("phraseto_tsquery" + form, &WithDictionary<QueryOfWords<TsQuery::Kind::kPhrase>>);
    for (const std::string& end : {"_to_tsvector" + form, "_string_to_tsvector" + form}) {
      table.Add("json" + end, &WithDictionary<VectorOfJson<false>>);
      table.Add("jsonb" + end, &WithDictionary<VectorOfJson<true>>);
    }
    for (const std::string& end : {form, form + "_opt"}) {
      table.Add("ts_headline" + end, &WithDictionary<HeadlineOfText>);
      table.Add("ts_headline_json" + end, &WithDictionary<HeadlineOfJson<false>>);
      table.Add("ts_headline_jsonb" + end, &WithDictionary<HeadlineOfJson<true>>);
    }
  }
  table.Add("ts_match_tq", &WithDictionary<TextMatchesQuery>);
  table.Add("ts_match_tt", &WithDictionary<TextMatchesWords>);
  table.Add("ts_lexize", &LexizeOrFilter);
  table.Add("get_current_ts_config", [](EvalContext& context, Args, Datum* out) -> Status {
    ASSIGN_OR_RETURN(const Oid configuration, CurrentSearchConfiguration(context));
    return SetInt(int64_t{configuration}, out);
  });
  table.AddRows("ts_parse", &ListSearchTokens);
  table.AddRows("ts_token_type", &ListSearchTokenTypes);
}

}  // namespace orrery::sql
