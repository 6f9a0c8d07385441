// The framing of OpenPGP (RFC 4880): packets (section 4) and ASCII armor (section 6). Pure functions; the errors are
// those of pgcrypto.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/status_or.h"

namespace orrery::sql {

inline Status PgpError(std::string_view message) { return {Code::kInvalidArgument, "39000", message}; }
inline Status CorruptPgpData() { return PgpError("Wrong key or corrupt data"); }

enum class PgpTag : uint8_t {
  kPublicKeySession = 1,
  kPasswordSession = 3,
  kSecretKey = 5,
  kPublicKey = 6,
  kSecretSubkey = 7,
  kCompressed = 8,
  kEncrypted = 9,
  kMarker = 10,
  kLiteral = 11,
  kPublicSubkey = 14,
  kProtected = 18,  // encrypted, with a modification detection code
};

struct PgpPacket {
  PgpTag tag = PgpTag::kMarker;
  std::string body;
};

// Removes the first packet from `in`.
StatusOr<PgpPacket> TakePgpPacket(std::string_view& in);
void AppendPgpPacket(PgpTag tag, std::string_view body, std::string& out);

// pgp_key_id(): the id of the encryption key in a key, or of the key for which a message is encrypted.
StatusOr<std::string> PgpKeyId(std::string_view data);

using ArmorHeaders = std::vector<std::pair<std::string_view, std::string_view>>;
std::string Armor(std::string_view data, const ArmorHeaders& headers);
StatusOr<std::string> Dearmor(std::string_view text);
StatusOr<ArmorHeaders> HeadersOfArmor(std::string_view text);  // they point into `text`

}  // namespace orrery::sql
