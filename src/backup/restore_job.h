// RestoreJob: one restore out of one repository (docs/design/backup.md, "Restore"). Not thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "backup/restore_progress.h"
#include "backup/row_restore.h"
#include "orrery/backup/restore_change.h"
#include "orrery/backup/service.h"
#include "orrery/sql/catalog/restore.h"

namespace orrery::backup {

class RestoreJob {
 public:
  // All of them must outlive it.
  RestoreJob(const runtime::Context& context, const ServiceDeps& deps, Repository& repository,
             const RestoreOptions& options, const Observer& observer)
      : context_(context), deps_(deps), repository_(repository), options_(options), observer_(observer) {}

  // Once.
  StatusOr<RestoreReport> Run();

 private:
  Status FindChain();
  // Identifies the restore of the chain as of `to`, without secrets.
  std::string Describe(Timestamp to) const;
  // Without a requested time, an interrupted restore keeps its own, although the archive has advanced since.
  Status UseInterruptedTime();
  // The time that the chain must reach. It precedes the requested one if this cluster's archive knows that nothing was
  // written in between, and has not stored a segment for that yet.
  StatusOr<Timestamp> EndOfChain() const;
  // DataLoss unless the chain has all of the span, from some backup of it on.
  Status CheckCovered(const kv::Span& span) const;
  Status ReadCatalog();
  Status MakeObjects(RestoreChange& change);
  Status ChooseDatabase(sql::CatalogTxn& catalog) const;
  bool IsWholeCluster() const { return command_.table.empty() && command_.to_database.empty(); }
  void SetCommand();
  // A new database, which is there before what is in it.
  Status MakeDatabase();
  // Creates the schema that one table is restored in, if it is missing.
  Status ProvideSchema();
  StatusOr<RestoreReport> RestoreAll();
  StatusOr<RestoreReport> Fill(RestoreChange& change);
  // Goes on with an earlier try of the same.
  Status BeginProgress();
  Status NoteStorages();
  bool IsInterrupted(const Status& status) const;
  RestoreReport Report();
  std::vector<kv::Span> SpansToRead() const;
  // Whether some object has nothing but what lies between two storages.
  bool IsSteppedOver(const kv::Span& gap) const;
  Status CopyRows();
  RowRestore Rows() { return {context_, deps_, {repository_, options_.place, chain_, to_}, copies_}; }
  // What was read with what the backup says of it.
  Status CheckSource() const;
  // What is here now with what was read.
  Status CheckResult(RestoreChange& change);
  Status CompleteTable(RestoreChange& change);
  Status Publish(RestoreChange& change);

  void Tell(std::string phase);
  void LogStep(std::string_view step) const;

  const runtime::Context& context_;
  const ServiceDeps& deps_;
  Repository& repository_;
  const RestoreOptions& options_;
  const Observer& observer_;
  std::vector<Manifest> chain_;
  Timestamp to_;
  sql::CatalogImage image_;
  sql::RestoreCommand command_;
  std::unique_ptr<RestoreProgress> progress_;  // null: a dry run
  sql::RestoreResult made_;
  std::vector<std::string> made_notices_;  // about the new database or schema
  std::vector<StorageCopy> copies_;        // by `from_prefix`
  Progress shown_;
};

}  // namespace orrery::backup
