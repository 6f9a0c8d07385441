#include "orrery/sql/catalog/placement_options.h"

#include <algorithm>
#include <map>

#include "absl/strings/ascii.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/wire.h"
#include "orrery/kv/api/cold_keys.h"
#include "orrery/kv/api/residence.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/catalog_set.h"
#include "sql/catalog/records.h"

namespace orrery::sql {
namespace {

constexpr std::string_view kPlacementPrefix = "orrery.";
constexpr size_t kLocationsMax = 16;
constexpr size_t kLocationsBytesMax = 1024;

// A rule, and what else the options and settings say about it.
struct Placement : kv::PlacementRule {
  bool survives_zone_only = false;
  bool is_strict = false;

  kv::PlacementRule Resolve() const {
    kv::PlacementRule rule = *this;
    if (survives_zone_only && !is_global && regions.empty() && !lease_region.empty()) rule.regions = {lease_region};
    return rule;
  }
};

Status SetPlacementValue(std::string_view name, std::string_view value, Placement& rule) {
  const auto invalid = [&](const std::string& detail) {
    return Status(Code::kInvalidArgument, "22023",
                  "invalid value for parameter \"" + std::string(name) + "\": \"" + std::string(value) + "\"")
        .WithDetail(detail);
  };
  if (name.ends_with("replicas")) {
    if (value != "3" && value != "5" && value != "7") return invalid("Valid values are 3, 5, and 7.");
    rule.voters = size_t(value[0] - '0');
    return OkStatus();
  }
  if (name.ends_with("survive")) {
    if (value != "zone" && value != "region") return invalid("Valid values are \"zone\" and \"region\".");
    rule.survives_zone_only = value == "zone";
    return OkStatus();
  }
  if (name == "residency") {
    if (value != "strict" && value != "preferred") return invalid("Valid values are \"strict\" and \"preferred\".");
    rule.is_strict = value == "strict";
    return OkStatus();
  }
  if (name == "global") {
    const std::string word = absl::AsciiStrToLower(absl::string_view(value.data(), value.size()));
    const auto abbreviates = [&](std::string_view whole) { return !word.empty() && whole.starts_with(word); };
    rule.is_global = word == "on" || word == "1" || abbreviates("true") || abbreviates("yes");
    const bool is_off = word == "off" || word == "of" || word == "0" || abbreviates("false") || abbreviates("no");
    return rule.is_global || is_off ? OkStatus() : invalid("Valid values are \"on\" and \"off\".");
  }
  std::vector<std::string> locations = kv::SplitLocations(value.substr(0, kLocationsBytesMax));
  if (locations.size() > kLocationsMax || value.size() > kLocationsBytesMax)
    return invalid("The limits are 16 locations and 1024 bytes.");
  if (name.ends_with("regions")) rule.regions = std::move(locations);
  else if (name.ends_with("non_voters")) rule.non_voters = std::move(locations);
  else if (locations.size() > 1) return invalid("Name one location.");
  else rule.lease_region = locations.empty() ? "" : locations[0];
  return OkStatus();
}

void ApplyPlacement(const std::vector<std::string>& assignments, Placement& rule) {
  for (const std::string_view assignment : assignments) {
    if (!IsPlacementOption(assignment) && !IsPlacementSetting(assignment)) continue;
    const size_t equals = assignment.find('=');
    // Older releases stored any value for a setting with a dot.
    IgnoreError(SetPlacementValue(assignment.substr(0, equals), assignment.substr(equals + 1), rule),
                "an invalid value has no effect");
  }
}

// Derives each relation's rule from its database, the relations that it belongs to, and its own options.
class RuleInheritance {
 public:
  Status Add(const TableDescriptor& table, const Access& names) {
    Relation& relation = relations_[table.id];
    relation.options = table.options;
    relation.storages = {table.storage};
    relation.is_sequence = table.kind == RelationKind::kSequence;
    const SchemaDescriptor* const schema = names.FindSchema(table.schema);
    relation.database = schema ? names.FindDatabase(schema->database) : nullptr;
    if (table.is_partition && !table.parents.empty()) relation.parent = &relations_[table.parents[0]];
    for (const ColumnDescriptor& column : table.columns) {
      for (const DescriptorId sequence : column.sequences) relations_[sequence].parent = &relation;
    }
    if (!table.change || table.change->target.empty()) return OkStatus();
    ASSIGN_OR_RETURN(const TableDescriptor copy, DecodeDescriptor(table.change->target));
    relation.storages.push_back(copy.storage);
    return OkStatus();
  }

  std::map<DescriptorId, kv::PlacementRule> ByStorage() const {
    std::map<DescriptorId, kv::PlacementRule> rules;
    for (const auto& [id, relation] : relations_) {
      Placement rule;
      if (relation.database) ApplyPlacement(relation.database->settings, rule);
      std::vector<const Relation*> chain;  // bounded, because the descriptors are not from one snapshot
      for (const Relation* at = &relation; at && chain.size() < relations_.size(); at = at->parent) chain.push_back(at);
      for (; !chain.empty(); chain.pop_back()) ApplyPlacement(chain.back()->options, rule);
      rule.is_global = rule.is_global && !relation.is_sequence;  // its counter is read only to be written
      for (const DescriptorId storage : relation.storages) rules[storage] = rule.Resolve();
    }
    return rules;
  }

 private:
  struct Relation {
    const DatabaseDescriptor* database = nullptr;
    const Relation* parent = nullptr;
    std::vector<std::string> options;
    std::vector<DescriptorId> storages;
    bool is_sequence = false;
  };
  std::map<DescriptorId, Relation> relations_;
};

// R17: every rule within a residence has its locations, whatever the table inherits.
void ConfineToResidences(const kv::Residences& residences, std::map<DescriptorId, kv::PlacementRule>& by_storage) {
  for (size_t i = 1; i <= residences.all.size(); ++i) by_storage[kv::RecordsStorageOf(kv::ResidenceId(i))] = {};
  for (auto& [storage, rule] : by_storage) {
    const uint64_t number = kv::ResidenceOf(storage).value();
    if (number == 0) continue;
    // The descriptors are read later than the residences. A rule without locations lets no replica move.
    if (number > residences.all.size()) rule = {};
    else rule = {rule.voters, residences.all[number - 1].locations, rule.lease_region};
  }
}

// Neighbours with the same rule share a span, so that small tables still share a range. The spans of a residence cover
// all of it, so that they apply to tables that are not yet committed. No other span reaches across the residences.
kv::SpanRules JoinNeighbours(const std::map<DescriptorId, kv::PlacementRule>& by_storage) {
  kv::SpanRules rules;
  DescriptorId previous;
  for (const auto& [storage, rule] : by_storage) {
    const kv::ResidenceId residence = kv::ResidenceOf(storage);
    const bool is_beside = !rules.empty() && residence == kv::ResidenceOf(previous) &&
                           kv::IsColdStorage(storage) == kv::IsColdStorage(previous);
    if (is_beside && residence) rules.back().span.end = kv::TablePrefix(storage);
    if (!is_beside || rules.back().rule != rule) rules.push_back({{kv::TablePrefix(storage), ""}, rule});
    rules.back().span.end = kv::TablePrefix(residence ? kv::EndStorageOf(residence) : storage.Next());
    previous = storage;
  }
  std::erase_if(rules, [](const kv::SpanRule& span) { return span.rule == kv::PlacementRule(); });
  return rules;
}

}  // namespace

bool IsPlacementOption(std::string_view option) {
  const std::string_view name = option.substr(0, option.find('='));
  return name == "replicas" || name == "regions" || name == "lease_region" || name == "non_voters" ||
         name == "global" || name == "residency";
}

bool IsPlacementSetting(std::string_view setting) {
  if (!setting.starts_with(kPlacementPrefix)) return false;
  const std::string_view name = setting.substr(0, setting.find('=')).substr(kPlacementPrefix.size());
  return name == "survive" || (name != "global" && name != "residency" && IsPlacementOption(name));
}

std::string_view HomeRegionOf(const TableFamily& family, uint32_t member) {
  constexpr std::string_view kOption = "lease_region=";
  constexpr std::string_view kTier = "region=";
  const TableDescriptor& table = family.members[member].table->descriptor;
  for (std::string_view option : table.options) {
    if (!option.starts_with(kOption)) continue;
    option.remove_prefix(kOption.size());
    return option.substr(option.starts_with(kTier) ? kTier.size() : 0);
  }
  return member != 0 && table.is_partition ? HomeRegionOf(family, family.by_id.at(table.parents[0])) : "";
}

OwnResidency ResidencyOf(const std::vector<std::string>& options) {
  Placement rule;
  ApplyPlacement(options, rule);
  OwnResidency own{rule.is_strict, std::move(rule.regions), rule.is_global || !rule.non_voters.empty()};
  if (own.locations.empty() && !rule.lease_region.empty()) own.locations = {rule.lease_region};
  std::ranges::sort(own.locations);
  own.locations.erase(std::unique(own.locations.begin(), own.locations.end()), own.locations.end());
  return own;
}

bool HasPlacement(const Table* table, const Access& names) {
  if (table != nullptr && std::ranges::any_of(table->descriptor.options, IsPlacementOption)) return true;
  return std::ranges::any_of(names.databases(), [](const DatabaseDescriptor& database) {
    return std::ranges::any_of(database.settings, IsPlacementSetting);
  });
}

Status CheckPlacementValue(std::string_view name, std::string_view value) {
  Placement unused;
  return SetPlacementValue(name, value, unused);
}

StatusOr<kv::SpanRules> ListPlacementRules(const runtime::Context& context, kv::Database& database,
                                           kv::WaitPolicy wait) {
  kv::Batch read;
  const auto run = [&] {
    read.wait = wait;
    read.lock_timeout = 1s;
    return database.Read(context, read);
  };
  read.Get(kv::ClusterKey(kv::kResidencesRecord));
  RETURN_IF_ERROR(run());
  kv::Residences residences;
  RETURN_IF_ERROR(wire::Decode(std::get<kv::GetResponse>(read.responses[0]).value.value_or(""), residences));
  read.Clear();
  read.Scan(AllAccessRecords());
  RETURN_IF_ERROR(run());
  ASSIGN_OR_RETURN(const AccessPtr names, DecodeNames(std::get<kv::ScanResponse>(read.responses[0]).rows));
  RuleInheritance relations;
  for (std::optional<kv::Span> rest = AllDescriptors(); rest;) {
    read.Clear();
    read.Scan(*rest);
    read.max_bytes = uint64_t{4} << 20;
    RETURN_IF_ERROR(run());
    const auto& page = std::get<kv::ScanResponse>(read.responses[0]);
    for (auto row = page.rows.Begin(); row.Next();) {
      ASSIGN_OR_RETURN(const TableDescriptor table, DecodeDescriptor(row.value()));
      if (table.state == DescriptorState::kDropped || table.kind == RelationKind::kView || table.temporary) continue;
      RETURN_IF_ERROR(relations.Add(table, *names));
    }
    rest = page.resume;
  }
  std::map<DescriptorId, kv::PlacementRule> by_storage = relations.ByStorage();
  ConfineToResidences(residences, by_storage);
  return JoinNeighbours(by_storage);
}

}  // namespace orrery::sql
