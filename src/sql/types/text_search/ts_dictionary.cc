#include "sql/types/text_search/ts_dictionary.h"

#include <libstemmer.h>

#include <algorithm>
#include <charconv>
#include <map>

#include "orrery/sql/types/routine_caller.h"
#include "sql/types/extensions/unaccent_rules.h"
#include "sql/types/text/unicode.h"

namespace orrery::sql {
namespace {

using StopWords = std::unordered_set<std::string_view>;

std::map<std::string_view, StopWords> ReadStopWords() {
  // By language, a word on each line; written by cmake/OrreryStopWords.cmake.
  static constexpr std::pair<std::string_view, std::string_view> kLists[] = {
#include <orrery_stop_words.inc>
  };
  std::map<std::string_view, StopWords> out;
  for (auto [language, words] : kLists) {
    for (SkipSearchBlanks(words); !words.empty(); SkipSearchBlanks(words))
      words.remove_prefix(out[language].insert(words.substr(0, words.find_first_of(" \t\r\n"))).first->size());
  }
  return out;
}

// The OIDs are stored in rows: a new language goes to the end.
std::vector<SearchLanguage> ListSearchLanguages() {
  std::vector<SearchLanguage> out = {{"simple", 3748, 3765}};
  Oid next = 13151;
  for (const char* name : {"arabic",  "armenian", "basque",     "catalan", "danish",    "dutch",      "english",
                           "finnish", "french",   "german",     "greek",   "hindi",     "hungarian",  "indonesian",
                           "irish",   "italian",  "lithuanian", "nepali",  "norwegian", "portuguese", "romanian",
                           "russian", "serbian",  "spanish",    "swedish", "tamil",     "turkish",    "yiddish"}) {
    out.push_back({name, next + 1, next});
    next += 2;
  }
  return out;
}

bool StemsAsciiAsEnglish(std::string_view language) { return language == "russian" || language == "hindi"; }

std::pair<std::string, Oid> SearchObjectOf(Oid type, const SearchLanguage& language) {
  if (type == kRegconfig) return {std::string(language.name), language.configuration};
  return {language.dictionary_name(), language.dictionary};
}

StatusOr<Oid> FindBuiltInSearchObject(Oid type, std::string_view text) {
  Oid number = 0;
  const auto read = std::from_chars(text.data(), text.data() + text.size(), number);
  if (text == "-" || (read.ec == std::errc() && read.ptr == text.data() + text.size())) return number;
  std::string name = ToLowerText(text);
  std::erase_if(name, [](char c) { return c == '"' || c == ' '; });
  if (name.starts_with("pg_catalog.")) name.erase(0, name.find('.') + 1);
  for (const SearchLanguage& language : SearchLanguages())
    if (const auto object = SearchObjectOf(type, language); object.first == name) return object.second;
  const std::string what = type == kRegconfig ? "configuration" : "dictionary";
  return Status(Code::kNotFound, "42704", "text search " + what + " \"" + std::string(text) + "\" does not exist");
}

std::string NameOfSearchObject(Oid type, Oid number) {
  for (const SearchLanguage& language : SearchLanguages())
    if (const auto object = SearchObjectOf(type, language); object.second == number) return object.first;
  return number == 0 ? "-" : std::to_string(number);
}

template <Oid kType>
constexpr TypeForms SearchObjectForms() {
  return {
      .kind = Datum::Kind::kInt,
      .parse = [](std::string_view text, const FormatContext& context) -> StatusOr<Datum> {
        ASSIGN_OR_RETURN(const Oid found, FindSearchObject(kType, text, context.session));
        return Datum::Int(found);
      },
      .append_text = [](const Datum& value,
                        std::string& out) { out += NameOfSearchObject(kType, Oid(value.as_int())); },
      .receive = [](BinaryReader& in) -> StatusOr<Datum> { return Datum::Int(in.Take<uint32_t>()); },
      .append_binary = [](const Datum& value, std::string& out) { PutBig(uint32_t(value.as_int()), out); },
      .is_valid = [](const Datum&) { return true; },
  };
}

}  // namespace

const TypeForms kRegconfigForms = SearchObjectForms<kRegconfig>();
const TypeForms kRegdictionaryForms = SearchObjectForms<kRegdictionary>();

std::span<const SearchLanguage> SearchLanguages() {
  static const std::vector<SearchLanguage> kAll = ListSearchLanguages();
  return kAll;
}

StatusOr<Oid> FindSearchObject(Oid type, std::string_view text, const SessionInfo* session) {
  StatusOr<Oid> built_in = FindBuiltInSearchObject(type, text);
  return built_in.ok() || session == nullptr ? built_in : session->RegLookup(type, text);
}

std::vector<SearchMapping> BuiltInSearchMappings(Oid configuration) {
  const auto all = SearchLanguages();
  const auto language = std::ranges::find(all, configuration, &SearchLanguage::configuration);
  if (language == all.end()) return {};
  const auto ascii =
      StemsAsciiAsEnglish(language->name) ? std::ranges::find(all, "english", &SearchLanguage::name) : language;
  std::vector<SearchMapping> out;
  for (uint32_t kind = TsToken::kAsciiWord; kind <= TsToken::kEntity; ++kind) {
    const TsToken token{TsToken::Kind(kind)};
    if (token.Is(TsToken::kAsciiWord, TsToken::kAsciiPart, TsToken::kAsciiCompound))
      out.push_back({kind, ascii->dictionary});
    else if (token.Is(TsToken::kWord, TsToken::kPart, TsToken::kCompound)) out.push_back({kind, language->dictionary});
    else if (token.is_indexed()) out.push_back({kind, all[0].dictionary});
  }
  return out;
}

TsDictionary::TsDictionary(std::string_view language) {
  if (language == "simple") return;
  stemmer_.reset(sb_stemmer_new(std::string(language).c_str(), nullptr), &sb_stemmer_delete);
  ORRERY_ASSERT(stemmer_ != nullptr, "TsDictionary: libstemmer has each language");
  static const auto kStopWords = ReadStopWords();
  if (const auto found = kStopWords.find(language); found != kStopWords.end()) stop_words_ = &found->second;
  if (StemsAsciiAsEnglish(language)) for_ascii_ = std::make_unique<TsDictionary>(TsDictionary("english"));
}

StatusOr<TsDictionary> TsDictionary::Open(Oid configuration_or_dictionary, const SessionInfo* session) {
  for (const SearchLanguage& language : SearchLanguages())
    if (language.configuration == configuration_or_dictionary || language.dictionary == configuration_or_dictionary)
      return TsDictionary(language.name);
  const std::string subject = "text search configuration " + std::to_string(configuration_or_dictionary);
  if (session == nullptr) return Status(Code::kFailedPrecondition, kNoRoutineCaller, subject + " needs a session");
  TsDictionary out("simple");
  out.mappings_ = session->SearchMappings(configuration_or_dictionary);
  if (!out.mappings_) return Status(Code::kNotFound, "42704", subject + " does not exist");
  for (const SearchMapping& mapping : *out.mappings_) {
    if (mapping.dictionary == kUnaccentDictionary || out.mapped_.contains(mapping.dictionary)) continue;
    ASSIGN_OR_RETURN(TsDictionary dictionary, Open(mapping.dictionary));
    out.mapped_[mapping.dictionary] = std::make_unique<TsDictionary>(std::move(dictionary));
  }
  return out;
}

std::string TsDictionary::Stem(std::string_view word) {
  constexpr size_t kStemmedBytesMax = 1000;
  std::string lower = ToLowerText(word);
  if (!stemmer_ || word.size() > kStemmedBytesMax) return lower;
  if (stop_words_ != nullptr && stop_words_->contains(lower)) return "";
  const sb_symbol* const stem =
      sb_stemmer_stem(stemmer_.get(), reinterpret_cast<const sb_symbol*>(lower.data()), int(lower.size()));
  ORRERY_ASSERT(stem != nullptr, "TsDictionary: memory for a word");
  const auto size = size_t(sb_stemmer_length(stemmer_.get()));
  if (size > 0) lower.assign(reinterpret_cast<const char*>(stem), size);
  return lower;
}

// unaccent only filters a token for the next dictionary, and all others recognize every token.
bool TsDictionary::Recognizes(const TsToken& token) const {
  if (!mappings_) return token.is_indexed();
  return std::ranges::any_of(*mappings_, [&](const SearchMapping& mapping) {
    return mapping.token == token.kind && mapping.dictionary != kUnaccentDictionary;
  });
}

std::string TsDictionary::LexemeOf(const TsToken& token) {
  if (mappings_) {
    auto mapping = std::ranges::find(*mappings_, token.kind, &SearchMapping::token);
    std::string text(token.text);
    for (; mapping->dictionary == kUnaccentDictionary; ++mapping) text = WithoutAccents(text);
    return text.size() > kLexemeBytesMax ? "" : mapped_.at(mapping->dictionary)->Stem(text);
  }
  if (token.Is(TsToken::kAsciiWord, TsToken::kAsciiPart, TsToken::kAsciiCompound))
    return (for_ascii_ ? *for_ascii_ : *this).Stem(token.text);
  return token.Is(TsToken::kWord, TsToken::kPart, TsToken::kCompound) ? Stem(token.text) : ToLowerText(token.text);
}

Status TsDictionary::Read(std::string_view text, int& position, std::vector<TsEntry>& out) {
  // More than any tsvector holds. Merging them bounds the memory that a long text takes.
  constexpr size_t kUnmergedMax = size_t{1} << 19;
  TsTokenizer tokenizer(text);
  while (const auto token = tokenizer.Next()) {
    if (!Recognizes(*token) || token->text.size() > kLexemeBytesMax) continue;
    ++position;
    if (std::string lexeme = LexemeOf(*token); !lexeme.empty()) out.push_back({std::move(lexeme), {{position}}});
    if (out.size() < kUnmergedMax) continue;
    ASSIGN_OR_RETURN(const Datum merged, TsVector::Pack(std::exchange(out, {})));
    out = TsVector(merged).Unpack();
  }
  return OkStatus();
}

StatusOr<Datum> ToTsVector(Oid configuration, std::span<const std::string_view> texts, const SessionInfo* session) {
  ASSIGN_OR_RETURN(TsDictionary dictionary, TsDictionary::Open(configuration, session));
  std::vector<TsEntry> entries;
  int position = 0;
  for (const std::string_view text : texts) RETURN_IF_ERROR(dictionary.Read(text, position, entries));
  return TsVector::Pack(std::move(entries), TsVector::kPlacesMax - 1);
}

}  // namespace orrery::sql
