// uuid-ossp: RFC 4122's UUIDs.
#include <openssl/evp.h>

#include <array>

#include "sql/types/extensions/extension_contents.h"

namespace orrery::sql {

namespace {

constexpr size_t kUuidSize = 16;
using Uuid = std::array<uint8_t, kUuidSize>;

Status SetUuid(const Uuid& uuid, Datum* out) {
  *out = Datum::Bytes({reinterpret_cast<const char*>(uuid.data()), uuid.size()});
  return OkStatus();
}

void SetUuidVersion(int version, Uuid& uuid) {
  uuid[6] = uint8_t((uuid[6] & 0x0F) | version << 4);
  uuid[8] = uint8_t((uuid[8] & 0x3F) | 0x80);
}

// The name spaces of the RFC's appendix C differ in their first word's last digit.
template <uint8_t kDigit>
Status UuidNameSpace(EvalContext&, Args, Datum* out) {
  return SetUuid({0x6b, 0xa7, 0xb8, kDigit, 0x9d, 0xad, 0x11, 0xd1, 0x80, 0xb4, 0x00, 0xc0, 0x4f, 0xd4, 0x30, 0xc8},
                 out);
}

template <int kVersion>
Status UuidOfName(EvalContext&, Args a, Datum* out) {
  const std::string text = std::string(a[0].as_bytes()) + std::string(a[1].as_bytes());
  uint8_t hash[EVP_MAX_MD_SIZE];
  if (EVP_Digest(text.data(), text.size(), hash, nullptr, kVersion == 3 ? EVP_md5() : EVP_sha1(), nullptr) != 1) {
    return InternalError("OpenSSL has no MD5 or SHA-1");
  }
  Uuid uuid;
  std::copy_n(hash, uuid.size(), uuid.begin());
  SetUuidVersion(kVersion, uuid);
  return SetUuid(uuid, out);
}

// By the clock. The node is a random number, as the RFC has it for those who do not tell their network address.
Status UuidOfTime(EvalContext& c, Args, Datum* out) {
  if (c.volatile_source == nullptr) return InternalError("uuid_generate_v1: no source");
  constexpr int64_t kGregorianToUnixUs = 12'219'292'800'000'000;  // from 1582-10-15
  const int64_t unix_us = c.volatile_source->WallNow() + kPostgresEpochUnixUs;
  const uint64_t random = c.volatile_source->NextRandom();
  const uint64_t ticks = uint64_t(unix_us + kGregorianToUnixUs) * 10 + random % 10;
  Uuid uuid;
  for (int i = 0; i < 4; ++i) uuid[size_t(i)] = uint8_t(ticks >> (24 - 8 * i));
  uuid[4] = uint8_t(ticks >> 40);
  uuid[5] = uint8_t(ticks >> 32);
  uuid[6] = uint8_t(ticks >> 56);
  uuid[7] = uint8_t(ticks >> 48);
  for (size_t i = 8; i < kUuidSize; ++i) uuid[i] = uint8_t(random >> (8 * (i - 8)));
  uuid[10] |= 1;  // a group address: nobody's
  SetUuidVersion(1, uuid);
  return SetUuid(uuid, out);
}

Status RandomUuidV4(EvalContext& c, Args, Datum* out) {
  if (c.volatile_source == nullptr) return InternalError("uuid_generate_v4: no source");
  Uuid uuid;
  for (size_t i = 0; i < kUuidSize; i += 8) {
    const uint64_t word = c.volatile_source->NextSecret();
    for (size_t j = 0; j < 8; ++j) uuid[i + j] = uint8_t(word >> (8 * j));
  }
  SetUuidVersion(4, uuid);
  return SetUuid(uuid, out);
}

constexpr FunctionRow kUuidFunctions[] = {
    {14400, "uuid_nil", "uuid_nil", "", 2950, 'f', 'i', true, false, 0},
    {14401, "uuid_ns_dns", "uuid_ns_dns", "", 2950, 'f', 'i', true, false, 0},
    {14402, "uuid_ns_url", "uuid_ns_url", "", 2950, 'f', 'i', true, false, 0},
    {14403, "uuid_ns_oid", "uuid_ns_oid", "", 2950, 'f', 'i', true, false, 0},
    {14404, "uuid_ns_x500", "uuid_ns_x500", "", 2950, 'f', 'i', true, false, 0},
    {14405, "uuid_generate_v1", "uuid_generate_v1", "", 2950, 'f', 'v', true, false, 0},
    {14406, "uuid_generate_v1mc", "uuid_generate_v1mc", "", 2950, 'f', 'v', true, false, 0},
    {14407, "uuid_generate_v3", "uuid_generate_v3", "2950 25", 2950, 'f', 'i', true, false, 0},
    {14408, "uuid_generate_v4", "uuid_generate_v4", "", 2950, 'f', 'v', true, false, 0},
    {14409, "uuid_generate_v5", "uuid_generate_v5", "2950 25", 2950, 'f', 'i', true, false, 0},
};

void RegisterUuids(EvaluatorTable& table) {
  table.Add("uuid_nil", [](EvalContext&, Args, Datum* out) { return SetUuid({}, out); });
  table.Add("uuid_ns_dns", &UuidNameSpace<0x10>);
  table.Add("uuid_ns_url", &UuidNameSpace<0x11>);
  table.Add("uuid_ns_oid", &UuidNameSpace<0x12>);
  table.Add("uuid_ns_x500", &UuidNameSpace<0x14>);
  table.Add("uuid_generate_v1", &UuidOfTime);
  table.Add("uuid_generate_v1mc", &UuidOfTime);
  table.Add("uuid_generate_v3", &UuidOfName<3>);
  table.Add("uuid_generate_v4", &RandomUuidV4);
  table.Add("uuid_generate_v5", &UuidOfName<5>);
}

}  // namespace

ExtensionContents UuidContents() { return {kUuidExtension, kUuidFunctions, {}, &RegisterUuids}; }

}  // namespace orrery::sql
