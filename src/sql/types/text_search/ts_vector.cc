#include <algorithm>
#include <cctype>
#include <cstring>

#include "orrery/sql/types/text_io.h"
#include "sql/types/text_search/ts_values.h"

namespace orrery::sql {
namespace {

constexpr size_t kTsVectorBytesMax = (size_t{1} << 20) - 1;

bool TakePlaces(std::string_view& in, std::vector<TsPlace>& out) {
  do {
    in.remove_prefix(1);
    TsPlace& place = out.emplace_back();
    for (; !in.empty() && std::isdigit(uint8_t(in[0])); in.remove_prefix(1))
      place.position = std::min(place.position * 10 + (in[0] - '0'), TsPlace::kPositionMax);
    if (place.position == 0) return false;
    const int weight = in.empty() ? -1 : WeightOfLetter(in[0] == '*' ? 'A' : in[0]);
    if (weight < 0) continue;
    place.weight = weight;
    in.remove_prefix(1);
  } while (in.starts_with(','));
  return in.empty() || std::isspace(uint8_t(in[0]));
}

StatusOr<Datum> ParseTsVector(std::string_view text, const FormatContext&) {
  std::vector<TsEntry> entries;
  std::string_view in = text;
  for (SkipSearchBlanks(in); !in.empty(); SkipSearchBlanks(in)) {
    TsEntry& entry = entries.emplace_back();
    if (!TakeLexeme(in, ":", entry.lexeme) || (in.starts_with(':') && !TakePlaces(in, entry.places)))
      return Status(Code::kInvalidArgument, "42601", "syntax error in tsvector: \"" + std::string(text) + "\"");
  }
  return TsVector::Pack(std::move(entries));
}

void AppendTsVector(const Datum& value, std::string& out) {
  const TsVector vector(value);
  for (size_t i = 0; i < vector.size(); ++i) {
    if (i > 0) out += ' ';
    AppendLexeme(vector.lexeme(i), out);
    char separator = ':';
    for (const TsPlace place : vector.places(i)) {
      out += std::exchange(separator, ',') + std::to_string(place.position);
      if (place.weight > 0) out += kWeightLetters[size_t(place.weight)];
    }
  }
}

StatusOr<Datum> ReceiveTsVector(BinaryReader& in) {
  std::vector<TsEntry> entries;
  for (auto count = in.Take<uint32_t>(); count > 0; --count) {
    TsEntry& entry = entries.emplace_back();
    ASSIGN_OR_RETURN(entry.lexeme, ReceiveLexeme(in));
    for (auto places = in.Take<uint16_t>(); places > 0; --places) {
      entry.places.push_back(TsPlace::Unpack(in.Take<uint16_t>()));
      if (entry.places.back().position == 0) return BadBinary();
    }
  }
  return TsVector::Pack(std::move(entries));
}

void SendTsVector(const Datum& value, std::string& out) {
  const std::vector<TsEntry> entries = TsVector(value).Unpack();
  PutBig(uint32_t(entries.size()), out);
  for (const TsEntry& entry : entries) {
    out += entry.lexeme + '\0';
    PutBig(uint16_t(entry.places.size()), out);
    for (const TsPlace place : entry.places) PutBig(place.Pack(), out);
  }
}

// Of places at one position, the heaviest stays.
void AppendPlaces(std::vector<TsPlace>& places, size_t places_max, std::string& out) {
  for (TsPlace& place : places) place.position = std::min(place.position, TsPlace::kPositionMax);
  std::ranges::sort(places, {}, [](TsPlace place) { return std::pair(place.position, -place.weight); });
  int last = 0;
  for (const TsPlace place : places) {
    if (std::exchange(last, place.position) == place.position) continue;
    PutBig(place.Pack(), out);
    if (--places_max == 0) break;
  }
}

}  // namespace

const TypeForms kTsVectorForms = {
    .parse = &ParseTsVector,
    .append_text = &AppendTsVector,
    .receive = &ReceiveTsVector,
    .append_binary = &SendTsVector,
    .is_valid = [](const Datum& value) { return value.as_bytes().size() >= sizeof(uint32_t); },
};

int WeightOfLetter(char letter) { return int(kWeightLetters.find(char(std::toupper(uint8_t(letter))))); }

void SkipSearchBlanks(std::string_view& in) {
  while (!in.empty() && std::isspace(uint8_t(in[0]))) in.remove_prefix(1);
}

bool TakeLexeme(std::string_view& in, std::string_view ends, std::string& out) {
  const bool quoted = in.starts_with('\'');
  for (in.remove_prefix(quoted ? 1 : 0); !in.empty(); in.remove_prefix(1)) {
    if (in[0] == '\\' || (quoted && in.starts_with("''"))) {
      in.remove_prefix(1);
      if (in.empty()) return false;
    } else if (quoted && in[0] == '\'') {
      in.remove_prefix(1);
      return !out.empty();
    } else if (!quoted && !out.empty() && (std::isspace(uint8_t(in[0])) || ends.find(in[0]) != std::string::npos)) {
      break;
    }
    out += in[0];
  }
  return !quoted && !out.empty();
}

void AppendLexeme(std::string_view lexeme, std::string& out) {
  out += '\'';
  for (const char c : lexeme) out.append(c == '\'' || c == '\\' ? 2 : 1, c);
  out += '\'';
}

StatusOr<std::string> ReceiveLexeme(BinaryReader& in) {
  std::string lexeme;
  while (const auto byte = in.Take<uint8_t>()) lexeme += char(byte);
  RETURN_IF_ERROR(in.fault());
  if (lexeme.empty() || lexeme.size() > kLexemeBytesMax) return BadBinary();
  RETURN_IF_ERROR(CheckText(lexeme));
  return lexeme;
}

TsVector::TsVector(const Datum& value) : bytes_(value.as_bytes()) {
  const size_t words = bytes_.size() / sizeof(uint32_t);
  if (words > 0) count_ = std::min(Word(0), words - 1);
}

size_t TsVector::Word(size_t i) const {
  uint32_t word = 0;
  std::memcpy(&word, bytes_.data() + i * sizeof word, sizeof word);
  return __builtin_bswap32(word);
}

std::string_view TsVector::Entry(size_t i) const {
  const std::string_view upto = bytes_.substr((count_ + 1) * sizeof(uint32_t), Word(i + 1));
  return i == 0 ? upto : upto.substr(std::min(Word(i), upto.size()));
}

std::string_view TsVector::lexeme(size_t i) const {
  const std::string_view entry = Entry(i);
  return entry.substr(0, entry.find('\0'));
}

std::vector<TsPlace> TsVector::places(size_t i) const {
  const std::string_view entry = Entry(i);
  BinaryReader in(entry.substr(entry.find('\0') + 1));
  std::vector<TsPlace> out(in.size() / sizeof(uint16_t));
  for (TsPlace& place : out) place = TsPlace::Unpack(in.Take<uint16_t>());
  return out;
}

std::pair<size_t, size_t> TsVector::Find(const TsQuery& wanted) const {
  const std::string_view word = wanted.lexeme();
  // An entry's lexeme ends with a zero byte, so entries sort like lexemes. Words are too short for memcmp to pay.
  const auto is_before = [&](std::string_view entry) {
    const auto [own, other] = std::ranges::mismatch(entry, word);
    return other != word.end() && (own == entry.end() || uint8_t(*own) < uint8_t(*other));
  };
  size_t first = 0;
  size_t end = count_;
  while (first < end) {
    const size_t middle = (first + end) / 2;
    if (is_before(Entry(middle))) first = middle + 1;
    else end = middle;
  }
  while (end < count_ && (end == first || wanted.is_prefix()) && wanted.Admits(lexeme(end))) ++end;
  return {first, end};
}

std::vector<TsEntry> TsVector::Unpack() const {
  std::vector<TsEntry> out;
  for (size_t i = 0; i < count_; ++i) out.push_back({std::string(lexeme(i)), places(i)});
  return out;
}

StatusOr<Datum> TsVector::Pack(std::vector<TsEntry> entries, size_t places_max) {
  std::ranges::sort(entries, {}, &TsEntry::lexeme);
  std::string ends;
  std::string body;
  for (size_t i = 0; i < entries.size();) {
    TsEntry& entry = entries[i];
    if (entry.lexeme.size() > kLexemeBytesMax) return Status(Code::kOutOfRange, "54000", "word is too long");
    for (++i; i < entries.size() && entries[i].lexeme == entry.lexeme; ++i)
      entry.places.insert(entry.places.end(), entries[i].places.begin(), entries[i].places.end());
    body.append(entry.lexeme) += '\0';
    AppendPlaces(entry.places, places_max, body);
    if (body.size() > kTsVectorBytesMax) return Status(Code::kOutOfRange, "54000", "string is too long for tsvector");
    PutBig(uint32_t(body.size()), ends);
  }
  std::string count;
  PutBig(uint32_t(ends.size() / sizeof(uint32_t)), count);
  return Datum::Bytes(count + ends + body);
}

}  // namespace orrery::sql
