#include "orrery/backup/repository.h"

#include <algorithm>
#include <functional>
#include <map>
#include <set>

#include "backup/chain.h"
#include "backup/store_failure.h"
#include "orrery/backup/objects.h"
#include "orrery/base/hash.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/wire.h"
#include "orrery/runtime/backoff.h"
#include "orrery/runtime/for_each.h"
#include "orrery/runtime/sync.h"
#include "orrery/runtime/unanswered_attempt.h"
#include "orrery/runtime/versioned_objects.h"

namespace orrery::backup {
namespace {

using runtime::Context;

constexpr Duration kUsualPatience = 10s;
constexpr Duration kPauseMin = 100ms;
constexpr Duration kPauseMax = 4s;
constexpr Duration kLateRequestMax = 15min;  // S3 accepts a signature for as long
constexpr int kReadsMax = 3;                 // of an object that seems corrupt
constexpr size_t kReadersMax = 8;            // of manifests, at a time
// Segments have the end of their time in their names. One may begin long before it ends: so many behind a moment are
// looked at, too.
constexpr size_t kSegmentsBeyond = 16;

constexpr std::string_view kMixedHint =
    "The location contains backups with different passphrases, or with and without one. With --allow-mixed, dbctl uses "
    "the unencrypted ones and those that the passphrase decrypts.";
constexpr std::string_view kOnePassphraseHint =
    "All backups in a location must use the same passphrase, or none. Use that of the existing backups, or a new "
    "location.";

class ObjectRepository final : public Repository {
 public:
  ObjectRepository(std::unique_ptr<runtime::ObjectStore> store, const Place& place, std::string_view salt)
      : store_(std::move(store)),
        allows_mixed_(place.allow_mixed),
        choice_{place.cluster, place.restoring_cluster},
        wanted_(place.wanted),
        keyring_(place.passphrase, salt,
                 place.allow_mixed ? Keyring::Unencrypted::kAccepted : Keyring::Unencrypted::kRefused) {}

  StatusOr<std::vector<Manifest>> ListBackups(const Context& context) override {
    Status damage;
    ASSIGN_OR_RETURN(const StoredManifests stored, ReadBackups(context, damage));
    RETURN_IF_ERROR(damage);
    return ManifestsOf(stored);
  }

  StatusOr<std::vector<Manifest>> ListSegments(const Context& context, Timestamp after) override {
    Status damage;
    ASSIGN_OR_RETURN(std::vector<Manifest> segments, ReadSegments(context, after, {}, damage));
    RETURN_IF_ERROR(damage);
    return segments;
  }

  StatusOr<Manifest> FindBackup(const Context& context, std::string_view id) override;
  StatusOr<std::vector<Manifest>> FindChain(const Context& context, Timestamp to) override;
  Status CheckPassphrase(const Context& context) override;

  StatusOr<KvBlock> Read(const Context& context, const DataObject& object) override {
    auto versions = GetUnpacked<KvBlock>(
        context, object.name, [&](std::string_view bytes) { return UnpackVersions(keyring_, object, bytes); });
    if (versions.status().code() == Code::kNotFound) return Named(object.name, DataLossError("it is missing"));
    return versions;
  }

  StatusOr<DataObject> Write(const Context& context, std::string_view manifest_id, const kv::Span& span,
                             const KvBlock& versions) override;
  Status Publish(const Context& context, Manifest& manifest) override;
  Status Delete(const Context& context, std::string_view id) override;
  Status TrimArchive(const Context& context, std::string_view cluster_id, Timestamp until) override;
  bool KeepsVersions() const override {
    const auto* const versioned = dynamic_cast<const runtime::VersionedObjects*>(store_.get());
    return versioned != nullptr && versioned->KeepsVersions();
  }
  void SetPatience(Duration patience) override { patience_ = patience; }

 private:
  static std::vector<Manifest> ManifestsOf(const StoredManifests& stored) {
    std::vector<Manifest> out;
    out.reserve(stored.size());
    for (const StoredManifest& one : stored) out.push_back(one.manifest);
    return out;
  }
  Status Named(std::string_view object, const Status& status) const {
    if (status.message().find(std::string(object) + "\" in " + store_->name()) != std::string_view::npos) return status;
    return status.Annotate("object " + std::string(object) + " in " + store_->name());
  }

  template <class Call>
  Status Retry(const Context& context, const Call& call);
  StatusOr<std::string> Get(const Context& context, std::string_view name);
  // A response can be cut off or altered on the way. Callers delete data or restart the archive when an object is
  // corrupt, so only repeated reads establish that.
  template <class T, class Unpack>
  StatusOr<T> GetUnpacked(const Context& context, std::string_view name, const Unpack& unpack) {
    for (int reads = 1;; ++reads) {
      ASSIGN_OR_RETURN(const std::string bytes, Get(context, name));
      StatusOr<T> unpacked = unpack(bytes);
      if (unpacked.ok()) return unpacked;
      if (unpacked.status().code() != Code::kDataLoss || reads == kReadsMax) return Named(name, unpacked.status());
    }
  }
  Status Put(const Context& context, std::string_view name, std::string_view bytes);
  Status Erase(const Context& context, std::string_view name) {
    const Status status = Named(name, Retry(context, [&] { return store_->Delete(context, name); }));
    if (status.code() != Code::kPermissionDenied) return status;
    return status.WithHint("The object is under a retention lock, or the access key lacks permission to delete it.");
  }
  StatusOr<runtime::ObjectPage> ListPage(const Context& context, std::string_view prefix, std::string_view after);
  // Names below the prefix, which comes off.
  StatusOr<std::vector<std::string>> List(const Context& context, std::string_view prefix, std::string_view after);

  StatusOr<StoredManifest> ReadManifest(const Context& context, Kind kind, std::string_view id);
  // One result for each id.
  StatusOr<std::vector<StatusOr<StoredManifest>>> ReadEach(const Context& context, Kind kind,
                                                           const std::vector<std::string>& ids);
  // Those of these ids that are there, by `to`. `damage`: why one could not be read.
  StatusOr<StoredManifests> ReadManifests(const Context& context, Kind kind, const std::vector<std::string>& ids,
                                          Status& damage);
  StatusOr<StoredManifests> ReadBackups(const Context& context, Status& damage);
  Status AddUnlistedParents(const Context& context, Kind kind, Timestamp after, StoredManifests& manifests,
                            Status& damage);
  // Those that end after `after` and, unless `to` is zero, are of use for a moment up to then.
  StatusOr<std::vector<Manifest>> ReadSegments(const Context& context, Timestamp after, Timestamp to, Status& damage);
  // `chain`: what comes closest; it ends at `reached`.
  Status NotCovered(const StoredManifests& backups, Timestamp to, const std::vector<Manifest>& chain,
                    Timestamp reached);
  Status CheckPassphraseOf(const Context& context, Kind kind, std::vector<std::string> ids);
  // DataLoss if one of its objects is missing or has another size.
  Status CheckPresent(const Context& context, const Manifest& backup);
  // FailedPrecondition if the incremental backup could not be restored with its parents.
  Status CheckParents(const Context& context, const Manifest& backup, StoredManifest parent);
  StatusOr<StoredManifest> ReadParent(const Context& context, const Manifest& manifest);
  Status PutManifest(const Context& context, const Manifest& manifest, std::string_view bytes);
  Status PutFirstOfItsPassphrase(const Context& context, const Manifest& backup, std::string_view bytes);
  // Deletes the objects of the oldest unanswered segment if its manifest has not arrived in time.
  Status SettleUnanswered(const Context& context);
  Status DeleteObjects(const Context& context, std::string_view id, bool& found);
  Status DeleteSegment(const Context& context, const std::string& id);
  Status DeleteSegments(const Context& context, const Manifest& deleted, const StoredManifests& backups);

  const std::unique_ptr<runtime::ObjectStore> store_;
  const bool allows_mixed_;
  const ClusterChoice choice_;
  const BackupPart wanted_;
  Keyring keyring_;
  Duration patience_ = kUsualPatience;
  runtime::Mutex mutex_{"backup_repository"};
  // By the manifest that is to come: a listing may not show them yet when a failed backup is deleted.
  std::map<std::string, std::set<std::string>, std::less<>> written_ ABSL_GUARDED_BY(mutex_);
  // Manifests that have been opened, and that CheckPassphrase need not read again. Segments are too many to remember.
  std::set<std::string, std::less<>> opened_backups_ ABSL_GUARDED_BY(mutex_);
  // Segments that failed with UnansweredManifest, and when.
  std::map<std::string, MonoTime, std::less<>> unanswered_ ABSL_GUARDED_BY(mutex_);
};

// A store that keeps objects may refuse one that is there already: an answer was lost, or another node has written it.
Status ObjectRepository::Put(const Context& context, std::string_view name, std::string_view bytes) {
  int attempts = 0;
  Status status = Retry(context, [&] {
    ++attempts;
    return store_->Put(context, name, bytes);
  });
  if (!status.ok() && attempts > 1) status = status.WithPayload(std::make_shared<runtime::UnansweredAttempt>());
  if (status.code() != Code::kPermissionDenied) return Named(name, status);
  const StatusOr<std::string> present = Get(context, name);
  return present.ok() && *present == bytes ? OkStatus() : Named(name, status);
}

template <class Call>
Status ObjectRepository::Retry(const Context& context, const Call& call) {
  runtime::Backoff backoff({kPauseMin, kPauseMax});
  const runtime::Clock& clock = context.runtime().clock();
  const MonoTime end = clock.MonoNow() + patience_;
  while (true) {
    const Status status = MarkStoreFailure(call());
    const Duration pause = backoff.PauseAfter(status);
    if (status.code() != Code::kUnavailable || clock.MonoNow() + pause > end) return status;
    if (!context.runtime().scheduler().SleepFor(context, pause).ok()) return status;
  }
}

StatusOr<std::string> ObjectRepository::Get(const Context& context, std::string_view name) {
  std::string bytes;
  const Status status = Retry(context, [&]() -> Status {
    ASSIGN_OR_RETURN(bytes, store_->Get(context, name));
    return OkStatus();
  });
  if (!status.ok()) return Named(name, status);
  return bytes;
}

StatusOr<runtime::ObjectPage> ObjectRepository::ListPage(const Context& context, std::string_view prefix,
                                                         std::string_view after) {
  runtime::ObjectPage page;
  const Status status = Retry(context, [&]() -> Status {
    ASSIGN_OR_RETURN(page, store_->List(context, prefix, after));
    return OkStatus();
  });
  if (!status.ok()) return status.Annotate("listing " + std::string(prefix) + " in " + store_->name());
  return page;
}

StatusOr<std::vector<std::string>> ObjectRepository::List(const Context& context, std::string_view prefix,
                                                          std::string_view after) {
  std::vector<std::string> out;
  std::string last(after);
  while (true) {
    ASSIGN_OR_RETURN(const runtime::ObjectPage page, ListPage(context, prefix, last));
    for (const runtime::ObjectInfo& object : page.objects) {
      if (object.name.starts_with(prefix)) out.push_back(object.name.substr(prefix.size()));
    }
    if (page.is_last || page.objects.empty()) return out;
    last = page.objects.back().name;
  }
}

StatusOr<StoredManifest> ObjectRepository::ReadManifest(const Context& context, Kind kind, std::string_view id) {
  if (!IsManifestId(id)) return NotFoundError("there is no backup " + Printable(id));
  const auto unpack = [&](std::string_view bytes) -> StatusOr<StoredManifest> {
    ASSIGN_OR_RETURN(Manifest manifest, UnpackManifest(keyring_, id, bytes));
    return StoredManifest{std::move(manifest), HashOfManifest(bytes)};
  };
  auto stored = GetUnpacked<StoredManifest>(context, ManifestName(kind, id), unpack);
  if (stored.status().code() == Code::kNotFound) {
    return NotFoundError("there is no backup " + std::string(id) + " in " + store_->name());
  }
  if (stored.ok() && kind != Kind::kSegment) {
    const runtime::MutexLock lock(mutex_);
    opened_backups_.emplace(id);
  }
  return stored;
}

StatusOr<std::vector<StatusOr<StoredManifest>>> ObjectRepository::ReadEach(const Context& context, Kind kind,
                                                                           const std::vector<std::string>& ids) {
  std::vector<StatusOr<StoredManifest>> read(ids.size(), NotFoundError("not read yet"));
  runtime::TaskGroup readers(context, "read manifests");
  const size_t count = std::min(kReadersMax, ids.size());
  for (size_t reader = 0; reader < count; ++reader) {
    readers.Spawn({}, [&, reader](const Context& task) -> Status {
      for (size_t i = reader; i < ids.size(); i += count) read[i] = ReadManifest(task, kind, ids[i]);
      return OkStatus();
    });
  }
  RETURN_IF_ERROR(readers.Join());
  return read;
}

StatusOr<StoredManifests> ObjectRepository::ReadManifests(const Context& context, Kind kind,
                                                          const std::vector<std::string>& ids, Status& damage) {
  ASSIGN_OR_RETURN(auto read, ReadEach(context, kind, ids));
  StoredManifests out;
  Status mismatch;
  for (auto& manifest : read) {
    const Code code = manifest.status().code();
    if (IsPassphraseMismatch(manifest.status())) {
      if (mismatch.ok()) mismatch = manifest.status();
    } else if (code == Code::kDataLoss || code == Code::kUnimplemented) {
      if (damage.ok()) damage = manifest.status();
    } else if (manifest.ok()) {
      out.push_back(*std::move(manifest));
    } else if (code != Code::kNotFound) {  // then it was deleted since it was listed
      return manifest.status();
    }
  }
  if (!mismatch.ok()) {
    const runtime::MutexLock lock(mutex_);
    if (opened_backups_.empty() && out.empty()) return mismatch;  // simply the wrong passphrase
    if (!allows_mixed_) return mismatch.WithHint(kMixedHint);
  }
  std::ranges::stable_sort(out, {}, [](const StoredManifest& one) { return one.manifest.to; });
  return out;
}

// A listing may lag behind, a name does not: what a manifest says it follows is there. Only where it begins after
// `after`: the caller needs nothing earlier.
Status ObjectRepository::AddUnlistedParents(const Context& context, Kind kind, Timestamp after,
                                            StoredManifests& manifests, Status& damage) {
  std::set<std::string, std::less<>> known;
  for (const StoredManifest& one : manifests) known.insert(one.manifest.id);
  std::vector<std::string> missing;
  const auto want_parent = [&](const Manifest& manifest) {
    if (manifest.from <= after || manifest.parent.empty()) return;
    if (known.insert(manifest.parent).second) missing.push_back(manifest.parent);
  };
  for (const StoredManifest& one : manifests) want_parent(one.manifest);
  while (!missing.empty()) {
    ASSIGN_OR_RETURN(StoredManifests found, ReadManifests(context, kind, std::exchange(missing, {}), damage));
    for (StoredManifest& one : found) {
      want_parent(one.manifest);
      manifests.push_back(std::move(one));
    }
  }
  std::ranges::stable_sort(manifests, {}, [](const StoredManifest& one) { return one.manifest.to; });
  return OkStatus();
}

StatusOr<StoredManifests> ObjectRepository::ReadBackups(const Context& context, Status& damage) {
  ASSIGN_OR_RETURN(const std::vector<std::string> ids, List(context, kBackupFolder, ""));
  ASSIGN_OR_RETURN(StoredManifests backups, ReadManifests(context, Kind::kFull, ids, damage));
  RETURN_IF_ERROR(AddUnlistedParents(context, Kind::kFull, {}, backups, damage));
  return backups;
}

StatusOr<std::vector<Manifest>> ObjectRepository::ReadSegments(const Context& context, Timestamp after, Timestamp to,
                                                               Status& damage) {
  // Names have whole seconds, and sort before a longer one that begins with them.
  const std::string first = after.IsZero() ? "" : std::string(kSegmentFolder) + TimeInName(after);
  ASSIGN_OR_RETURN(std::vector<std::string> ids, List(context, kSegmentFolder, first));
  if (!to.IsZero()) {
    const auto beyond = std::ranges::upper_bound(ids, TimeInName(to) + "~");
    if (size_t(ids.end() - beyond) > kSegmentsBeyond) ids.erase(beyond + kSegmentsBeyond, ids.end());
  }
  ASSIGN_OR_RETURN(StoredManifests stored, ReadManifests(context, Kind::kSegment, ids, damage));
  RETURN_IF_ERROR(AddUnlistedParents(context, Kind::kSegment, after, stored, damage));
  std::vector<Manifest> out = ManifestsOf(stored);
  std::erase_if(out, [&](const Manifest& segment) { return segment.to <= after; });
  return out;
}

StatusOr<Manifest> ObjectRepository::FindBackup(const Context& context, std::string_view id) {
  ASSIGN_OR_RETURN(StoredManifest found, ReadManifest(context, Kind::kFull, id));
  if (found.manifest.kind != Kind::kIncremental) return std::move(found.manifest);
  // An unusable parent is reported when it is itself requested. A replaced one can only be noticed here.
  const StatusOr<StoredManifest> parent = ReadManifest(context, Kind::kFull, found.manifest.parent);
  const Status& read = parent.status();
  if (read.code() != Code::kNotFound && !IsCorruptObject(read) && !IsPassphraseMismatch(read)) RETURN_IF_ERROR(read);
  if (parent.ok()) RETURN_IF_ERROR(CheckIsParent(*parent, found.manifest));
  return std::move(found.manifest);
}

StatusOr<std::vector<Manifest>> ObjectRepository::FindChain(const Context& context, Timestamp to) {
  Status damage;
  ASSIGN_OR_RETURN(StoredManifests backups, ReadBackups(context, damage));
  // Whoever asks for the newest moment must not get an older one because the newest cannot be read.
  if (to.IsZero() || backups.empty())
    RETURN_IF_ERROR(damage.WithHint("Specify the time to restore to, or delete the backup."));
  if (backups.empty()) return NotFoundError("there is no backup in " + store_->name());
  RETURN_IF_ERROR(KeepOneCluster(backups, choice_, to));
  const Manifest* const part = FindBackupOfPart(backups, wanted_, to);
  if (part != nullptr && !to.IsZero()) return WithParents(backups, part->id);
  auto chain = ChooseBackups(backups, to);
  if (part != nullptr && !chain.ok()) chain = WithParents(backups, part->id);
  if (chain.status().code() == Code::kOutOfRange) return damage.ok() ? NotCovered(backups, to, {}, {}) : damage;
  if (!chain.ok()) return damage.ok() ? chain.status() : damage;
  ASSIGN_OR_RETURN(const std::vector<Manifest> segments, ReadSegments(context, chain->back().to, to, damage));
  if (to.IsZero()) RETURN_IF_ERROR(damage.WithHint("Specify the time to restore to."));
  const Timestamp reached = ExtendBySegments(*chain, segments, to);
  if (reached < to) return damage.ok() ? NotCovered(backups, to, *chain, reached) : damage;
  if (!to.IsZero()) return chain;
  if (part != nullptr && part->to > reached) {
    if (auto newer = WithParents(backups, part->id); newer.ok()) chain = std::move(newer);
  }
  RETURN_IF_ERROR(CheckIsNewest(chain->back(), wanted_, backups, segments));
  return chain;
}

Status ObjectRepository::NotCovered(const StoredManifests& backups, Timestamp to, const std::vector<Manifest>& chain,
                                    Timestamp reached) {
  const std::string oldest = ShownTime(backups.front().manifest.to);
  const std::string newest = ShownTime(backups.back().manifest.to);
  const std::string all = backups.size() == 1
                              ? "There is one backup, as of " + oldest + "."
                              : "There are " + std::to_string(backups.size()) + " backups, the oldest as of " + oldest +
                                    ", the newest as of " + newest + ".";
  std::string message = "nothing in " + store_->name() + " covers the time " + ShownTime(to) + ": ";
  if (chain.empty()) return OutOfRangeError(message + "the oldest backup is as of " + oldest).WithDetail(all);
  const auto backup =
      std::ranges::find_if(chain.rbegin(), chain.rend(), [](const Manifest& m) { return m.kind != Kind::kSegment; });
  message += "the last backup before is as of " + ShownTime(backup->to);
  message += backup == chain.rbegin() ? ", and no archive continues from there"
                                      : ", and the archive continues from there to " + ShownTime(reached);
  return OutOfRangeError(message).WithDetail(all);
}

// A damaged manifest does not tell its passphrase, and must not keep a new backup from being written.
Status ObjectRepository::CheckPassphraseOf(const Context& context, Kind kind, std::vector<std::string> ids) {
  if (kind != Kind::kSegment) {
    const runtime::MutexLock lock(mutex_);
    std::erase_if(
        ids, [&](const std::string& id) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return opened_backups_.contains(id); });
  }
  ASSIGN_OR_RETURN(const auto read, ReadEach(context, kind, ids));
  for (const auto& manifest : read) {
    const Status& status = manifest.status();
    if (IsPassphraseMismatch(status)) return status.WithHint(kOnePassphraseHint);
    const Code code = status.code();
    if (code != Code::kNotFound && code != Code::kDataLoss && code != Code::kUnimplemented) RETURN_IF_ERROR(status);
  }
  return OkStatus();
}

Status ObjectRepository::CheckPassphrase(const Context& context) {
  if (allows_mixed_) return InvalidArgumentError("a location with mixed encryption is read-only");
  ASSIGN_OR_RETURN(const std::vector<std::string> backups, List(context, kBackupFolder, ""));
  RETURN_IF_ERROR(CheckPassphraseOf(context, Kind::kFull, backups));
  // An archive can outlive the backup that it began with. Its first segment after the newest backup stands for all.
  const std::string after = backups.empty() ? "" : ManifestName(Kind::kSegment, backups.back());
  ASSIGN_OR_RETURN(const runtime::ObjectPage segments, ListPage(context, kSegmentFolder, after));
  if (segments.objects.empty()) return OkStatus();
  return CheckPassphraseOf(context, Kind::kSegment, {segments.objects.front().name.substr(kSegmentFolder.size())});
}

Status ObjectRepository::PutManifest(const Context& context, const Manifest& manifest, std::string_view bytes) {
  const Status status = Put(context, ManifestName(manifest.kind, manifest.id), bytes);
  const Code code = status.code();
  const bool is_unanswered = code == Code::kUnavailable || code == Code::kCancelled || code == Code::kDeadlineExceeded;
  if (!is_unanswered && status.payload<runtime::UnansweredAttempt>() == nullptr) return status;
  const runtime::MutexLock lock(mutex_);
  if (manifest.kind == Kind::kSegment) unanswered_[manifest.id] = context.runtime().clock().MonoNow();
  return status.WithPayload(std::make_shared<UnansweredManifest>());
}

Status ObjectRepository::SettleUnanswered(const Context& context) {
  std::string id;
  {
    const runtime::MutexLock lock(mutex_);
    if (unanswered_.empty() || context.runtime().clock().MonoNow() - unanswered_.begin()->second < kLateRequestMax)
      return OkStatus();
    id = unanswered_.extract(unanswered_.begin()).key();
    written_.erase(id);  // listings show them by now
  }
  const Status stored = Get(context, ManifestName(Kind::kSegment, id)).status();
  bool found = false;
  return stored.code() == Code::kNotFound ? DeleteObjects(context, id, found) : stored;
}

// Stores have no conditional write. Of two backups that race into an empty place with different passphrases, at least
// one sees the other after it has written its manifest, and withdraws.
Status ObjectRepository::PutFirstOfItsPassphrase(const Context& context, const Manifest& backup,
                                                 std::string_view bytes) {
  RETURN_IF_ERROR(PutManifest(context, backup, bytes));
  const Status checked = CheckPassphrase(context);
  if (!IsPassphraseMismatch(checked)) return OkStatus();  // the backup is whole, whatever else the store answers
  RETURN_IF_ERROR(Erase(context, ManifestName(backup.kind, backup.id)).Annotate(checked.message()));
  return checked;
}

StatusOr<DataObject> ObjectRepository::Write(const Context& context, std::string_view manifest_id, const kv::Span& span,
                                             const KvBlock& versions) {
  const std::string content = wire::Encode(versions);
  const std::string bytes = Pack(keyring_, content);
  DataObject object{.span = span, .bytes = bytes.size(), .versions = versions.count(), .read_bytes = content.size()};
  object.name = DataFolder(manifest_id) + HexEncode(Sha256(bytes));
  {
    runtime::MutexLock lock(mutex_);
    written_[std::string(manifest_id)].insert(object.name);
  }
  RETURN_IF_ERROR(Put(context, object.name, bytes));
  return object;
}

Status ObjectRepository::CheckPresent(const Context& context, const Manifest& backup) {
  std::map<std::string_view, const DataObject*> unlisted;
  for (const DataObject& object : backup.objects) unlisted[object.name] = &object;
  for (std::string after; !unlisted.empty();) {
    ASSIGN_OR_RETURN(const runtime::ObjectPage page, ListPage(context, DataFolder(backup.id), after));
    for (const runtime::ObjectInfo& listed : page.objects) {
      const auto object = unlisted.find(listed.name);
      if (object != unlisted.end() && object->second->bytes == listed.bytes) unlisted.erase(object);
    }
    if (page.is_last || page.objects.empty()) break;
    after = page.objects.back().name;
  }
  for (const auto& [name, object] : unlisted) RETURN_IF_ERROR(Read(context, *object).status());  // listings may lag
  return OkStatus();
}

Status ObjectRepository::CheckParents(const Context& context, const Manifest& backup, StoredManifest parent) {
  StoredManifests parents{std::move(parent)};
  Status damage;
  RETURN_IF_ERROR(AddUnlistedParents(context, Kind::kFull, {}, parents, damage));
  const StatusOr<std::vector<Manifest>> chain = WithParents(parents, backup.parent);
  if (!chain.ok()) return FailedPreconditionError(chain.status().message());
  RETURN_IF_ERROR(CheckNoSpanReturns(*chain, backup));
  const Status present = runtime::ForEachInTasks(context, "check backups", kReadersMax, *chain,
                                                 std::bind_front(&ObjectRepository::CheckPresent, this));
  return present.code() == Code::kDataLoss ? FailedPreconditionError(present.message()) : present;
}

// The parent is read each time: a schedule or an operator may have deleted it, and nothing would lead to this manifest.
StatusOr<StoredManifest> ObjectRepository::ReadParent(const Context& context, const Manifest& manifest) {
  auto parent = ReadManifest(context, manifest.kind, manifest.parent);
  if (manifest.kind != Kind::kSegment || parent.status().code() != Code::kNotFound) return parent;
  parent = ReadManifest(context, Kind::kFull, manifest.parent);
  if (parent.status().code() != Code::kNotFound) return parent;
  // Retention deletes segments up to a backup that stays, so this segment continues from that backup.
  Status damage;
  ASSIGN_OR_RETURN(const StoredManifests backups, ReadBackups(context, damage));
  const auto base = std::ranges::find_if(backups, [&](const StoredManifest& one) {
    return IsSameExtent(one.manifest, manifest) && manifest.from <= one.manifest.to && one.manifest.to < manifest.to;
  });
  if (base == backups.end()) return parent;
  return *base;
}

Status ObjectRepository::Publish(const Context& context, Manifest& manifest) {
  manifest.parent_hash.clear();
  if (!manifest.parent.empty()) {
    StatusOr<StoredManifest> parent = ReadParent(context, manifest);
    // No later attempt could follow it either, so the caller must start again with a full backup.
    if (IsCorruptObject(parent.status())) return FailedPreconditionError(parent.status().message());
    RETURN_IF_ERROR(parent.status());
    manifest.parent = parent->manifest.id;
    manifest.parent_hash = parent->hash;
    if (manifest.kind == Kind::kIncremental) RETURN_IF_ERROR(CheckParents(context, manifest, *std::move(parent)));
  }
  // A segment has the passphrase of its parent, which has just been opened.
  bool is_first = false;
  if (manifest.kind != Kind::kSegment) {
    RETURN_IF_ERROR(CheckPresent(context, manifest));
    RETURN_IF_ERROR(CheckPassphrase(context));
    const runtime::MutexLock lock(mutex_);
    is_first = opened_backups_.empty();
  }
  manifest.key_check = HexEncode(keyring_.KeyCheck());
  const std::string bytes = PackManifest(keyring_, manifest);
  RETURN_IF_ERROR(is_first ? PutFirstOfItsPassphrase(context, manifest, bytes) : PutManifest(context, manifest, bytes));
  IgnoreError(SettleUnanswered(context), "objects without a manifest only take up space");
  runtime::MutexLock lock(mutex_);
  written_.erase(manifest.id);
  return OkStatus();
}

Status ObjectRepository::DeleteObjects(const Context& context, std::string_view id, bool& found) {
  const std::string folder = DataFolder(id);
  ASSIGN_OR_RETURN(const std::vector<std::string> listed, List(context, folder, ""));
  std::set<std::string> names;
  {
    runtime::MutexLock lock(mutex_);
    if (const auto written = written_.find(id); written != written_.end()) names = written->second;
  }
  for (const std::string& name : listed) names.insert(folder + name);
  found = found || !names.empty();
  Status denied;
  size_t kept = 0;
  for (const std::string& name : names) {
    const Status status = Erase(context, name);
    if (status.code() != Code::kPermissionDenied) RETURN_IF_ERROR(status);
    if (!status.ok() && ++kept == 1) denied = status;
  }
  if (kept > 0) return denied.Annotate(std::to_string(kept) + " objects of " + std::string(id) + " stay");
  runtime::MutexLock lock(mutex_);
  if (const auto written = written_.find(id); written != written_.end()) written_.erase(written);
  return OkStatus();
}

Status ObjectRepository::DeleteSegment(const Context& context, const std::string& id) {
  RETURN_IF_ERROR(
      Erase(context, ManifestName(Kind::kSegment, id)).Annotate("segments of the archive stay from " + id + " on"));
  bool found = false;
  return DeleteObjects(context, id, found);
}

Status ObjectRepository::TrimArchive(const Context& context, std::string_view cluster_id, Timestamp until) {
  Status damage;  // a corrupt manifest may be another cluster's, so it stays for verify to report
  ASSIGN_OR_RETURN(const std::vector<Manifest> segments, ReadSegments(context, {}, until, damage));
  for (const Manifest& segment : segments)
    if (segment.cluster_id == cluster_id && segment.to <= until) RETURN_IF_ERROR(DeleteSegment(context, segment.id));
  return OkStatus();
}

// Segments that no backup leads to any more: those from the deleted one up to the next, if there is none before it.
Status ObjectRepository::DeleteSegments(const Context& context, const Manifest& deleted,
                                        const StoredManifests& backups) {
  Timestamp next = Timestamp::Max();
  for (const StoredManifest& backup : backups) {
    if (!IsSameExtent(backup.manifest, deleted)) continue;
    if (backup.manifest.to <= deleted.to) return OkStatus();
    next = std::min(next, backup.manifest.to);
  }
  // The archive may go on meanwhile. Only when it finds nothing left that it could follow does it begin anew.
  for (bool found = true; found;) {
    found = false;
    Status damage;
    ASSIGN_OR_RETURN(const std::vector<Manifest> segments, ReadSegments(context, deleted.to, {}, damage));
    for (const Manifest& segment : segments) {
      if (!IsSameExtent(segment, deleted) || segment.to > next) continue;
      found = true;
      RETURN_IF_ERROR(DeleteSegment(context, segment.id));
    }
  }
  return OkStatus();
}

Status ObjectRepository::Delete(const Context& context, std::string_view id) {
  if (!IsManifestId(id)) return NotFoundError("there is no backup " + Printable(id));
  const auto manifest = ReadManifest(context, Kind::kFull, id);
  const Code code = manifest.status().code();
  if (!manifest.ok() && code != Code::kNotFound && code != Code::kDataLoss) return manifest.status();
  if (manifest.ok() && allows_mixed_ && !keyring_.encrypts()) {
    return InvalidArgumentError("deleting a backup from a location with mixed encryption needs the passphrase")
        .WithHint("Encrypted backups there may depend on unencrypted ones.");
  }
  Status damage;
  StoredManifests backups;
  if (code != Code::kNotFound) {
    ASSIGN_OR_RETURN(backups, ReadBackups(context, damage));
  }
  // The youngest first: what rests on a backup never outlives it.
  std::vector<std::string> ids = WithDependents(backups, id);
  for (auto each = ids.rbegin(); each != ids.rend(); ++each) {
    if (code == Code::kNotFound) continue;
    RETURN_IF_ERROR(Erase(context, ManifestName(Kind::kFull, *each)).Annotate("backup " + *each + " stays"));
  }
  if (code == Code::kNotFound) RETURN_IF_ERROR(Erase(context, ManifestName(Kind::kSegment, id)));
  bool found = code != Code::kNotFound;
  Status kept;  // the others go nevertheless
  for (const std::string& each : ids) {
    const Status status = DeleteObjects(context, each, found);
    if (status.code() != Code::kPermissionDenied) RETURN_IF_ERROR(status);
    if (kept.ok()) kept = status;
  }
  RETURN_IF_ERROR(kept);
  if (!found) return NotFoundError("there is no backup " + std::string(id) + " in " + store_->name());
  std::erase_if(backups, [&](const auto& backup) { return std::ranges::find(ids, backup.manifest.id) != ids.end(); });
  const bool may_lead_to_segments = manifest.ok() && IsOfWholeCluster(manifest->manifest);
  return may_lead_to_segments ? DeleteSegments(context, manifest->manifest, backups) : OkStatus();
}

}  // namespace

StatusOr<Place> ReadPlace(const Context& context, const std::string& url, const std::string& passphrase_file) {
  Place place{.address = {.url = url}, .passphrase = {}};
  if (passphrase_file.empty()) return place;
  auto text = context.runtime().file_system().ReadFile(passphrase_file);
  if (!text.ok()) return text.status().Annotate("the passphrase of the backups");
  place.passphrase = std::move(*text);
  while (place.passphrase.ends_with('\n') || place.passphrase.ends_with('\r')) place.passphrase.pop_back();
  if (place.passphrase.empty()) return InvalidArgumentError("there is no passphrase in " + passphrase_file);
  return place;
}

StatusOr<std::unique_ptr<Repository>> Repository::Open(const Context& context, const Place& place) {
  ASSIGN_OR_RETURN(auto store, context.runtime().OpenObjectStore(place.address));
  std::string salt;
  while (salt.size() < kSaltBytes) {
    const uint64_t random = context.runtime().random().Next();
    for (int i = 0; i < 8; ++i) salt.push_back(char(random >> (8 * i) & 0xff));
  }
  return std::unique_ptr<Repository>(std::make_unique<ObjectRepository>(std::move(store), place, salt));
}

}  // namespace orrery::backup
