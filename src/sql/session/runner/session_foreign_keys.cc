// Children's parents are looked for by key; what happens to the children of a changed parent are ordinary statements.
#include "sql/session/runner/session_foreign_keys.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "orrery/base/status_or.h"
#include "orrery/kv/api/errors.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/generated_sql.h"
#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/partitions.h"
#include "orrery/sql/catalog/routines.h"
#include "orrery/sql/exec/executor.h"
#include "orrery/sql/exec/foreign_key_audit.h"
#include "orrery/sql/exec/foreign_keys.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/exec/memory.h"
#include "orrery/sql/exec/seeded_paths.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/row_codec.h"
#include "orrery/sql/types/stored_objects.h"
#include "sql/session/commands/trigger_commands.h"
#include "sql/session/routines/statement_hooks.h"
#include "sql/session/runner/present_constraints.h"
#include "sql/session/runner/statement_runner.h"
#include "sql/session/session_catalog.h"
#include "sql/session/session_state.h"
#include "sql/session/transaction/current_transaction.h"

namespace orrery::sql {

namespace {

using WorkKind = ForeignKeyWork::Kind;
using Changes = std::span<const ForeignKeyChange>;

constexpr size_t kAtOnceMax = 1000;    // keys of one statement
constexpr size_t kActedOnMax = 65536;  // of one that changes children, whose writes are sorted together

const ColumnDescriptor& ColumnById(const Table& table, uint32_t id) {
  return table.columns()[size_t(table.OrdinalOfId(id))];
}

// A statement about the rows of some keys. One key is compared with parameters, many with the rows of arrays.
struct KeyQuery {
  std::string source;     // "unnest($1, $2) AS k(k1, k2)"; of one key: empty
  std::string condition;  // over the table as t
  std::vector<Datum> parameters;
  std::vector<Oid> types;
};

// For keys that unnest() would take apart. The parameters are ordered by column.
std::string ValuesOfKeys(size_t rows, size_t width) {
  std::string sql = "(VALUES ";
  for (size_t row = 0; row < rows; ++row) {
    for (size_t i = 0; i < width; ++i) sql += (i > 0 ? ", $" : "($") + std::to_string(i * rows + row + 1);
    sql += row + 1 < rows ? "), " : "))";
  }
  return sql;
}

// The cast that gives a child's value the equality of the referenced key, where "=" would choose another operator.
std::string_view CastToReferencedType(Oid child, Oid parent) {
  if (parent == oid::kFloat4 && child != oid::kFloat4 && child != oid::kFloat8) return "::pg_catalog.float4";
  if (parent == oid::kBpchar && child == oid::kText) return "::pg_catalog.bpchar";
  if (parent == oid::kVarchar && child == oid::kBpchar) return "::pg_catalog.text";
  return "";
}

std::string AsParent(const ForeignKeyUse& use, size_t position) {
  return ComparedAsParent(*use.child, use.child->descriptor.foreign_keys[use.foreign_key], *use.parent, position);
}

// `new_keys`: k3 and k4, or $3 and $4, are what the keys become.
KeyQuery QueryOf(const Table& table, std::span<const uint32_t> columns, std::span<const Oid> types, Changes changes,
                 bool new_keys, const ForeignKeyUse* of_child = nullptr) {
  KeyQuery out;
  const size_t width = columns.size() * (new_keys ? 2 : 1);
  const bool many = changes.size() > 1;
  const bool as_arrays = many && std::ranges::all_of(types, IsKeyType);
  std::string arguments;
  std::string names;
  for (size_t i = 0; i < width; ++i) {
    const auto value = [&](const ForeignKeyChange& change) {
      return i < columns.size() ? change.key[i] : change.new_key[i - columns.size()];
    };
    const Oid type = types[i % columns.size()];
    const std::string number = std::to_string(i + 1);
    names += (i > 0 ? ", k" : "k") + number;
    if (as_arrays) {
      std::vector<Datum> values;
      for (const ForeignKeyChange& change : changes) values.push_back(value(change));
      out.parameters.push_back(Array::OfList(type, std::move(values)).Pack());
      out.types.push_back(ArrayTypeOf(type));
      arguments += (i > 0 ? ", $" : "$") + number;
    } else {
      for (const ForeignKeyChange& change : changes) out.parameters.push_back(value(change));
      out.types.resize(out.parameters.size(), type);
    }
    if (i >= columns.size()) continue;
    const std::string column = "t." + QuoteIdentifier(ColumnById(table, columns[i]).name);
    if (i > 0) out.condition += " AND ";
    if (!many && value(changes[0]).is_null()) out.condition += NullTestOperand(column, type) + " IS NULL";
    else out.condition += column + (of_child ? AsParent(*of_child, i) : "") + (many ? " = k.k" : " = $") + number;
  }
  if (many)
    out.source =
        (as_arrays ? "unnest(" + arguments + ")" : ValuesOfKeys(changes.size(), width)) + " AS k(" + names + ")";
  return out;
}

// The query for the parent of one key, whose values have these types.
KeyQuery QueryOfParent(const ForeignKeyUse& use, std::span<const Oid> types, const ForeignKeyChange& change) {
  const std::vector<uint32_t>& columns = use.child->descriptor.foreign_keys[use.foreign_key].parent_columns;
  KeyQuery out{.parameters = change.key, .types = {types.begin(), types.end()}};
  for (size_t i = 0; i < columns.size(); ++i) {
    const ColumnDescriptor& column = ColumnById(*use.parent, columns[i]);
    out.condition += (i > 0 ? " AND t." : "t.") + QuoteIdentifier(column.name) + " = $" + std::to_string(i + 1);
    out.condition += CastToReferencedType(types[i], BaseTypeOf(column.type));
  }
  return out;
}

// The check of a domain would run as the owner of the other table.
std::vector<Oid> TypesOf(const Table& table, std::span<const uint32_t> columns) {
  std::vector<Oid> out;
  for (const uint32_t id : columns) out.push_back(BaseTypeOf(ColumnById(table, id).type));
  return out;
}

// Keeps the first row.
class FirstRow final : public RowSink {
 public:
  Status Row(std::span<const Datum> row) override {
    for (size_t i = 0; !found && i < row.size(); ++i) values.push_back(row[i].Owned());
    found = true;
    return OkStatus();
  }
  Status CopyOut(std::string_view) override { return OkStatus(); }
  std::vector<Datum> values;
  bool found = false;
};

bool HasNull(const ForeignKeyChange& change) {
  return std::any_of(change.key.begin(), change.key.end(), [](const Datum& value) { return value.is_null(); });
}

bool IsOfParent(const ForeignKeyWork& work) {
  return work.kind == WorkKind::kParentDeleted || work.kind == WorkKind::kParentUpdated;
}

bool IsLiteralSql(const std::string& sql) {
  using enum ParsedExpr::Kind;
  const auto parsed = ParseExpression(sql);
  if (!parsed.ok()) return false;
  const ParsedExpr& value = (*parsed)->kind == kCast ? *(*parsed)->args[0] : **parsed;
  return value.kind == kInteger || value.kind == kString;
}

// Whether only this foreign key, or a unique index, can react to a change of the child's columns.
bool IsOnlyRuleOfColumns(const ForeignKeyWork& work) {
  const TableDescriptor& child = work.use.child->descriptor;
  const auto shares = [&](const ForeignKeyDescriptor& other) {
    return other.id != work.key().id &&
           std::ranges::find_first_of(other.columns, work.key().columns) != other.columns.end();
  };
  const auto is_generated = [&](uint32_t id) { return ColumnById(*work.use.child, id).generated != Generated::kNever; };
  return child.triggers.empty() && child.rules.empty() && child.children.empty() &&
         std::ranges::none_of(child.foreign_keys, shares) && std::ranges::none_of(work.key().columns, is_generated);
}

// Such a trigger sees the actions for earlier keys, each of which is a statement in PostgreSQL.
bool HasStableBeforeTrigger(const Table& child, const Access& access) {
  return std::ranges::any_of(child.descriptor.triggers, [&](const TriggerDescriptor& trigger) {
    const RoutinePtr function = FindRoutine(access, trigger.function);
    return trigger.timing == TriggerTiming::kBefore && function && function->volatility != Volatility::kVolatile;
  });
}

// Whether a check, a key or a missing value may make SET DEFAULT of the column fail.
bool MayRejectDefault(const Table& child, const ColumnDescriptor& column) {
  const auto is_checked = [&](const CheckDescriptor& check) { return UsesColumn(check.sql, column.name); };
  const auto is_key = [&](const Table::Index& index) {
    return (index.descriptor.unique || index.descriptor.constraint != IndexConstraint::kNone) &&
           (!index.is_plain() || index.PositionOf(uint32_t(child.OrdinalOfId(column.id))) >= 0);
  };
  return column.type >= kFirstUserOid || (column.not_null && !column.default_sql) ||
         std::ranges::any_of(child.descriptor.checks, is_checked) || std::ranges::any_of(child.indexes, is_key);
}

}  // namespace

std::string ComparedAsParent(const Table& child, const ForeignKeyDescriptor& key, const Table& parent,
                             size_t position) {
  const ColumnDescriptor& from = ColumnById(child, key.columns[position]);
  const ColumnDescriptor& to = ColumnById(parent, key.parent_columns[position]);
  std::string cast(CastToReferencedType(BaseTypeOf(from.type), BaseTypeOf(to.type)));
  const Oid collation = NondeterministicCollation(to.collation);
  if (collation == 0 || collation == from.collation) return cast;
  return cast + " COLLATE " + std::string(kCollationsByOid) + ".\"" + std::to_string(collation) + "\"";
}

// One look at keys of one foreign key, and what it makes the statements change.
class ForeignKeyEnforcer::Round {
 public:
  Round(const ForeignKeyEnforcer& enforcer, ForeignKeyChanges& changes)
      : state_(enforcer.state_),
        runner_(enforcer.runner_),
        transaction_(enforcer.transaction_),
        txn_(*enforcer.transaction_.txn),
        changes_(changes) {}

  // `first`, the number of the first row that has a fault, is meant for 23503.
  Status Settle(const ForeignKeyWork& work, uint64_t& first) {
    const bool may_be_outdated = transaction_.catalog && transaction_.catalog->has_changes();
    const Status status = may_be_outdated ? SettleWithPresentTables(work) : SettleAll(work);
    first = fault_;
    return status;
  }

  // The rows that a table has, against a new constraint.
  Status CheckRows(const ForeignKeyUse& use) {
    const ForeignKeyDescriptor& key = use.child->descriptor.foreign_keys[use.foreign_key];
    std::string columns;
    std::string is_set;
    std::string match;
    for (size_t i = 0; i < key.columns.size(); ++i) {
      const std::string column = "c." + QuoteIdentifier(ColumnById(*use.child, key.columns[i]).name);
      const std::string of_parent = "p." + QuoteIdentifier(ColumnById(*use.parent, key.parent_columns[i]).name);
      if (i > 0) {
        columns += ", ";
        is_set += key.match_full ? " OR " : " AND ";
        match += " AND ";
      }
      columns += column;
      is_set += NullTestOperand(column, ColumnById(*use.child, key.columns[i]).type) + " IS NOT NULL";
      match += of_parent + " = " + column + AsParent(use, i);
    }
    const std::string sql = "SELECT " + columns + " FROM " + SqlOfOwnRows(*use.child) + " c WHERE (" + is_set +
                            ") AND NOT EXISTS (SELECT 1 FROM " + SqlOfOwnRows(*use.parent) + " p WHERE " + match +
                            ") LIMIT 1";
    FirstRow orphan;
    const auto find = [&]() -> StatusOr<bool> {
      RETURN_IF_ERROR(Run(sql, {}, {}, orphan));
      return orphan.found;
    };
    RETURN_IF_ERROR(InLatestRows(find).status());
    return orphan.found ? MissingParent(use, orphan.values, state_.eval.format) : OkStatus();
  }

  // One statement for each key, whose values have these types.
  StatusOr<std::vector<bool>> QueryParents(const ForeignKeyUse& use, const std::vector<Oid>& types, Changes changes,
                                           const char* locking) {
    std::vector<bool> out;
    for (const ForeignKeyChange& change : changes) {
      const KeyQuery query = QueryOfParent(use, types, change);
      FirstRow parent;
      RETURN_IF_ERROR(Run("SELECT 1 FROM " + SqlOfOwnRows(*use.parent) + " t WHERE " + query.condition + locking,
                          query.parameters, query.types, parent));
      out.push_back(parent.found);
    }
    return out;
  }

  // Whether the work may fail or not, depending on when other keys act on the same children.
  StatusOr<bool> MayDependOnOrder(const ForeignKeyWork& work) {
    if (!IsOfParent(work) || work.action() == ForeignKeyAction::kCascade || work.action() == ForeignKeyAction::kSetNull)
      return false;
    const size_t batched_min =
        SeedChooses(state_.settings.hot().execution.seed, SeededChoice::kSingleActions) ? 100 : 2;
    if (work.changes.size() < batched_min || !IsOnlyRuleOfColumns(work)) return true;
    if (work.action() == ForeignKeyAction::kSetDefault) return MayLackDefaultParent(work);
    for (Changes rest(work.changes); !rest.empty();) {
      const Changes some = rest.first(std::min(kAtOnceMax, rest.size()));
      ASSIGN_OR_RETURN(const bool any, HaveChildren(work, some, ""));
      if (any) return true;
      rest = rest.subspan(some.size());
    }
    return false;
  }

 private:
  // False if the default is NULL, or a constant whose parent remains.
  StatusOr<bool> MayLackDefaultParent(const ForeignKeyWork& work) {
    const ColumnDescriptor& column = ColumnById(*work.use.child, work.key().columns[0]);
    if (work.key().columns.size() > 1 || MayRejectDefault(*work.use.child, column)) return true;
    if (!column.default_sql) return false;
    if (!IsLiteralSql(*column.default_sql) || BaseTypeOf(column.type) != column.type) return true;
    FirstRow parent;
    RETURN_IF_ERROR(Run("SELECT 1 FROM " + SqlOfOwnRows(*work.use.parent) + " t WHERE t." +
                            QuoteIdentifier(ColumnById(*work.use.parent, work.key().parent_columns[0]).name) + " = (" +
                            *column.default_sql + ")::" + FormatType(column.full_type()) + AsParent(work.use, 0),
                        {}, {}, parent));
    return !parent.found;
  }

  Status SettleWithPresentTables(const ForeignKeyWork& work) {
    ASSIGN_OR_RETURN(const std::optional<ForeignKeyUse> use,
                     FindPresentUse(state_.context, *transaction_.catalog, work));
    return use ? SettleAll({*use, work.kind, work.changes}) : OkStatus();
  }

  Status SettleAll(const ForeignKeyWork& work) {
    if (work.kind == WorkKind::kChildWritten) return CheckParents(work);
    if (work.use.exclusion) {
      MemoryAccount memory = state_.NewStatementMemory();
      ExecEnv env = runner_.MakeEnv({}, &txn_, memory);
      return CheckExclusion(state_.context, env, work);
    }
    if (work.kind == WorkKind::kKeyWritten) return CheckUnique(work);
    // The parents' intents have to stand before anybody looks for children: who comes later waits for them.
    RETURN_IF_ERROR(ToSqlError(txn_.OpenView(state_.context).status()));
    const Changes all(work.changes);
    // A default may refer to a key that goes, too: whether that is a fault follows from which of them goes first.
    ASSIGN_OR_RETURN(const bool is_ordered,
                     work.action() == ForeignKeyAction::kSetDefault ? MayDependOnOrder(work) : false);
    const bool acts = work.action() >= ForeignKeyAction::kCascade;
    const bool is_watched = acts && state_.access && HasStableBeforeTrigger(*work.use.child, *state_.access);
    const size_t at_once = is_ordered || is_watched ? 1 : acts ? kActedOnMax : kAtOnceMax;
    for (size_t begin = 0; begin < all.size(); begin += at_once) {
      const Changes some = all.subspan(begin, std::min(at_once, all.size() - begin));
      if (acts) RETURN_IF_ERROR(ChangeChildren(work, some));
      // A default may be the very key that has gone, and a rule may exempt rows from the action.
      const bool may_remain = !acts || work.action() == ForeignKeyAction::kSetDefault ||
                              std::ranges::any_of(work.use.child->descriptor.rules, &RuleDescriptor::is_instead);
      Status checked;
      if (may_remain) checked = CheckChildren(work, some);
      // A child that came just after the snapshot may be too close to tell (T11). It is in the way all the same.
      if (!checked.ok() && !IsRetryable(checked)) return checked;
      RETURN_IF_ERROR(LookForLatest(work, some));
      RETURN_IF_ERROR(checked);
    }
    return OkStatus();
  }

  // Each statement has a snapshot of its own, as in PostgreSQL.
  // The server's own: neither privileges nor row security of whoever changed a row have a say.
  Status Run(const std::string& sql, std::span<const Datum> parameters, std::span<const Oid> types, RowSink& sink) {
    return runner_.RunNested({.text = sql, .parameter_types = types, .parameters = parameters},
                             {.as_server = true, .foreign_keys = &changes_}, sink);
  }

  // The keys are of the child, or of a parent that was.
  StatusOr<std::vector<bool>> HaveParents(const ForeignKeyWork& work, Changes changes) {
    const ForeignKeyUse& use = work.use;
    const bool of_child = work.kind == WorkKind::kChildWritten;
    if (of_child ? ParentsHaveKeys(use) : !use.parent->descriptor.is_partitioned()) {
      MemoryAccount memory = state_.NewStatementMemory();
      ExecEnv env = runner_.MakeEnv({}, &txn_, memory);
      return FindParents(state_.context, env, use, changes);
    }
    if (of_child && use.parent_partitions &&
        !SeedChooses(state_.settings.hot().execution.seed, SeededChoice::kQueriedParents)) {
      MemoryAccount memory = state_.NewStatementMemory();
      ExecEnv env = runner_.MakeEnv({}, &txn_, memory);
      const auto open = [&](DescriptorId id) -> StatusOr<TablePtr> {
        ASSIGN_OR_RETURN(const TableUse opened,
                         transaction_.catalog->OpenTableById(state_.context, id, TableLockMode::kRowShare));
        return opened.table;
      };
      ASSIGN_OR_RETURN(auto found, FindParentsInPartitions(state_.context, env, use, changes, open));
      if (found) return std::move(*found);
    }
    const ForeignKeyDescriptor& key = work.key();
    const std::vector<Oid> types =
        of_child ? TypesOf(*use.child, key.columns) : TypesOf(*use.parent, key.parent_columns);
    return QueryParents(use, types, changes, " FOR KEY SHARE");
  }

  Status CheckParents(const ForeignKeyWork& work) {
    const auto mixed = std::find_if(work.changes.begin(), work.changes.end(), HasNull);
    const Changes whole(work.changes.begin(), mixed);
    ASSIGN_OR_RETURN(const std::vector<bool> found, HaveParents(work, whole));
    const auto missing = std::find(found.begin(), found.end(), false) - found.begin();
    const auto fault = std::min(work.changes.begin() + missing, mixed);
    if (fault == work.changes.end()) return OkStatus();
    fault_ = fault->number;
    const bool has_snapshot = txn_.isolation() != kv::IsolationLevel::kReadCommitted && fault != mixed;
    if (has_snapshot) RETURN_IF_ERROR(CheckHadNoParent(work, *fault));
    return MissingParent(work.use, fault->key, state_.eval.format);
  }

  // Whoever has checked one of these keys has its row seen from now on, or sees ours. A row that nobody has checked,
  // because it precedes the constraint or was replicated, may be newer than the snapshot.
  Status CheckUnique(const ForeignKeyWork& work) {
    const Table& table = *work.use.child;
    const std::vector<uint32_t> columns = ColumnsOfKey(work.use);
    const std::vector<Oid> types = TypesOf(table, columns);
    const auto has_two = [&](Changes changes) -> StatusOr<bool> {
      const KeyQuery query = QueryOf(table, columns, types, changes, false);
      std::string sql = "SELECT 1 FROM " + SqlOfOwnRows(table) + " t";
      if (!query.source.empty()) sql += ", " + query.source;
      sql += " WHERE " + query.condition;
      for (size_t i = 0; i < columns.size() && !query.source.empty(); ++i)
        sql += (i == 0 ? " GROUP BY k.k" : ", k.k") + std::to_string(i + 1);
      sql += query.source.empty() ? " OFFSET 1 LIMIT 1" : " HAVING count(*) > 1 LIMIT 1";
      FirstRow found;
      RETURN_IF_ERROR(Run(sql, query.parameters, query.types, found));
      return found.found;
    };
    // The snapshot is read too, so that a rival that has gone since is a conflict, and SERIALIZABLE notes the read.
    const auto has_two_now = [&](Changes changes) -> StatusOr<bool> {
      ASSIGN_OR_RETURN(const bool is_seen, has_two(changes));
      if (is_seen || txn_.isolation() == kv::IsolationLevel::kReadCommitted) return is_seen;
      return InLatestRows([&] { return has_two(changes); });
    };
    const Changes all(work.changes);
    for (size_t begin = 0; begin < all.size(); begin += kAtOnceMax) {
      const Changes some = all.subspan(begin, std::min(kAtOnceMax, all.size() - begin));
      MemoryAccount memory = state_.NewStatementMemory();
      ExecEnv env = runner_.MakeEnv({}, &txn_, memory);
      RETURN_IF_ERROR(LockKeys(state_.context, env, work.use, some));
      ASSIGN_OR_RETURN(const bool any, has_two_now(some));
      for (size_t i = 0; i < some.size(); ++i) {
        if (!any && !HasNull(some[i])) continue;  // the query of many keys matches no nulls (NULLS NOT DISTINCT)
        ASSIGN_OR_RETURN(bool is_double, has_two_now(some.subspan(i, 1)));
        if (!is_double) continue;
        // Somebody may be about to take the other row away.
        const KeyQuery query = QueryOf(table, columns, types, some.subspan(i, 1), false);
        FirstRow locked;
        RETURN_IF_ERROR(Run("SELECT 1 FROM " + SqlOfOwnRows(table) + " t WHERE " + query.condition + " FOR SHARE",
                            query.parameters, query.types, locked));
        ASSIGN_OR_RETURN(is_double, has_two_now(some.subspan(i, 1)));
        if (!is_double) continue;
        fault_ = some[i].number;
        return DuplicateKey(work.use, some[i].key, state_.eval.format);
      }
    }
    return OkStatus();
  }

  // A parent that the snapshot has, and that is gone: somebody else's change. So is one that may have gone before the
  // transaction began, as far as clocks tell: its snapshot moves up for such a row, and only for that here.
  Status CheckHadNoParent(const ForeignKeyWork& work, const ForeignKeyChange& change) {
    const Table& parent = *work.use.parent;
    const KeyQuery query = QueryOfParent(work.use, TypesOf(*work.use.child, work.key().columns), change);
    FirstRow was;
    const Timestamp snapshot = txn_.read_timestamp();
    RETURN_IF_ERROR(Run("SELECT 1 FROM " + SqlOfOwnRows(parent) + " t WHERE " + query.condition, query.parameters,
                        query.types, was));
    return was.found || txn_.read_timestamp() != snapshot ? ChangedMeanwhile() : OkStatus();
  }

  Status ChangedMeanwhile() const {
    kv::KvError error;
    error.detail = kv::TxnRetryError{.reason = kv::RetryReason::kWriteTooOld,
                                     .txn_id = {},
                                     .retry_ts = state_.shared.services.database.Now(),
                                     .detail = "a row of a foreign key came or went meanwhile"};
    return ToSqlError(kv::ToStatus(error));
  }

  // Whether a child has one of the keys. `lock`: of whom others are about to delete, the end is waited for.
  StatusOr<bool> HaveChildren(const ForeignKeyWork& work, Changes changes, std::string_view lock) {
    const Table& child = *work.use.child;
    const KeyQuery query = QueryOf(child, work.key().columns, TypesOf(*work.use.parent, work.key().parent_columns),
                                   changes, false, &work.use);
    FirstRow found;
    RETURN_IF_ERROR(Run("SELECT 1 FROM " + SqlOfOwnRows(child) + " t" + (query.source.empty() ? "" : ", ") +
                            query.source + " WHERE " + query.condition + " LIMIT 1" + std::string(lock),
                        query.parameters, query.types, found));
    return found.found;
  }

  // A key that has gone may have come back with another row, unless RESTRICT was asked for.
  StatusOr<bool> IsBack(const ForeignKeyWork& work, const ForeignKeyChange& change) {
    if (work.action() == ForeignKeyAction::kRestrict) return false;
    ASSIGN_OR_RETURN(const std::vector<bool> found, HaveParents(work, {&change, 1}));
    return bool(found[0]);
  }

  Status CheckChildren(const ForeignKeyWork& work, Changes changes) {
    if (changes.size() > 1) {
      ASSIGN_OR_RETURN(const bool any, HaveChildren(work, changes, ""));
      if (!any) return OkStatus();
    }
    for (const ForeignKeyChange& change : changes) {
      ASSIGN_OR_RETURN(const bool has_child, HaveChildren(work, {&change, 1}, ""));
      if (!has_child) continue;
      ASSIGN_OR_RETURN(const bool is_back, IsBack(work, change));
      if (is_back) continue;  // without waiting for the children's writers
      ASSIGN_OR_RETURN(const bool child_stays, HaveChildren(work, {&change, 1}, " FOR KEY SHARE OF t"));
      if (!child_stays) continue;
      fault_ = change.number;
      return RemainingChild(work.use, change.key, state_.eval.format);
    }
    return OkStatus();
  }

  // READ COMMITTED has seen all there is. The snapshot of the other levels misses children that came after it and
  // before the parent's intent. An action cannot be taken on them: they are somebody else's change.
  Status LookForLatest(const ForeignKeyWork& work, Changes changes) {
    if (txn_.isolation() == kv::IsolationLevel::kReadCommitted) return OkStatus();
    if (changes.size() > 1) {
      ASSIGN_OR_RETURN(const bool any, HaveLatestChildren(work, changes));
      if (!any) return OkStatus();
    }
    for (const ForeignKeyChange& change : changes) {
      ASSIGN_OR_RETURN(const bool has_child, HaveLatestChildren(work, {&change, 1}));
      if (!has_child) continue;
      ASSIGN_OR_RETURN(const bool is_back, IsBack(work, change));
      if (is_back) continue;
      if (work.action() >= ForeignKeyAction::kCascade) return ChangedMeanwhile();
      fault_ = change.number;
      return RemainingChild(work.use, change.key, state_.eval.format);
    }
    return OkStatus();
  }

  StatusOr<bool> HaveLatestChildren(const ForeignKeyWork& work, Changes changes) {
    return InLatestRows([&] { return HaveChildren(work, changes, ""); });
  }

  // A constraint holds for all committed rows, so no check may pass on the strength of a snapshot alone.
  StatusOr<bool> InLatestRows(absl::FunctionRef<StatusOr<bool>()> find) {
    if (txn_.isolation() == kv::IsolationLevel::kReadCommitted) return find();
    for (int attempt = 0;; ++attempt) {
      auto view = txn_.OpenLatestView(state_.context);
      if (!view.ok()) return ToSqlError(view.status());
      txn_.ExchangeView(*view);
      StatusOr<bool> found = find();
      txn_.ExchangeView(*view);
      const bool again = IsRetryable(found.status()) && attempt < state_.shared.limits.retries_max;
      if (!again) return found;
    }
  }

  Status ChangeChildren(const ForeignKeyWork& work, Changes changes) {
    const ForeignKeyDescriptor& key = work.key();
    const Table& child = *work.use.child;
    const bool deletes = work.kind == WorkKind::kParentDeleted;
    const bool cascades = work.action() == ForeignKeyAction::kCascade;
    const bool takes_new = cascades && !deletes;
    const KeyQuery query =
        QueryOf(child, key.columns, TypesOf(*work.use.parent, key.parent_columns), changes, takes_new, &work.use);
    std::string sql;
    if (cascades && deletes) {
      sql = "DELETE FROM " + SqlOfOwnRows(child) + " t" + (query.source.empty() ? "" : " USING ");
    } else {
      const std::vector<uint32_t>& columns = deletes && !key.set_columns.empty() ? key.set_columns : key.columns;
      const std::string new_value = query.source.empty() ? "$" : "k.k";
      for (size_t i = 0; i < columns.size(); ++i) {
        sql += i == 0 ? "UPDATE " + SqlOfOwnRows(child) + " t SET " : ", ";
        sql += QuoteIdentifier(ColumnById(child, columns[i]).name) + " = ";
        if (takes_new) sql += new_value + std::to_string(key.columns.size() + i + 1);
        else sql += work.action() == ForeignKeyAction::kSetNull ? "NULL" : "DEFAULT";
      }
      if (!query.source.empty()) sql += " FROM ";
    }
    FirstRow none;
    return Run(sql + query.source + " WHERE " + query.condition, query.parameters, query.types, none);
  }

  SessionState& state_;
  StatementRunner& runner_;
  const SessionTransaction& transaction_;
  kv::Txn& txn_;
  ForeignKeyChanges& changes_;
  uint64_t fault_ = 0;
};

namespace {

std::string EncodeParentKey(const ForeignKeyWork& work, std::span<const Datum> key) {
  std::string encoded;
  for (size_t i = 0; i < key.size(); ++i) {
    const ColumnDescriptor& column = ColumnById(*work.use.parent, work.key().parent_columns[i]);
    AppendKeyColumn(encoded, EqualityType(column.full_type()), key[i]);
  }
  return encoded;
}

// Whether `updates` cascade children to a key of `deletions`, whose action must not mistake them for its own.
bool ReusesDeletedKey(const ForeignKeyWork& updates, const ForeignKeyWork& deletions) {
  if (updates.kind != WorkKind::kParentUpdated || deletions.kind != WorkKind::kParentDeleted) return false;
  if (updates.action() != ForeignKeyAction::kCascade || updates.key().id != deletions.key().id) return false;
  std::set<std::string> deleted;
  for (const ForeignKeyChange& change : deletions.changes) deleted.insert(EncodeParentKey(deletions, change.key));
  return std::ranges::any_of(updates.changes, [&](const ForeignKeyChange& change) {
    return deleted.contains(EncodeParentKey(updates, change.new_key));
  });
}

// Whether it matters that PostgreSQL goes from row to row: what one key does to a child is in the way of another key,
// takes the child out of it, or puts the child under it.
template <class Round>
StatusOr<bool> DependsOnOrder(const std::vector<ForeignKeyWork>& all, Round round) {
  for (const ForeignKeyWork& work : all) {
    if (std::ranges::any_of(all, [&](const ForeignKeyWork& other) { return ReusesDeletedKey(work, other); }))
      return true;
    const bool has_rival = std::ranges::any_of(all, [&](const ForeignKeyWork& acting) {
      return &acting != &work && IsOfParent(acting) && acting.action() >= ForeignKeyAction::kCascade &&
             acting.use.child->id() == work.use.child->id();
    });
    ASSIGN_OR_RETURN(const bool depends, has_rival ? round.MayDependOnOrder(work) : false);
    if (depends) return true;
  }
  return false;
}

// PostgreSQL's constraints fire by the names of their triggers: a primary key's comes before foreign keys', and that of
// UNIQUE after them.
bool IsOfPrimaryKey(const ForeignKeyWork& work) {
  return work.kind == WorkKind::kKeyWritten && work.unique_key().constraint == IndexConstraint::kPrimaryKey;
}

std::vector<ForeignKeyWork> RowByRow(const std::vector<ForeignKeyWork>& all) {
  std::vector<ForeignKeyWork> out;
  for (const ForeignKeyWork& work : all)
    for (const ForeignKeyChange& change : work.changes) out.push_back({work.use, work.kind, {change}});
  std::stable_sort(out.begin(), out.end(), [](const ForeignKeyWork& a, const ForeignKeyWork& b) {
    return a.changes[0].number < b.changes[0].number;
  });
  return out;
}

}  // namespace

Status ForeignKeyEnforcer::SettleOneByOne(const std::vector<ForeignKeyWork>& all, ForeignKeyChanges& changes) {
  Status violation;
  uint64_t first = std::numeric_limits<uint64_t>::max();
  bool is_of_parent = false;
  for (const ForeignKeyWork& work : all) {
    // PostgreSQL does not get to what follows a violation, and waiting for its locks could end in a deadlock.
    const auto end = std::ranges::find_if(work.changes, [&](const ForeignKeyChange& change) {
      return change.number > first || (change.number == first && is_of_parent && !IsOfPrimaryKey(work));
    });
    const bool is_whole = end == work.changes.end();
    if (!is_whole && end == work.changes.begin()) continue;
    uint64_t row = 0;
    Round round(*this, changes);
    const Status status =
        is_whole ? round.Settle(work, row) : round.Settle({work.use, work.kind, {work.changes.begin(), end}}, row);
    if (status.ok()) continue;
    if (status.sqlstate() != "23503" && status.sqlstate() != "23505") return status;
    if (row > first || (row == first && !IsOfPrimaryKey(work))) continue;
    first = row;
    is_of_parent = IsOfParent(work);
    violation = status;
  }
  return violation;
}

// A row that refers to several others asks for them together: one round trip, not one each.
StatusOr<bool> ForeignKeyEnforcer::HaveParentsOfAll(const std::vector<ForeignKeyWork>& all) {
  if (all.size() < 2) return false;
  MemoryAccount memory = state_.NewStatementMemory();
  ExecEnv env = runner_.MakeEnv({}, transaction_.txn.get(), memory);
  return HaveAllParents(state_.context, env, all);
}

Status ForeignKeyEnforcer::Settle(ForeignKeyChanges& changes) {
  DeferredKeys& deferred = transaction_.deferred;
  for (bool of_actions = false; !changes.empty(); of_actions = true) {
    std::vector<ForeignKeyWork> all = changes.Take();
    RemoveDisabledChecks(state_.settings, all);
    changes.ExpectActions();
    const auto waits = std::stable_partition(all.begin(), all.end(), [&](const ForeignKeyWork& work) {
      return !work.is_deferrable() || !deferred.IsDeferred(work);
    });
    if (waits != all.end() && !deferred.memory) {
      const uint64_t limit = state_.frames.statement_bytes_max();
      deferred.memory = std::make_unique<MemoryAccount>(limit, state_.memory);
    }
    for (auto late = waits; late != all.end(); ++late) {
      constexpr int kRowBits = 40;
      for (ForeignKeyChange& change : late->changes) {
        change.number += transaction_.statements_run << kRowBits;
        RETURN_IF_ERROR(deferred.memory->Charge(change.bytes()));
      }
      deferred.work.push_back({std::move(*late)});
    }
    all.erase(waits, all.end());
    SkipMovedChildren(all);
    if (of_actions) RETURN_IF_ERROR(KeepPresent(all));
    const bool has_actions = std::ranges::any_of(all, [](const ForeignKeyWork& work) {
      return work.kind != WorkKind::kChildWritten && work.kind != WorkKind::kKeyWritten &&
             work.action() >= ForeignKeyAction::kCascade;
    });
    const bool has_triggers = !of_actions && state_.hooks != nullptr && state_.hooks->HasQueuedRowTriggers();
    if (!has_triggers || !(has_actions || state_.hooks->has_early_triggers())) {
      ASSIGN_OR_RETURN(const bool is_settled, HaveParentsOfAll(all));
      if (is_settled) continue;
    }
    if (has_triggers) {  // the trigger of one row may supply the parent of the next
      for (const ForeignKeyWork& work : RowByRow(all)) {
        RETURN_IF_ERROR(state_.hooks->FireBefore(work.changes[0].number));
        RETURN_IF_ERROR(SettleOneByOne({work}, changes));
      }
      continue;
    }
    ASSIGN_OR_RETURN(const bool is_ordered, DependsOnOrder(all, Round(*this, changes)));
    if (is_ordered) all = RowByRow(all);
    RETURN_IF_ERROR(SettleOneByOne(all, changes));
  }
  return OkStatus();
}

Status ForeignKeyEnforcer::SettleDeferred(Deferred which) {
  DeferredKeys& deferred = transaction_.deferred;
  RETURN_IF_ERROR(FireDeferredTriggers(
      state_, transaction_, which == Deferred::kAll ? DeferredTriggers::kAll : DeferredTriggers::kImmediate));
  if (deferred.work.empty()) return OkStatus();
  MemoryAccount memory = state_.NewStatementMemory();
  ForeignKeyChanges changes(memory);
  std::vector<ForeignKeyWork> all;
  for (size_t i = 0; i < deferred.work.size(); ++i) {
    DeferredKeys::Check& work = deferred.work[i];
    if (work.is_done || (which == Deferred::kNoMore && deferred.IsDeferred(work))) continue;
    all.push_back(work);
    if (which == Deferred::kAll) continue;
    work.is_done = true;  // an error rolls this back
    deferred.done.push_back(i);
  }
  SkipMovedChildren(all);
  RETURN_IF_ERROR(KeepPresent(all));
  return SettleOneByOne(all, changes);
}

// Leaves out rows that have gone, or have another key by now.
Status ForeignKeyEnforcer::KeepPresent(std::vector<ForeignKeyWork>& all) {
  MemoryAccount memory = state_.NewStatementMemory();
  for (ForeignKeyWork& work : all) {
    if (work.kind != WorkKind::kChildWritten) continue;
    ExecEnv env = runner_.MakeEnv({}, transaction_.txn.get(), memory);
    transaction_.txn->BeginStatement();
    RETURN_IF_ERROR(KeepPresentKeys(state_.context, env, work));
  }
  return OkStatus();
}

Status ForeignKeyEnforcer::CheckExisting(const std::vector<ReferenceDescriptor>& keys) {
  MemoryAccount memory = state_.NewStatementMemory();
  ForeignKeyChanges changes(memory);
  const runtime::Context& context = state_.context;
  for (const ReferenceDescriptor& reference : keys) {
    ASSIGN_OR_RETURN(const TableUse child, catalog_.Get().FindTableById(context, reference.child));
    if (!child.table) continue;
    const auto& all = child.table->descriptor.foreign_keys;
    for (uint32_t i = 0; i < all.size(); ++i) {
      if (all[i].id != reference.foreign_key) continue;
      ASSIGN_OR_RETURN(const TableUse parent, catalog_.Get().FindTableById(context, all[i].parent));
      if (!parent.table) return InternalError("the parent of a foreign key is missing");
      RETURN_IF_ERROR(Round(*this, changes).CheckRows({child.table, parent.table, i}));
    }
  }
  return OkStatus();
}

StatusOr<std::vector<bool>> ForeignKeyEnforcer::SeesParents(const ForeignKeyUse& use, Changes keys) {
  if (ParentsHaveKeys(use)) return ReadParents(state_.context, *transaction_.txn, use, keys);
  MemoryAccount memory = state_.NewStatementMemory();
  ForeignKeyChanges none(memory);
  const ForeignKeyDescriptor& key = use.child->descriptor.foreign_keys[use.foreign_key];
  return Round(*this, none).QueryParents(use, TypesOf(*use.child, key.columns), keys, "");
}

}  // namespace orrery::sql
