// The archive: a copy of every version some seconds after it was committed, so that any moment can come back and not
// only those of backups. One node at a time works at it. What it archives to, and how far it is, are records of the
// cluster span, without any secret: each node has its own keys of the store, and the file with the passphrase.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/backup/service.h"

namespace orrery::backup {

// Of the archive, in the record of protections (kv/client/protection.h): until a segment has them, versions and dropped
// tables stay where they are. While nothing is archived for longer than this, they go, and the archive has a gap.
inline constexpr std::string_view kArchiveOwner = "archive";
inline constexpr Duration kOutageMax = 12h;

// As somebody has asked for it.
inline constexpr std::string_view kArchiveSettings = "backup_archive";  // docs/formats/admin_messages.md
struct ArchiveSettings {
  std::string url;              // empty: there is none
  std::string passphrase_file;  // on each node; empty: it is not encrypted
  int64_t started_wall_ns = 0;
  int64_t interval_ns = 3'000'000'000;  // between segments, at least: most of what may be lost with the whole cluster
  template <class V>
  void Visit(V& v) {
    v(1, url);
    v(2, passphrase_file);
    v(3, started_wall_ns);
    v(4, interval_ns);
  }
};
// It begins with a full backup. AlreadyExists: there is one, somewhere else.
Status StartArchive(const runtime::Context& context, kv::Database& database, const ArchiveSettings& settings);
// What was archived stays. The settings as they were.
StatusOr<ArchiveSettings> StopArchive(const runtime::Context& context, kv::Database& database);
StatusOr<ArchiveSettings> FindArchive(const runtime::Context& context, kv::Database& database);

// Nothing in between was archived.
struct ArchiveGap {
  Timestamp from;
  Timestamp to;
  std::string cause;
  template <class V>
  void Visit(V& v) {
    v(1, from);
    v(2, to);
    v(3, cause);
  }
};

inline constexpr std::string_view kArchiveStatus = "archive_status";
struct ArchiveStatus {
  NodeId node;                   // that works at it
  uint64_t sequence = 0;         // one more with each change of node
  Timestamp expiration;          // of the node's right to; it renews that while it works
  std::string url;               // of the place that the rest is about
  std::string last;              // the newest manifest, which the next one follows
  Timestamp since;               // from here
  Timestamp watermark;           // to here the archive has everything, but for the gaps. Zero: it has not begun yet
  std::vector<ArchiveGap> gaps;  // the last ones, the oldest first
  std::string error;             // what keeps it from going on; empty: nothing
  int64_t failing_since_ns = 0;  // wall time
  Timestamp quiet_until;  // above the watermark: from there to here nothing was written, which no segment says yet
  template <class V>
  void Visit(V& v) {
    v(1, node);
    v(2, sequence);
    v(3, expiration);
    v(4, url);
    v(5, last);
    v(6, since);
    v(7, watermark);
    v(8, gaps);
    v(9, error);
    v(10, failing_since_ns);
    v(11, quiet_until);
  }
  // What was committed up to here survives the whole cluster.
  Timestamp SafeUntil() const { return std::max(watermark, quiet_until); }
};
StatusOr<ArchiveStatus> ReadArchiveStatus(const runtime::Context& context, kv::Database& database);

// Does a node's part, in a task of its own, until it is destroyed. Thread-safe.
class Archiver {
 public:
  static std::unique_ptr<Archiver> Start(const runtime::Context& context, const ServiceDeps& deps);
  virtual ~Archiver() = default;
  // The settings have changed: nobody should have to wait for its next look.
  virtual void Wake() = 0;
};

}  // namespace orrery::backup
