// Backups and restores that are under way, in records of the cluster span: how far each is, so that another node goes
// on when its own is lost, and that nothing stays of one that nobody goes on with.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "backup/row_counter.h"
#include "orrery/backup/service.h"
#include "orrery/kv/client/held_protection.h"

namespace orrery::backup {

inline constexpr std::string_view kUnfinishedBackups = "unfinished_backup/";    // docs/formats/keys.md
inline constexpr std::string_view kUnfinishedRestores = "unfinished_restore/";  // likewise
inline constexpr std::string_view kFinishedPortions = "finished_portion/";      // likewise, of both

struct UnfinishedBackup {
  static constexpr std::string_view kRecords = kUnfinishedBackups;
  static constexpr Duration kKeptFor = kv::kProtectedFor;  // after its node was lost

  Manifest manifest;  // without objects and tables
  std::string url;
  std::string owner;  // of its protection; empty: nobody goes on with it
  const std::string& id() const { return manifest.id; }
  template <class V>
  void Visit(V& v) {
    v(1, manifest);
    v(2, url);
    v(3, owner);
  }
};

struct UnfinishedRestore {
  static constexpr std::string_view kRecords = kUnfinishedRestores;
  static constexpr Duration kKeptFor = 12h;

  // Of a relation: where its rows come from and go to.
  struct Storage {
    DescriptorId from;
    DescriptorId to;
    template <class V>
    void Visit(V& v) {
      v(1, from);
      v(2, to);
    }
  };

  std::string name;  // unique
  std::string url;
  std::string owner;     // as above
  std::string what;      // comes back, and as of when: who wants the same goes on with it
  std::string database;  // that was made for it; empty: none was
  DescriptorId database_id;
  std::vector<Storage> storages;  // none: they are not made yet
  DescriptorId schema_id;         // of the schema that was created for a table; none: it existed
  // Its owners commit nothing this long after their last renewal, so it may then be taken over. Zero, from earlier
  // releases: ServiceDeps::lost_after.
  int64_t lease_ns = 0;
  std::string command;  // as `what`, but with the time that was requested, which may be none
  Timestamp to;         // the time that is restored
  const std::string& id() const { return name; }
  template <class V>
  void Visit(V& v) {
    v(1, name);
    v(2, url);
    v(3, owner);
    v(4, what);
    v(5, database);
    v(6, database_id);
    v(7, storages);
    v(8, schema_id);
    v(9, lease_ns);
    v(10, command);
    v(11, to);
  }
};

// What is done for good: of a backup in the store, of a restore in the cluster.
struct FinishedPortion {
  std::vector<kv::Span> spans;
  std::vector<DataObject> objects;  // of a backup
  // Of ids: what the rows in these spans add to the totals. Of a restore for each index, whose prefix is the name.
  std::vector<TableTotals> sums;
  template <class V>
  void Visit(V& v) {
    v(1, spans);
    v(2, objects);
    v(3, sums);
  }
};
Status NotePortion(const runtime::Context& context, kv::Database& database, std::string_view id,
                   const FinishedPortion& portion);
StatusOr<std::vector<FinishedPortion>> ReadPortions(const runtime::Context& context, kv::Database& database,
                                                    std::string_view id);
// A node that was only slow may have divided the same spans differently, and no row may count twice.
std::vector<FinishedPortion> WithoutOverlaps(std::vector<FinishedPortion> portions);

// `Work`: UnfinishedBackup or UnfinishedRestore.
template <class Work>
Status NoteBegun(const runtime::Context& context, kv::Database& database, const Work& work);
template <class Work>
StatusOr<std::vector<Work>> ListUnfinished(const runtime::Context& context, kv::Database& database);

// Makes it the new owner's, if its own has been silent for `silence` and its protection has not lapsed. Of several who
// try, one succeeds.
template <class Work>
StatusOr<bool> TakeOver(const runtime::Context& context, kv::Database& database, const Work& work,
                        std::string_view new_owner, Duration silence);
// Nobody takes it over from now on. False: somebody has.
template <class Work>
StatusOr<bool> GiveUp(const runtime::Context& context, kv::Database& database, std::string_view id,
                      std::string_view owner);
// Whether nobody can go on with it: its owner has given up, or its protection has lapsed.
template <class Work>
StatusOr<bool> IsAbandoned(const runtime::Context& context, kv::Database& database, const Work& work);
// Whether its owner has said nothing for so long.
template <class Work>
StatusOr<bool> IsSilent(const runtime::Context& context, kv::Database& database, const Work& work, Duration silence);
// It is finished, or nothing of it is left.
template <class Work>
Status Forget(const runtime::Context& context, kv::Database& database, std::string_view id);
// As parts of a transaction: the record is as `work` is now; it is finished. Aborted: another node has gone on with it.
template <class Work>
Status RewriteWith(const runtime::Context& context, kv::Txn& txn, const Work& work);
template <class Work>
Status ForgetWith(const runtime::Context& context, kv::Txn& txn, const Work& work);

}  // namespace orrery::backup
