#include "monitoring/advice/advisor.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "monitoring/advice/index_search.h"
#include "monitoring/advice/sequence_advice.h"
#include "orrery/base/quoting.h"
#include "orrery/sql/catalog/buckets.h"
#include "orrery/sql/catalog/catalog_functions.h"
#include "orrery/sql/catalog/inverted_index.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/table_ranges.h"
#include "orrery/sql/catalog/table_statistics.h"
#include "orrery/sql/catalog/value_access.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/bounded_text.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/row_codec.h"
#include "orrery/sql/types/text_io.h"

namespace orrery::monitoring {
namespace {

using sql::Table;

std::string InSchemaOf(const Table& table, const std::string& name) {
  return sql::QuoteIdentifier(table.schema_name) + "." + sql::QuoteIdentifier(name);
}
std::string FullNameOf(const Table& table) { return InSchemaOf(table, table.name()); }

bool IsOrdinaryIndex(const Table::Index& index) {
  return index.is_plain() && !IsInverted(index.descriptor) && !index.descriptor.is_pending() &&
         !index.descriptor.marks.incomplete && BucketsOf(index) == 0;
}

bool IsDroppable(const sql::IndexDescriptor& index) {
  return !index.unique && index.constraint == sql::IndexConstraint::kNone && !index.is_pending() && !index.marks.parent;
}

// Of two equal indexes, the older one stays.
bool MakesRedundant(const Table::Index& other, const Table::Index& index) {
  if (&other == &index || !IsOrdinaryIndex(other) || !IsOrdinaryIndex(index)) return false;
  if (!index.descriptor.included.empty() || other.parts.size() < index.parts.size()) return false;
  if (other.parts.size() == index.parts.size() && &other > &index && IsDroppable(other.descriptor)) return false;
  return std::equal(index.parts.begin(), index.parts.end(), other.parts.begin(), [](const auto& a, const auto& b) {
    return a.ordinal == b.ordinal && a.type == b.type && a.direction == b.direction && a.nulls_moved == b.nulls_moved;
  });
}

// Checks of foreign keys are not counted as scans.
bool ServesForeignKey(const Table& table, const sql::IndexDescriptor& index) {
  return std::ranges::any_of(table.descriptor.foreign_keys, [&](const sql::ForeignKeyDescriptor& key) {
    return std::ranges::count(key.columns, index.parts[0].column_id) > 0;
  });
}

// The values of a primary key as SQL constants; empty if they cannot be decoded.
std::string KeyConstants(const Table& table, std::string_view key) {
  if (!key.starts_with(table.key_prefix()) || BucketsOf(table.indexes[0]) > 0) return "";
  key.remove_prefix(table.key_prefix().size());
  std::vector<std::string> constants;
  for (const Table::KeyPart& part : table.key()) {
    sql::Datum value;
    if (!sql::ReadKeyColumn(key, part.type, part.direction, value).ok() || value.is_null()) return "";
    const std::string text = sql::FormatOrElide(sql::PlainType(part.type), value, {});
    constants.push_back(text.find('\\') != std::string::npos ? EscapeStringConstant(text) : QuotedText(text));
  }
  return absl::StrJoin(constants, ", ");
}

class Advisor {
 public:
  // `relations` are ordered by ID.
  Advisor(const ViewRead& read, std::vector<sql::TablePtr> relations)
      : read_(read),
        relations_(std::move(relations)),
        definitions_(sql::NewCatalogInfo(read.context, read.source.catalog, read.source.functions)) {}

  StatusOr<std::vector<Advice>> Run(sql::Catalog& catalog) {
    ListTables();
    GatherScans();
    GatherWorkload(catalog);
    RETURN_IF_ERROR(AdviseNewIndexes());
    AdviseOnHotKey();
    AdviseOnSequences();
    for (const auto& statement : workload_) AdviseOnJoins(*statement);
    for (const auto& [id, table] : tables_) {
      AdviseOnStatistics(*table);
      for (size_t i = 1; i < table->indexes.size(); ++i) AdviseOnIndex(*table, table->indexes[i]);
    }
    return std::move(advice_);
  }

 private:
  void ListTables() {
    for (const sql::TablePtr& table : relations_) {
      taken_names_.insert(FullNameOf(*table));
      for (const Table::Index& index : table->indexes) taken_names_.insert(InSchemaOf(*table, index.descriptor.name));
      for (const auto& object : table->descriptor.statistics) taken_names_.insert(InSchemaOf(*table, object.name));
      const bool may_read = sql::MaySeeValues(read_.access, read_.source.role, *table);
      if (may_read && !table->is_view() && !table->is_sequence() && !table->schema_name.starts_with("pg_temp"))
        tables_[table->id()] = table.get();
    }
  }

  void GatherScans() {
    const std::vector<MonitorResponse> responses = read_.monitor.Gather(read_.context, {Monitor::Topic::kScans});
    const kv::Membership* const membership = read_.monitor.sources().parts().membership;
    has_all_scans_ = membership != nullptr && responses.size() == membership->Nodes().size();
    for (const MonitorResponse& response : responses) {
      has_all_scans_ &= response.has_all_scans;
      observed_seconds_ = std::min(observed_seconds_, response.uptime_seconds);
      for (const sql::ScanCount& scan : response.scans) {
        scans_[scan.table] += scan.count;
        scans_[scan.index] += scan.count;
      }
      for (const TableChanges& changes : response.changes) {
        changes_[changes.table].rows += changes.rows;
        changes_[changes.table].since_analyze += changes.since_analyze;
      }
    }
  }

  void GatherWorkload(sql::Catalog& catalog) {
    constexpr size_t kStatementsMax = 100;
    records_ = read_.monitor.GatherStatements(
        read_.context,
        {Monitor::Topic::kStatementsWithPlans, {}, {.database = read_.source.catalog.database().value()}});
    std::erase_if(records_, [&](const sql::StatementRecord& record) {
      return !MaySeeStatementsOf(read_, record.key.role) || record.plans.empty() || CurrentPlan(record)->calls == 0;
    });
    for (const sql::StatementRecord& record : records_) {
      for (const uint64_t table : record.tables) statements_of_[table].push_back(&record);
      const auto exists = [&](uint64_t table) {
        return table < sql::kFirstUserOid ||
               std::ranges::binary_search(relations_, DescriptorId(table), {}, &Table::id);
      };
      if (record.example.text.empty() || workload_.size() == kStatementsMax) continue;
      if (!std::ranges::all_of(record.tables, exists)) continue;
      auto planner = HypotheticalPlanner::Create(read_.context, catalog, read_.source, record);
      if (planner.ok()) workload_.push_back(std::move(*planner));
    }
  }

  void Add(Advice advice, const std::vector<const sql::StatementRecord*>& statements) {
    constexpr size_t kStatementsMax = 20;
    if (!advice.statement.empty() && !advised_.insert(advice.statement).second) return;
    for (size_t i = 0; i < std::min(statements.size(), kStatementsMax); ++i) {
      const sql::PlanRecord& plan = *CurrentPlan(*statements[i]);
      advice.statements.push_back({statements[i]->key, plan.id, plan.calls, plan.total_ms});
    }
    advice.database = read_.source.catalog.database().value();
    advice.role = read_.source.role;
    advice.given = sql::FromUnixUs(read_.context.runtime().clock().WallNowNs() / 1000);
    advice_.push_back(std::move(advice));
  }

  struct NewObject {
    std::string name;
    std::string columns;  // as an SQL list; empty if one has been dropped
  };
  NewObject NameFor(const Table& table, const std::vector<uint32_t>& columns, const std::string& suffix) {
    NewObject object;
    std::string stem = table.name();
    for (const uint32_t id : columns) {
      if (table.OrdinalOfId(id) < 0) return {};
      const std::string& column = table.columns()[size_t(table.OrdinalOfId(id))].name;
      stem += "_" + column;
      object.columns += (object.columns.empty() ? "" : ", ") + sql::QuoteIdentifier(column);
    }
    while (stem.size() > 54 || !sql::CheckText(stem).ok()) stem.pop_back();
    object.name = stem + suffix;
    for (int n = 1; !taken_names_.insert(InSchemaOf(table, object.name)).second; ++n)
      object.name = absl::StrCat(stem, suffix, n);
    return object;
  }

  Status AdviseNewIndexes() {
    ASSIGN_OR_RETURN(const std::vector<MissingIndex> indexes, FindMissingIndexes(workload_));
    for (const MissingIndex& missing : indexes) {
      if (!tables_.contains(missing.index.table)) continue;
      const Table& table = *tables_[missing.index.table];
      const NewObject index = NameFor(table, missing.index.columns, "_idx");
      const auto is_pending = [](const sql::IndexDescriptor& other) { return other.is_pending(); };
      if (index.columns.empty() || std::ranges::any_of(table.descriptor.indexes, is_pending)) continue;
      const size_t count = missing.statements.size();
      Add({"missing index", FullNameOf(table),
           absl::StrCat("An index on (", index.columns, ") makes ", count, count == 1 ? " statement" : " statements",
                        " up to ", std::llround(missing.best_factor), " times cheaper. It adds work to writes, which ",
                        "have changed ", changes_[table.id().value()].rows, " rows so far."),
           absl::StrCat("CREATE INDEX CONCURRENTLY ", sql::QuoteIdentifier(index.name), " ON ", FullNameOf(table), " (",
                        index.columns, ")"),
           "DROP INDEX CONCURRENTLY " + InSchemaOf(table, index.name), missing.saved_ms},
          missing.statements);
    }
    return OkStatus();
  }

  void AdviseOnIndex(const Table& table, const Table::Index& index) {
    constexpr uint64_t kEvidenceScans = 1000;
    if (!IsDroppable(index.descriptor)) return;
    const bool is_partitioned = table.descriptor.is_partitioned();  // its scans are counted for the partitions
    const std::string name = sql::QuoteIdentifier(index.descriptor.name);
    const auto covering = std::ranges::find_if(table.indexes, [&](const auto& i) { return MakesRedundant(i, index); });
    // An index that replaces a duplicate will inherit its scans.
    const bool is_heir = std::ranges::any_of(table.indexes, [&](const auto& i) { return MakesRedundant(index, i); });
    const uint64_t scans = scans_[table.id().value()];
    Advice advice{"duplicate index", FullNameOf(table), ""};
    if (covering != table.indexes.end()) {
      advice.finding = absl::StrCat("Index ", sql::QuoteIdentifier(covering->descriptor.name),
                                    " begins with the columns of ", name, " and can replace it.");
    } else if (!is_partitioned && has_all_scans_ && HasObservedEnough() && scans >= kEvidenceScans &&
               scans_[index.descriptor.id.value()] == 0 && !is_heir && !ServesForeignKey(table, index.descriptor) &&
               !IsNewerThanWorkload(table, index.descriptor)) {
      advice.kind = "unused index";
      advice.finding = absl::StrCat("None of ", scans, " scans used ", name, ". They cover the last ",
                                    observed_seconds_ / 60, " minutes; check that no rarer job needs it.");
    } else {
      return;
    }
    advice.statement =
        (is_partitioned ? "DROP INDEX " : "DROP INDEX CONCURRENTLY ") + InSchemaOf(table, index.descriptor.name);
    const auto definition = definitions_->IndexDefinition(sql::Oid(index.descriptor.id.value()), {});
    advice.undo = definition.ok() ? definition->value_or("") : "";
    if (advice.undo.empty()) return;  // dropped meanwhile
    if (is_partitioned) absl::StrReplaceAll({{" ON ONLY ", " ON "}}, &advice.undo);
    else advice.undo.insert(std::string_view("CREATE INDEX").size(), " CONCURRENTLY");
    Add(std::move(advice), statements_of_[table.id().value()]);
  }

  bool HasObservedEnough() const {
    const auto& settings = read_.source.settings;
    const auto age = std::ranges::find(settings, "orrery.unused_index_age", &sql::SettingRow::name);
    return age != settings.end() && observed_seconds_ >= std::strtoll(age->value.c_str(), nullptr, 10) / 1000;
  }

  // Whether a recorded statement would use the index if it ran again.
  bool IsNewerThanWorkload(const Table& table, const sql::IndexDescriptor& index) {
    return std::ranges::any_of(workload_, [&](const auto& statement) {
      return statement->uses().contains(table.id()) && statement->UsesIndex(index.id);
    });
  }

  void AdviseOnStatistics(const Table& table) {
    constexpr double kRowsMin = 1000, kShare = 0.2;
    const uint64_t changed = changes_[table.id().value()].since_analyze;
    if (double(changed) < kRowsMin) return;
    const sql::TableStatisticsPtr known = read_.source.statistics->Find(read_.context, table.id());
    if (known && double(changed) < kShare * known->rows) return;
    Add({"stale statistics", FullNameOf(table),
         known ? absl::StrCat(changed, " rows have changed since ANALYZE counted ", std::llround(known->rows), ".")
               : absl::StrCat(changed, " rows have changed, and the table has never been analyzed."),
         "ANALYZE " + FullNameOf(table)},
        statements_of_[table.id().value()]);
  }

  // Only underestimates count, because a LIMIT makes any estimate look too high.
  void AdviseOnJoins(const HypotheticalPlanner& statement) {
    const sql::PlanRecord& plan = *CurrentPlan(statement.record());
    const auto join = std::ranges::find_if(plan.steps, [](const sql::PlanStep& step) {
      return step.is_join && step.loops > 0 && step.rows >= 500 &&
             double(step.rows) > 10 * step.estimated_rows * double(step.loops);
    });
    if (join == plan.steps.end() || statement.uses().empty()) return;
    Advice advice{"misestimated join", "",
                  absl::StrCat(join->name, " returned ", join->rows / join->loops, " rows; the planner expected ",
                               std::llround(join->estimated_rows), ".")};
    std::vector<std::string> tables;
    for (const auto& [id, uses] : statement.uses()) {
      if (!tables_.contains(id)) return;
      const Table& table = *tables_[id];
      const sql::TableStatisticsPtr known = read_.source.statistics->Find(read_.context, id);
      if (known && known->analyzed > plan.measured) return;  // the estimate may be better now
      tables.push_back(FullNameOf(table));
      const std::vector<uint32_t>& columns = uses.fixed.size() > 1 ? uses.fixed : uses.joined;
      if (columns.size() < 2 || !table.descriptor.statistics.empty() || !advice.undo.empty()) continue;
      const NewObject object = NameFor(table, columns, "_stat");
      advice.finding += " The columns (" + object.columns + ") may be correlated.";
      advice.statement = absl::StrCat("CREATE STATISTICS ", InSchemaOf(table, object.name), " ON ", object.columns,
                                      " FROM ", tables.back(), "; ");
      advice.undo = "DROP STATISTICS " + InSchemaOf(table, object.name);
    }
    advice.relation = absl::StrJoin(tables, ", ");
    advice.statement += "ANALYZE " + advice.relation;
    Add(std::move(advice), {&statement.record()});
  }

  void AdviseOnSequences() {
    const kv::Membership* const membership = read_.monitor.sources().parts().membership;
    for (const sql::TablePtr& sequence : relations_) {
      if (!sequence->is_sequence() || membership == nullptr || membership->Nodes().size() < 2) continue;
      auto statements = statements_of_[sequence->id().value()];
      for (const auto* statement : statements_of_[sequence->descriptor.sequence.owner_table.value()])
        if (std::ranges::count(statements, statement) == 0) statements.push_back(statement);
      if (auto advice = AdviseOnSequence(*sequence, statements)) Add(std::move(*advice), statements);
    }
  }

  void AdviseOnHotKey() {
    const auto listed = read_.monitor.sources().ranges(read_.context.WithTimeout(2s), {});
    const kv::RangeSummary* const hot = listed.ok() ? FindHotKey(listed->ranges) : nullptr;
    for (const auto& [id, table] : tables_) {
      if (hot == nullptr || table->IndexOfKey(hot->hot_key) == nullptr) continue;
      const sql::Datum key = sql::NewKeyPrinter(relations_, read_.access, read_.source.role)(hot->hot_key);
      Advice advice{"hot key", FullNameOf(*table),
                    absl::StrCat("The key ", std::string(key.as_bytes()), " receives ",
                                 std::llround(hot->requests_per_second * hot->hot_key_share),
                                 " requests a second. A split relieves its neighbours, but only the application can "
                                 "spread one row's load over several rows.")};
      if (const std::string values = KeyConstants(*table, hot->hot_key);
          !values.empty() && hot->descriptor.start != hot->hot_key) {
        advice.statement = "ALTER TABLE " + advice.relation + " SPLIT AT VALUES (" + values + ")";
        advice.undo = "ALTER TABLE " + advice.relation + " UNSPLIT AT VALUES (" + values + ")";
      }
      Add(std::move(advice), statements_of_[id.value()]);
    }
  }

  const ViewRead& read_;
  const std::vector<sql::TablePtr> relations_;
  const std::unique_ptr<sql::CatalogInfo> definitions_;
  std::map<DescriptorId, const Table*> tables_;  // that the reader may read in full
  std::set<std::string> taken_names_, advised_;
  std::map<uint64_t, uint64_t> scans_;  // by table and by index
  std::map<uint64_t, TableChanges> changes_;
  bool has_all_scans_ = false;
  int64_t observed_seconds_ = INT64_MAX;
  std::vector<sql::StatementRecord> records_;
  std::map<uint64_t, std::vector<const sql::StatementRecord*>> statements_of_;
  RecordedWorkload workload_;
  std::vector<Advice> advice_;
};

}  // namespace

StatusOr<std::vector<Advice>> Advise(const ViewRead& read) {
  sql::Catalog* const catalog = read.monitor.sources().sql().catalog;
  if (catalog == nullptr || read.source.statistics == nullptr) return UnavailableError("this node is not ready");
  RETURN_IF_ERROR(read.source.statistics->Refresh(read.context));  // another node may have run ANALYZE
  ASSIGN_OR_RETURN(std::vector<sql::TablePtr> relations, read.source.catalog.ListTables(read.context));
  return Advisor(read, std::move(relations)).Run(*catalog);
}

}  // namespace orrery::monitoring
