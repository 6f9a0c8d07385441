// From names to ids. The query names each column by its item of FROM, as QueryNotes writes it; a name that stands alone
// is a column of JOIN … USING, a whole row or a system column.
#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/query_text.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/user_types.h"
#include "sql/catalog/query_walker.h"

namespace orrery::sql {

namespace {

class IdWriter final : public QueryWalker {
 public:
  IdWriter(const RelationLookup& lookup, QueryForm form) : QueryWalker(lookup), form_(form) {}
  const std::set<PartId>& parts() const { return parts_; }

 private:
  struct Found {
    size_t up = 0;
    Item* item = nullptr;
    Column* column = nullptr;
  };

  void Describe(Item& item) override {
    const ParsedFrom& from = *item.from;
    item.name = !from.alias.name.empty() ? from.alias.name : item.is_join() ? from.using_alias : from.table.name;
    if (item.is_join()) DescribeJoin(item);
    if (from.kind == ParsedFrom::Kind::kFunction) DescribeFunction(item);
    for (size_t i = 0; i < item.columns.size(); ++i) {
      Column& column = item.columns[i];
      if (i < from.alias.columns.size()) column.given = from.alias.columns[i];
      column.name = column.given.empty() ? column.own : column.given;
      // A list of names counts columns, so a query that is stored by names needs them all.
      if (form_ == QueryForm::kNames && !column.given.empty()) Read(column);
    }
  }

  void DescribeJoin(Item& join) {
    for (const std::string& name : join.from->using_columns) {
      Column* const left = FindIn(*join.left, name);
      Column* const right = FindIn(*join.right, name);
      for (const Column* const side : {left, right})
        if (side != nullptr) Read(*side);
      if (left != nullptr && right != nullptr) AddMerged(join, name, left, right);
      else NoColumn(name);
    }
    AddUnmerged(join);
  }

  static void DescribeFunction(Item& item) {
    ParsedFrom& from = *item.from;
    if (from.defines_all && from.alias.columns.empty())
      for (const ParsedFrom::Definition& column : from.definitions[0]) from.alias.columns.push_back(column.name);
    for (size_t i = 0; i < from.alias.columns.size(); ++i) {
      const std::string part = i < from.using_columns.size() ? from.using_columns[i] : "";
      item.columns.push_back({.key = std::to_string(i + 1) + part, .part = ParsePartName(part).value_or(PartId())});
    }
  }

  void Begin(ParsedSelect& /*query*/, Level& /*level*/) override {}

  void End(ParsedSelect& query, Level& level) override {
    for (ParsedLocking& locking : query.locking) {
      for (ParsedTableName& name : locking.of) {
        const Item* const item = FindItem(level.roots, name.name);
        if (item != nullptr) name.name = std::to_string(item->number);
        else NoColumn(name.name);
      }
    }
    for (Item& item : level.items) WriteItem(item);
  }

  static void WriteItem(Item& item) {
    ParsedFrom& from = *item.from;
    std::vector<std::string> pairs;
    from.using_columns.clear();
    if (IdOfRelation(from.table) && item.table) {
      pairs = {std::string(kNextColumn), std::to_string(item.table->next_column_id)};
      if (item.name == item.table->name) from.alias.name = kRelationsById;
    }
    for (const Column& column : item.columns) {
      if (!column.given.empty()) pairs.insert(pairs.end(), {column.key, column.given});
      if (!column.is_merged()) continue;
      from.using_columns.insert(from.using_columns.end(), {column.own, KeyInJoin(*item.left, *column.left),
                                                           KeyInJoin(*item.right, *column.right), column.bare});
    }
    from.alias.columns = std::move(pairs);
  }

  void Read(const Column& column) {
    if (column.part.object != 0) parts_.insert(column.part);
    if (column.source() != nullptr) Read(*column.source());
  }

  // Null if there is none, or more than one.
  static Column* FindIn(Item& item, const std::string& name) {
    Column* found = nullptr;
    for (Column& column : item.columns) {
      if (column.name != name) continue;
      if (found != nullptr && !found->given.empty() && column.given.empty()) continue;  // added since
      if (found != nullptr) return nullptr;
      found = &column;
    }
    return found;
  }

  static Item* FindItem(const std::vector<Item*>& items, const std::string& name) {
    for (Item* const item : items) {
      if (item->name == name) return item;
      if (Item* const inner = item->is_plain_join() ? FindItem({item->left, item->right}, name) : nullptr) return inner;
    }
    return nullptr;
  }

  Found FindItem(const std::string& name) const {
    for (size_t up = 0; up < levels_.size(); ++up)
      if (Item* const item = FindItem(levels_[levels_.size() - 1 - up]->visible, name)) return {up, item};
    return {};
  }

  static Column* FindMergedIn(Item& join, const std::string& name) {
    const auto found =
        std::ranges::find_if(join.columns, [&](const Column& c) { return c.is_merged() && c.name == name; });
    return found == join.columns.end() ? nullptr : &*found;
  }

  static Found FindMerged(const std::vector<Item*>& items, const std::string& name) {
    for (Item* const item : items) {
      if (!item->is_plain_join()) continue;
      if (Column* const column = FindMergedIn(*item, name)) return {0, item, column};
      if (const Found inner = FindMerged({item->left, item->right}, name); inner.item != nullptr) return inner;
    }
    return {};
  }

  Found FindBare(const std::string& name) const {
    for (size_t up = 0; up < levels_.size(); ++up) {
      Found found = FindMerged(levels_[levels_.size() - 1 - up]->visible, name);
      // The binder does not qualify a column that a changed view computes.
      for (Item* const item : levels_[levels_.size() - 1 - up]->visible) {
        const bool is_view = item->is_target && item->table && item->table->kind == RelationKind::kView;
        if (found.item == nullptr && is_view && FindIn(*item, name) != nullptr) found = {0, item, FindIn(*item, name)};
      }
      found.up = up;
      if (found.item != nullptr) return found;
    }
    return FindItem(name);
  }

  static Item* FindTable(const std::vector<Item*>& items) {
    for (Item* const item : items) {
      if (item->table && item->table->kind != RelationKind::kView) return item;
      if (Item* const inner = item->is_plain_join() ? FindTable({item->left, item->right}) : nullptr) return inner;
    }
    return nullptr;
  }

  Found FindOwnerOfSystemColumn() const {
    for (size_t up = 0; up < levels_.size(); ++up)
      if (Item* const item = FindTable(levels_[levels_.size() - 1 - up]->visible)) return {up, item};
    return {};
  }

  const TableDescriptor* Write(ParsedExpr& expr, const Found& found, std::string_view key) {
    const std::string item = std::to_string(found.up) + "." + std::to_string(found.item->number);
    expr.names = {item, std::string(found.column != nullptr ? found.column->key : key)};
    expr.kind = ParsedExpr::Kind::kColumn;
    if (found.column == nullptr) return key == kWholeRow ? found.item->table.get() : nullptr;
    Read(*found.column);
    return RowTableOf(*found.column);
  }

  const TableDescriptor* WriteColumn(ParsedExpr& expr, Found found, const std::string& name) {
    if (found.item != nullptr)
      found.column = found.item->is_plain_join() ? FindMergedIn(*found.item, name) : FindIn(*found.item, name);
    if (found.column != nullptr || (found.item != nullptr && found.item->table && NamesSystemColumn(name)))
      return Write(expr, found, name);
    NoColumn(name);
    return nullptr;
  }

  const TableDescriptor* Reference(ParsedExpr& expr, Position /*position*/) override {
    const std::string name = expr.names.empty() ? "*" : expr.names.back();
    const bool is_star = expr.kind == ParsedExpr::Kind::kStar;
    if (!is_star && expr.names.size() > 1) return WriteColumn(expr, FindItem(expr.names[expr.names.size() - 2]), name);
    const Found found = is_star ? FindItem(name) : FindBare(name);
    if (found.item == nullptr)
      return WriteColumn(expr, NamesSystemColumn(name) ? FindOwnerOfSystemColumn() : found, name);
    if (found.column != nullptr && found.column->bare != kBareInside)
      found.column->bare = found.up > 0 ? kBareInside : kBare;
    return Write(expr, found, kWholeRow);
  }

  const TableDescriptor* Field(ParsedExpr& expr) override {
    const ParsedExpr& row = *expr.args[0];
    const bool is_star = row.kind == ParsedExpr::Kind::kStar && row.args.empty();
    if ((is_star || row.kind == ParsedExpr::Kind::kColumn) && row.names.size() == 1 && !ParsePartName(expr.text)) {
      const Found found = is_star ? FindItem(row.names[0]) : FindBare(row.names[0]);
      if (found.item != nullptr && found.column == nullptr) {  // (t).a is t.a
        expr.args.clear();
        return WriteColumn(expr, found, expr.text);
      }
    }
    const TableDescriptor* const table = Expression(expr.args[0].get());
    if (table == nullptr || table->id.value() < kFirstUserDescriptorId) return nullptr;
    const auto column = std::ranges::find_if(
        table->columns, [&](const ColumnDescriptor& c) { return !c.hidden && c.name == expr.text; });
    if (column == table->columns.end()) return nullptr;
    expr.text = PartName(*parts_.insert({Oid(table->id.value()), column->id}).first);
    return nullptr;
  }

  void TargetColumn(Item& target, std::string& name, std::span<ParsedStep> steps) override {
    const Column* const column = FindIn(target, name);
    if (column == nullptr) return NoColumn(name);
    Read(*column);
    name = column->key;
    Oid type = std::ranges::find(target.table->columns, column->part.number, &ColumnDescriptor::id)->type;
    for (ParsedStep& step : steps) {
      if (step.field.empty()) continue;
      const Oid element = ElementTypeOf(BaseTypeOf(type));
      const UserType* const row = FindUserType(BaseTypeOf(element != oid::kInvalid ? element : type));
      if (row == nullptr) return NoColumn(step.field);
      const auto field =
          std::ranges::find_if(row->fields, [&](const auto& f) { return !f.dropped && f.name == step.field; });
      if (field == row->fields.end()) return NoColumn(step.field);
      step.field = PartName({row->info.oid, uint32_t(field - row->fields.begin()) + 1});
      type = field->type.oid;
    }
  }

  void TargetConstraint(const TableDescriptor& target, std::string& name) override {
    const auto index = std::ranges::find(target.indexes, name, &IndexDescriptor::name);
    name = PartName({Oid(target.id.value()),
                     index == target.indexes.end() ? kPrimaryKeyPart : kConstraintParts + uint32_t(index->id.value())});
  }

  // ROW(t.*) has the columns that there are now.
  void ExpandStars(std::vector<ParsedExprPtr>& list) override {
    std::vector<ParsedExprPtr> out;
    for (ParsedExprPtr& expr : list) {
      const bool is_star = expr->kind == ParsedExpr::Kind::kStar && !expr->names.empty();
      const Item* const item = is_star ? FindItem(expr->names.back()).item : nullptr;
      if (item == nullptr) {
        out.push_back(std::move(expr));
        continue;
      }
      for (const Column& column : item->columns) {
        if (item->is_plain_join() && !column.is_merged()) continue;
        out.push_back(std::make_unique<ParsedExpr>(ParsedExpr::Kind::kColumn));
        out.back()->names = {item->name, column.name};
      }
    }
    list = std::move(out);
  }

  const QueryForm form_;
  std::set<PartId> parts_;
};

}  // namespace

Status ReferByIds(ParsedSelect& query, const RelationLookup& lookup, QueryForm form, std::vector<PartId>& parts) {
  IdWriter writer(lookup, form);
  writer.Query(query);
  parts.assign(writer.parts().begin(), writer.parts().end());
  return writer.status();
}

Status ReferByIds(ParsedNode& statement, const RelationLookup& lookup, std::vector<PartId>& parts,
                  DescriptorId rule_of) {
  IdWriter writer(lookup, QueryForm::kIds);
  writer.Statement(statement, rule_of);
  parts.assign(writer.parts().begin(), writer.parts().end());
  return writer.status();
}

}  // namespace orrery::sql
