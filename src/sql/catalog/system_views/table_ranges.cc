#include "orrery/sql/catalog/table_ranges.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <utility>

#include "orrery/base/hash.h"
#include "orrery/sql/catalog/buckets.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/schemas.h"
#include "orrery/sql/catalog/value_access.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/bounded_text.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/text_io.h"
#include "sql/catalog/system_views/virtual_tables.h"

namespace orrery::sql {
namespace {

constexpr RelationSpec kRanges = {15908, 'v', "ranges",
                                  "range int8, start_key text, end_key text, leaseholder int8, replicas _int8, "
                                  "bytes int8, pinned bool, relations _oid, non_voters _int8"};
constexpr RelationSpec kHotRanges = {15909, 'v', "hot_ranges",
                                     "range int8, start_key text, end_key text, leaseholder int8, "
                                     "requests_per_second float8, writes_per_second float8, hot_key text, "
                                     "hot_key_share float8"};

constexpr RelationSpec kViolations = {15949, 'v', "placement_violations",
                                      "range int8, start_key text, end_key text, relations _oid, problem text, "
                                      "obstacle text"};

bool StoresRows(const Table& table) { return !table.virtual_table && !table.is_view(); }

std::string IndexLabel(const Table& table, const Table::Index& index) {
  return &index == table.indexes.data() ? table.name() : index.descriptor.name;
}

// "/#3/17/abc": the bucket and the columns. An automatic boundary may end within a column; it is shown as the least
// value with that beginning if there is one.
std::string KeyColumnsText(const Table::Index& index, std::string_view key) {
  std::string text;
  key.remove_prefix(index.key_prefix.size());
  if (BucketsOf(index) > 0 && !key.empty()) {
    text = "/#" + std::to_string(uint8_t(key[0]));
    key.remove_prefix(1);
  }
  for (size_t i = 0; i < index.parts.size() && !key.empty(); ++i) {
    const Table::KeyPart& part = index.parts[i];
    const std::string padded = std::string(key).append(16, '\0');
    std::string_view rest = padded;
    Datum value;
    if (!ReadKeyColumn(rest, part.type, part.direction, value).ok()) break;
    const size_t used = padded.size() - rest.size();
    const bool is_plain = part.type == oid::kInt4 || part.type == oid::kInt8 || part.type == oid::kUuid;
    if (used > key.size() && !is_plain) break;
    text += "/" + (value.is_null() ? "NULL" : FormatOrElide(PlainType(part.type), value, FormatContext()));
    key.remove_prefix(std::min(used, key.size()));
  }
  return key.empty() ? text : text + "/" + Printable(key);
}

// The indexes of the current database by their keys.
class IndexDirectory {
 public:
  IndexDirectory(const std::vector<TablePtr>& tables, const Access& access, RoleId role)
      : access_(access), role_(role) {
    for (const TablePtr& table : tables) {
      if (!StoresRows(*table)) continue;
      for (const Table::Index& index : table->indexes)
        by_end_[ordered::PrefixEnd(index.key_prefix)] = {table.get(), &index};
    }
  }

  Datum Show(const std::string& key) const {
    if (key.empty() || key == kv::kMaxKey) return {};
    const auto found = by_end_.upper_bound(key);
    if (found != by_end_.end() && key > kv::kTableDataStart) {
      const auto& [table, index] = found->second;
      if (index->key_prefix.starts_with(key)) return Text(IndexLabel(*table, *index));
      if (key.starts_with(index->key_prefix)) {
        const bool may_read = MaySeeValues(access_, role_, *table);
        return Text(IndexLabel(*table, *index) + (may_read ? KeyColumnsText(*index, key) : "/<hidden>"));
      }
    }
    return Text(access_.IsSuperuser(role_) ? Printable(key) : "<hidden>");
  }

  Datum RelationsIn(const kv::RangeDescriptor& range) const {
    std::set<uint64_t> ids;
    for (auto at = by_end_.upper_bound(range.start); at != by_end_.end(); ++at) {
      const auto& [table, index] = at->second;
      if (index->key_prefix >= range.end) break;
      ids.insert(table->id().value());
      if (!index->descriptor.name.empty()) ids.insert(index->descriptor.id.value());
    }
    return ListOf(oid::kOid, ids);
  }

  static Datum ListOf(Oid type, const std::set<uint64_t>& numbers) {
    std::vector<Datum> elements;
    for (const uint64_t number : numbers) elements.push_back(Datum::Int(int64_t(number)));
    return Array::OfList(type, std::move(elements)).Pack();
  }

 private:
  const Access& access_;
  const RoleId role_;
  std::map<std::string, std::pair<const Table*, const Table::Index*>> by_end_;
};

class RangesView final : public VirtualTable {
 public:
  RangesView(kv::RangeAdmin admin, bool shows_load) : admin_(std::move(admin)), shows_load_(shows_load) {}

  StatusOr<std::vector<Row>> Rows(const runtime::Context& context, VirtualContext& source) const override {
    std::vector<Row> rows;
    if (!admin_) return rows;
    ASSIGN_OR_RETURN(kv::RangeAdminResponse all, admin_(context, {}));
    ASSIGN_OR_RETURN(const AccessPtr access, source.catalog.FindAccess(context));
    ASSIGN_OR_RETURN(const std::vector<TablePtr> tables, source.catalog.ListTables(context));
    const IndexDirectory indexes(tables, *access, source.role);
    if (shows_load_) {
      std::erase_if(all.ranges, [](const kv::RangeSummary& range) { return range.requests_per_second == 0; });
      std::ranges::stable_sort(all.ranges, std::greater(), &kv::RangeSummary::requests_per_second);
    }
    for (const kv::RangeSummary& range : all.ranges) {
      const kv::RangeDescriptor& descriptor = range.descriptor;
      const auto if_led = [&](const Datum& value) { return range.leaseholder ? value : Datum(); };
      const auto rounded = [](double value) { return Datum::Float(std::round(value * 100) / 100); };
      Row& row = rows.emplace_back();
      row = {Datum::Int(int64_t(descriptor.range.value())), indexes.Show(descriptor.start),
             indexes.Show(descriptor.end), if_led(Datum::Int(int64_t(range.leaseholder.value())))};
      if (shows_load_) {
        row.insert(row.end(),
                   {rounded(range.requests_per_second), rounded(range.writes_per_second), indexes.Show(range.hot_key),
                    range.hot_key.empty() ? Datum() : rounded(range.hot_key_share)});
        continue;
      }
      std::set<uint64_t> nodes;
      std::set<uint64_t> non_voters;
      for (const kv::ReplicaDescriptor& replica : descriptor.replicas)
        (replica.type == kv::ReplicaType::kNonVoter ? non_voters : nodes).insert(replica.node.value());
      row.insert(row.end(), {IndexDirectory::ListOf(oid::kInt8, nodes), if_led(Datum::Int(range.bytes)),
                             if_led(Datum::Bool(!range.mergeable)), indexes.RelationsIn(descriptor),
                             IndexDirectory::ListOf(oid::kInt8, non_voters)});
    }
    return rows;
  }

 private:
  const kv::RangeAdmin admin_;
  const bool shows_load_;
};

class ViolationsView final : public VirtualTable {
 public:
  explicit ViolationsView(kv::RangeAdmin admin) : admin_(std::move(admin)) {}

  StatusOr<std::vector<Row>> Rows(const runtime::Context& context, VirtualContext& source) const override {
    std::vector<Row> rows;
    if (!admin_) return rows;
    ASSIGN_OR_RETURN(const kv::RangeAdminResponse all, admin_(context, {kv::RangeAdminRequest::Kind::kCheck}));
    ASSIGN_OR_RETURN(const AccessPtr access, source.catalog.FindAccess(context));
    ASSIGN_OR_RETURN(const std::vector<TablePtr> tables, source.catalog.ListTables(context));
    const IndexDirectory indexes(tables, *access, source.role);
    for (const kv::RangeSummary& summary : all.ranges) {
      const kv::RangeDescriptor& range = summary.descriptor;
      for (const kv::PlacementViolation& violation : summary.violations) {
        rows.push_back({Datum::Int(int64_t(range.range.value())), indexes.Show(range.start), indexes.Show(range.end),
                        indexes.RelationsIn(range), Text(violation.problem),
                        violation.obstacle.empty() ? Datum() : Text(violation.obstacle)});
      }
    }
    return rows;
  }

 private:
  const kv::RangeAdmin admin_;
};

// The fields of "(1,"a b",)"; none for NULL.
StatusOr<std::vector<std::optional<std::string>>> SplitRowText(std::string_view text) {
  const Status malformed(Code::kInvalidArgument, "22P02", "malformed record literal: \"" + std::string(text) + "\"");
  if (!text.starts_with('(') || !text.ends_with(')')) return malformed;
  std::vector<std::optional<std::string>> fields(1);
  bool quoted = false;
  for (size_t i = 1; i + 1 < text.size(); ++i) {
    if (text[i] == ',' && !quoted) {
      fields.emplace_back();
      continue;
    }
    std::optional<std::string>& last = fields.back();
    std::string& field = last ? *last : last.emplace();
    if (text[i] == '\\' || (quoted && text.substr(i, 2) == "\"\"")) field += text[++i];
    else if (text[i] == '"') quoted = !quoted;
    else field += text[i];
  }
  if (quoted) return malformed;
  return fields;
}

// In a hash-sharded index, the first value is the number of a bucket.
StatusOr<std::string> EncodeSplitKey(const Table::Index& index, std::string_view row, const FormatContext& format) {
  constexpr size_t kKeyBytesMax = 1024;
  const auto invalid = [](const std::string& message) { return Status(Code::kInvalidArgument, "22023", message); };
  ASSIGN_OR_RETURN(auto fields, SplitRowText(row));
  std::string key = index.key_prefix;
  if (const int64_t buckets = BucketsOf(index); buckets > 0) {
    const auto bucket = ParseText({oid::kInt8}, fields[0].value_or(""), format);
    if (!bucket.ok() || bucket->as_int() < 0 || bucket->as_int() >= buckets) {
      return invalid("a split point of a hash-sharded key begins with a bucket from 0 to " +
                     std::to_string(buckets - 1));
    }
    key += char(bucket->as_int());
    fields.erase(fields.begin());
  }
  if (fields.size() > index.parts.size()) return invalid("the split point has more columns than the key");
  for (size_t i = 0; i < fields.size(); ++i) {
    Table::KeyPart part = index.parts[i];
    part.buckets = 0;
    Datum value;
    if (const auto& field = fields[i]) {
      ASSIGN_OR_RETURN(value, ParseBounded({PlainType(part.type)}, *field, format));
    }
    AppendKeyPart(part, value, key);
  }
  if (key.size() > kKeyBytesMax) return invalid("a split point must not exceed 1024 bytes");
  return key;
}

// Every range costs its nodes memory and time, and no quota counts them.
Status CheckMayPin(const runtime::Context& context, const kv::RangeAdmin& admin, std::span<const TablePtr> tables,
                   RoleId owner, const std::string& key) {
  constexpr size_t kOrdinaryPinsMax = 256;
  std::map<std::string, std::string> starts_by_end;
  for (const TablePtr& table : tables) {
    if (!StoresRows(*table) || OwnerOf(table->descriptor) != owner) continue;
    for (const Table::Index& index : table->indexes)
      starts_by_end[ordered::PrefixEnd(index.key_prefix)] = index.key_prefix;
  }
  const kv::Span span{starts_by_end.begin()->second, starts_by_end.rbegin()->first};
  ASSIGN_OR_RETURN(const kv::RangeAdminResponse listed, admin(context, {.span = span}));
  const auto is_other_pin = [&](const kv::RangeSummary& range) {
    const std::string& start = range.descriptor.start;
    const auto index = starts_by_end.upper_bound(start);
    return !range.mergeable && start != key && index != starts_by_end.end() && start > index->second;
  };
  if (size_t(std::ranges::count_if(listed.ranges, is_other_pin)) < kOrdinaryPinsMax) return OkStatus();
  return Status(Code::kResourceExhausted, "54000",
                "the tables of one owner cannot have more than " + std::to_string(kOrdinaryPinsMax) +
                    " pinned range boundaries")
      .WithHint("A superuser can add more.");
}

}  // namespace

std::vector<TablePtr> BuildRangeViews(const kv::RangeAdmin& admin) {
  std::vector<TablePtr> views;
  for (const RelationSpec* spec : {&kRanges, &kHotRanges}) {
    auto view = MakeVirtualTable({"orrery", kOrrerySchemaId}, *spec);
    view->virtual_table = std::make_shared<RangesView>(admin, spec == &kHotRanges);
    views.push_back(std::move(view));
  }
  auto violations = MakeVirtualTable({"orrery", kOrrerySchemaId}, kViolations);
  violations->virtual_table = std::make_shared<ViolationsView>(admin);
  views.push_back(std::move(violations));
  return views;
}

std::function<Datum(const std::string& key)> NewKeyPrinter(const std::vector<TablePtr>& tables, const Access& access,
                                                           RoleId role) {
  return [indexes = IndexDirectory(tables, access, role)](const std::string& key) { return indexes.Show(key); };
}

StatusOr<std::string> CallRangeFunction(const runtime::Context& context, const kv::RangeAdmin& admin,
                                        CatalogReader& catalog, const FormatContext& format,
                                        const RangeFunctionCall& call) {
  using Action = kv::RangeAdminRequest::Kind;
  if (!admin) return UnsupportedError("administration of ranges by this node");
  const DescriptorId id(call.relation);
  ASSIGN_OR_RETURN(const std::vector<TablePtr> tables, catalog.ListTables(context));
  const auto found = std::ranges::find_if(tables, [&](const TablePtr& t) { return t->id() == id || t->FindIndex(id); });
  if (found == tables.end() || !StoresRows(**found)) {
    return Status(Code::kInvalidArgument, "42809", "only tables, materialized views and indexes have ranges");
  }
  const Table& table = **found;
  ASSIGN_OR_RETURN(const AccessPtr access, catalog.FindAccess(context));
  if (!IsOwner(*access, call.role, OwnerOf(table.descriptor))) {
    return Status(Code::kPermissionDenied, "42501", "must be owner of table " + table.name());
  }
  const Table::Index& index = table.id() == id ? table.indexes[0] : *table.FindIndex(id);
  if (call.name == "scatter" || call.name == "unsplit_all") {
    const std::string prefix = table.id() == id ? kv::TablePrefix(table.descriptor.storage) : index.key_prefix;
    const Action action = call.name == "scatter" ? Action::kScatter : Action::kUnsplit;
    ASSIGN_OR_RETURN(const auto response, admin(context, {action, {prefix, ordered::PrefixEnd(prefix)}}));
    return std::to_string(response.changed);
  }
  ASSIGN_OR_RETURN(const std::string key, EncodeSplitKey(index, call.values, format));
  const std::string shown = IndexLabel(table, index) + KeyColumnsText(index, key);
  const Action action = call.name == "split_at" ? Action::kSplit : Action::kUnsplit;
  if (action == Action::kSplit && !access->IsSuperuser(call.role))
    RETURN_IF_ERROR(CheckMayPin(context, admin, tables, OwnerOf(table.descriptor), key));
  ASSIGN_OR_RETURN(const auto response, admin(context, {action, {key, key + '\0'}}));
  if (action == Action::kSplit || response.changed > 0) return shown;
  return Status(Code::kNotFound, "42704", "there is no pinned range boundary at " + shown);
}

}  // namespace orrery::sql
