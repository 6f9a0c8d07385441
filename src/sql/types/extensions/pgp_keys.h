// The RSA and ElGamal keys of OpenPGP (RFC 4880, sections 5.1, 5.5 and 13.1), which encrypt the session keys of
// messages. The errors are those of pgcrypto.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "orrery/base/status_or.h"
#include "sql/types/binary_reader.h"

namespace orrery::sql {

struct PgpSubkey {
  uint8_t algorithm = 0;
  std::string id;                    // 8 bytes
  std::vector<std::string> numbers;  // big-endian: n, e of RSA or p, g, y of ElGamal; then d or x, once it is known
  std::string secret_part;           // the rest of a secret key's packet, which may be encrypted
};

// Reads the body of a subkey's packet. Absent if its algorithm cannot encrypt.
StatusOr<std::optional<PgpSubkey>> ReadSubkey(std::string_view body);
// The only subkey that can encrypt. As in pgcrypto, the primary key is never used.
enum class PgpKeyPart : uint8_t { kPublic, kSecret };
StatusOr<PgpSubkey> FindEncryptionSubkey(std::string_view packets, PgpKeyPart part);

// Reads the secret numbers from `in`, where they are in the clear, and adds the one that decrypts.
Status ReadSecretNumbers(BinaryReader& in, PgpSubkey& key);

// The sum of the bytes, which follows a session key or secret numbers.
uint16_t PgpChecksum(std::string_view bytes);

// Converts between the body of a public-key session packet and its content, which is a cipher's number and its key.
StatusOr<std::string> WrapSessionKey(const PgpSubkey& key, std::string_view content,
                                     absl::FunctionRef<std::string(size_t)> random_bytes);
StatusOr<std::string> UnwrapSessionKey(const PgpSubkey& key, std::string_view body);

}  // namespace orrery::sql
