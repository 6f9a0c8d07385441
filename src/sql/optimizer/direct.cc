#include "sql/optimizer/direct.h"

#include <algorithm>

#include "orrery/sql/catalog/inverted_index.h"
#include "orrery/sql/catalog/table_family.h"
#include "sql/optimizer/keys.h"
#include "sql/optimizer/rewrite/normalize.h"

namespace orrery::sql::optimizer {
namespace {

// A scan of a real table for one full key.
struct PointAccess {
  const Relation* scan = nullptr;
  std::vector<ExprPtr> key;
  std::vector<ExprPtr> filter;
  std::vector<ColumnId> row;  // the scan's columns by ordinal; 0 where it has none
};

bool AnySubquery(const std::vector<ExprPtr>& exprs) {
  return std::any_of(exprs.begin(), exprs.end(), [](const ExprPtr& e) { return e && HasSubquery(*e); });
}

// Row security's checks may have some.
// Only the operators fire triggers.
bool FiresTriggers(const Table& table, TriggerEvent event) {
  return std::ranges::any_of(table.descriptor.triggers, [&](const TriggerDescriptor& t) { return t.IsFor(event); });
}

bool AnySubquery(const BoundRowRules& rules) {
  return std::any_of(rules.checks.begin(), rules.checks.end(),
                     [](const BoundCheck& check) { return HasSubquery(*check.expr); });
}

std::optional<PointAccess> AsPointAccess(const Relation& r) {
  std::vector<ExprPtr> conjuncts;
  const Relation* scan = &r;
  while (scan->kind == Relation::Kind::kFilter) {
    std::vector<ExprPtr> inner;  // they come first: they may guard the outer ones
    SplitConjuncts(scan->condition, inner);
    conjuncts.insert(conjuncts.begin(), inner.begin(), inner.end());
    scan = scan->inputs[0].get();
  }
  if (scan->kind != Relation::Kind::kScan || scan->table->virtual_table || scan->members) return std::nullopt;
  KeyMatch match = MatchKey(*scan, conjuncts);
  if (!match.is_one_row() || AnySubquery(match.rest) || AnySubquery(match.keys[0])) return std::nullopt;
  PointAccess access{.scan = scan, .key = std::move(match.keys[0]), .filter = std::move(match.rest)};
  access.row.assign(scan->table->columns().size(), 0);
  for (size_t i = 0; i < scan->columns.size(); ++i) access.row[scan->ordinals[i]] = scan->columns[i].id;
  return access;
}

Status FillPoint(Builder& builder, const PointAccess& access, PhysicalPoint& node) {
  node.table = access.scan->table;
  node.alias = access.scan->alias;
  ASSIGN_OR_RETURN(node.key, builder.TranslateAll(access.key, {}));
  if (!access.filter.empty()) {
    ASSIGN_OR_RETURN(node.filter, builder.Translate(MakeAnd(access.filter), access.row));
  }
  return OkStatus();
}

bool AssignsKey(const Table& table, const std::vector<BoundAssignment>& set) {
  return std::any_of(set.begin(), set.end(), [&](const auto& a) { return table.KeyPosition(a.ordinal) >= 0; });
}

// The rows of an INSERT … VALUES as expressions without columns; empty if the input is something else.
std::optional<std::vector<std::vector<ExprPtr>>> PlainRows(const Relation& input) {
  const Relation* values = input.kind == Relation::Kind::kProject ? input.inputs[0].get() : &input;
  if (values->kind != Relation::Kind::kValues) return std::nullopt;
  std::vector<std::vector<ExprPtr>> rows = values->rows;
  if (values->columns.empty() && rows.empty()) rows.emplace_back();
  if (values != &input) {
    for (auto& row : rows) {
      Substitution with;
      for (size_t i = 0; i < values->columns.size(); ++i) {
        if (!CanSubstitute(row[i])) return std::nullopt;
        with[values->columns[i].id] = row[i];
      }
      std::vector<ExprPtr> full;
      for (const auto& e : input.exprs) full.push_back(Substitute(e, with));
      row = std::move(full);
    }
  }
  for (const auto& row : rows) {
    if (AnySubquery(row)) return std::nullopt;
  }
  return rows;
}

Substitution TableOidOf(const TableFamily& family, const TableFamily::Member& member,
                        const std::vector<ColumnId>& row) {
  return {{row[family.tableoid], MakeConstant({oid::kOid}, Datum::Int(int64_t(member.table->id().value())))}};
}

StatusOr<PhysicalRowRules> TranslateFamilyRules(Builder& builder, const BoundRowRules& rules,
                                                const std::vector<ColumnId>& row) {
  PhysicalRowRules out;
  for (const TableFamily::Member& member : rules.family->members) {
    BoundRowRules own = rules.members[out.members.size()];
    for (const BoundCheck& check : rules.checks)
      own.checks.push_back({Substitute(check.expr, TableOidOf(*rules.family, member, row)), check.name, check.kind});
    ASSIGN_OR_RETURN(out.members.emplace_back(), TranslateRules(builder, own, member.Own(row)));
    out.members.back().named_table = rules.family->members[0].table->name();
  }
  return out;
}

// The arbiters of a partition are the indexes that are attached to its parent's.
StatusOr<std::vector<PhysicalOnConflict>> TranslateFamilyConflict(Builder& builder, const Table& table,
                                                                  const BoundOnConflict& clause) {
  std::set<DescriptorId> arbiters;
  for (const uint32_t index : clause.arbiters) arbiters.insert(table.indexes[index].descriptor.id);
  std::vector<PhysicalOnConflict> out;
  for (const TableFamily::Member& member : table.family->members) {
    const Substitution oid = TableOidOf(*table.family, member, clause.existing);
    BoundOnConflict own{
        .action = clause.action, .existing = member.Own(clause.existing), .excluded = member.Own(clause.excluded)};
    if (clause.where) own.where = Substitute(clause.where, oid);
    for (const BoundAssignment& a : clause.set)
      own.set.push_back({uint32_t(member.table->FindColumn(table.columns()[a.ordinal].name)), Substitute(a.expr, oid)});
    for (uint32_t i = member.table->has_primary_key() ? 0 : 1; i < member.table->indexes.size(); ++i) {
      const IndexDescriptor& index = member.table->indexes[i].descriptor;
      const bool may_conflict = (index.unique || index.is_exclusion()) && !index.is_pending();
      if (!may_conflict || (clause.has_target && !arbiters.contains(index.marks.parent))) continue;
      arbiters.insert(index.id);
      own.arbiters.push_back(i);
    }
    ASSIGN_OR_RETURN(auto translated, TranslateOnConflict(builder, *member.table, own));
    out.push_back(std::move(*translated));
  }
  return out;
}

}  // namespace

void SetResult(PhysicalNode& node, const std::vector<ResultColumn>& result) {
  node.output.clear();
  for (const auto& column : result) node.output.push_back({column.name, column.type});
}

StatusOr<std::vector<PhysicalAssignment>> TranslateAssignments(Builder& builder,
                                                               const std::vector<BoundAssignment>& set,
                                                               const std::vector<ColumnId>& row) {
  std::vector<PhysicalAssignment> out;
  for (const auto& assignment : set) {
    ASSIGN_OR_RETURN(ExprPtr expr, builder.Translate(assignment.expr, row));
    out.push_back({assignment.ordinal, std::move(expr)});
  }
  return out;
}

StatusOr<PhysicalRowRules> TranslateRules(Builder& builder, const BoundRowRules& rules,
                                          const std::vector<ColumnId>& row) {
  if (rules.family) return TranslateFamilyRules(builder, rules, row);
  PhysicalRowRules out{
      .references = rules.references, .referenced_by = rules.referenced_by, .unique_keys = rules.unique_keys};
  for (const auto& check : rules.checks) {
    ASSIGN_OR_RETURN(ExprPtr expr, builder.Translate(check.expr, row));
    out.checks.push_back({std::move(expr), check.name, check.kind});
  }
  ASSIGN_OR_RETURN(out.generated, TranslateAssignments(builder, rules.generated, row));
  for (const IndexExprs& index : rules.indexes) {
    IndexExprs& translated = out.indexes.emplace_back();
    translated.index = index.index;
    ASSIGN_OR_RETURN(translated.parts, builder.TranslateAll(index.parts, row));
    ASSIGN_OR_RETURN(translated.predicate, builder.Translate(index.predicate, row));
    for (ForeignKeyUse& use : out.unique_keys) {
      if (use.exclusion && use.foreign_key == index.index)
        use.exclusion = std::make_shared<ExclusionRule>(
            ExclusionRule{use.exclusion->conflict, use.exclusion->routines, translated});
    }
  }
  ASSIGN_OR_RETURN(out.partition_key, builder.TranslateAll(rules.partition_key, row));
  out.partition_checks = rules.partition_checks;
  for (PartitionCheck& check : out.partition_checks) {
    ASSIGN_OR_RETURN(check.key, builder.TranslateAll(check.key, row));
  }
  if (rules.target) {
    ASSIGN_OR_RETURN(out.target_values, builder.TranslateAll(rules.target->values, row));
    ASSIGN_OR_RETURN(PhysicalRowRules target, TranslateRules(builder, rules.target->rules, rules.target->row));
    out.target = std::make_shared<const PhysicalRowRules>(std::move(target));
  }
  return out;
}

// Equal keys of these types are the same values. Not so 1.0 and 1.00, or 0 and -0: there the existing row's stays.
bool IsEqualOnlyToItself(Oid type) {
  constexpr Oid kTypes[] = {oid::kInt2, oid::kInt4, oid::kInt8, oid::kText, oid::kVarchar, oid::kUuid, oid::kDate};
  return std::find(std::begin(kTypes), std::end(kTypes), type) != std::end(kTypes);
}

// Nothing of the existing row is looked at or stays.
bool ReplacesRow(const Table& table, const PhysicalOnConflict& clause) {
  if (clause.action != ParsedOnConflict::Action::kUpdate || clause.where) return false;
  const TableDescriptor& d = table.descriptor;  // the old row tells which entries go, and who may refer to it
  if (table.target) return false;
  if (table.indexes.size() > 1 || !d.foreign_keys.empty() || !d.referenced_by.empty() || d.row_security) return false;
  const size_t width = table.columns().size();
  std::vector<bool> replaced(width);
  for (uint32_t i = 0; i < width; ++i) {
    replaced[i] = table.KeyPosition(i) >= 0 && IsEqualOnlyToItself(table.columns()[i].type);
  }
  for (const PhysicalAssignment& a : clause.set) {
    if (a.expr->kind != Expr::Kind::kSlot || a.expr->index != width + a.ordinal) return false;
    replaced[a.ordinal] = true;
  }
  return std::find(replaced.begin(), replaced.end(), false) == replaced.end();
}

StatusOr<std::optional<PhysicalOnConflict>> TranslateOnConflict(Builder& builder, const Table& table,
                                                                const std::optional<BoundOnConflict>& on_conflict) {
  if (!on_conflict) return std::optional<PhysicalOnConflict>();
  PhysicalOnConflict out{.action = on_conflict->action, .arbiters = on_conflict->arbiters};
  std::vector<ColumnId> rows = on_conflict->existing;
  rows.insert(rows.end(), on_conflict->excluded.begin(), on_conflict->excluded.end());
  ASSIGN_OR_RETURN(out.set, TranslateAssignments(builder, on_conflict->set, rows));
  ASSIGN_OR_RETURN(out.where, builder.Translate(on_conflict->where, rows));
  out.replaces_row = ReplacesRow(table, out);
  if (table.family) {
    ASSIGN_OR_RETURN(out.members, TranslateFamilyConflict(builder, table, *on_conflict));
  }
  return std::optional<PhysicalOnConflict>(std::move(out));
}

StatusOr<PhysicalNodePtr> TryPointGet(Builder& builder, const Relation& query, PhysicalPlan& plan) {
  const Relation& root = query.kind == Relation::Kind::kLock ? *query.inputs[0] : query;
  const bool project = root.kind == Relation::Kind::kProject;
  const auto access = AsPointAccess(project ? *root.inputs[0] : root);
  if (!access || (project && AnySubquery(root.exprs))) return PhysicalNodePtr();
  auto node = std::make_unique<PhysicalPointGet>();
  RETURN_IF_ERROR(FillPoint(builder, *access, *node));
  node->lock = access->scan->lock;
  plan.locks = node->lock.strength;
  if (plan.locks != RowLock::kNone) plan.read_only = false;
  for (size_t i = 0; i < root.columns.size(); ++i) {
    const ExprPtr expr =
        project ? root.exprs[i] : MakeColumn(root.columns[i].id, root.columns[i].type, root.columns[i].name);
    ASSIGN_OR_RETURN(ExprPtr translated, builder.Translate(expr, access->row));
    node->exprs.push_back(std::move(translated));
    node->output.push_back({root.columns[i].name, root.columns[i].type});
  }
  SetEstimate(*node, 1);
  return PhysicalNodePtr(std::move(node));
}

StatusOr<PhysicalNodePtr> TryPointInsert(Builder& builder, const BoundInsert& insert) {
  if (insert.table->family || FiresTriggers(*insert.table, TriggerEvent::kInsert) ||
      (insert.on_conflict && FiresTriggers(*insert.table, TriggerEvent::kUpdate)))
    return PhysicalNodePtr();
  const auto rows = PlainRows(*insert.input);
  if (!rows || AnySubquery(insert.returning) || AnySubquery(insert.rules)) return PhysicalNodePtr();
  // The direct path has one batch for all rows, and each row can have thousands of entries in an inverted index.
  if (rows->size() > 1 && std::ranges::any_of(insert.table->descriptor.indexes, IsInverted)) return PhysicalNodePtr();
  if (insert.on_conflict) {
    if (std::ranges::any_of(insert.table->descriptor.indexes, &IndexDescriptor::is_exclusion)) return PhysicalNodePtr();
    if (insert.on_conflict->where && HasSubquery(*insert.on_conflict->where)) return PhysicalNodePtr();
    for (const auto& a : insert.on_conflict->set) {
      if (HasSubquery(*a.expr)) return PhysicalNodePtr();
    }
  }
  auto node = std::make_unique<PhysicalPointInsert>();
  node->table = insert.table;
  for (const auto& row : *rows) {
    ASSIGN_OR_RETURN(auto translated, builder.TranslateAll(row, {}));
    node->rows.push_back(std::move(translated));
  }
  ASSIGN_OR_RETURN(node->rules, TranslateRules(builder, insert.rules, insert.new_row));
  ASSIGN_OR_RETURN(node->on_conflict, TranslateOnConflict(builder, *insert.table, insert.on_conflict));
  // RETURNING tells new rows from updated ones (xmax): somebody has to look. So do the checks of a view.
  const auto is_of_view = [](const BoundCheck& check) { return check.kind == CheckKind::kVisible; };
  if (node->on_conflict &&
      (insert.new_row.size() > insert.table->columns().size() || std::ranges::any_of(insert.rules.checks, is_of_view)))
    node->on_conflict->replaces_row = false;
  ASSIGN_OR_RETURN(node->returning, builder.TranslateAll(insert.returning, insert.new_row));
  SetResult(*node, insert.result);
  SetEstimate(*node, double(rows->size()));
  return PhysicalNodePtr(std::move(node));
}

StatusOr<PhysicalNodePtr> TryPointUpdate(Builder& builder, const BoundUpdate& update) {
  if (FiresTriggers(*update.table, TriggerEvent::kUpdate)) return PhysicalNodePtr();
  const auto access = AsPointAccess(*update.input);
  if (!access || AssignsKey(*update.table, update.set) || AnySubquery(update.returning) || AnySubquery(update.rules))
    return PhysicalNodePtr();
  for (const auto& a : update.set) {
    if (HasSubquery(*a.expr)) return PhysicalNodePtr();
  }
  // RETURNING reads the new row; of other columns (UPDATE … FROM) there are none here.
  const ColumnSet new_row(update.new_row.begin(), update.new_row.end());
  for (const auto& e : update.returning) {
    if (!IsSubset(Reads(e), new_row)) return PhysicalNodePtr();
  }
  auto node = std::make_unique<PhysicalPointUpdate>();
  RETURN_IF_ERROR(FillPoint(builder, *access, *node));
  ASSIGN_OR_RETURN(node->set, TranslateAssignments(builder, update.set, access->row));
  ASSIGN_OR_RETURN(node->rules, TranslateRules(builder, update.rules, update.new_row));
  ASSIGN_OR_RETURN(node->returning, builder.TranslateAll(update.returning, update.new_row));
  SetResult(*node, update.result);
  SetEstimate(*node, 1);
  return PhysicalNodePtr(std::move(node));
}

StatusOr<PhysicalNodePtr> TryPointDelete(Builder& builder, const BoundDelete& del) {
  if (FiresTriggers(*del.table, TriggerEvent::kDelete)) return PhysicalNodePtr();
  const auto access = AsPointAccess(*del.input);
  if (!access || AnySubquery(del.returning)) return PhysicalNodePtr();
  auto node = std::make_unique<PhysicalPointDelete>();
  RETURN_IF_ERROR(FillPoint(builder, *access, *node));
  ASSIGN_OR_RETURN(node->rules, TranslateRules(builder, del.rules, access->row));
  ASSIGN_OR_RETURN(node->returning, builder.TranslateAll(del.returning, access->row));
  SetResult(*node, del.result);
  SetEstimate(*node, 1);
  return PhysicalNodePtr(std::move(node));
}

}  // namespace orrery::sql::optimizer
