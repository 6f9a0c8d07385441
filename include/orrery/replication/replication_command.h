// The grammar of the commands of a replication connection. Pure functions.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "orrery/replication/pgoutput.h"

namespace orrery::replication {

struct ReplicationCommand {
  enum class Kind : uint8_t { kSql, kIdentifySystem, kCreateSlot, kDropSlot, kStart };
  Kind kind = Kind::kSql;
  std::string slot;
  std::string plugin;
  bool is_temporary = false;
  bool waits = false;
  pgoutput::Lsn start = 0;
  std::map<std::string, std::string> options;  // one without a value is "true"
};

// 42601, or 0A000 for the commands of physical replication.
StatusOr<ReplicationCommand> ParseReplicationCommand(std::string_view text);
// Identifiers that are separated by commas.
StatusOr<std::vector<std::string>> ParseNameList(std::string_view text);

}  // namespace orrery::replication
