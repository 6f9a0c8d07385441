// Decoder reads the published changes of consecutive intervals of time. Not thread-safe, and unusable after an error.
#pragma once

#include "orrery/services/data_sources.h"
#include "replication/change_sorter.h"
#include "replication/journal_reader.h"

namespace orrery::replication {

class Decoder {
 public:
  // The references must outlive it.
  Decoder(const runtime::Context& context, const services::DataSources& sources, PublishedCatalog catalog)
      : context_(context),
        database_(sources.database),
        survey_(sources.survey),
        reader_(sources.database, sources.catalog, {}, feeds::ChangeReader::Scans::kWanted),
        catalog_(std::move(catalog)) {}

  Status Start(Timestamp from);
  // Fails at a change that was committed while a publication was absent.
  Status ReadUpTo(Timestamp to, ChangeSorter& out);
  bool lacks_publication() const { return !catalog_.CheckPublications().ok(); }

 private:
  Status ReadRoute(const Route& route, Timestamp from, Timestamp to, ChangeSorter& out);
  Status ReadRows(Timestamp to, ChangeSorter& out);
  Status ReadSchemaChange(Timestamp ts, const PublishedCatalog::Commit& commit, ChangeSorter& out);
  Status ReadRewrite(const Route& route, const sql::TablePtr& former, Timestamp ts, ChangeSorter& out);
  Status CompareRewrite(const Route& route, const sql::TablePtr& former, Timestamp ts, ChangeSorter& out);
  StatusOr<bool> HasVersions(const sql::Table& table, Timestamp from, Timestamp to);

  const runtime::Context& context_;
  kv::Database& database_;
  const kv::SurveyChanges& survey_;
  feeds::ChangeReader reader_;
  PublishedCatalog catalog_;
  JournalReader journals_{context_, database_};
  Timestamp position_;
};

}  // namespace orrery::replication
