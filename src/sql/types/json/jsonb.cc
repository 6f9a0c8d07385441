#include "orrery/sql/types/jsonb.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstring>

#include "orrery/sql/types/numeric.h"
#include "sql/types/numeric/numeric_packed.h"

namespace orrery::sql {
namespace {

// What stands behind the table of a container's parts: their number and the container's depth.
constexpr size_t kTailBytes = 6;
constexpr size_t kJsonbWord = 4;
constexpr int kKindShift = 29;
constexpr uint32_t kEndMask = (uint32_t{1} << kKindShift) - 1;
constexpr size_t kJsonbBytesMax = 268435455;  // PostgreSQL's limit

size_t PartBytes(JsonKind kind) { return kind == JsonKind::kObject ? 3 * kJsonbWord : kJsonbWord; }

void PutWord32(uint32_t value, std::string& out) { out.append(reinterpret_cast<const char*>(&value), sizeof value); }

// By length, then by bytes: PostgreSQL's order of keys.
std::strong_ordering CompareKeys(std::string_view a, std::string_view b) {
  if (a.size() != b.size()) return a.size() <=> b.size();
  return std::memcmp(a.data(), b.data(), a.size()) <=> 0;
}

}  // namespace

Jsonb::Jsonb(JsonKind kind, std::string_view bytes) : kind_(kind), bytes_(bytes) {
  if (is_scalar()) return;
  if (bytes.size() >= kTailBytes) {
    std::memcpy(&count_, bytes.data() + bytes.size() - kTailBytes, sizeof count_);
    const uint64_t table = uint64_t{count_} * PartBytes(kind);
    if (table <= bytes.size() - kTailBytes) {
      table_ = uint32_t(bytes.size() - kTailBytes - table);
      return;
    }
  }
  *this = Jsonb();
}

Jsonb Jsonb::OfBytes(std::string_view bytes) {
  if (bytes.empty() || uint8_t(bytes.back()) > uint8_t(JsonKind::kObject)) return {};
  const Jsonb out(JsonKind(bytes.back()), bytes.substr(0, bytes.size() - 1));
  return out.depth() <= kJsonDepthMax ? out : Jsonb();
}

Datum Jsonb::ToDatum() const {
  std::string out(bytes_);
  out += char(kind_);
  return Datum::Bytes(out);
}

std::string_view Jsonb::number() const {
  static constexpr std::string_view kZero("\0\0", 2);
  return Numeric::IsValidPacked(bytes_) ? bytes_ : kZero;
}

size_t Jsonb::depth() const {
  if (is_scalar()) return 0;
  uint16_t depth = 0;
  std::memcpy(&depth, bytes_.data() + bytes_.size() - sizeof depth, sizeof depth);
  return depth;
}

uint32_t Jsonb::Word(size_t at) const {
  uint32_t word = 0;
  std::memcpy(&word, bytes_.data() + table_ + at * kJsonbWord, sizeof word);
  return word;
}

Jsonb Jsonb::Part(size_t begin, uint32_t end_and_kind) const {
  const size_t end = end_and_kind & kEndMask;
  const uint32_t kind = end_and_kind >> kKindShift;
  if (begin > end || end > table_ || kind > uint32_t(JsonKind::kObject)) return {};
  const Jsonb part(JsonKind(kind), bytes_.substr(begin, end - begin));
  return part.depth() < depth() ? part : Jsonb();
}

Jsonb Jsonb::element(size_t i) const { return Part(i == 0 ? 0 : Word(i - 1) & kEndMask, Word(i)); }

std::string_view Jsonb::key(size_t i) const {
  const uint32_t begin = Word(3 * i);
  const uint32_t end = Word(3 * i + 1);
  return begin <= end && end <= table_ ? bytes_.substr(begin, end - begin) : std::string_view();
}

Jsonb Jsonb::value(size_t i) const { return Part(Word(3 * i + 1), Word(3 * i + 2)); }

std::optional<Jsonb> Jsonb::Find(std::string_view wanted) const {
  if (!is_object()) return std::nullopt;
  size_t low = 0;
  size_t high = count_;
  while (low < high) {
    const size_t middle = (low + high) / 2;
    const auto order = CompareKeys(key(middle), wanted);
    if (order == 0) return value(middle);
    (order < 0 ? low : high) = order < 0 ? middle + 1 : middle;
  }
  return std::nullopt;
}

void JsonbWriter::Int(int64_t value) { Number(Numeric::FromInt(value).Pack()); }

void JsonbWriter::Scalar(JsonKind kind, std::string_view bytes) {
  const size_t begin = out_.size();
  if (fault_.ok()) out_ += bytes;
  Add(kind, begin, 0);
}

void JsonbWriter::Value(const Jsonb& value) {
  const size_t begin = out_.size();
  if (open_.size() + value.depth() > kJsonDepthMax) fault_ = JsonTooDeep();
  if (fault_.ok()) out_ += value.bytes();
  Add(value.kind(), begin, value.depth());
}

void JsonbWriter::Begin(JsonKind kind) {
  if (open_.size() >= kJsonDepthMax) fault_ = JsonTooDeep();
  open_.push_back({.kind = kind, .begin = out_.size(), .first_part = parts_.size()});
}

void JsonbWriter::Key(std::string_view key) {
  open_.back().key = uint32_t(out_.size() - open_.back().begin);
  if (fault_.ok()) out_ += key;
}

void JsonbWriter::Add(JsonKind kind, size_t begin, size_t depth) {
  if (out_.size() > kJsonbBytesMax && fault_.ok()) {
    const bool in_object = !open_.empty() && open_.back().kind == JsonKind::kObject;
    fault_ = Status(Code::kResourceExhausted, "54000",
                    "total size of jsonb " + std::string(in_object ? "object" : "array") +
                        " elements exceeds the maximum of " + std::to_string(kJsonbBytesMax) + " bytes");
  }
  if (open_.empty()) {
    root_ = kind;
    return;
  }
  Open& open = open_.back();
  open.depth = std::max(open.depth, depth + 1);
  if (!fault_.ok()) return;
  parts_.push_back({.key = open.key,
                    .begin = uint32_t(begin - open.begin),
                    .end_and_kind = uint32_t(kind) << kKindShift | uint32_t(out_.size() - open.begin)});
}

// The parts of the innermost object by key, of equal ones the last alone.
void JsonbWriter::SortParts(size_t first) {
  const char* const base = out_.data() + open_.back().begin;
  const auto order = [&](const Part& a, const Part& b) {
    return CompareKeys({base + a.key, a.begin - a.key}, {base + b.key, b.begin - b.key});
  };
  const std::span<Part> parts = std::span(parts_).subspan(first);
  const auto out_of_order = [&](const Part& a, const Part& b) { return order(a, b) >= 0; };
  if (std::ranges::adjacent_find(parts, out_of_order) == parts.end()) return;
  std::ranges::stable_sort(parts, [&](const Part& a, const Part& b) { return order(a, b) < 0; });
  size_t kept = 0;
  for (size_t i = 0; i < parts.size(); ++i) {
    if (kept > 0 && order(parts[kept - 1], parts[i]) == 0) --kept;
    parts[kept++] = parts[i];
  }
  parts_.resize(first + kept);
}

void JsonbWriter::End() {
  const size_t first = open_.back().first_part;
  if (fault_.ok() && open_.back().kind == JsonKind::kObject) SortParts(first);
  const Open open = open_.back();
  open_.pop_back();
  if (fault_.ok()) {
    for (const Part& part : std::span(parts_).subspan(first)) {
      if (open.kind == JsonKind::kObject) {
        PutWord32(part.key, out_);
        PutWord32(part.begin, out_);
      }
      PutWord32(part.end_and_kind, out_);
    }
    PutWord32(uint32_t(parts_.size() - first), out_);
    out_ += char(open.depth & 0xFF);
    out_ += char(open.depth >> 8);
  }
  parts_.resize(first);
  Add(open.kind, open.begin, open.depth);
}

StatusOr<Datum> JsonbWriter::Finish() {
  if (!fault_.ok()) return fault_;
  out_ += char(root_);
  return Datum::Bytes(out_);
}

namespace {

Status WriteNumber(std::string_view text, JsonbWriter& out) {
  constexpr size_t kIntDigitsMax = 18;
  if (text.size() <= kIntDigitsMax && text.find_first_not_of("0123456789") == std::string_view::npos) {
    int64_t value = 0;
    for (const char c : text) value = value * 10 + (c - '0');
    out.Int(value);
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const Numeric value, Numeric::Parse(text));
  out.Number(value.Pack());
  return OkStatus();
}

}  // namespace

Status WriteJson(const JsonText& text, JsonbWriter& out) {
  using Kind = JsonNode::Kind;
  std::vector<uint32_t> ends;  // of the containers around the present node
  const std::vector<JsonNode>& nodes = text.nodes();
  for (uint32_t i = 0; i < nodes.size(); ++i) {
    for (; !ends.empty() && ends.back() == i; ends.pop_back()) out.End();
    const JsonNode& node = nodes[i];
    switch (node.kind) {
      case Kind::kNull: out.Null(); break;
      case Kind::kFalse:
      case Kind::kTrue: out.Bool(node.kind == Kind::kTrue); break;
      case Kind::kNumber: RETURN_IF_ERROR(WriteNumber(text.Written(node), out)); break;
      case Kind::kString: out.String(text.String(node)); break;
      case Kind::kKey: out.Key(text.String(node)); break;
      case Kind::kArray: out.BeginArray(); break;
      case Kind::kObject: out.BeginObject(); break;
    }
    if (node.kind == Kind::kArray || node.kind == Kind::kObject) ends.push_back(node.next);
  }
  for (; !ends.empty(); ends.pop_back()) out.End();
  return OkStatus();
}

StatusOr<Datum> ParseJsonb(std::string_view text) {
  ASSIGN_OR_RETURN(const JsonText parsed, JsonText::Parse(text, JsonText::Strings::kUnescaped));
  JsonbWriter out;
  RETURN_IF_ERROR(WriteJson(parsed, out));
  return out.Finish();
}

namespace {

class JsonbPrinter {
 public:
  JsonbPrinter(std::string& out, JsonLayout layout) : out_(out), pretty_(layout == JsonLayout::kPretty) {}

  void Print(const Jsonb& value) {
    switch (value.kind()) {
      case JsonKind::kNull: out_ += "null"; return;
      case JsonKind::kFalse: out_ += "false"; return;
      case JsonKind::kTrue: out_ += "true"; return;
      case JsonKind::kString: return AppendJsonString(value.string(), out_);
      case JsonKind::kNumber: return Number(value.number());
      case JsonKind::kArray:
      case JsonKind::kObject: return Container(value);
    }
  }

 private:
  void Number(std::string_view packed) {
    int64_t whole = 0;
    if ((PackedHead(packed) & kPackedScaleMask) != 0 || !PackedToInt64(packed, whole)) {
      out_ += Numeric::Unpack(packed).ToString();
      return;
    }
    constexpr size_t kDigitsMax = 20;
    std::array<char, kDigitsMax> digits;
    const auto written = std::to_chars(digits.data(), digits.data() + digits.size(), whole);
    out_.append(digits.data(), written.ptr);
  }
  void Container(const Jsonb& value) {
    constexpr size_t kIndent = 4;
    const bool is_object = value.is_object();
    out_ += is_object ? '{' : '[';
    indent_ += kIndent;
    for (size_t i = 0; i < value.size(); ++i) {
      if (i > 0) out_ += pretty_ ? "," : ", ";
      Break();
      if (is_object) {
        AppendJsonString(value.key(i), out_);
        out_ += ": ";
      }
      Print(is_object ? value.value(i) : value.element(i));
    }
    indent_ -= kIndent;
    Break();
    out_ += is_object ? '}' : ']';
  }
  void Break() {
    if (!pretty_) return;
    out_ += '\n';
    out_.append(indent_, ' ');
  }

  std::string& out_;
  const bool pretty_;
  size_t indent_ = 0;
};

}  // namespace

void AppendJsonb(const Jsonb& value, std::string& out, JsonLayout layout) { JsonbPrinter(out, layout).Print(value); }

std::string JsonbToText(const Jsonb& value) {
  std::string out;
  AppendJsonb(value, out);
  return out;
}

}  // namespace orrery::sql
