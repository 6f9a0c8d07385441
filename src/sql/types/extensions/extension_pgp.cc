// pgcrypto's functions for OpenPGP.
#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_replace.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/eval_cache.h"
#include "orrery/sql/types/text_io.h"
#include "sql/types/binary_reader.h"
#include "sql/types/datetime/datetime.h"
#include "sql/types/errors.h"
#include "sql/types/extensions/extension_contents.h"
#include "sql/types/extensions/pgp_message.h"
#include "sql/types/extensions/pgp_packets.h"
#include "sql/types/numeric/random_numbers.h"
#include "sql/types/scalar_io.h"

namespace orrery::sql {
namespace {

struct PgpSettings {
  PgpOptions options;
  bool converts_line_ends = false;
  bool is_unicode = false;
};

Status IllegalPgpArgument() { return PgpError("Illegal argument to function"); }

Status ChooseAlgorithm(std::string_view name, std::initializer_list<std::pair<std::string_view, int>> known,
                       const Status& unknown, int& out) {
  const auto* const found = std::ranges::find(known, name, &std::pair<std::string_view, int>::first);
  if (found == known.end()) return unknown;
  out = found->second;
  return OkStatus();
}

Status ApplyPgpOption(std::string_view name, std::string_view value, PgpSettings& settings) {
  PgpOptions& options = settings.options;
  if (name == "cipher-algo" || name == "s2k-cipher-algo") {
    return ChooseAlgorithm(value,
                           {{"3des", 2},
                            {"cast5", 3},
                            {"bf", 4},
                            {"blowfish", 4},
                            {"aes", 7},
                            {"aes128", 7},
                            {"aes192", 8},
                            {"aes256", 9}},
                           PgpError("Unsupported cipher algorithm"),
                           name == "cipher-algo" ? options.cipher : options.key_cipher);
  }
  if (name == "s2k-digest-algo") {
    return ChooseAlgorithm(
        value, {{"md5", 1}, {"sha1", 2}, {"sha-1", 2}, {"ripemd160", 3}, {"sha256", 8}, {"sha384", 9}, {"sha512", 10}},
        PgpError("Unsupported digest algorithm"), options.digest);
  }
  int number = -1;
  if (std::from_chars(value.begin(), value.end(), number).ptr != value.end() || number < 0) return IllegalPgpArgument();
  constexpr int kKeyCountMin = 1024, kKeyCountMax = 65'011'712;
  if (name == "compress-algo" && number <= 2) options.compression = number;
  else if (name == "compress-level" && number <= 9) options.compression_level = number;
  else if (name == "s2k-mode" && number <= 3 && number != 2) options.key_mode = number;
  else if (name == "s2k-count" && options.key_mode == 3 && number >= kKeyCountMin && number <= kKeyCountMax)
    options.key_count = number;
  else if (name == "sess-key") options.has_session_key = number != 0;
  else if (name == "disable-mdc") options.detects_modification = number == 0;
  else if (name == "convert-crlf") settings.converts_line_ends = number != 0;
  else if (name == "unicode-mode") settings.is_unicode = number != 0;
  else return IllegalPgpArgument();
  return OkStatus();
}

// What the second argument of a function is.
enum class PgpSecret : uint8_t { kPassword, kKey };

// The argument at that position, if there is one, is a list such as 'cipher-algo=aes256, compress-algo=1'.
StatusOr<PgpSettings> PgpSettingsOf(Args a, PgpSecret secret, size_t position) {
  if (secret == PgpSecret::kPassword && a[1].as_bytes().empty()) return IllegalPgpArgument();
  PgpSettings settings;
  std::string list(a.size() > position ? a[position].as_bytes() : "");
  std::ranges::transform(list, list.begin(), [](char c) { return c >= 'A' && c <= 'Z' ? char(c - 'A' + 'a') : c; });
  for (std::string_view rest = list; !rest.empty();) {
    const std::string_view option = rest.substr(0, rest.find(','));
    rest.remove_prefix(std::min(option.size() + 1, rest.size()));
    const size_t equals = option.find('=');
    if (equals == std::string_view::npos || equals + 1 == option.size()) return IllegalPgpArgument();
    RETURN_IF_ERROR(
        ApplyPgpOption(TrimSpace(option.substr(0, equals)), TrimSpace(option.substr(equals + 1)), settings));
  }
  return settings;
}

template <bool kIsText, PgpSecret kSecret>
Status EncryptMessage(EvalContext& context, Args a, Datum* out) {
  ASSIGN_OR_RETURN(const PgpSettings settings, PgpSettingsOf(a, kSecret, 2));
  ASSIGN_OR_RETURN(VolatileSource* const source, VolatileSourceOf(context));
  PgpLiteral literal{!kIsText ? 'b' : settings.is_unicode ? 'u' : 't', std::string(a[0].as_bytes())};
  if (kIsText && settings.converts_line_ends) absl::StrReplaceAll({{"\n", "\r\n"}}, &literal.data);
  const auto random_bytes = [&](size_t count) {
    std::string bytes;
    while (bytes.size() < count) PutBig(source->NextSecret(), bytes);
    return bytes.substr(0, count);
  };
  const auto now = uint32_t((source->WallNow() + kPostgresEpochUnixUs) / kMicrosPerSecond);
  PgpEncryption encryption{a[1].as_bytes(), settings.options, now, random_bytes};
  if (kSecret == PgpSecret::kKey) encryption.public_key = a[1].as_bytes();
  ASSIGN_OR_RETURN(const std::string message, PgpEncrypt(literal, encryption));
  return SetText(message, out);
}

template <bool kIsText, PgpSecret kSecret>
Status DecryptMessage(EvalContext& context, Args a, Datum* out) {
  ASSIGN_OR_RETURN(const PgpSettings settings, PgpSettingsOf(a, kSecret, kSecret == PgpSecret::kKey ? 3 : 2));
  const size_t bytes_max = context.cache != nullptr ? context.cache->text_bytes_max() : EvalCache::kTextBytesMax;
  PgpDecryption decryption{a[1].as_bytes(), bytes_max};
  if (kSecret == PgpSecret::kKey) decryption = {a.size() > 2 ? a[2].as_bytes() : "", bytes_max, a[1].as_bytes()};
  ASSIGN_OR_RETURN(PgpLiteral literal, PgpDecrypt(a[0].as_bytes(), decryption));
  if (!kIsText) return SetText(literal.data, out);
  if (literal.format != 't' && literal.format != 'u') return PgpError("Not text data");
  if (settings.converts_line_ends) absl::StrReplaceAll({{"\r\n", "\n"}}, &literal.data);
  RETURN_IF_ERROR(ReceiveBinary({oid::kText}, literal.data).status());  // checks UTF-8
  return SetText(literal.data, out);
}

Status CheckArmorHeader(const Datum& text, const std::string& part) {
  if (text.is_null()) return {Code::kInvalidArgument, "22004", "null value not allowed for header " + part};
  const auto refuse = [&](const char* what) {
    return InvalidParameter("header " + part + " must not contain " + what);
  };
  if (std::ranges::any_of(text.as_bytes(), [](char c) { return uint8_t(c) >= 0x80; }))
    return refuse("non-ASCII characters");
  if (part == "key" && text.as_bytes().find(": ") != std::string_view::npos) return refuse("\": \"");
  return text.as_bytes().find('\n') != std::string_view::npos ? refuse("newlines") : OkStatus();
}

Status ArmorFunction(EvalContext&, Args a, Datum* out) {
  const Array keys = a.size() > 1 ? Array::Unpack(a[1]) : Array();
  const Array values = a.size() > 1 ? Array::Unpack(a[2]) : Array();
  if (keys.dimensions.size() > 1 || keys.dimensions.size() != values.dimensions.size())
    return {Code::kInvalidArgument, "2202E", "wrong number of array subscripts"};
  if (keys.elements.size() != values.elements.size())
    return {Code::kInvalidArgument, "2202E", "mismatched array dimensions"};
  ArmorHeaders headers;
  for (size_t i = 0; i < keys.elements.size(); ++i) {
    RETURN_IF_ERROR(CheckArmorHeader(keys.elements[i], "key"));
    RETURN_IF_ERROR(CheckArmorHeader(values.elements[i], "value"));
    headers.emplace_back(keys.elements[i].as_bytes(), values.elements[i].as_bytes());
  }
  return SetText(Armor(a[0].as_bytes(), headers), out);
}

Status ArmorHeaderRows(EvalContext&, Args a, const EmitRow& emit) {
  ASSIGN_OR_RETURN(const ArmorHeaders headers, HeadersOfArmor(a[0].as_bytes()));
  for (const auto& [key, value] : headers) RETURN_IF_ERROR(emit(std::array{Datum::Bytes(key), Datum::Bytes(value)}));
  return OkStatus();
}

template <StatusOr<std::string> (*kConvert)(std::string_view)>
Status ConvertPgpData(EvalContext&, Args a, Datum* out) {
  ASSIGN_OR_RETURN(const std::string result, kConvert(a[0].as_bytes()));
  return SetText(result, out);
}

}  // namespace

void RegisterPgpFunctions(EvaluatorTable& table) {
  table.Add("pgp_sym_encrypt_text", &EncryptMessage<true, PgpSecret::kPassword>);
  table.Add("pgp_sym_encrypt_bytea", &EncryptMessage<false, PgpSecret::kPassword>);
  table.Add("pgp_sym_decrypt_text", &DecryptMessage<true, PgpSecret::kPassword>);
  table.Add("pgp_sym_decrypt_bytea", &DecryptMessage<false, PgpSecret::kPassword>);
  table.Add("pgp_pub_encrypt_text", &EncryptMessage<true, PgpSecret::kKey>);
  table.Add("pgp_pub_encrypt_bytea", &EncryptMessage<false, PgpSecret::kKey>);
  table.Add("pgp_pub_decrypt_text", &DecryptMessage<true, PgpSecret::kKey>);
  table.Add("pgp_pub_decrypt_bytea", &DecryptMessage<false, PgpSecret::kKey>);
  table.Add("pgp_key_id_w", &ConvertPgpData<PgpKeyId>);
  table.Add("pg_armor", &ArmorFunction);
  table.Add("pg_dearmor", &ConvertPgpData<Dearmor>);
  table.AddRows("pgp_armor_headers", &ArmorHeaderRows);
}

}  // namespace orrery::sql
