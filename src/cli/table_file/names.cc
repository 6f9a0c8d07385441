#include "cli/table_file/names.h"

#include <array>
#include <climits>
#include <clocale>
#include <cstdint>
#include <cwchar>
#include <cwctype>

namespace orrery::cli {
namespace {

constexpr size_t kIdentifierBytesMax = 63;

// Applies `convert` to each character, whatever the user's locale is. Invalid bytes are copied.
std::string WithCase(std::string_view text, wint_t (*convert)(wint_t)) {
  static const locale_t kUnicode = newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
  const locale_t before = uselocale(kUnicode);
  std::string out;
  while (!text.empty()) {
    std::mbstate_t state{};
    wchar_t character = 0;
    size_t size = std::mbrtowc(&character, text.data(), text.size(), &state);
    if (size == 0 || size > text.size()) {
      size = 1;
      out += text[0];
    } else {
      std::array<char, MB_LEN_MAX> bytes{};
      const size_t written = std::wcrtomb(bytes.data(), wchar_t(convert(wint_t(character))), &state);
      out += written <= bytes.size() ? std::string_view(bytes.data(), written) : text.substr(0, size);
    }
    text.remove_prefix(size);
  }
  uselocale(before);
  return out;
}

}  // namespace

std::string NameFor(std::string_view heading) {
  std::string out;
  for (const char c : WithCase(heading, &towlower)) {
    const bool is_letter = (c >= 'a' && c <= 'z') || uint8_t(c) >= 0x80;
    if (is_letter || (c >= '0' && c <= '9')) out.push_back(c);
    else if (!out.empty() && out.back() != '_') out.push_back('_');
  }
  while (!out.empty() && out.back() == '_') out.pop_back();
  if (out.empty() || (out[0] >= '0' && out[0] <= '9')) out.insert(0, "_");
  return out;
}

std::string NumberedName(std::string_view name, size_t number) {
  const std::string suffix = number == 1 ? "" : "_" + std::to_string(number);
  size_t size = kIdentifierBytesMax - suffix.size();
  while (size > 0 && size < name.size() && (uint8_t(name[size]) & 0xC0) == 0x80) --size;  // within a character
  return std::string(name.substr(0, size)) + suffix;
}

std::string NameKey(std::string_view heading) {
  std::string key = NameFor(WithCase(heading, &towupper));  // σ and ς have the same capital
  constexpr std::string_view kSharpS = "ß";                 // its capital is SS
  for (size_t at = key.find(kSharpS); at != key.npos; at = key.find(kSharpS, at)) key.replace(at, kSharpS.size(), "ss");
  return key;
}

}  // namespace orrery::cli
