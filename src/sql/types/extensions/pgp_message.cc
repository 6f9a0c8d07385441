#include "sql/types/extensions/pgp_message.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <zlib.h>

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <utility>

#include "orrery/base/work_limits.h"
#include "orrery/sql/types/password.h"
#include "sql/types/binary_reader.h"
#include "sql/types/extensions/legacy_ciphers.h"
#include "sql/types/extensions/pgp_keys.h"
#include "sql/types/extensions/pgp_packets.h"

namespace orrery::sql {
namespace {

constexpr size_t kPgpChunkBytes = size_t{16} << 10;
constexpr size_t kPgpSaltBytes = 8;
constexpr std::string_view kDetectionHeader = "\xD3\x14";
constexpr size_t kDetectionHashBytes = 20;
constexpr int kZipCompression = 1, kZlibCompression = 2;

const uint8_t* PgpBytes(std::string_view text) { return reinterpret_cast<const uint8_t*>(text.data()); }

Status OpenSslFailed() {
  ERR_clear_error();
  return PgpError("Cipher cannot be initialized");
}

struct PgpKey {
  const EVP_CIPHER* cipher = nullptr;
  size_t block_bytes = 0;
  std::string bytes;
};

// The key's bytes are zeros of the right length.
StatusOr<PgpKey> KeyOfCipher(int number) {
  if (number == 3 || number == 4) {
    ASSIGN_OR_RETURN(const EVP_CIPHER* const cipher, FindLegacyCipher(number == 3 ? "cast5-cfb" : "bf-cfb"));
    return PgpKey{cipher, 8, std::string(16, '\0')};
  }
  if (number == 2) return PgpKey{EVP_des_ede3_cfb64(), 8, std::string(24, '\0')};
  if (number == 7) return PgpKey{EVP_aes_128_cfb128(), 16, std::string(16, '\0')};
  if (number == 8) return PgpKey{EVP_aes_192_cfb128(), 16, std::string(24, '\0')};
  if (number == 9) return PgpKey{EVP_aes_256_cfb128(), 16, std::string(32, '\0')};
  return PgpError("Unsupported cipher algorithm");
}

const EVP_MD* DigestOfNumber(int number) {
  switch (number) {
    case 1: return EVP_md5();
    case 2: return EVP_sha1();
    case 3: return EVP_ripemd160();
    case 8: return EVP_sha256();
    case 9: return EVP_sha384();
    case 10: return EVP_sha512();
    default: return nullptr;
  }
}

enum class PgpWay : uint8_t { kDecrypt = 0, kEncrypt = 1 };

// Cipher feedback mode. An empty `start` stands for a block of zeros.
StatusOr<std::string> RunFeedback(const PgpKey& key, PgpWay way, std::string_view data, std::string start = {}) {
  start.resize(key.block_bytes);
  std::string out(data.size(), '\0');
  const std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)> context(EVP_CIPHER_CTX_new(),
                                                                                &EVP_CIPHER_CTX_free);
  if (!context ||
      EVP_CipherInit_ex(context.get(), key.cipher, nullptr, PgpBytes(key.bytes), PgpBytes(start), int(way)) != 1)
    return OpenSslFailed();
  for (size_t at = 0; at < data.size(); at += kPgpChunkBytes) {
    const std::string_view chunk = data.substr(at, kPgpChunkBytes);
    int written = 0;
    auto* const target = reinterpret_cast<uint8_t*>(&out[at]);
    if (EVP_CipherUpdate(context.get(), target, &written, PgpBytes(chunk), int(chunk.size())) != 1)
      return OpenSslFailed();
    SpendWork(8 * chunk.size());
  }
  return out;
}

// Hashes `zeros` zero bytes, and then `count` bytes of `text` repeated.
StatusOr<std::string> HashRepeated(const EVP_MD* type, size_t zeros, std::string_view text, size_t count) {
  const std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> context(EVP_MD_CTX_new(), &EVP_MD_CTX_free);
  const std::string padding(zeros, '\0');
  if (!context || EVP_DigestInit_ex(context.get(), type, nullptr) != 1 ||
      EVP_DigestUpdate(context.get(), padding.data(), zeros) != 1)
    return OpenSslFailed();
  std::string repeated;
  if (!text.empty() && text.size() < std::min(count, kPgpChunkBytes)) {
    while (repeated.size() < kPgpChunkBytes) repeated += text;
    text = repeated;
  }
  for (size_t done = 0; done < count;) {
    const std::string_view chunk = text.substr(done % text.size(), std::min(count - done, kPgpChunkBytes));
    if (EVP_DigestUpdate(context.get(), chunk.data(), chunk.size()) != 1) return OpenSslFailed();
    done += chunk.size();
    SpendWork(2 * chunk.size());
  }
  std::array<uint8_t, EVP_MAX_MD_SIZE> hash{};
  unsigned size = 0;
  if (EVP_DigestFinal_ex(context.get(), hash.data(), &size) != 1) return OpenSslFailed();
  return std::string(hash.begin(), hash.begin() + size);
}

StatusOr<std::string> DetectionHash(std::string_view text) { return HashRepeated(EVP_sha1(), 0, text, text.size()); }

size_t DecodedKeyCount(uint8_t code) { return size_t(16 + (code & 15)) << ((code >> 4) + 6); }

// Reads the cipher and the string-to-key specifier (section 3.7) of a session packet.
StatusOr<PgpKey> KeyOfPassword(BinaryReader& in, std::string_view password) {
  ASSIGN_OR_RETURN(PgpKey key, KeyOfCipher(in.Take<uint8_t>()));
  const auto mode = in.Take<uint8_t>();
  const EVP_MD* const digest = DigestOfNumber(in.Take<uint8_t>());
  if (mode != 0 && mode != 1 && mode != 3) return PgpError("Bad S2K mode");
  if (digest == nullptr) return PgpError("Unsupported digest algorithm");
  const std::string salted = std::string(in.TakeBytes(mode == 0 ? 0 : kPgpSaltBytes)).append(password);
  const size_t count = std::max(salted.size(), mode == 3 ? DecodedKeyCount(in.Take<uint8_t>()) : 0);
  if (!in.fault().ok()) return CorruptPgpData();
  std::string hashes;
  for (size_t zeros = 0; hashes.size() < key.bytes.size(); ++zeros) {
    ASSIGN_OR_RETURN(const std::string hash, HashRepeated(digest, zeros, salted, count));
    hashes += hash;
  }
  key.bytes = hashes.substr(0, key.bytes.size());
  return key;
}

// `content` is the number of a cipher and its key.
StatusOr<PgpKey> SessionKeyIn(const std::string& content) {
  StatusOr<PgpKey> session = KeyOfCipher(uint8_t(content[0]));
  if (!session.ok() || session->bytes.size() != content.size() - 1) return CorruptPgpData();
  session->bytes = content.substr(1);
  return session;
}

StatusOr<PgpKey> WritePublicKeySession(const PgpEncryption& encryption, std::string_view public_key, std::string& out) {
  ASSIGN_OR_RETURN(const PgpSubkey subkey, FindEncryptionSubkey(public_key, PgpKeyPart::kPublic));
  ASSIGN_OR_RETURN(PgpKey session, KeyOfCipher(encryption.options.cipher));
  session.bytes = encryption.random_bytes(session.bytes.size());
  ASSIGN_OR_RETURN(const std::string body,
                   WrapSessionKey(subkey, char(encryption.options.cipher) + session.bytes, encryption.random_bytes));
  AppendPgpPacket(PgpTag::kPublicKeySession, body, out);
  return session;
}

// The secret numbers may be encrypted with a password, and are followed by a hash or a checksum (section 5.5.3).
StatusOr<PgpSubkey> UnlockSecretKey(std::string_view packets, std::string_view password) {
  constexpr uint8_t kClear = 0, kWithHash = 254, kWithChecksum = 255;
  ASSIGN_OR_RETURN(PgpSubkey key, FindEncryptionSubkey(packets, PgpKeyPart::kSecret));
  BinaryReader in(key.secret_part);
  const auto protection = in.Take<uint8_t>();
  std::string plain;
  if (protection == kClear) {
    plain = in.TakeAll();
  } else {
    if (protection != kWithHash && protection != kWithChecksum) return PgpError("Corrupt key packet");
    if (password.empty()) return PgpError("Need password for secret key");
    ASSIGN_OR_RETURN(const PgpKey wrapping, KeyOfPassword(in, password));
    const std::string start(in.TakeBytes(wrapping.block_bytes));
    ASSIGN_OR_RETURN(plain, RunFeedback(wrapping, PgpWay::kDecrypt, in.TakeAll(), start));
  }
  BinaryReader numbers(plain);
  RETURN_IF_ERROR(ReadSecretNumbers(numbers, key));
  const std::string_view covered = std::string_view(plain).substr(0, plain.size() - numbers.size());
  ASSIGN_OR_RETURN(std::string check, protection == kWithHash ? DetectionHash(covered) : std::string());
  if (protection != kWithHash) PutBig(PgpChecksum(covered), check);
  if (!IsSameSecret(check, std::string(numbers.TakeAll()))) return CorruptPgpData();
  return key;
}

// Appends the session packet, and returns the key of the data.
StatusOr<PgpKey> WriteSession(const PgpEncryption& encryption, std::string& out) {
  if (encryption.public_key) return WritePublicKeySession(encryption, *encryption.public_key, out);
  const PgpOptions& options = encryption.options;
  const int cipher = options.has_session_key && options.key_cipher != 0 ? options.key_cipher : options.cipher;
  std::string body = {4, char(cipher), char(options.key_mode), char(options.digest)};
  if (options.key_mode != 0) body += encryption.random_bytes(kPgpSaltBytes);
  if (options.key_mode == 3) {
    uint8_t code = options.key_count == 0 ? 96 + uint8_t(encryption.random_bytes(1)[0]) % 32 : 0;
    while (code < UINT8_MAX && DecodedKeyCount(code) < size_t(options.key_count)) ++code;
    body += char(code);
  }
  BinaryReader specifier(std::string_view(body).substr(1));
  ASSIGN_OR_RETURN(PgpKey key, KeyOfPassword(specifier, encryption.password));
  if (options.has_session_key) {
    ASSIGN_OR_RETURN(PgpKey session, KeyOfCipher(options.cipher));
    session.bytes = encryption.random_bytes(session.bytes.size());
    ASSIGN_OR_RETURN(const std::string wrapped,
                     RunFeedback(key, PgpWay::kEncrypt, char(options.cipher) + session.bytes));
    body += wrapped;
    key = std::move(session);
  }
  AppendPgpPacket(PgpTag::kPasswordSession, body, out);
  return key;
}

StatusOr<PgpKey> ReadSession(std::string_view body, std::string_view password) {
  BinaryReader in(body);
  if (in.Take<uint8_t>() != 4) return CorruptPgpData();
  ASSIGN_OR_RETURN(PgpKey key, KeyOfPassword(in, password));
  if (in.empty()) return key;
  ASSIGN_OR_RETURN(const std::string unwrapped, RunFeedback(key, PgpWay::kDecrypt, in.TakeAll()));
  return SessionKeyIn(unwrapped);
}

// Runs `step` until the stream ends, and appends its output.
Status RunZlib(z_stream& stream, absl::FunctionRef<int()> step, size_t bytes_max, std::string& out) {
  std::string chunk(kPgpChunkBytes, '\0');
  for (int result = Z_OK; result != Z_STREAM_END;) {
    stream.next_out = reinterpret_cast<uint8_t*>(chunk.data());
    stream.avail_out = uInt(chunk.size());
    result = step();
    if (result != Z_OK && result != Z_STREAM_END) return CorruptPgpData();
    out.append(chunk, 0, chunk.size() - stream.avail_out);
    if (out.size() > bytes_max) return {Code::kResourceExhausted, "54000", "the decrypted data is too large"};
    SpendWork(16 * kPgpChunkBytes);
  }
  return OkStatus();
}

int WindowBitsOf(int compression) { return compression == kZipCompression ? -MAX_WBITS : MAX_WBITS; }

z_stream StreamOver(std::string_view data) {
  z_stream stream{};
  stream.next_in = const_cast<uint8_t*>(PgpBytes(data));
  stream.avail_in = uInt(data.size());
  return stream;
}

StatusOr<std::string> CompressedPacket(std::string_view data, const PgpOptions& options) {
  constexpr int kMemoryLevel = 8;
  z_stream stream = StreamOver({});
  if (deflateInit2(&stream, options.compression_level, Z_DEFLATED, WindowBitsOf(options.compression), kMemoryLevel,
                   Z_DEFAULT_STRATEGY) != Z_OK)
    return PgpError("Compression error");
  const std::unique_ptr<z_stream, decltype(&deflateEnd)> end(&stream, &deflateEnd);
  // Each step reads one chunk, so that it can be cancelled even if it has little output.
  const auto step = [&] {
    if (stream.avail_in == 0) {
      stream.next_in = const_cast<uint8_t*>(PgpBytes(data));
      stream.avail_in = uInt(std::min(data.size(), kPgpChunkBytes));
      data.remove_prefix(stream.avail_in);
    }
    return deflate(&stream, data.empty() ? Z_FINISH : Z_NO_FLUSH);
  };
  std::string body(1, char(options.compression)), out;
  RETURN_IF_ERROR(RunZlib(stream, step, SIZE_MAX, body));
  AppendPgpPacket(PgpTag::kCompressed, body, out);
  return out;
}

StatusOr<std::string> Decompressed(std::string_view body, size_t bytes_max) {
  if (body.empty()) return CorruptPgpData();
  if (body[0] == 0) return std::string(body.substr(1));
  if (body[0] != kZipCompression && body[0] != kZlibCompression) return PgpError("Unsupported compression algorithm");
  z_stream stream = StreamOver(body.substr(1));
  if (inflateInit2(&stream, WindowBitsOf(body[0])) != Z_OK) return PgpError("Compression error");
  const std::unique_ptr<z_stream, decltype(&inflateEnd)> end(&stream, &inflateEnd);
  const auto step = [&] { return inflate(&stream, Z_NO_FLUSH); };
  std::string out;
  RETURN_IF_ERROR(RunZlib(stream, step, bytes_max, out));
  return out;
}

// The encrypted data begins with a random block, whose last two bytes are repeated (sections 5.7 and 5.13).
StatusOr<std::string> DecryptedPackets(const PgpPacket& packet, const PgpKey& key) {
  const size_t prefix = key.block_bytes + 2;
  const std::string_view body = packet.body;
  if (packet.tag == PgpTag::kEncrypted) {
    if (body.size() < prefix) return CorruptPgpData();
    ASSIGN_OR_RETURN(const std::string start, RunFeedback(key, PgpWay::kDecrypt, body.substr(0, prefix)));
    if (!start.ends_with(start.substr(prefix - 4, 2))) return CorruptPgpData();
    return RunFeedback(key, PgpWay::kDecrypt, body.substr(prefix), std::string(body.substr(2, key.block_bytes)));
  }
  if (body.size() < 1 + prefix + kDetectionHeader.size() + kDetectionHashBytes || body[0] != 1) return CorruptPgpData();
  ASSIGN_OR_RETURN(const std::string plain, RunFeedback(key, PgpWay::kDecrypt, body.substr(1)));
  const std::string_view hashed = std::string_view(plain).substr(0, plain.size() - kDetectionHashBytes);
  ASSIGN_OR_RETURN(const std::string hash, DetectionHash(hashed));
  if (!IsSameSecret(hash, plain.substr(hashed.size())) || !hashed.ends_with(kDetectionHeader)) return CorruptPgpData();
  return plain.substr(prefix, hashed.size() - prefix - kDetectionHeader.size());
}

StatusOr<PgpPacket> OnlyPacket(std::string_view packets) {
  ASSIGN_OR_RETURN(PgpPacket packet, TakePgpPacket(packets));
  if (!packets.empty()) return CorruptPgpData();
  return packet;
}

StatusOr<PgpLiteral> LiteralIn(std::string_view packets, size_t bytes_max) {
  ASSIGN_OR_RETURN(PgpPacket packet, OnlyPacket(packets));
  if (packet.tag == PgpTag::kCompressed) {
    ASSIGN_OR_RETURN(const std::string inner, Decompressed(packet.body, bytes_max));
    ASSIGN_OR_RETURN(packet, OnlyPacket(inner));
  }
  BinaryReader in(packet.body);
  const auto format = char(in.Take<uint8_t>());
  in.TakeBytes(size_t{in.Take<uint8_t>()} + sizeof(uint32_t));  // a file name and a time
  if (packet.tag != PgpTag::kLiteral || !in.fault().ok()) return CorruptPgpData();
  return PgpLiteral{format, std::string(in.TakeAll())};
}

}  // namespace

StatusOr<std::string> PgpEncrypt(const PgpLiteral& literal, const PgpEncryption& encryption) {
  std::string out, packets, body = {literal.format, 0};
  ASSIGN_OR_RETURN(const PgpKey key, WriteSession(encryption, out));
  PutBig(encryption.unix_time, body);
  AppendPgpPacket(PgpTag::kLiteral, body + literal.data, packets);
  if (encryption.options.compression != 0 && encryption.options.compression_level != 0) {
    ASSIGN_OR_RETURN(packets, CompressedPacket(packets, encryption.options));
  }
  std::string plain = encryption.random_bytes(key.block_bytes);
  plain += plain.substr(key.block_bytes - 2);
  if (!encryption.options.detects_modification) {
    ASSIGN_OR_RETURN(const std::string start, RunFeedback(key, PgpWay::kEncrypt, plain));
    ASSIGN_OR_RETURN(const std::string rest, RunFeedback(key, PgpWay::kEncrypt, packets, start.substr(2)));
    AppendPgpPacket(PgpTag::kEncrypted, start + rest, out);
    return out;
  }
  plain.append(packets).append(kDetectionHeader);
  ASSIGN_OR_RETURN(const std::string hash, DetectionHash(plain));
  ASSIGN_OR_RETURN(const std::string encrypted, RunFeedback(key, PgpWay::kEncrypt, plain + hash));
  AppendPgpPacket(PgpTag::kProtected, '\1' + encrypted, out);
  return out;
}

StatusOr<PgpLiteral> PgpDecrypt(std::string_view message, const PgpDecryption& decryption) {
  std::optional<PgpKey> key;
  std::optional<PgpSubkey> secret;
  if (decryption.secret_key) {
    ASSIGN_OR_RETURN(secret, UnlockSecretKey(*decryption.secret_key, decryption.password));
  }
  for (;;) {
    ASSIGN_OR_RETURN(const PgpPacket packet, TakePgpPacket(message));
    if (packet.tag == PgpTag::kPublicKeySession && secret && !key) {
      ASSIGN_OR_RETURN(const std::string content, UnwrapSessionKey(*secret, packet.body));
      ASSIGN_OR_RETURN(key, SessionKeyIn(content));
    }
    if (packet.tag == PgpTag::kMarker || packet.tag == PgpTag::kPublicKeySession) continue;
    if (packet.tag == PgpTag::kPasswordSession) {
      if (key || secret) continue;  // the password is that of the first recipient
      ASSIGN_OR_RETURN(key, ReadSession(packet.body, decryption.password));
      continue;
    }
    const bool is_data = packet.tag == PgpTag::kEncrypted || packet.tag == PgpTag::kProtected;
    if (!is_data || !key || !message.empty()) return CorruptPgpData();
    ASSIGN_OR_RETURN(const std::string packets, DecryptedPackets(packet, *key));
    return LiteralIn(packets, decryption.bytes_max);
  }
}

}  // namespace orrery::sql
