// PublishedCatalog follows the catalog through time, and tells how each table is published. Not thread-safe.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "orrery/kv/client/database.h"
#include "orrery/kv/client/resolved_interval.h"
#include "orrery/replication/pgoutput.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/descriptor.h"

namespace orrery::replication {

struct Route {
  sql::TablePtr table;
  uint32_t actions = 0;          // as in PublicationDescriptor
  pgoutput::Relation relation;   // the table itself, or a partitioned ancestor
  std::vector<size_t> ordinals;  // in `table`, of the relation's columns
  // By action: a condition over `table` that published rows pass. Absent or empty: all do.
  std::map<uint32_t, std::string> filters;
};

class PublishedCatalog {
 public:
  // The keys and values of the catalog that one commit has written. An empty value is a deletion.
  using Commit = std::vector<std::pair<std::string, std::string>>;
  // Those in (from, to]. If `from` is zero, the result has the whole catalog as one commit.
  static StatusOr<std::map<Timestamp, Commit>> ReadCommits(const runtime::Context& context,
                                                           const kv::ResolvedInterval& interval, Timestamp from,
                                                           Timestamp to);

  // A publication is empty until it is created. After it is dropped or renamed, its last definition stays in force.
  PublishedCatalog(DescriptorId database, std::vector<std::string> publications)
      : database_(database), publications_(std::move(publications)) {}

  // Whether it can be skipped, because it concerns only temporary tables and other kinds of relations.
  bool Ignores(const Commit& commit) const;
  // Returns the former versions of the tables that it has changed; null for new ones.
  StatusOr<std::map<DescriptorId, sql::TablePtr>> Apply(const Commit& commit);
  const std::map<DescriptorId, Route>& routes() const { return routes_; }
  // 42704 while a publication that existed earlier is absent.
  Status CheckPublications() const;

 private:
  bool IsOwnRecord(std::string_view key) const;
  const sql::Table* Find(DescriptorId id) const;
  Status AddRoute(const sql::TablePtr& table);

  const DescriptorId database_;
  const std::vector<std::string> publications_;
  std::map<std::string, std::string> access_records_;  // of the cluster and of the database
  sql::AccessPtr access_;
  std::map<std::string, sql::PublicationDescriptor> definitions_;
  std::map<std::string, sql::TablePtr> tables_;  // of all databases, by the key of the descriptor
  std::map<DescriptorId, Route> routes_;
};

// How rows that were stored under `table`, another version of the route's table, are published. Columns that it lacks
// are left out.
Route RouteOfVersion(const Route& route, const sql::TablePtr& table);

}  // namespace orrery::replication
