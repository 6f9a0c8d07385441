#include "orrery/backup/objects.h"

#include <zstd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <memory>

#include "orrery/base/assert.h"
#include "orrery/base/hash.h"
#include "orrery/base/wire.h"

namespace orrery::backup {
namespace {

constexpr std::string_view kMagic = "OBK\1";
constexpr char kPlain = 0;
constexpr char kEncrypted = 1;
constexpr size_t kHeaderBytes = 5;
constexpr int kLevel = 3;
constexpr size_t kHashBytes = 32;
// Of an object's content, unless its manifest states more: a larger size is damage, and must not be allocated.
constexpr uint64_t kContentBytesMax = 1ull << 30;

struct PackerDeleter {
  void operator()(ZSTD_CCtx* context) const { ZSTD_freeCCtx(context); }
};

std::string Compress(std::string_view content) {
  const std::unique_ptr<ZSTD_CCtx, PackerDeleter> context(ZSTD_createCCtx());
  ZSTD_CCtx_setParameter(context.get(), ZSTD_c_compressionLevel, kLevel);
  ZSTD_CCtx_setParameter(context.get(), ZSTD_c_checksumFlag, 1);
  std::string out(ZSTD_compressBound(content.size()), '\0');
  const size_t size = ZSTD_compress2(context.get(), out.data(), out.size(), content.data(), content.size());
  ORRERY_ASSERT(!ZSTD_isError(size), "zstd has room for what it makes");
  out.resize(size);
  return out;
}

StatusOr<std::string> Decompress(std::string_view packed, uint64_t stated_bytes) {
  const unsigned long long bytes = ZSTD_getFrameContentSize(packed.data(), packed.size());
  const uint64_t bytes_max = std::max(kContentBytesMax, stated_bytes);
  if (bytes == ZSTD_CONTENTSIZE_ERROR || bytes == ZSTD_CONTENTSIZE_UNKNOWN || bytes > bytes_max) {
    return DataLossError("it is not a backup object");
  }
  std::string out(size_t(bytes), '\0');
  const size_t size = ZSTD_decompress(out.data(), out.size(), packed.data(), packed.size());
  if (ZSTD_isError(size) || size != out.size()) return DataLossError("its bytes have changed since they were written");
  return out;
}

struct Civil {
  int year, month, day, hour, minute, second;
};
Civil CivilOf(Timestamp ts) {
  const std::chrono::sys_time<std::chrono::nanoseconds> time{std::chrono::nanoseconds(ts.wall_ns)};
  const auto day = std::chrono::floor<std::chrono::days>(time);
  const std::chrono::year_month_day date(day);
  const std::chrono::hh_mm_ss clock(std::chrono::floor<std::chrono::seconds>(time - day));
  return {int(date.year()),           int(unsigned(date.month())),  int(unsigned(date.day())),
          int(clock.hours().count()), int(clock.minutes().count()), int(clock.seconds().count())};
}

std::string Formatted(const char* format, const Civil& at) {
  char text[64];
  const int size = std::snprintf(text, sizeof text, format, at.year, at.month, at.day, at.hour, at.minute, at.second);
  return {text, size_t(size)};
}

}  // namespace

std::string Pack(Keyring& keyring, std::string_view content) {
  const std::string packed = Compress(content);
  std::string out(kMagic);
  out.push_back(keyring.encrypts() ? kEncrypted : kPlain);
  if (keyring.encrypts()) {
    keyring.Seal(packed, out);
  } else {
    out.append(packed);
  }
  return out;
}

StatusOr<std::string> Unpack(Keyring& keyring, std::string_view bytes, uint64_t stated_bytes) {
  if (bytes.size() < kHeaderBytes || !bytes.starts_with(kMagic)) return DataLossError("it is not a backup object");
  if (bytes[kHeaderBytes - 1] == kPlain) {
    // Anyone who can write to the store can forge such an object; the passphrase does not vouch for it.
    if (!keyring.accepts_unencrypted()) return PassphraseMismatch("it is not encrypted, but a passphrase was given");
    return Decompress(bytes.substr(kHeaderBytes), stated_bytes);
  }
  if (bytes[kHeaderBytes - 1] != kEncrypted) return DataLossError("it is not a backup object");
  ASSIGN_OR_RETURN(const std::string packed, keyring.Open(bytes, kHeaderBytes));
  return Decompress(packed, stated_bytes);
}

StatusOr<KvBlock> UnpackVersions(Keyring& keyring, const DataObject& object, std::string_view bytes) {
  if (bytes.size() != object.bytes || !object.name.ends_with(HexEncode(Sha256(bytes)))) {
    return DataLossError("its bytes are not those that were written: " + std::to_string(bytes.size()) + " of " +
                         std::to_string(object.bytes));
  }
  ASSIGN_OR_RETURN(const std::string content, Unpack(keyring, bytes, object.read_bytes));
  KvBlock versions;
  RETURN_IF_ERROR(wire::Decode(content, versions));
  uint64_t count = 0;
  std::string_view last;
  auto version = versions.Begin();
  while (version.Next()) {
    if (!object.span.Contains(version.key()) || version.key() < last) return DataLossError("its keys are not in order");
    last = version.key();
    ++count;
  }
  if (version.malformed() || count != object.versions) return DataLossError("its versions are incomplete");
  return versions;
}

std::string PackManifest(Keyring& keyring, const Manifest& manifest) {
  std::string bytes = Pack(keyring, wire::Encode(manifest));
  bytes.append(Sha256(bytes));
  return bytes;
}

std::string HashOfManifest(std::string_view bytes) {
  return std::string(bytes.substr(bytes.size() - std::min(bytes.size(), kHashBytes)));
}

StatusOr<Manifest> UnpackManifest(Keyring& keyring, std::string_view id, std::string_view bytes) {
  const std::string hash = HashOfManifest(bytes);
  bytes.remove_suffix(hash.size());
  if (Sha256(bytes) != hash) return DataLossError("its bytes have changed since they were written");
  ASSIGN_OR_RETURN(const std::string content, Unpack(keyring, bytes));
  Manifest manifest;
  RETURN_IF_ERROR(wire::Decode(content, manifest));
  if (manifest.format > kFormatWithBuckets) {
    return UnsupportedError("a backup of format " + std::to_string(manifest.format));
  }
  if (manifest.id != id) return DataLossError("it is the manifest of " + Printable(manifest.id));
  return manifest;
}

std::string ManifestName(Kind kind, std::string_view id) {
  return std::string(kind == Kind::kSegment ? kSegmentFolder : kBackupFolder).append(id);
}

std::string DataFolder(std::string_view id) { return std::string("data/").append(id).append("/"); }

std::string TimeInName(Timestamp ts) { return Formatted("%04d%02d%02dT%02d%02d%02dZ", CivilOf(ts)); }

std::string ManifestId(Timestamp to, uint64_t writer) {
  char suffix[24];
  const int size = std::snprintf(suffix, sizeof suffix, "-%08x", unsigned(writer & 0xffffffff));
  return TimeInName(to).append(suffix, size_t(size));
}

bool IsManifestId(std::string_view id) {
  const auto is_allowed = [](char c) {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '-';
  };
  return !id.empty() && id.size() <= 100 && std::ranges::all_of(id, is_allowed);
}

std::string ShownTime(Timestamp ts) {
  std::string out = Formatted("%04d-%02d-%02d %02d:%02d:%02d", CivilOf(ts));
  char fraction[16];
  const int size = std::snprintf(fraction, sizeof fraction, ".%09d", int(ts.wall_ns % 1'000'000'000));
  std::string_view digits(fraction, size_t(size));
  while (digits.ends_with('0')) digits.remove_suffix(1);
  if (digits != ".") out.append(digits);
  return out + " UTC";
}

}  // namespace orrery::backup
