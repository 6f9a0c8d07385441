// Renumbering rewrites descriptors so that they refer to the copies of objects. It is the one place that lists the ids
// in a descriptor. It leaves roles and stored values as they are. Not thread-safe.
#pragma once

#include <map>
#include <set>
#include <string>

#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/descriptor.h"
#include "orrery/sql/catalog/routines.h"

namespace orrery::sql {

// Add the ids that the object and its parts occupy.
void CollectIds(const TableDescriptor& relation, std::set<DescriptorId>& ids);
void CollectIds(const DatabaseCatalog& catalog, std::set<DescriptorId>& ids);

class Renumbering {
 public:
  // `ids`: new ones by old ones. The ids of users' objects that it lacks are added to `unknown`, if that is given.
  explicit Renumbering(std::map<DescriptorId, DescriptorId> ids = {}, std::set<DescriptorId>* unknown = nullptr)
      : ids_(std::move(ids)), unknown_(unknown) {}
  // Assigns consecutive ids from `first`, so objects keep their order, and a table's row type its distance.
  void Assign(const std::set<DescriptorId>& old_ids, DescriptorId first);

  bool Has(DescriptorId old) const;
  // These return `old` if it has no new id.
  DescriptorId New(DescriptorId old) const;
  Oid NewOid(Oid old) const;
  Oid NewReference(Oid reg_type, Oid old) const;

  // The relation also gets a storage ID of its own.
  void Apply(TableDescriptor& relation) const;
  void Apply(TypeDescriptor& type) const;
  void Apply(RoutineDescriptor& routine) const;
  void Apply(AccessDescriptor& objects) const;  // without routines and subscriptions

 private:
  void Apply(DescriptorId& id) const { id = New(id); }
  void Apply(Oid& oid) const { oid = NewOid(oid); }
  void Apply(std::string& sql) const;
  void Apply(IndexPart& part) const { ApplyToAll(part.type, part.collation, part.own_collation); }
  void Apply(TypeAttribute& attribute) const { ApplyToAll(attribute.type, attribute.collation); }
  template <class Element>
  void Apply(std::vector<Element>& list) const {
    for (Element& element : list) Apply(element);
  }
  void ApplyToAll(auto&... fields) const { (Apply(fields), ...); }

  std::map<DescriptorId, DescriptorId> ids_;
  std::set<DescriptorId>* unknown_;
};

}  // namespace orrery::sql
