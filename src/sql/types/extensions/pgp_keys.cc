#include "sql/types/extensions/pgp_keys.h"

#include <openssl/bn.h>
#include <openssl/err.h>
#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <bit>
#include <memory>
#include <optional>
#include <utility>

#include "orrery/base/work_limits.h"
#include "sql/types/extensions/pgp_packets.h"

namespace orrery::sql {
namespace {

constexpr uint8_t kRsaKey = 1, kRsaEncryptionKey = 2, kElgamalKey = 16;
constexpr size_t kKeyIdBytes = 8;
constexpr size_t kNumberBytesMax = 1024;  // an exponentiation cannot be cancelled, and takes a cubic time

using BigNumber = std::unique_ptr<BIGNUM, decltype(&BN_clear_free)>;

BigNumber BigNumberOf(std::string_view bytes) {
  return {BN_bin2bn(reinterpret_cast<const uint8_t*>(bytes.data()), int(bytes.size()), nullptr), &BN_clear_free};
}

std::string TakePgpNumber(BinaryReader& in) { return std::string(in.TakeBytes((in.Take<uint16_t>() + 7) / 8)); }

void AppendPgpNumber(std::string_view number, std::string& out) {
  number.remove_prefix(std::min(number.find_first_not_of('\0'), number.size()));
  PutBig(uint16_t(number.empty() ? 0 : 8 * (number.size() - 1) + std::bit_width(uint8_t(number[0]))), out);
  out += number;
}

// Arithmetic on big-endian numbers. A result has as many bytes as the modulus.
class Modulus {
 public:
  explicit Modulus(std::string_view modulus) : modulus_(BigNumberOf(modulus)) {}
  size_t bytes() const { return modulus_ ? size_t(BN_num_bytes(modulus_.get())) : 0; }

  StatusOr<std::string> Power(std::string_view base, std::string_view exponent) const {
    if (base.size() > kNumberBytesMax || exponent.size() > kNumberBytesMax) return CorruptPgpData();
    SpendWork(bytes() * bytes() * exponent.size());
    return Compute(base, exponent, [&](BIGNUM* out, const BIGNUM* a, const BIGNUM* b) {
      return BN_mod_exp_mont_consttime(out, a, b, modulus_.get(), context_.get(), nullptr) == 1;
    });
  }
  StatusOr<std::string> Product(std::string_view left, std::string_view right) const {
    return Compute(left, right, [&](BIGNUM* out, const BIGNUM* a, const BIGNUM* b) {
      return BN_mod_mul(out, a, b, modulus_.get(), context_.get()) == 1;
    });
  }
  StatusOr<std::string> Quotient(std::string_view left, std::string_view right) const {
    return Compute(left, right, [&](BIGNUM* out, const BIGNUM* a, BIGNUM* b) {
      BN_set_flags(b, BN_FLG_CONSTTIME);
      return BN_mod_inverse(out, b, modulus_.get(), context_.get()) != nullptr &&
             BN_mod_mul(out, a, out, modulus_.get(), context_.get()) == 1;
    });
  }

 private:
  StatusOr<std::string> Compute(std::string_view left, std::string_view right,
                                absl::FunctionRef<bool(BIGNUM*, BIGNUM*, BIGNUM*)> operation) const {
    const BigNumber a = BigNumberOf(left), b = BigNumberOf(right), result = BigNumberOf("");
    std::string out(bytes(), '\0');
    if (a && b && result && modulus_ && context_ && operation(result.get(), a.get(), b.get()) &&
        BN_bn2binpad(result.get(), reinterpret_cast<uint8_t*>(out.data()), int(out.size())) >= 0)
      return out;
    ERR_clear_error();
    return PgpError("Math operation failed");
  }

  const BigNumber modulus_;
  const std::unique_ptr<BN_CTX, decltype(&BN_CTX_free)> context_{BN_CTX_new(), &BN_CTX_free};
};

}  // namespace

StatusOr<std::optional<PgpSubkey>> ReadSubkey(std::string_view body) {
  BinaryReader in(body);
  if (in.Take<uint8_t>() != 4) return PgpError("Only V4 key packets are supported");
  in.TakeBytes(4);  // the time of creation
  PgpSubkey key;
  key.algorithm = in.Take<uint8_t>();
  if (key.algorithm != kRsaKey && key.algorithm != kRsaEncryptionKey && key.algorithm != kElgamalKey)
    return std::optional<PgpSubkey>();
  while (key.numbers.size() < (key.algorithm == kElgamalKey ? 3U : 2U)) key.numbers.push_back(TakePgpNumber(in));
  if (!in.fault().ok()) return CorruptPgpData();
  std::string hashed = "\x99";
  PutBig(uint16_t(body.size() - in.size()), hashed);
  hashed += body.substr(0, body.size() - in.size());
  std::array<uint8_t, SHA_DIGEST_LENGTH> hash{};
  SHA1(reinterpret_cast<const uint8_t*>(hashed.data()), hashed.size(), hash.data());
  key.id.assign(hash.end() - kKeyIdBytes, hash.end());
  key.secret_part = in.TakeAll();
  return std::optional(std::move(key));
}

StatusOr<PgpSubkey> FindEncryptionSubkey(std::string_view packets, PgpKeyPart part) {
  std::optional<PgpSubkey> found;
  for (bool has_primary = false; !packets.empty();) {
    ASSIGN_OR_RETURN(const PgpPacket packet, TakePgpPacket(packets));
    const bool is_primary = packet.tag == PgpTag::kPublicKey || packet.tag == PgpTag::kSecretKey;
    if (is_primary && std::exchange(has_primary, true))
      return PgpError("Several keys given - pgcrypto does not handle keyring");
    if (packet.tag != PgpTag::kPublicSubkey && packet.tag != PgpTag::kSecretSubkey) continue;
    if ((packet.tag == PgpTag::kSecretSubkey) != (part == PgpKeyPart::kSecret))
      return PgpError(part == PgpKeyPart::kSecret ? "Cannot decrypt with public key"
                                                  : "Refusing to encrypt with secret key");
    ASSIGN_OR_RETURN(std::optional<PgpSubkey> key, ReadSubkey(packet.body));
    if (key && found) return PgpError("Several subkeys not supported");
    if (key) found = std::move(key);
  }
  if (!found) return PgpError("No encryption key found");
  if (found->numbers[0].size() > kNumberBytesMax) return UnsupportedError("a PGP key of more than 8192 bits");
  return *std::move(found);
}

Status ReadSecretNumbers(BinaryReader& in, PgpSubkey& key) {
  key.numbers.push_back(TakePgpNumber(in));
  for (int unused = key.algorithm == kElgamalKey ? 0 : 3; unused > 0; --unused) TakePgpNumber(in);  // p, q and u
  return in.fault().ok() ? OkStatus() : CorruptPgpData();
}

uint16_t PgpChecksum(std::string_view bytes) {
  uint16_t sum = 0;
  for (const char byte : bytes) sum = uint16_t(sum + uint8_t(byte));
  return sum;
}

StatusOr<std::string> WrapSessionKey(const PgpSubkey& key, std::string_view content,
                                     absl::FunctionRef<std::string(size_t)> random_bytes) {
  constexpr size_t kPaddingBytesMin = 11;
  const Modulus modulus(key.numbers[0]);
  std::string tail = '\0' + std::string(content), padded = {0, 2};
  PutBig(PgpChecksum(content.substr(1)), tail);
  if (modulus.bytes() < tail.size() + kPaddingBytesMin) return PgpError("Public key too short");
  while (padded.size() < modulus.bytes() - tail.size())
    if (const char byte = random_bytes(1)[0]; byte != 0) padded += byte;
  padded += tail;
  std::string body = '\3' + key.id + char(key.algorithm);
  if (key.algorithm != kElgamalKey) {
    ASSIGN_OR_RETURN(const std::string encrypted, modulus.Power(padded, key.numbers[1]));
    AppendPgpNumber(encrypted, body);
    return body;
  }
  const std::string exponent = random_bytes(modulus.bytes() - 1);
  ASSIGN_OR_RETURN(const std::string ephemeral, modulus.Power(key.numbers[1], exponent));
  ASSIGN_OR_RETURN(const std::string shared, modulus.Power(key.numbers[2], exponent));
  ASSIGN_OR_RETURN(const std::string masked, modulus.Product(padded, shared));
  AppendPgpNumber(ephemeral, body);
  AppendPgpNumber(masked, body);
  return body;
}

StatusOr<std::string> UnwrapSessionKey(const PgpSubkey& key, std::string_view body) {
  BinaryReader in(body);
  if (in.Take<uint8_t>() != 3) return CorruptPgpData();
  const std::string_view id = in.TakeBytes(kKeyIdBytes);
  if (id != key.id && id != std::string(kKeyIdBytes, '\0')) return PgpError("Wrong key");
  const bool is_elgamal = in.Take<uint8_t>() == kElgamalKey;
  if (is_elgamal != (key.algorithm == kElgamalKey)) return PgpError("Wrong key");
  const std::string first = TakePgpNumber(in), second = is_elgamal ? TakePgpNumber(in) : "";
  if (!in.fault().ok() || !in.empty()) return CorruptPgpData();
  const Modulus modulus(key.numbers[0]);
  ASSIGN_OR_RETURN(std::string padded, modulus.Power(first, key.numbers.back()));
  if (is_elgamal) {
    ASSIGN_OR_RETURN(padded, modulus.Quotient(second, padded));
  }
  // Bad padding and a bad checksum give one error, which reveals neither.
  const size_t end = padded.find('\0', 1);
  if (!padded.starts_with(std::string{0, 2}) || end == std::string::npos || end < 10 || padded.size() < end + 4)
    return PgpError("Wrong key");
  std::string content = padded.substr(end + 1, padded.size() - end - 3), sum;
  PutBig(PgpChecksum(std::string_view(content).substr(1)), sum);
  if (!padded.ends_with(sum)) return PgpError("Wrong key");
  return content;
}

}  // namespace orrery::sql
