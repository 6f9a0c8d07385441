// Names and values are written by other roles, so they must not be able to control the administrator's terminal.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace orrery::cli {

// Writes the control characters of ASCII and Latin-1 as \xNN, and a line feed as `line_feed`.
inline std::string ForTerminal(std::string_view text, std::string_view line_feed = "\\n") {
  constexpr std::string_view kDigits = "0123456789ABCDEF";
  std::string shown;
  for (size_t i = 0; i < text.size(); ++i) {
    const bool is_latin_control = text[i] == '\xC2' && i + 1 < text.size() && (uint8_t(text[i + 1]) & 0xE0) == 0x80;
    if (is_latin_control) ++i;
    const auto byte = uint8_t(text[i]);
    if (byte == '\n') shown += line_feed;
    else if (is_latin_control || byte < 0x20 || byte == 0x7F)
      shown += {'\\', 'x', kDigits[byte >> 4], kDigits[byte & 15]};
    else shown += text[i];
  }
  return shown;
}

// Further lines are indented, so that they cannot pass for separate messages.
inline std::string MessageForTerminal(std::string_view text) { return ForTerminal(text, "\n  "); }

}  // namespace orrery::cli
