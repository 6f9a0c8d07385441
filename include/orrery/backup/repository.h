// Repository: backups and an archive in one place of an object store: finds, reads, writes and deletes them.
// Thread-safe. Everything read is checked: bytes that are not what their manifest says are DataLoss and name the
// object. An object that is not encrypted the way the Place says is PermissionDenied.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/backup/manifest.h"
#include "orrery/base/kv_block.h"
#include "orrery/base/status_or.h"
#include "orrery/runtime/runtime.h"

namespace orrery::backup {

// The whole cluster if `database` is empty, and otherwise that database or one of its tables.
struct BackupPart {
  std::string database, schema, table;
};

struct Place {
  runtime::ObjectStoreAddress address;
  std::string passphrase;  // objects are encrypted with a key made of it; empty: they are not
  // For reading a place that an older release has mixed: unencrypted objects are accepted in spite of the passphrase,
  // and manifests that it does not open are skipped.
  bool allow_mixed = false;
  std::string cluster;  // FindChain uses only the backups of the cluster with this ID
  // Not encoded. Without `cluster`, FindChain prefers this one's backups, and refuses to choose among other clusters.
  std::string restoring_cluster;
  BackupPart wanted = {};  // not encoded; FindChain also uses the backups of a database or table that contain it
  template <class V>
  void Visit(V& v) {
    v(1, address);
    v(2, passphrase);
    v(3, allow_mixed);
    v(4, cluster);
  }
};
// With the node's own keys of the store. `passphrase_file`: of this node; empty: nothing is encrypted.
StatusOr<Place> ReadPlace(const runtime::Context& context, const std::string& url, const std::string& passphrase_file);

class Repository {
 public:
  static StatusOr<std::unique_ptr<Repository>> Open(const runtime::Context& context, const Place& place);
  virtual ~Repository() = default;

  // Backups by `to`, the oldest first; without segments.
  virtual StatusOr<std::vector<Manifest>> ListBackups(const runtime::Context& context) = 0;
  virtual StatusOr<std::vector<Manifest>> ListSegments(const runtime::Context& context, Timestamp after) = 0;
  virtual StatusOr<Manifest> FindBackup(const runtime::Context& context, std::string_view id) = 0;
  // What has to be read to have everything as of `to` (zero: as of the newest moment): a full backup, then what follows
  // it without a gap. OutOfRange, and from when to when there is anything, if that moment is not covered.
  // FailedPrecondition if `to` is zero and the location has newer data than any chain reaches.
  virtual StatusOr<std::vector<Manifest>> FindChain(const runtime::Context& context, Timestamp to) = 0;

  // PermissionDenied if a backup written now would be encrypted differently from what the place holds.
  virtual Status CheckPassphrase(const runtime::Context& /*context*/) { return OkStatus(); }

  // The versions of an object, by key.
  virtual StatusOr<KvBlock> Read(const runtime::Context& context, const DataObject& object) = 0;
  virtual StatusOr<DataObject> Write(const runtime::Context& context, std::string_view manifest_id,
                                     const kv::Span& span, const KvBlock& versions) = 0;
  // From now on the backup, or segment, counts. Fills in the parent's hash. A backup has to pass CheckPassphrase.
  virtual Status Publish(const runtime::Context& context, Manifest& manifest) = 0;
  // A backup with all that needs it, or what a failed one has left; the manifest goes first (W10). PermissionDenied:
  // the store does not let all of it go, and the message says what stays. Once it does, the same call removes that.
  virtual Status Delete(const runtime::Context& context, std::string_view id) = 0;
  // Deletes the segments of that cluster which end at `until` or before, the oldest first. Fails like Delete.
  virtual Status TrimArchive(const runtime::Context& context, std::string_view cluster_id, Timestamp until) = 0;
  // runtime::VersionedObjects.
  virtual bool KeepsVersions() const { return false; }
  // How long each call goes on trying while the store is away; by default some seconds. Before other tasks use it.
  virtual void SetPatience(Duration /*patience*/) {}
};

// The rows of a span as of one moment, out of a chain: the newest version of each key that is no deletion. Holds a
// bounded part of them at a time. Not thread-safe.
class ChainReader {
 public:
  static std::unique_ptr<ChainReader> Create(Repository& repository, std::vector<Manifest> chain, kv::Span span,
                                             Timestamp to);
  virtual ~ChainReader() = default;
  // The next rows by key, some megabytes; an empty block: there are no more.
  virtual StatusOr<KvBlock> Next(const runtime::Context& context) = 0;
};

}  // namespace orrery::backup
