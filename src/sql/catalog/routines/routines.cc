#include "orrery/sql/catalog/routines.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/hash.h"
#include "orrery/base/wire.h"
#include "orrery/sql/catalog/routine_calls.h"
#include "orrery/sql/catalog/type_names.h"
#include "orrery/sql/types/stored_names.h"
#include "orrery/sql/types/stored_objects.h"
#include "orrery/sql/types/user_types.h"

namespace orrery::sql {

namespace {

std::string_view NameOfRoutine(const RoutinePtr& routine) { return routine->name; }

}  // namespace

std::vector<Oid> RoutineDescriptor::InputTypes() const {
  std::vector<Oid> out;
  for (const RoutineParameter& parameter : parameters)
    if (parameter.is_input()) out.push_back(parameter.type);
  return out;
}

std::optional<std::string> RoutineDescriptor::Attribute(std::string_view attribute) const {
  for (const std::string& entry : attributes) {
    if (entry.starts_with(attribute) && entry[attribute.size()] == '=') return entry.substr(attribute.size() + 1);
  }
  return std::nullopt;
}

std::vector<Oid> RoutineDescriptor::Dependencies() const {
  std::set<Oid> all(needs.begin(), needs.end());
  all.insert({function, final_function, combine_function});
  const auto add_type = [&](Oid type) {
    if (const UserType* const made = FindUserType(type)) all.insert(made->info.oid);
  };
  add_type(result);
  add_type(state_type);
  for (const RoutineParameter& parameter : parameters) {
    add_type(parameter.type);
    for (const Oid used : RoutinesNamedBy(parameter.default_sql)) all.insert(used);
    for (const Oid used : TypesNamedBy(parameter.default_sql)) all.insert(used);
  }
  all.erase(id);
  return {all.lower_bound(kFirstUserOid), all.end()};
}

std::vector<Oid> TypesNamedBy(std::string_view sql) {
  std::vector<Oid> out;
  WithObjectNames(sql, {.type = [&](Oid type) {
                    if (type >= kFirstUserOid) out.push_back(type);
                    return std::nullopt;
                  }});
  return out;
}

RoutinePtr MakeRoutine(RoutineDescriptor descriptor) {
  descriptor.fingerprint = Hash64(wire::Encode(descriptor));
  return std::make_shared<const RoutineDescriptor>(std::move(descriptor));
}

RoutineSet::RoutineSet(std::vector<RoutinePtr> routines)
    : by_id_(std::move(routines)), instances_(std::make_unique<RoutineInstances>(*this)) {
  std::ranges::sort(by_id_, {}, &RoutineDescriptor::id);
  by_name_ = by_id_;
  std::ranges::stable_sort(by_name_, {}, NameOfRoutine);
  for (const RoutinePtr& routine : by_id_) fingerprints_[routine->database] += routine->fingerprint;
}

RoutineSet::~RoutineSet() = default;

RoutinePtr RoutineSet::Find(Oid id) const {
  const auto found = std::ranges::lower_bound(by_id_, id, {}, &RoutineDescriptor::id);
  return found != by_id_.end() && (*found)->id == id ? *found : nullptr;
}

std::span<const RoutinePtr> RoutineSet::Named(std::string_view name) const {
  return {std::ranges::lower_bound(by_name_, name, {}, NameOfRoutine),
          std::ranges::upper_bound(by_name_, name, {}, NameOfRoutine)};
}

uint64_t RoutineSet::Fingerprint(DescriptorId database) const {
  const auto found = fingerprints_.find(database);
  return found == fingerprints_.end() ? 0 : found->second;
}

std::span<const RoutinePtr> RoutinesOf(const AccessDescriptor& descriptor) {
  if (!descriptor.routines) return {};
  return descriptor.routines->all();
}

RoutinePtr FindRoutine(const Access& access, Oid id) {
  return access.descriptor().routines ? access.descriptor().routines->Find(id) : nullptr;
}

void ChangeRoutines(AccessDescriptor& access, const std::function<RoutinePtr(const RoutinePtr&)>& change) {
  if (!access.routines) return;
  std::vector<RoutinePtr> after;
  for (const RoutinePtr& routine : access.routines->all())
    if (RoutinePtr changed = change(routine)) after.push_back(std::move(changed));
  if (after != access.routines->all())
    access.routines = after.empty() ? nullptr : std::make_shared<RoutineSet>(std::move(after));
}

void AddRoutines(AccessDescriptor& access, std::vector<RoutinePtr> routines) {
  if (routines.empty()) return;
  std::set<Oid> replaced;
  for (const RoutinePtr& routine : routines) replaced.insert(routine->id);
  if (access.routines) {
    for (const RoutinePtr& old : access.routines->all())
      if (!replaced.contains(old->id)) routines.push_back(old);
  }
  access.routines = std::make_shared<RoutineSet>(std::move(routines));
}

std::string RoutineKindName(RoutineKind kind) {
  constexpr const char* kNames[] = {"function",      "procedure", "aggregate", "operator", "cast",
                                    "event trigger", "type",      "routine",   "trigger",  "text search configuration"};
  return size_t(kind) < std::size(kNames) ? kNames[size_t(kind)] : "routine";
}

bool HasLoginTrigger(const Access& access, DescriptorId database) {
  return std::ranges::any_of(RoutinesOf(access), [&](const RoutinePtr& routine) {
    return routine->kind == RoutineKind::kEventTrigger && routine->database == database && routine->body == "login";
  });
}

}  // namespace orrery::sql
