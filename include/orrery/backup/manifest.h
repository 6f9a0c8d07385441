// Manifest: what one backup, or one segment of the archive, consists of. Written last, under a name of its own, so that
// what no manifest names does not count (W4, W5). docs/formats/backup.md has the objects' bytes and names.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/timestamp.h"
#include "orrery/kv/api/keys.h"

namespace orrery::backup {

enum class Kind : uint8_t {
  kFull = 0,         // everything as of `to`: the newest version of each key, no deletions
  kIncremental = 1,  // what has changed since `parent`: the newest version of each changed key, deletions included
  kSegment = 2,      // of the archive: every version in (from, to]
};

// One object with the versions of a span, by key (kv::ExportedVersion).
struct DataObject {
  std::string name;  // below the place's prefix; ends with the SHA-256 of its bytes
  kv::Span span;
  uint64_t bytes = 0;  // as stored
  uint64_t versions = 0;
  uint64_t read_bytes = 0;  // once read: what it takes of memory
  template <class V>
  void Visit(V& v) {
    v(1, name);
    v(2, span);
    v(3, bytes);
    v(4, versions);
    v(5, read_bytes);
  }
};

// What a table holds as of `to`, to compare a restored one with. Not of segments.
struct TableTotals {
  uint64_t id = 0;  // its descriptor's
  std::string database;
  std::string schema;
  std::string name;
  uint64_t rows = 0;
  uint64_t checksum = 0;  // of its rows (RowChecksum), whatever their order
  template <class V>
  void Visit(V& v) {
    v(1, id);
    v(2, database);
    v(3, schema);
    v(4, name);
    v(5, rows);
    v(6, checksum);
  }
};

// Of a backup with hash-sharded keys, which older releases would misread.
inline constexpr uint32_t kFormatWithBuckets = 2;

struct Manifest {
  uint32_t format = 1;
  std::string id;  // "20261220T101500Z-3f2a": its place among others by time, and who wrote it
  Kind kind = Kind::kFull;
  std::string parent;       // id of the manifest before it in the chain; empty: none
  std::string parent_hash;  // SHA-256 of that manifest's bytes
  std::string cluster_id;
  uint64_t timeline = 1;  // one more with each restore (W8)
  std::string database;   // of the backup of a part, one database or one table: else empty
  std::string schema;
  std::string table;
  Timestamp from;  // exclusive
  Timestamp to;
  int64_t started_wall_ns = 0;
  int64_t finished_wall_ns = 0;
  std::vector<kv::Span> spans;      // what it covers, whole
  std::vector<DataObject> objects;  // by span, without overlap
  std::vector<TableTotals> tables;
  std::string key_check;  // of an encrypted one: tells a wrong passphrase from damage
  // What created the backup, which determines what may delete it. A manual backup has neither.
  std::string schedule = {};
  bool starts_archive = false;
  uint32_t entries_version = 0;  // CorrectedEntries::version when the backup began
  template <class V>
  void Visit(V& v) {
    v(1, format);
    v(2, id);
    v(3, kind);
    v(4, parent);
    v(5, parent_hash);
    v(6, cluster_id);
    v(7, timeline);
    v(8, database);
    v(9, schema);
    v(10, table);
    v(11, from);
    v(12, to);
    v(13, started_wall_ns);
    v(14, finished_wall_ns);
    v(15, spans);
    v(16, objects);
    v(17, tables);
    v(18, key_check);
    v(19, schedule);
    v(20, starts_archive);
    v(21, entries_version);
  }
};

inline bool IsOfWholeCluster(const Manifest& manifest) { return manifest.database.empty() && manifest.table.empty(); }
// "cluster", "shop", "shop.public.orders": what it has, for people.
std::string ExtentName(const Manifest& manifest);

// The cluster span's record of a cluster's timeline, written as a counter is (kv/api/counter.h); absent: 1. A restore
// of the whole cluster puts one more than the backup's there.
inline constexpr std::string_view kTimelineRecord = "timeline";

// Of one row's key, without its storage's prefix (kv::TablePrefix), and value: a table's checksum is the sum over the
// rows of its primary index.
uint64_t RowChecksum(std::string_view key_in_table, std::string_view value);

}  // namespace orrery::backup
