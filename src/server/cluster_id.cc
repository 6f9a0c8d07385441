#include "server/cluster_id.h"

#include <algorithm>

#include "orrery/base/hash.h"

namespace orrery::server {
namespace {

constexpr size_t kDigits = 32;
constexpr size_t kNameBytesMax = 31;

bool IsHex(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](char c) { return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f'); });
}

}  // namespace

std::string NewClusterId(runtime::Random& random, std::string_view name) {
  std::string bytes;
  for (int i = 0; i < 2; ++i) {
    const uint64_t word = random.Next();
    for (int b = 0; b < 8; ++b) bytes.push_back(char(word >> (8 * b)));
  }
  const std::string digits = HexEncode(bytes);
  return name.empty() ? digits : std::string(name) + "-" + digits;
}

std::string_view NameOfCluster(std::string_view id) {
  if (id.size() <= kDigits + 1 || id[id.size() - kDigits - 1] != '-' || !IsHex(id.substr(id.size() - kDigits)))
    return {};
  return id.substr(0, id.size() - kDigits - 1);
}

bool IsMeant(std::string_view told, std::string_view cluster_id) {
  if (told == cluster_id) return true;
  return told != kAloneName && told == NameOfCluster(cluster_id);
}

Status NotMeant(std::string_view cluster_id) {
  const std::string id(cluster_id);
  return FailedPreconditionError("the node there is part of cluster " + id +
                                 ", which this node is not configured to join")
      .WithHint("If that is the wrong cluster, correct --join. To join it, add --cluster " + id + ".");
}

bool IsClusterId(std::string_view told) {
  return !NameOfCluster(told).empty() || (told.size() == kDigits && IsHex(told));
}

Status CheckTold(std::string_view told) {
  const bool plain = std::all_of(told.begin(), told.end(), [](char c) {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_' || c == '-';
  });
  if (plain && (IsClusterId(told) || (told.size() <= kNameBytesMax && told != kAloneName))) return OkStatus();
  return InvalidArgumentError(
      "\"" + std::string(told) +
      "\" is neither an id nor a name of a cluster: up to 31 letters, digits, \"_\" and \"-\", but not \"alone\"");
}

}  // namespace orrery::server
