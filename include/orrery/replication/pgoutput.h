// The messages of PostgreSQL's streaming replication protocol and of pgoutput, version 1. Pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"

namespace orrery::replication::pgoutput {

// A position in a stream. In this server's streams, it is a wall time in nanoseconds before which all commits lie.
using Lsn = uint64_t;
std::string FormatLsn(Lsn lsn);
StatusOr<Lsn> ParseLsn(std::string_view text);

struct Relation {
  struct Column {
    std::string name;
    bool is_key = false;
    uint32_t type = 0;
    int32_t typmod = -1;
  };
  uint32_t id = 0;
  std::string schema, name;
  char identity = 'd';  // pg_class.relreplident
  std::vector<Column> columns;
};

struct Value {
  static constexpr char kNull = 'n', kUnchanged = 'u', kText = 't', kBinary = 'b';
  char kind = kNull;
  std::string bytes;
  friend bool operator==(const Value&, const Value&) = default;
};
using Tuple = std::vector<Value>;

struct Message {
  static constexpr char kBegin = 'B', kCommit = 'C', kRelation = 'R', kInsert = 'I', kUpdate = 'U', kDelete = 'D',
                        kTruncate = 'T', kKeepalive = 'k';
  char type = 0;
  Lsn lsn = 0;        // kBegin: of the commit; kCommit: after it; kKeepalive: up to which all has been sent
  int64_t time = 0;   // of these three; a timestamptz
  Relation relation;  // of a row's change, only the ID and the identity
  std::optional<Tuple> before;
  Tuple after;
  std::vector<uint32_t> truncated;
  bool restarts_identity = false;
};

// Any type but kKeepalive.
std::string Encode(const Message& message);
// The bodies of CopyData messages.
std::string DataFrame(Lsn lsn, std::string_view encoded, int64_t time = 0);
std::string KeepaliveFrame(Lsn lsn);
// Origins, types and logical messages are returned without contents. 08P01 if it is malformed.
StatusOr<Message> DecodeFrame(std::string_view frame);

struct Feedback {
  Lsn flushed = 0;
  bool wants_reply = false;
};
std::string FeedbackFrame(const Feedback& feedback, int64_t time);
StatusOr<Feedback> DecodeFeedback(std::string_view frame);

// The timestamptz of one of this server's positions.
int64_t TimeOf(Lsn lsn);

}  // namespace orrery::replication::pgoutput
