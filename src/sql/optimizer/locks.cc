// Row locks. The node stands above the sort and below the limit, so that no more rows are locked than are wanted. A row
// may have changed by the time it is locked: its newest version alone is looked at again then. For that a second, small
// plan makes the row anew out of what it came from: the locked tables' newest versions, and all else as it was seen
// (PostgreSQL's EvalPlanQual).
#include "sql/optimizer/locks.h"

#include <algorithm>

#include "orrery/sql/catalog/table_family.h"
#include "sql/optimizer/builder.h"

namespace orrery::sql::optimizer {
namespace {

bool IsHalfJoin(const Relation& r) {
  return r.kind == Relation::Kind::kJoin && (r.join == JoinType::kSemi || r.join == JoinType::kAnti);
}

// Whether rows of a table below are to be locked here, and not by another lock node.
bool HasLocked(const Relation& r) {
  if (r.kind == Relation::Kind::kLock) return false;
  if (r.kind == Relation::Kind::kScan) return r.lock.strength != RowLock::kNone;
  return std::any_of(r.inputs.begin(), r.inputs.end(), [](const auto& input) { return HasLocked(*input); });
}

bool SkipsLocked(const Relation& r) {
  if (r.kind == Relation::Kind::kLock) return false;
  if (r.kind == Relation::Kind::kScan) return r.lock.strength != RowLock::kNone && r.lock.wait == RowWait::kSkipLocked;
  return std::any_of(r.inputs.begin(), r.inputs.end(), [](const auto& input) { return SkipsLocked(*input); });
}

// Whether a locked row may come with several rows of other tables.
bool MayRepeat(const Relation& r) {
  if (!HasLocked(r)) return false;
  if (r.kind == Relation::Kind::kJoin && !IsHalfJoin(r)) return true;
  return std::any_of(r.inputs.begin(), r.inputs.end(), [](const auto& input) { return MayRepeat(*input); });
}

RowLock StrengthBelow(const Relation& r) {
  if (r.kind == Relation::Kind::kScan) return r.lock.strength;
  RowLock strength = RowLock::kNone;
  for (const auto& input : r.inputs) {
    if (input->kind != Relation::Kind::kLock) strength = std::max(strength, StrengthBelow(*input));
  }
  return strength;
}

// Rows that are not there cannot be locked.
Status CheckNullableSides(const Relation& join) {
  const bool nullable[] = {join.join == JoinType::kRight || join.join == JoinType::kFull,
                           join.join == JoinType::kLeft || join.join == JoinType::kFull};
  for (size_t i = 0; i < 2; ++i) {
    if (!nullable[i] || !HasLocked(*join.inputs[i])) continue;
    return {Code::kUnimplemented, "0A000",
            std::string(NameOf(StrengthBelow(*join.inputs[i]))) +
                " cannot be applied to the nullable side of an outer join"};
  }
  return OkStatus();
}

// Takes the input of a lock node apart.
class LockSplitter {
 public:
  explicit LockSplitter(const ColumnSet& needed) : needed_(needed) {}

  struct Part {
    RelationPtr relation;                 // as it was, but that `carried` come up to its top
    std::vector<RelationColumn> carried;  // keys of locked tables, and what was seen of everything else
    RelationPtr again;                    // makes the row again; over columns of an outer row
  };
  StatusOr<Part> Take(const RelationPtr& r) {
    if (!HasLocked(*r)) {
      const RelationPtr again = OneRow(*r);
      return Part{.relation = r, .carried = again->columns, .again = again};
    }
    switch (r->kind) {
      case Relation::Kind::kScan: return TakeTable(r);
      case Relation::Kind::kJoin: RETURN_IF_ERROR(CheckNullableSides(*r)); return TakeInner(r);
      case Relation::Kind::kFilter:
      case Relation::Kind::kProject:
      case Relation::Kind::kSort: return TakeInner(r);
      case Relation::Kind::kWith: return TakeWith(r);
      case Relation::Kind::kLimit:
        if (r->offset && r->offset->guards) return TakeInner(r);  // a security barrier, which removes no rows
        [[fallthrough]];
      default: return UnsupportedError("row locks below this kind of query");
    }
  }
  const std::vector<RelationPtr>& tables() const { return tables_; }

  std::vector<RelationColumn> Needed(const Relation& r) const {
    std::vector<RelationColumn> out;
    std::copy_if(r.columns.begin(), r.columns.end(), std::back_inserter(out),
                 [&](const RelationColumn& column) { return needed_.contains(column.id); });
    return out;
  }

 private:
  // Its columns' values are those of an outer row's columns of the same ids.
  RelationPtr OneRow(const Relation& r) const {
    auto row = std::make_shared<Relation>();
    row->kind = Relation::Kind::kValues;
    row->columns = Needed(r);
    std::vector<ExprPtr>& values = row->rows.emplace_back();
    for (const RelationColumn& column : row->columns) values.push_back(MakeColumn(column.id, column.type, column.name));
    return row;
  }

  Part TakeTable(const RelationPtr& scan) {
    tables_.push_back(scan);
    Part part{.relation = scan, .carried = {}, .again = OneRow(*scan)};
    const std::vector<uint32_t> identity = IdentityOf(*scan->table);
    for (size_t i = 0; i < scan->columns.size(); ++i) {
      if (std::ranges::count(identity, scan->ordinals[i]) > 0) part.carried.push_back(scan->columns[i]);
    }
    return part;
  }

  // A row that is made again reads the common tables that there are.
  StatusOr<Part> TakeWith(const RelationPtr& r) {
    ASSIGN_OR_RETURN(Part part, Take(r->inputs[0]));
    auto with = std::make_shared<Relation>(*r);
    with->columns = part.relation->columns;
    with->inputs[0] = std::move(part.relation);
    part.relation = std::move(with);
    return part;
  }

  StatusOr<Part> TakeInner(const RelationPtr& r) {
    Part part{.relation = std::make_shared<Relation>(*r), .carried = {}, .again = std::make_shared<Relation>(*r)};
    // The right side of a semi join gives no columns: it is asked again as a whole.
    const size_t taken = IsHalfJoin(*r) ? 1 : r->inputs.size();
    for (size_t i = 0; i < taken; ++i) {
      ASSIGN_OR_RETURN(Part below, Take(r->inputs[i]));
      part.relation->inputs[i] = std::move(below.relation);
      part.again->inputs[i] = std::move(below.again);
      part.carried.insert(part.carried.end(), below.carried.begin(), below.carried.end());
    }
    const ColumnSet given = Outputs(*r);
    for (const RelationColumn& column : part.carried) {
      if (given.contains(column.id)) continue;
      part.relation->columns.push_back(column);
      if (r->kind == Relation::Kind::kProject) {
        part.relation->exprs.push_back(MakeColumn(column.id, column.type, column.name));
      }
    }
    if (r->kind == Relation::Kind::kSort) part.again = part.again->inputs[0];  // one row is sorted
    return part;
  }

  const ColumnSet& needed_;
  std::vector<RelationPtr> tables_;
};

}  // namespace

StatusOr<std::shared_ptr<const LockedInput>> TakeLockedInput(const RelationPtr& input, LockPurpose purpose,
                                                             ColumnSet& needed) {
  if (!HasLocked(*input)) return std::shared_ptr<const LockedInput>();
  LockSplitter splitter(needed);
  ASSIGN_OR_RETURN(const LockSplitter::Part part, splitter.Take(input));
  LockedInput taken{purpose, input, part.relation, part.again, splitter.tables(), splitter.Needed(*input)};
  for (const RelationColumn& column : part.carried) needed.insert(column.id);
  return std::make_shared<const LockedInput>(std::move(taken));
}

StatusOr<Built> Builder::BuildLockRows(const Path& path, double demand) {
  const auto& [purpose, input, rows, again, tables, given] = *path.lock;
  plan_.read_only = false;
  if (purpose == LockPurpose::kHold) plan_.locks = std::max(plan_.locks, StrengthBelow(*input));
  ++volatile_parts_;
  // Some of the first rows are likely to be others': a queue's consumers all begin at its head.
  constexpr double kSkippedRows = 63;  // with the one that is wanted, as many as LockRows asks for first
  if (demand > 0 && SkipsLocked(*input)) demand += kSkippedRows;
  ASSIGN_OR_RETURN(Built below, BuildPath(*path.inputs[0], demand));
  const auto slot_of = [&](ColumnId id) {
    return uint32_t(std::find(below.slots.begin(), below.slots.end(), id) - below.slots.begin());
  };

  auto node = std::make_unique<PhysicalLockRows>();
  node->purpose = purpose;
  node->gives_target_once = purpose == LockPurpose::kWrite && MayRepeat(*input);
  std::vector<ColumnId> seen;  // what a row is made of again: newest versions first, then the row as it came
  for (const RelationPtr& scan : tables) {
    PhysicalLockRows::Target& target = node->targets.emplace_back();
    target.table = scan->table;
    target.lock = scan->lock;
    const std::vector<uint32_t> identity = IdentityOf(*scan->table);
    target.key.resize(identity.size());
    for (size_t i = 0; i < scan->columns.size(); ++i) {
      const auto position = size_t(std::ranges::find(identity, scan->ordinals[i]) - identity.begin());
      if (position < identity.size()) target.key[position] = slot_of(scan->columns[i].id);
      if (!needed_.contains(scan->columns[i].id)) continue;
      target.ordinals.push_back(scan->ordinals[i]);
      seen.push_back(scan->columns[i].id);
    }
  }
  seen.insert(seen.end(), below.slots.begin(), below.slots.end());
  Built built;
  for (const RelationColumn& column : given) {
    node->kept.push_back(slot_of(column.id));
    node->output.push_back({column.name, column.type});
    built.slots.push_back(column.id);
  }
  RETURN_IF_ERROR(BuildAgain(again, given, seen, *node));
  node->inputs.push_back(std::move(below.node));
  built.node = std::move(node);
  return built;
}

Status Builder::BuildAgain(const RelationPtr& again, const std::vector<RelationColumn>& given,
                           const std::vector<ColumnId>& seen, PhysicalLockRows& node) {
  const size_t first_subplan = plan_.subplans.size();
  scopes_.push_back({.around = seen});
  ASSIGN_OR_RETURN(Built built, Build(*again));
  std::vector<ColumnId> columns;
  for (const RelationColumn& column : given) columns.push_back(column.id);
  ASSIGN_OR_RETURN(built, Arrange(std::move(built), columns, given));
  node.again.root = std::move(built.node);
  ASSIGN_OR_RETURN(node.again.variables, CloseScope(seen));
  for (size_t i = first_subplan; i < plan_.subplans.size(); ++i) plan_.subplans[i].of_lock = true;
  return OkStatus();
}

}  // namespace orrery::sql::optimizer
