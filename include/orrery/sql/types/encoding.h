// Character sets of clients: their names and the conversion to and from UTF-8, which all text inside
// the server is. Pure functions; error texts are PostgreSQL's.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "orrery/base/status_or.h"

namespace orrery::sql {

// PostgreSQL's numbers (pg_encoding_to_char); those without a name here exist, too.
enum class Encoding : uint8_t { kSqlAscii = 0, kUtf8 = 6, kMuleInternal = 7, kLatin1 = 8 };

// The encoding of a name as PostgreSQL reads it: only letters and digits count, in either case, so that
// utf-8, 'utf-8' with its quotes and UTF8 are one.
std::optional<Encoding> FindEncoding(std::string_view name);
// UTF8, LATIN1, SQL_ASCII …; empty if there is no encoding of that number.
std::string_view EncodingName(Encoding encoding);
// Whether the two functions below know it. Others, such as JOHAB, are to be refused with 0A000.
bool IsConvertible(Encoding encoding);
// Whether the later bytes of its characters can look like ASCII, such as a backslash.
bool EmbedsAscii(Encoding encoding);
// The length of the text without an incomplete character at its end. Not for UTF8.
size_t CompleteCharacterBytes(std::string_view bytes, Encoding encoding);

// Appends well-formed UTF-8 in another encoding, to a client. 22P05 names the first character that the
// encoding does not have; `out` then holds what came before. SQL_ASCII takes all bytes as they are.
Status AppendEncoded(std::string_view utf8, Encoding to, std::string& out);
// Text that came in another encoding, as UTF-8. 22021 for bytes that cannot be text (a zero byte; for UTF8 and
// SQL_ASCII all that is not UTF-8), 22P05 for those that stand for no character.
StatusOr<std::string> DecodeText(std::string_view bytes, Encoding from);

}  // namespace orrery::sql
