#include "monitoring/advice/hypothetical_planner.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "monitoring/advice/column_uses.h"
#include "orrery/sql/binder/binder.h"
#include "orrery/sql/binder/routine_binding.h"
#include "orrery/sql/optimizer/optimizer.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/session/plan_outline.h"

namespace orrery::monitoring {
namespace {

// Beyond all OIDs. An index's ID is this plus its position in the set.
constexpr uint64_t kHypotheticalIds = uint64_t{1} << 40;

// Adds the indexes to the tables that it returns. It locks all tables in the weakest mode, since none is written.
class HypotheticalCatalog final : public sql::CatalogReader {
 public:
  HypotheticalCatalog(sql::CatalogReader& real, const IndexSet& indexes) : real_(real), indexes_(indexes) {}

  StatusOr<sql::TableUse> FindTable(const runtime::Context& context, std::string_view schema,
                                    std::string_view name) override {
    return Extend(real_.FindTable(context, schema, name));
  }
  StatusOr<sql::TableUse> FindTableById(const runtime::Context& context, DescriptorId id) override {
    return Extend(real_.FindTableById(context, id));
  }
  StatusOr<std::vector<sql::TablePtr>> ListTables(const runtime::Context& context) override {
    return real_.ListTables(context);
  }
  std::vector<sql::TablePtr> VirtualTables() const override { return real_.VirtualTables(); }
  DescriptorId FindSchema(std::string_view name) const override { return real_.FindSchema(name); }
  DescriptorId database() const override { return real_.database(); }
  std::vector<std::string> SearchPath() const override { return real_.SearchPath(); }
  StatusOr<sql::AccessPtr> FindAccess(const runtime::Context& context) override { return real_.FindAccess(context); }

 private:
  StatusOr<sql::TableUse> Extend(StatusOr<sql::TableUse> use) {
    if (!use.ok() || !use->table) return use;
    sql::TablePtr& extended = tables_[use->table->id()];
    if (!extended) extended = WithIndexes(use->table);
    use->table = extended;
    return use;
  }

  sql::TablePtr WithIndexes(const sql::TablePtr& table) const {
    sql::TableDescriptor descriptor = table->descriptor;
    uint64_t next_id = kHypotheticalIds;
    for (const HypotheticalIndex& wanted : indexes_) {
      const DescriptorId id(next_id++);
      const auto exists = [&](uint32_t column) { return table->OrdinalOfId(column) >= 0; };
      if (wanted.table != table->id() || !std::ranges::all_of(wanted.columns, exists)) continue;
      sql::IndexDescriptor& index = descriptor.indexes.emplace_back();
      index.id = id;
      index.number = descriptor.next_index++;
      for (const uint32_t column : wanted.columns) index.parts.emplace_back().column_id = column;
    }
    if (descriptor.indexes.size() == table->descriptor.indexes.size()) return table;
    return sql::MakeTable(std::move(descriptor), table->schema_name);
  }

  sql::CatalogReader& real_;
  const IndexSet& indexes_;
  std::map<DescriptorId, sql::TablePtr> tables_;
};

class RebindingPlanner final : public HypotheticalPlanner {
 public:
  RebindingPlanner(const runtime::Context& context, sql::Catalog& catalog, const sql::VirtualContext& source,
                   const sql::StatementRecord& record)
      : context_(context), source_(source), record_(record), catalog_(catalog.BeginTxn()) {}
  ~RebindingPlanner() override { catalog_->OnRolledBack(sql::CatalogTxn::End::kRolledBack); }

  Status Open() {
    ASSIGN_OR_RETURN(parsed_, sql::Parse(record_.example.text));
    if (parsed_.size() != 1) return InvalidArgumentError("there is no example of the statement");
    ASSIGN_OR_RETURN(const sql::AccessPtr access, source_.catalog.FindAccess(context_));
    if (access->Find(record_.key.role) == nullptr) return NotFoundError("the statement's role has been dropped");
    std::vector<std::string> path = record_.example.search_path;
    std::replace(path.begin(), path.end(), std::string("$user"), std::string(access->NameOf(record_.key.role)));
    catalog_->SetDatabase(source_.catalog.database());
    catalog_->SetAccess(access);
    catalog_->SetSearchPath(path);
    catalog_->SetLockTimeout(100ms);
    format_.transaction_time = record_.last_run;
    return Plan({}).status();
  }

  StatusOr<Estimate> Plan(const IndexSet& indexes) override {
    HypotheticalCatalog catalog(*catalog_, indexes);
    sql::RoutineUses routines;
    routines.routines = source_.functions.additions().routines;
    sql::Binder binder({.functions = source_.functions,
                        .catalog = catalog,
                        .format = format_,
                        .role = record_.key.role,
                        .statistics = source_.statistics,
                        .routine_uses = &routines});
    const auto* const prepare = std::get_if<sql::ParsedPrepare>(&parsed_[0].node);
    ASSIGN_OR_RETURN(const sql::BoundStatement bound, binder.Bind(context_, prepare ? *prepare->statement : parsed_[0],
                                                                  record_.example.parameter_types));
    ASSIGN_OR_RETURN(const sql::PhysicalPlanPtr plan,
                     sql::Optimize(bound, {.functions = source_.functions, .format = &format_, .check = [this] {
                                             return context_.Check();
                                           }}));
    if (uses_.empty()) uses_ = FindColumnUses(bound);
    Estimate estimate{std::max(plan->root->estimate.total_cost, 1e-3), {}};
    std::vector<sql::ScanCount> scans;
    sql::OutlinePlan(*plan, scans);
    for (const sql::ScanCount& scan : scans) {
      if (indexes.empty()) used_indexes_.insert(scan.index);
      if (scan.index >= kHypotheticalIds)
        estimate.used.insert(*std::next(indexes.begin(), int64_t(scan.index - kHypotheticalIds)));
    }
    return estimate;
  }

  const std::map<DescriptorId, ColumnUses>& uses() const override { return uses_; }
  bool UsesIndex(DescriptorId index) const override { return used_indexes_.contains(index.value()); }
  const sql::StatementRecord& record() const override { return record_; }

 private:
  const runtime::Context& context_;
  const sql::VirtualContext& source_;
  const sql::StatementRecord& record_;
  const std::unique_ptr<sql::CatalogTxn> catalog_;
  sql::FormatContext format_;
  std::set<uint64_t> used_indexes_;
  std::vector<sql::ParsedStatement> parsed_;
  std::map<DescriptorId, ColumnUses> uses_;
};

}  // namespace

StatusOr<std::unique_ptr<HypotheticalPlanner>> HypotheticalPlanner::Create(const runtime::Context& context,
                                                                           sql::Catalog& catalog,
                                                                           const sql::VirtualContext& source,
                                                                           const sql::StatementRecord& record) {
  auto planner = std::make_unique<RebindingPlanner>(context, catalog, source, record);
  RETURN_IF_ERROR(planner->Open());
  return std::unique_ptr<HypotheticalPlanner>(std::move(planner));
}

}  // namespace orrery::monitoring
