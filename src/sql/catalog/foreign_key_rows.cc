#include "sql/catalog/foreign_key_rows.h"

#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/system_types.h"
#include "sql/catalog/object_oids.h"
#include "sql/catalog/system_views/shown_privileges.h"

namespace orrery::sql {
namespace {

// Calls visit(child, parent, key) for every foreign key.
template <class Visit>
void ForAllForeignKeys(const CatalogView& view, const Visit& visit) {
  for (const TablePtr& child : view.tables) {
    for (const ForeignKeyDescriptor& key : child->descriptor.foreign_keys) {
      const Table* const parent = view.relations().FindTable(key.parent);
      if (parent != nullptr) visit(*child, *parent, key);
    }
  }
}

const ColumnDescriptor& KeyColumnOf(const Table& table, uint32_t id) {
  return table.columns()[size_t(table.OrdinalOfId(id))];
}

std::string KeyColumnList(const Table& table, const std::vector<uint32_t>& ids) {
  std::string out;
  for (const uint32_t id : ids) out += (out.empty() ? "" : ", ") + QuoteIdentifier(KeyColumnOf(table, id).name);
  return "(" + out + ")";
}

std::string_view NameOfAction(ForeignKeyAction action) {
  switch (action) {
    case ForeignKeyAction::kNoAction: return "NO ACTION";
    case ForeignKeyAction::kRestrict: return "RESTRICT";
    case ForeignKeyAction::kCascade: return "CASCADE";
    case ForeignKeyAction::kSetNull: return "SET NULL";
    case ForeignKeyAction::kSetDefault: return "SET DEFAULT";
  }
  return "";
}

// pg_constraint.confupdtype
char LetterOfAction(ForeignKeyAction action) {
  switch (action) {
    case ForeignKeyAction::kNoAction: return 'a';
    case ForeignKeyAction::kRestrict: return 'r';
    case ForeignKeyAction::kCascade: return 'c';
    case ForeignKeyAction::kSetNull: return 'n';
    case ForeignKeyAction::kSetDefault: return 'd';
  }
  return 'a';
}

// pg_operator.oid of = between two types of one family.
Oid EqualityOf(Oid left, Oid right) {
  struct Pair {
    Oid left, right, oid;
  };
  static constexpr Pair kPairs[] = {
      {oid::kInt2, oid::kInt2, 94},
      {oid::kInt4, oid::kInt4, 96},
      {oid::kInt8, oid::kInt8, 410},
      {oid::kInt2, oid::kInt4, 532},
      {oid::kInt4, oid::kInt2, 533},
      {oid::kInt4, oid::kInt8, 15},
      {oid::kInt8, oid::kInt4, 416},
      {oid::kInt2, oid::kInt8, 1862},
      {oid::kInt8, oid::kInt2, 1868},
      {oid::kText, oid::kText, 98},
      {oid::kName, oid::kName, 93},
      {oid::kBpchar, oid::kBpchar, 1054},
      {oid::kNumeric, oid::kNumeric, 1752},
      {oid::kFloat4, oid::kFloat4, 620},
      {oid::kFloat8, oid::kFloat8, 670},
      {oid::kDate, oid::kDate, 1093},
      {oid::kTime, oid::kTime, 1108},
      {oid::kTimestamp, oid::kTimestamp, 2060},
      {oid::kTimestamptz, oid::kTimestamptz, 1320},
      {oid::kInterval, oid::kInterval, 1330},
      {oid::kBool, oid::kBool, 91},
      {oid::kBytea, oid::kBytea, 1955},
      {oid::kChar, oid::kChar, 92},
      {oid::kUuid, oid::kUuid, 2972},
      {oid::kOid, oid::kOid, 607},
      {oid::kBit, oid::kBit, 1784},
      {oid::kVarbit, oid::kVarbit, 1804},
      {oid::kTimetz, oid::kTimetz, 1550},
      {oid::kInet, oid::kInet, 1201},
      {oid::kMoney, oid::kMoney, 900},
      {oid::kMacaddr, oid::kMacaddr, 1220},
      {oid::kMacaddr8, oid::kMacaddr8, 3362},
      {oid::kLsn, oid::kLsn, 3222},
      {oid::kXid8, oid::kXid8, 5068},
  };
  const auto plain = [](Oid type) {
    return type == oid::kVarchar ? oid::kText : type == oid::kCidr ? oid::kInet : type;
  };
  const Oid a = plain(left);
  const Oid b = plain(right);
  for (const Pair& pair : kPairs)
    if (pair.left == a && pair.right == b) return pair.oid;
  return a == b ? 0 : EqualityOf(b, b);  // the left one becomes the right one first
}

Datum OidsOf(Oid element, const std::vector<uint32_t>& values) {
  std::vector<Datum> elements;
  for (const uint32_t value : values) elements.push_back(Datum::Int(value));
  return Array::OfList(element, std::move(elements)).Pack();
}

Oid ParentIndexOid(const Table& parent, const ForeignKeyDescriptor& key) {
  return key.parent_index ? Oid(key.parent_index.value()) : PrimaryKeyOid(parent);
}

// Name of the constraint that keeps the parent's key unique; empty: an index alone does.
std::string ParentConstraint(const Table& parent, const ForeignKeyDescriptor& key) {
  if (!key.parent_index) return parent.descriptor.primary_key_name;
  const Table::Index* const index = parent.FindIndex(key.parent_index);
  const bool is_constraint = index != nullptr && index->descriptor.constraint != IndexConstraint::kNone;
  return is_constraint ? index->descriptor.name : std::string();
}

// From 1, among the columns of the parent's unique key.
int64_t PositionInParent(const Table& parent, const ForeignKeyDescriptor& key, uint32_t column) {
  const Table::Index* const index = key.parent_index ? parent.FindIndex(key.parent_index) : &parent.indexes[0];
  return index == nullptr ? 0 : index->PositionOf(uint32_t(parent.OrdinalOfId(column))) + 1;
}

Datum DatabaseText(const CatalogView& view) { return Text(view.database_name); }
Datum YesOrNo(bool value) { return Text(value ? "YES" : "NO"); }

}  // namespace

std::string ForeignKeyDefinition(const Table& child, const Table& parent, const ForeignKeyDescriptor& key,
                                 std::string_view parent_name) {
  std::string out = "FOREIGN KEY " + KeyColumnList(child, key.columns) + " REFERENCES " + std::string(parent_name) +
                    KeyColumnList(parent, key.parent_columns);
  const auto action = [&](std::string_view event, ForeignKeyAction action) {
    if (action != ForeignKeyAction::kNoAction) out.append(event).append(NameOfAction(action));
  };
  if (key.match_full) out += " MATCH FULL";
  action(" ON UPDATE ", key.on_update);
  action(" ON DELETE ", key.on_delete);
  if (!key.set_columns.empty()) out += " " + KeyColumnList(child, key.set_columns);
  if (key.deferrable) out += " DEFERRABLE";
  if (key.initially_deferred) out += " INITIALLY DEFERRED";
  if (key.not_valid) out += " NOT VALID";
  return out;
}

void AddForeignKeyConstraints(const CatalogView& view, std::vector<Row>& rows) {
  ForAllForeignKeys(view, [&](const Table& child, const Table& parent, const ForeignKeyDescriptor& key) {
    std::vector<uint32_t> of_both;
    std::vector<uint32_t> of_parent;
    std::vector<uint32_t> of_child;
    for (size_t i = 0; i < key.columns.size(); ++i) {
      const Oid from = KeyColumnOf(child, key.columns[i]).type;
      const Oid to = KeyColumnOf(parent, key.parent_columns[i]).type;
      of_both.push_back(EqualityOf(to, from));
      of_parent.push_back(EqualityOf(to, to));
      of_child.push_back(EqualityOf(from, from));
    }
    const auto zero = Datum::Int(0);
    rows.push_back({Datum::Int(int64_t(key.id.value())),
                    Text(key.name),
                    Datum::Int(int64_t(child.descriptor.schema.value())),
                    Char('f'),
                    Datum::Bool(key.deferrable),
                    Datum::Bool(key.initially_deferred),
                    Datum::Bool(!key.not_valid),
                    Datum::Int(TableOid(child)),
                    zero,
                    Datum::Int(ParentIndexOid(parent, key)),
                    Datum::Int(int64_t(key.copy_of.value())),
                    Datum::Int(TableOid(parent)),
                    Char(LetterOfAction(key.on_update)),
                    Char(LetterOfAction(key.on_delete)),
                    Char(key.match_full ? 'f' : 's'),
                    Datum::Bool(!key.copy_of),
                    Datum::Int(key.copy_of ? 1 : 0),
                    Datum::Bool(!key.copy_of && !child.descriptor.is_partitioned()),
                    OidsOf(oid::kInt2, key.columns),
                    OidsOf(oid::kInt2, key.parent_columns),
                    OidsOf(oid::kOid, of_both),
                    OidsOf(oid::kOid, of_parent),
                    OidsOf(oid::kOid, of_child),
                    key.set_columns.empty() ? Datum() : OidsOf(oid::kInt2, key.set_columns),
                    Datum(),
                    Datum()});
  });
}

void AddForeignKeyTableConstraints(const CatalogView& view, std::vector<Row>& rows) {
  ForAllForeignKeys(view, [&](const Table& child, const Table&, const ForeignKeyDescriptor& key) {
    rows.push_back({DatabaseText(view), Text(child.schema_name), Text(key.name), DatabaseText(view),
                    Text(child.schema_name), Text(child.name()), Text("FOREIGN KEY"), YesOrNo(key.deferrable),
                    YesOrNo(key.initially_deferred), YesOrNo(true), Datum()});
  });
}

void AddForeignKeyColumnUsage(const CatalogView& view, std::vector<Row>& rows) {
  ForAllForeignKeys(view, [&](const Table& child, const Table& parent, const ForeignKeyDescriptor& key) {
    for (size_t i = 0; i < key.columns.size(); ++i) {
      rows.push_back({DatabaseText(view), Text(child.schema_name), Text(key.name), DatabaseText(view),
                      Text(child.schema_name), Text(child.name()), Text(KeyColumnOf(child, key.columns[i]).name),
                      Datum::Int(int64_t(i) + 1), Datum::Int(PositionInParent(parent, key, key.parent_columns[i]))});
    }
  });
}

void AddReferencedColumns(const CatalogView& view, std::vector<Row>& rows) {
  ForAllForeignKeys(view, [&](const Table& child, const Table& parent, const ForeignKeyDescriptor& key) {
    if (!IsShownTo(view, parent, ShownFor::kOwner)) return;
    for (const uint32_t column : key.parent_columns) {
      rows.push_back({DatabaseText(view), Text(parent.schema_name), Text(parent.name()),
                      Text(KeyColumnOf(parent, column).name), DatabaseText(view), Text(child.schema_name),
                      Text(key.name)});
    }
  });
}

void AddReferencedTables(const CatalogView& view, std::vector<Row>& rows) {
  ForAllForeignKeys(view, [&](const Table& child, const Table& parent, const ForeignKeyDescriptor& key) {
    if (!IsShownTo(view, parent, ShownFor::kOwner)) return;
    rows.push_back({DatabaseText(view), Text(parent.schema_name), Text(parent.name()), DatabaseText(view),
                    Text(child.schema_name), Text(key.name)});
  });
}

void ReferentialConstraints(const CatalogView& view, std::vector<Row>& rows) {
  ForAllForeignKeys(view, [&](const Table& child, const Table& parent, const ForeignKeyDescriptor& key) {
    const std::string unique = ParentConstraint(parent, key);
    const bool is_known = !unique.empty();
    rows.push_back({DatabaseText(view), Text(child.schema_name), Text(key.name),
                    is_known ? DatabaseText(view) : Datum(), is_known ? Text(parent.schema_name) : Datum(),
                    is_known ? Text(unique) : Datum(), Text(key.match_full ? "FULL" : "NONE"),
                    Text(NameOfAction(key.on_update)), Text(NameOfAction(key.on_delete))});
  });
}

}  // namespace orrery::sql
