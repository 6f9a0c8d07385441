// Copies what a template database has into a new one: relations with ids of their own, their rows by jobs, comments.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/routines.h"
#include "sql/catalog/ddl/ddl_context.h"

namespace orrery::sql {

class DatabaseCopy {
 public:
  // `ids`: the new database's schemas by the template's, as they are published already.
  DatabaseCopy(const DdlContext& ddl, std::map<DescriptorId, DescriptorId> ids) : ddl_(ddl), ids_(std::move(ids)) {}

  // All of the template's relations.
  Status Run(const std::vector<TablePtr>& relations, const Access& access, DescriptorId from, DescriptorId to);
  // Of what has been copied.
  Status CopyComments(DescriptorId from, DescriptorId to);

  // The parts of it, for whoever has descriptors from elsewhere. First all ids, then what is described by them.
  Status AssignIds(const TableDescriptor& relation);
  // Between the two: the routines that database `from` has in `source`. `settle` may change each copy.
  Status CopyRoutines(const Access& source, DescriptorId from, DescriptorId to,
                      const std::function<void(RoutineDescriptor&)>& settle);
  bool Has(DescriptorId old) const { return ids_.contains(old); }
  DescriptorId New(DescriptorId old) const;  // what has no new one stays as it is, zero too
  TableDescriptor Describe(const TableDescriptor& old) const;
  // The query of a view, which Describe leaves as it was.
  Status DescribeQuery(TableDescriptor& relation) const;

 private:
  Status Copy(const TablePtr& listed);
  void RenameSequences(std::string& sql) const;
  void Renumber(Oid& object) const {
    if (object >= kFirstUserOid) object = Oid(New(DescriptorId(object)).value());
  }
  void RenumberRoutines(std::string& sql) const;
  void RenumberRelations(std::string& sql) const;

  const DdlContext ddl_;
  std::map<DescriptorId, DescriptorId> ids_;  // new ones by old ones
  std::set<Oid> routines_;                    // the old ids of the copied routines and row types
  std::set<Oid> column_types_;                // of the relations that have rows
};

}  // namespace orrery::sql
