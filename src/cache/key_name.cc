#include "orrery/cache/key_name.h"

#include <cstdint>
#include <utility>

namespace orrery::cache {
namespace {

int DigitOf(char c) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  const size_t digit = kDigits.find(c >= 'A' && c <= 'F' ? char(c - 'A' + 'a') : c);
  return digit == std::string_view::npos ? -1 : int(digit);
}

std::optional<std::string> Decoded(std::string_view text) {
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      out += text[i];
      continue;
    }
    if (i + 2 >= text.size() || DigitOf(text[i + 1]) < 0 || DigitOf(text[i + 2]) < 0) return std::nullopt;
    out += char(DigitOf(text[i + 1]) * 16 + DigitOf(text[i + 2]));
    i += 2;
  }
  return out;
}

std::string Encoded(std::string_view text, std::string_view reserved) {
  constexpr std::string_view kDigits = "0123456789ABCDEF";
  std::string out;
  for (const char c : text) {
    const bool is_control = static_cast<unsigned char>(c) < ' ' || c == '\x7f';
    if (is_control || reserved.find(c) != std::string_view::npos) {
      out.append({'%', kDigits[uint8_t(c) >> 4], kDigits[uint8_t(c) & 15]});
    } else {
      out += c;
    }
  }
  return out;
}

std::vector<std::string_view> Split(std::string_view text, char separator) {
  std::vector<std::string_view> pieces;
  for (size_t end = 0; end != std::string_view::npos;) {
    end = text.find(separator);
    pieces.push_back(text.substr(0, end));
    if (end != std::string_view::npos) text.remove_prefix(end + 1);
  }
  return pieces;
}

// Redis hashes what stands between the first braces, if it is something: clients put them where they like.
std::string WithoutTag(std::string_view key) {
  const size_t begin = key.find('{');
  const size_t end = begin == std::string_view::npos ? begin : key.find('}', begin);
  std::string out(key);
  if (end == std::string_view::npos || end == begin + 1) return out;
  return out.erase(end, 1).erase(begin, 1);
}

}  // namespace

std::optional<RowKey> ParseRowKey(std::string_view key) {
  if (!MayNameTable(key)) return std::nullopt;
  const std::string untagged = WithoutTag(key);
  const size_t colon = untagged.find(':');
  if (colon == std::string::npos) return std::nullopt;
  std::string_view head = std::string_view(untagged).substr(0, colon);
  RowKey out;
  if (const size_t at = head.find('@'); at != std::string_view::npos) {
    const auto index = Decoded(head.substr(at + 1));
    if (!index || index->empty()) return std::nullopt;
    out.index = *index;
    head = head.substr(0, at);
  }
  const std::vector<std::string_view> pieces = Split(head, '.');
  if (pieces.size() != 2 && pieces.size() != 3) return std::nullopt;
  std::string* const names[] = {&out.table, &out.schema, &out.database};
  for (size_t i = 0; i < pieces.size(); ++i) {
    const auto name = Decoded(pieces[pieces.size() - 1 - i]);
    if (!name || name->empty()) return std::nullopt;
    *names[i] = *name;
  }
  out.untagged = untagged.substr(colon + 1);
  const bool is_head_plain = key.substr(0, colon + 1) == std::string_view(untagged).substr(0, colon + 1);
  out.rest = is_head_plain ? std::string(key.substr(colon + 1)) : out.untagged;
  return out;
}

std::optional<std::vector<std::string>> PartsOf(std::string_view rest, size_t count) {
  std::vector<std::string_view> pieces = {rest};
  if (count > 1) pieces = Split(rest, ':');
  if (pieces.size() != count) return std::nullopt;
  std::vector<std::string> parts;
  for (const std::string_view piece : pieces) {
    auto part = Decoded(piece);
    if (!part) return std::nullopt;
    parts.push_back(std::move(*part));
  }
  return parts;
}

std::string TablePrefix(std::string_view database, std::string_view schema, std::string_view table) {
  constexpr std::string_view kReserved = "%:.@{}";
  std::string out = database.empty() ? "" : Encoded(database, kReserved) + ".";
  return out + Encoded(schema, kReserved) + "." + Encoded(table, kReserved) + ":";
}

std::string EncodePart(std::string_view value) { return Encoded(value, "%:{}"); }

}  // namespace orrery::cache
