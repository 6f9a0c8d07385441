#include "server/api/public_status.h"

#include <array>
#include <cstdint>
#include <map>
#include <utility>

#include "orrery/base/ordered_encoding.h"
#include "orrery/kv/api/keys.h"

namespace orrery::server {
namespace {

constexpr size_t kHiddenNumberDigits = 8;

// A condition, and the text in its reason that precedes the quoted error.
constexpr std::array<std::pair<std::string_view, std::string_view>, 5> kQuotingConditions = {
    {{"archive", ": "},
     {"backup", ": "},
     {"backup_directory", ": "},
     {"rehearsal", ": "},
     {"outdated_store", "damaged: "}}};

// The length of the part of a key that precedes the columns of a row (docs/formats/rows.md).
size_t PublicKeyLength(std::string_view key) {
  if (!key.starts_with(kv::kTableDataStart)) return key.size();
  std::string_view rest = key.substr(kv::kTableDataStart.size());
  for (int ids = 0; ids < 2; ++ids) {  // of the table and of the index
    std::string_view after = rest;
    uint64_t id = 0;
    if (!ordered::ReadUint(after, id)) break;
    rest = after;
  }
  return key.size() - rest.size();
}

void HideRowKeys(StatusResponse& status) {
  std::map<std::string, std::string> shown;  // by the real key
  const auto for_each_boundary = [&](const auto& visit) {
    for (NodeReport& node : status.nodes) {
      for (RangeReport& range : node.ranges) {
        visit(range.descriptor.start);
        visit(range.descriptor.end);
      }
    }
  };
  for_each_boundary([&](const std::string& key) {
    if (PublicKeyLength(key) < key.size()) shown.try_emplace(key);
  });
  size_t count = 0;
  for (auto& [key, text] : shown) {
    const std::string number = std::to_string(++count);
    text = key.substr(0, PublicKeyLength(key)) + "<hidden ";
    if (number.size() < kHiddenNumberDigits) text.append(kHiddenNumberDigits - number.size(), '0');
    text += number + ">";
  }
  for_each_boundary([&](std::string& key) {
    if (const auto found = shown.find(key); found != shown.end()) key = found->second;
  });
}

}  // namespace

std::string PublicReason(std::string_view condition, std::string_view reason) {
  for (const auto& [name, marker] : kQuotingConditions) {
    const size_t found = name == condition ? reason.find(marker) : std::string_view::npos;
    if (found != std::string_view::npos)
      return std::string(reason.substr(0, found + marker.size())) + "the node's log and `dbctl events` have the cause";
  }
  return std::string(reason);
}

void HideRowData(StatusResponse& status) {
  HideRowKeys(status);
  for (NodeReport& node : status.nodes) {
    for (ConditionReport& condition : node.conditions)
      condition.reason = PublicReason(condition.name, condition.reason);
  }
}

}  // namespace orrery::server
