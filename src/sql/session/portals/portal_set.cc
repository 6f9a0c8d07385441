#include "sql/session/portals/portal_set.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/assert.h"
#include "orrery/sql/catalog/ddl/ddl.h"
#include "orrery/sql/exec/foreign_keys.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "orrery/sql/session/client_session.h"
#include "sql/session/portals/portal.h"
#include "sql/session/routines/statement_hooks.h"
#include "sql/session/runner/plan_cache.h"
#include "sql/session/session_catalog.h"
#include "sql/session/session_state.h"
#include "sql/session/transaction.h"
#include "sql/session/transaction/current_transaction.h"

namespace orrery::sql {

Portal PortalSet::NewPortal(std::string_view name, CompiledStatementPtr compiled) {
  Portal portal;
  portal.serial = ++last_serial_;
  portal.name = name;
  portal.compiled = std::move(compiled);
  portal.created = state_.eval.statement_time;
  portal.savepoints_before = transaction_.savepoint_count;
  return portal;
}

void PortalSet::BeforeChange(const Portal& portal) {
  for (Mark* mark = mark_; mark != nullptr && portal.serial <= mark->last_; mark = mark->outer_)
    mark->may_restore_ = false;
}

void PortalSet::BeforeChange(const std::string& statement) {
  const auto found = statements_.find(statement);
  for (Mark* mark = mark_; mark != nullptr; mark = mark->outer_) {
    const auto [former, is_first] = mark->former_.try_emplace(statement);
    if (is_first && found != statements_.end()) former->second = found->second;
  }
}

void PortalSet::Mark::Restore() {
  std::erase_if(set_.portals_, [this](const auto& at) { return at.second.serial > last_; });
  for (const auto& [name, prepared] : former_) {
    if (prepared) set_.statements_.insert_or_assign(name, *prepared);
    else set_.statements_.erase(name);
  }
}

const CompiledStatement* PortalSet::RowsOf(const ParsedNode& node) const {
  if (const auto* execute = std::get_if<ParsedExecute>(&node)) {
    const auto it = statements_.find(execute->name);
    return it != statements_.end() ? it->second.compiled.get() : nullptr;
  }
  if (const auto* fetch = std::get_if<ParsedFetch>(&node); fetch && !fetch->move) {
    const auto it = portals_.find(fetch->cursor);
    return it != portals_.end() ? it->second.compiled.get() : nullptr;
  }
  return nullptr;
}

FormatCodes PortalSet::SimpleFormats(const ParsedNode& node) const {
  const auto* fetch = std::get_if<ParsedFetch>(&node);
  const auto it = fetch ? portals_.find(fetch->cursor) : portals_.end();
  const bool is_binary = it != portals_.end() && it->second.cursor && it->second.cursor->binary;
  return is_binary ? FormatCodes{1} : FormatCodes{};
}

std::vector<DescriptorId> PortalSet::TablesInUse() const {
  std::vector<DescriptorId> in_use = state_.tables_in_job;
  for (const auto& [name, portal] : portals_) {
    if (portal.outlives || portal.has_failed || !RunsInPieces(*portal.compiled)) continue;
    for (const TableUse& use : portal.compiled->uses) {
      if (use.table && !use.is_named) in_use.push_back(use.table->id());
    }
  }
  if (state_.hooks != nullptr) state_.hooks->AppendTablesInUse(in_use);
  return in_use;
}

Status PortalSet::CheckNotInUse(std::span<const CatalogTxn::RelationChange> changes) const {
  const std::vector<DescriptorId> in_use = TablesInUse();
  const auto layout = [](const TableDescriptor& table) {
    return std::tuple(table.storage, table.columns.size(), table.indexes.size(), table.checks.size(),
                      table.is_partition, table.is_partitioned() ? table.children.size() : 0);
  };
  for (const auto& [before, after] : changes) {
    if (!before || before->is_view() || std::ranges::count(in_use, before->id()) == 0) continue;
    if (after && layout(before->descriptor) == layout(after->descriptor)) continue;
    return {Code::kFailedPrecondition, "55006",
            std::string("cannot ") + (after ? "ALTER" : "DROP") + " TABLE \"" + before->name() +
                "\" because it is being used by active queries in this session"};
  }
  return OkStatus();
}

Status PortalSet::CheckNotInUse(const DdlCommand& command) {
  std::string_view verb;
  std::span<const TableName> tables;
  bool if_exists = false;
  if (const auto* drop = std::get_if<DropTablesCommand>(&command)) {
    verb = "DROP TABLE";
    tables = drop->tables;
    if_exists = drop->if_exists;
  } else if (const auto* truncate = std::get_if<TruncateTablesCommand>(&command)) {
    verb = "TRUNCATE";
    tables = truncate->tables;
  } else if (const auto* alter = std::get_if<AlterTableCommand>(&command)) {
    const auto* const index = alter->actions.empty() ? nullptr : std::get_if<AddIndexCommand>(&alter->actions[0]);
    verb = index && index->index.constraint == IndexConstraint::kNone ? "CREATE INDEX" : "ALTER TABLE";
    tables = std::span(&alter->table, 1);
  }
  const std::vector<DescriptorId> in_use = TablesInUse();
  std::vector<DescriptorId> pending;  // tables with deferred checks
  for (const DeferredKeys::Check& work : transaction_.deferred.work) {
    if (work.is_done) continue;
    pending.push_back(work.use.child->id());
    pending.push_back(work.use.parent->id());
  }
  for (const DeferredKeys::Trigger& trigger : transaction_.deferred.triggers)
    if (!trigger.is_fired) pending.push_back(trigger.call.table->id());
  if (in_use.empty() && pending.empty()) return OkStatus();
  std::vector<TablePtr> found;
  for (const TableName& table : tables) {
    ASSIGN_OR_RETURN(const TableUse use, catalog_.Get().FindTable(state_.context, table.schema, table.name));
    if (use.table) {
      found.push_back(use.table);
    } else if (!if_exists) {
      return OkStatus();  // the missing table is reported first
    }
  }
  const auto has = [](const std::vector<DescriptorId>& ids, DescriptorId id) {
    return std::find(ids.begin(), ids.end(), id) != ids.end();
  };
  for (const TablePtr& table : found) {
    const bool is_used = has(in_use, table->id());
    if (!is_used && !has(pending, table->id())) continue;
    return {Code::kFailedPrecondition, "55006",
            "cannot " + std::string(verb) + " \"" + table->name() + "\" because it " +
                (is_used ? "is being used by active queries in this session" : "has pending trigger events")};
  }
  return OkStatus();
}

Status PortalSet::RunClose(const ParsedClose& node) {
  if (node.cursor.empty()) {
    std::erase_if(portals_, [this](const auto& at) {
      if (at.first.empty() || IsActive(at.second)) return false;
      BeforeChange(at.second);
      return true;
    });
    return OkStatus();
  }
  const auto at = portals_.find(node.cursor);
  if (at == portals_.end()) return {Code::kNotFound, "34000", "cursor \"" + node.cursor + "\" does not exist"};
  if (IsActive(at->second))
    return {Code::kFailedPrecondition, "24000", "cannot drop active portal \"" + node.cursor + "\""};
  BeforeChange(at->second);
  portals_.erase(at);
  return OkStatus();
}

Status PortalSet::RunDeallocate(const ParsedDeallocate& node) {
  if (node.name.empty()) {
    std::erase_if(statements_, [this](const auto& at) {
      if (at.first.empty()) return false;  // SQL commands do not affect the unnamed statement
      BeforeChange(at.first);
      return true;
    });
    return OkStatus();
  }
  BeforeChange(node.name);
  if (statements_.erase(node.name) > 0) return OkStatus();
  return {Code::kNotFound, "26000", "prepared statement \"" + node.name + "\" does not exist"};
}

void PortalSet::ClosePortals() {
  std::erase_if(portals_, [](const auto& at) { return !at.second.outlives; });
}

void PortalSet::EndPortals(bool committed) {
  ClosePortals();
  if (!committed) std::erase_if(portals_, [](const auto& at) { return at.second.is_new; });
  for (auto& [name, portal] : portals_) portal.is_new = false;
}

void PortalSet::ClosePortalsSince(const SessionSavepoint& savepoint) {
  std::erase_if(portals_, [&](const auto& at) {
    const bool is_closed = !at.second.outlives && at.second.savepoints_before >= savepoint.number;
    ORRERY_ASSERT(!is_closed || !at.second.is_running, "a running portal is older than the savepoints of its routines");
    return is_closed;
  });
}

void PortalSet::FailPortals(uint64_t savepoint_number) {
  for (auto& [name, portal] : portals_) {
    if (portal.outlives || portal.savepoints_before < savepoint_number) continue;
    portal.is_open = portal.has_failed = portal.is_forgotten = true;
    portal.running.reset();
    portal.kept.reset();
  }
}

void PortalSet::LeaveFailedPortal(std::shared_ptr<const ParsedStatement> parsed, const CompiledStatement* started) {
  if (transaction_.state() != SessionTransaction::State::kFailed) return;
  auto left = std::make_shared<CompiledStatement>();
  left->parsed = std::move(parsed);
  if (started) left->result = started->result;
  Portal& portal = portals_[""];
  portal = NewPortal("", std::move(left));
  portal.is_open = portal.has_failed = true;
}

}  // namespace orrery::sql
