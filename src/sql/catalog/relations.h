// Relations: the tables, views, sequences and indexes of a database as of one moment, with what finds them by OID and
// by name. Immutable and shared: the system catalogs and the functions about them read the same one until something
// changes.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "orrery/base/hash.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/types/type.h"

namespace orrery::sql {

// What has an OID by hash (object_oids.h).
enum class HashedObject : uint8_t { kDefault, kCheck };

// A row of pg_class.
struct RelationEntry {
  TablePtr table;
  const IndexDescriptor* index = nullptr;  // of the table; null: the table itself
  const std::string& name() const { return index != nullptr ? index->name : table->name(); }
};

class Relations {
 public:
  // `ordinary`: by id.
  Relations(std::vector<TablePtr> ordinary, std::span<const TablePtr> virtual_tables);

  const std::vector<TablePtr>& tables() const { return tables_; }                  // and views, by id
  const std::vector<TablePtr>& sequences() const { return sequences_; }            // by id
  const std::vector<TablePtr>& virtual_tables() const { return virtual_tables_; }  // without functions of FROM
  bool has_views() const { return has_views_; }

  // Null if there is none.
  const RelationEntry* Find(Oid oid) const;
  const Table* FindTable(DescriptorId id) const;                             // any but an index
  std::vector<const RelationEntry*> FindNamed(std::string_view name) const;  // of any schema
  // Whether no schema before the relation's on the search path has one of that name, and its own is there.
  bool IsVisible(const RelationEntry& relation, std::span<const std::string> path) const;

  // Of a column's default (`object`: the column's id) or a CHECK (its name).
  Oid OidOf(HashedObject kind, const Table& table, std::string_view object) const;
  // The relation that has the object: itself, an index, a default, a constraint, a view's rule. Null: none has.
  const RelationEntry* FindOwner(Oid object) const;
  // Those with a CHECK or a foreign key of that name.
  std::vector<const RelationEntry*> FindConstrained(std::string_view constraint) const;
  const CheckDescriptor* FindCheck(Oid oid) const;
  template <class Visit>
  void ForChecks(const Visit& visit) const {  // visit(oid, check)
    for (const auto& [oid, check] : checks_) visit(oid, *check);
  }
  std::pair<const Table*, const ForeignKeyDescriptor*> FindForeignKey(Oid oid) const;  // and whose it is

 private:
  void Add(Oid oid, RelationEntry relation);
  Oid DealOid(HashedObject kind, const Table& table, std::string_view object, class HashedOids& oids);

  std::vector<TablePtr> tables_;
  std::vector<TablePtr> sequences_;
  std::vector<TablePtr> virtual_tables_;
  bool has_views_ = false;
  std::vector<RelationEntry> relations_;
  std::vector<uint32_t> next_of_name_;  // a relation's next namesake; itself: there is none
  absl::flat_hash_map<Oid, uint32_t> by_oid_;
  absl::flat_hash_map<std::string_view, uint32_t, StringHash, StringEq> by_name_;
  struct Moved {  // an object whose hash was taken
    HashedObject kind;
    const Table* table;
    std::string object;
    Oid oid;
  };
  std::vector<Moved> moved_;
  absl::flat_hash_map<Oid, uint32_t> owners_;  // of defaults and CHECKs
  absl::flat_hash_map<std::string_view, std::vector<uint32_t>, StringHash, StringEq> constrained_;
  absl::flat_hash_map<Oid, const CheckDescriptor*> checks_;
  absl::flat_hash_map<Oid, std::pair<const Table*, const ForeignKeyDescriptor*>> foreign_keys_;
};
using RelationsPtr = std::shared_ptr<const Relations>;

// A CatalogReader that shares them between statements.
class RelationSource {
 public:
  virtual ~RelationSource() = default;
  virtual StatusOr<RelationsPtr> FindRelations(const runtime::Context& context) = 0;
};
// As the reader's transaction sees them: its own, or made of ListTables.
StatusOr<RelationsPtr> FindRelations(const runtime::Context& context, CatalogReader& catalog);

}  // namespace orrery::sql
