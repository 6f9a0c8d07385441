// pgcrypto's crypt() and gen_salt(): hashes of passwords, mostly by the system's libcrypt.
#include <crypt.h>

#include <algorithm>
#include <memory>

#include "orrery/base/library_watch.h"
#include "sql/types/errors.h"
#include "sql/types/extensions/extension_contents.h"
#include "sql/types/extensions/long_passwords.h"

namespace orrery::sql {

namespace {

constexpr std::string_view kBlowfishCharacters = "./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";

Status BadSalt() { return InvalidParameter("invalid salt"); }

Status Crypt(EvalContext&, Args a, Datum* out) {
  const std::string salt(a[1].as_bytes());
  const bool is_blowfish = salt.starts_with("$2a$") || salt.starts_with("$2x$");
  if (salt.size() < 2 || (salt[0] == '$' && !is_blowfish && !salt.starts_with("$1$"))) return BadSalt();
  if (salt.starts_with("$1$")) {
    ASSIGN_OR_RETURN(const std::string hash, Md5Crypt({.password = a[0].as_bytes(), .salt = salt}));
    return SetText(hash, out);
  }
  ASSIGN_OR_RETURN(const std::string password, ShortenPassword({.password = a[0].as_bytes(), .salt = salt}));
  const auto data = std::make_unique<crypt_data>();  // 32 KiB: too much for a session's stack
  static const LibraryCode kCode = FindLibraryCode("libcrypt.so");
  LibraryWatch watch(kCode);
  // The watch may unwind the call, so the compiler must not see that it is declared noexcept.
  char* (*const volatile compute)(const char*, const char*, crypt_data*) = &crypt_r;
  const char* const hash = compute(password.c_str(), salt.c_str(), data.get());
  if (hash == nullptr || hash[0] == '*') return BadSalt();
  return SetText(hash, out);
}

// So many characters of an alphabet of 64.
std::string RandomCharacters(VolatileSource& source, std::string_view alphabet, int count) {
  std::string out;
  for (int i = 0; i < count; ++i) out += alphabet[source.NextSecret() % alphabet.size()];
  return out;
}

Status WrongRounds() { return InvalidParameter("gen_salt: Incorrect number of rounds"); }

StatusOr<std::string> ExtendedDesSalt(VolatileSource& source, int64_t rounds) {
  constexpr int64_t kRoundsDefault = 725;
  constexpr int64_t kRoundsMax = 0xFFFFFF;
  if (rounds == 0) rounds = kRoundsDefault;
  if (rounds < 1 || rounds > kRoundsMax || rounds % 2 == 0) return WrongRounds();
  std::string out = "_";
  for (int i = 0; i < 4; ++i) out += kSaltCharacters[size_t(rounds >> (6 * i) & 63)];
  return out + RandomCharacters(source, kSaltCharacters, 4);
}

StatusOr<std::string> BlowfishSalt(VolatileSource& source, int64_t rounds) {
  constexpr int64_t kRoundsDefault = 6;
  constexpr int64_t kRoundsMin = 4;
  constexpr int64_t kRoundsMax = 31;
  if (rounds == 0) rounds = kRoundsDefault;
  if (rounds < kRoundsMin || rounds > kRoundsMax) return WrongRounds();
  const std::string number = (rounds < 10 ? "0" : "") + std::to_string(rounds);
  // 128 bits: the last of 22 characters has two of them, in front.
  const std::string last(1, kBlowfishCharacters[source.NextSecret() % 4 * 16]);
  return "$2a$" + number + "$" + RandomCharacters(source, kBlowfishCharacters, 21) + last;
}

StatusOr<std::string> SaltOf(VolatileSource& source, std::string_view type, int64_t rounds) {
  constexpr int64_t kDesRounds = 25;
  constexpr int64_t kMd5Rounds = 1000;
  std::string name(type);
  std::ranges::transform(name, name.begin(), [](char c) { return c >= 'A' && c <= 'Z' ? char(c - 'A' + 'a') : c; });
  if (name == "xdes") return ExtendedDesSalt(source, rounds);
  if (name == "bf") return BlowfishSalt(source, rounds);
  if (name == "des") {
    return rounds != 0 && rounds != kDesRounds ? StatusOr<std::string>(WrongRounds())
                                               : RandomCharacters(source, kSaltCharacters, 2);
  }
  if (name == "md5") {
    return rounds != 0 && rounds != kMd5Rounds ? StatusOr<std::string>(WrongRounds())
                                               : "$1$" + RandomCharacters(source, kSaltCharacters, 8);
  }
  return InvalidParameter("gen_salt: Unknown salt algorithm");
}

Status GenerateSalt(EvalContext& c, Args a, Datum* out) {
  if (c.volatile_source == nullptr) return InternalError("gen_salt: no source");
  ASSIGN_OR_RETURN(const std::string salt,
                   SaltOf(*c.volatile_source, a[0].as_bytes(), a.size() > 1 ? a[1].as_int() : 0));
  return SetText(salt, out);
}

}  // namespace

void RegisterPasswordHashes(EvaluatorTable& table) {
  table.Add("pg_crypt", &Crypt);
  table.Add("pg_gen_salt", &GenerateSalt);
  table.Add("pg_gen_salt_rounds", &GenerateSalt);
}

}  // namespace orrery::sql
