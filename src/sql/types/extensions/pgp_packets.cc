#include "sql/types/extensions/pgp_packets.h"

#include <algorithm>
#include <array>
#include <optional>

#include "orrery/base/work_limits.h"
#include "orrery/sql/types/password.h"
#include "sql/types/binary_reader.h"
#include "sql/types/extensions/pgp_keys.h"

namespace orrery::sql {
namespace {

// A body of the new format may come in parts, each of which has a length.
void TakeNewPacketBody(BinaryReader& in, std::string& body) {
  for (bool is_partial = true; is_partial && in.fault().ok();) {
    const size_t first = in.Take<uint8_t>();
    is_partial = first >= 224 && first < 255;
    size_t size = first;
    if (first >= 192 && first < 224) size = ((first - 192) << 8) + in.Take<uint8_t>() + 192;
    if (is_partial) size = size_t{1} << (first & 31);
    if (first == 255) size = in.Take<uint32_t>();
    body += in.TakeBytes(size);
  }
}

std::string KeyIdText(std::string_view id) {
  std::string out;
  for (const char byte : id) out += {"0123456789ABCDEF"[uint8_t(byte) >> 4], "0123456789ABCDEF"[byte & 15]};
  return out;
}

Status CorruptArmor() { return PgpError("Corrupt ascii-armor"); }

std::string ArmorChecksum(std::string_view data) {
  static constexpr auto kRemainders = [] {
    std::array<uint32_t, 256> table{};
    for (uint32_t byte = 0; byte < table.size(); ++byte) {
      table[byte] = byte << 16;
      for (int bit = 0; bit < 8; ++bit) table[byte] = table[byte] << 1 ^ (table[byte] >> 23 & 1) * 0x1864CFB;
    }
    return table;
  }();
  uint32_t sum = 0xB704CE;
  for (const char byte : data) sum = sum << 8 ^ kRemainders[uint8_t(sum >> 16) ^ uint8_t(byte)];
  return "=" + ToBase64(std::string{char(sum >> 16), char(sum >> 8), char(sum)});
}

std::string_view TakeArmorLine(std::string_view& text) {
  std::string_view line = text.substr(0, text.find('\n'));
  text.remove_prefix(std::min(line.size() + 1, text.size()));
  if (line.ends_with('\r')) line.remove_suffix(1);
  return line;
}

// Returns the lines between the first line of the armor and its last.
StatusOr<std::string_view> ArmoredLines(std::string_view text) {
  const auto is_boundary = [](std::string_view line, std::string_view start) {
    return line.starts_with(start) && line.ends_with("-----") && !line.ends_with("------");
  };
  while (!text.empty() && !is_boundary(TakeArmorLine(text), "-----BEGIN")) {
  }
  for (std::string_view rest = text; !rest.empty();) {
    const size_t size = text.size() - rest.size();
    if (is_boundary(TakeArmorLine(rest), "-----END")) return text.substr(0, size);
  }
  return CorruptArmor();
}

}  // namespace

StatusOr<PgpPacket> TakePgpPacket(std::string_view& in) {
  constexpr size_t kStepsPerPacket = 64;
  SpendWork(kStepsPerPacket);
  BinaryReader reader(in);
  const auto header = reader.Take<uint8_t>();
  const bool is_new_format = (header & 0x40) != 0;
  PgpPacket packet{.tag = PgpTag(is_new_format ? header & 63 : header >> 2 & 15), .body = {}};
  if (is_new_format) TakeNewPacketBody(reader, packet.body);
  else if ((header & 3) == 0) packet.body = reader.TakeBytes(reader.Take<uint8_t>());
  else if ((header & 3) == 1) packet.body = reader.TakeBytes(reader.Take<uint16_t>());
  else if ((header & 3) == 2) packet.body = reader.TakeBytes(reader.Take<uint32_t>());
  else packet.body = reader.TakeAll();
  if ((header & 0x80) == 0 || !reader.fault().ok()) return CorruptPgpData();
  in = reader.TakeAll();
  return packet;
}

void AppendPgpPacket(PgpTag tag, std::string_view body, std::string& out) {
  out += char(0xC0 | uint8_t(tag));
  if (body.size() < 192) {
    out += char(body.size());
  } else if (body.size() < 8384) {
    PutBig(uint16_t(body.size() - 192 + (192 << 8)), out);
  } else {
    out += '\xFF';
    PutBig(uint32_t(body.size()), out);
  }
  out += body;
}

StatusOr<std::string> PgpKeyId(std::string_view data) {
  std::string found;
  bool has_password = false;
  while (!data.empty()) {
    ASSIGN_OR_RETURN(const PgpPacket packet, TakePgpPacket(data));
    if (packet.tag == PgpTag::kEncrypted || packet.tag == PgpTag::kProtected) break;
    has_password = has_password || packet.tag == PgpTag::kPasswordSession;
    std::string id;
    if (packet.tag == PgpTag::kPublicSubkey || packet.tag == PgpTag::kSecretSubkey) {
      ASSIGN_OR_RETURN(const std::optional<PgpSubkey> key, ReadSubkey(packet.body));
      if (key) id = KeyIdText(key->id);
    } else if (packet.tag == PgpTag::kPublicKeySession) {
      if (packet.body.size() < 9) return CorruptPgpData();
      id = KeyIdText(packet.body.substr(1, 8));
    }
    if (!id.empty() && !found.empty()) return PgpError("Several keys given - pgcrypto does not handle keyring");
    found += id;
  }
  if (found.empty() && !has_password) return PgpError("No encryption key found");
  return found.empty() ? "SYMKEY" : found == std::string(16, '0') ? "ANYKEY" : found;
}

std::string Armor(std::string_view data, const ArmorHeaders& headers) {
  constexpr size_t kLineBytes = 57;
  std::string out = "-----BEGIN PGP MESSAGE-----\n";
  for (const auto& [key, value] : headers) out.append(key).append(": ").append(value).append("\n");
  out += '\n';
  for (size_t at = 0; at < data.size(); at += kLineBytes) out += ToBase64(data.substr(at, kLineBytes)) + '\n';
  return out + ArmorChecksum(data) + "\n-----END PGP MESSAGE-----\n";
}

StatusOr<std::string> Dearmor(std::string_view text) {
  ASSIGN_OR_RETURN(std::string_view lines, ArmoredLines(text));
  while (!TakeArmorLine(lines).empty()) {  // the headers
  }
  const size_t checksum = lines.rfind('=');
  if (checksum == std::string_view::npos) return CorruptArmor();
  std::string encoded(lines.substr(0, checksum));
  std::erase_if(encoded, [](char c) { return c == ' ' || c == '\t' || c == '\r' || c == '\n'; });
  std::optional<std::string> data = encoded.empty() ? std::string() : FromBase64(encoded);
  if (!data || !lines.substr(checksum).starts_with(ArmorChecksum(*data))) return CorruptArmor();
  return *std::move(data);
}

StatusOr<ArmorHeaders> HeadersOfArmor(std::string_view text) {
  ASSIGN_OR_RETURN(std::string_view lines, ArmoredLines(text));
  ArmorHeaders headers;
  for (std::string_view line = TakeArmorLine(lines); !line.empty(); line = TakeArmorLine(lines)) {
    const size_t colon = line.find(": ");
    if (colon == std::string_view::npos) return CorruptArmor();
    headers.emplace_back(line.substr(0, colon), line.substr(colon + 2));
  }
  return headers;
}

}  // namespace orrery::sql
