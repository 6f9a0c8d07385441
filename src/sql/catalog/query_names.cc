// From ids to names. Every item of FROM and every column gets a name that means nothing else where it is used, and the
// names are those that PostgreSQL's pg_get_viewdef() would choose.
#include <algorithm>
#include <charconv>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/query_text.h"
#include "orrery/sql/types/user_types.h"
#include "sql/catalog/query_walker.h"

namespace orrery::sql {

namespace {

size_t LeadingNumber(std::string_view text) {
  size_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

template <class IsTaken>
std::string NumberedName(const std::string& name, const IsTaken& is_taken) {
  std::string out = name;
  for (int i = 1; is_taken(out); ++i) out = MakeObjectName(name, "", std::to_string(i));
  return out;
}

class NameWriter final : public QueryWalker {
 public:
  NameWriter(const RelationLookup& lookup, QueryUse use, std::string first, const RoutineDescriptor* routine = nullptr)
      : QueryWalker(lookup), use_(use), first_(std::move(first)), routine_(routine) {}

 private:
  using Names = std::set<std::string>;
  // What a query level takes away from those inside it: names of items, and of columns that they use without a table.
  struct Taken {
    Names items;
    Names columns;
    Names merged;  // of USING, where they have to be unique in the level
  };

  void Describe(Item& item) override {
    const ParsedFrom& from = *item.from;
    if (item.is_join()) DescribeJoin(item);
    if (from.kind == ParsedFrom::Kind::kFunction) return DescribeFunction(item);
    std::map<std::string_view, std::string_view> given;
    for (size_t i = 0; i + 1 < from.alias.columns.size(); i += 2)
      given[from.alias.columns[i]] = from.alias.columns[i + 1];
    const size_t next = given.contains(kNextColumn) ? LeadingNumber(given[kNextColumn]) : SIZE_MAX;
    for (Column& column : item.columns) {
      if (const auto found = given.find(column.key); found != given.end()) column.given = found->second;
      if (item.table) column.is_new = column.part.number >= next;
    }
  }

  void DescribeJoin(Item& join) {
    const auto find = [](Item& side, const std::string& key) {
      const auto found = std::ranges::find_if(side.columns, [&](const Column& c) { return KeyInJoin(side, c) == key; });
      return found == side.columns.end() ? nullptr : &*found;
    };
    const std::vector<std::string>& fields = join.from->using_columns;
    for (size_t i = 0; i + kUsingFields <= fields.size(); i += kUsingFields) {
      Column* const left = find(*join.left, fields[i + 1]);
      Column* const right = find(*join.right, fields[i + 2]);
      if (left == nullptr || right == nullptr) return NoColumn(fields[i]);
      AddMerged(join, fields[i], left, right);
      join.columns.back().bare = fields[i + 3];
    }
    AddUnmerged(join);
  }

  // The names of a composite type's attributes or of a table's columns, by number. Dropped ones are empty.
  std::vector<std::string> FieldNames(Oid object) {
    std::vector<std::string> names;
    if (const UserType* const type = FindUserType(object)) {
      for (const UserType::Field& field : type->fields) names.push_back(field.dropped ? "" : field.name);
    } else if (object != 0) {
      const auto table = lookup_({.schema = std::string(kRelationsById), .name = std::to_string(object)});
      if (!table.ok()) Fail(table.status());
      if (!table.ok() || !*table) return names;
      names.resize((*table)->next_column_id);
      for (const ColumnDescriptor& column : (*table)->columns)
        if (!column.hidden && column.id <= names.size()) names[column.id - 1] = column.name;
    }
    return names;
  }

  // A function that returns a composite type has the attributes that the type has now.
  void DescribeFunction(Item& item) {
    const std::vector<std::string>& pairs = item.from->alias.columns;
    if (item.from->defines_all) {
      for (const ParsedFrom::Definition& column : item.from->definitions[0])
        item.columns.push_back({.key = std::to_string(item.columns.size() + 1), .own = column.name});
      return;
    }
    const auto part_at = [&](size_t i) {
      const size_t mark = i < pairs.size() ? pairs[i].find('#') : std::string::npos;
      return mark == std::string::npos ? PartId() : ParsePartName(pairs[i].substr(mark)).value_or(PartId());
    };
    std::vector<std::string> fields;
    for (size_t i = 0; i + 1 < pairs.size(); i += 2) {
      const PartId part = part_at(i);
      if (i == 0 || part.object != part_at(i - 2).object) fields = FieldNames(part.object);
      if (fields.empty() || part.number > fields.size()) {
        item.columns.push_back({.key = pairs[i], .own = pairs[i + 1], .given = pairs[i + 1]});
        continue;
      }
      if (const std::string& field = fields[part.number - 1]; !field.empty())
        item.columns.push_back({.key = pairs[i], .own = field, .given = pairs[i + 1], .part = part});
      if (const PartId next = part_at(i + 2); next.object == part.object && next.number > part.number) continue;
      for (uint32_t n = part.number; n < fields.size(); ++n) {
        if (fields[n].empty()) continue;
        item.columns.push_back({.own = fields[n], .part = {part.object, n + 1}, .is_new = true});
      }
    }
  }

  void Begin(ParsedSelect& /*query*/, Level& level) override {
    taken_.emplace_back();
    bool has_bare = false;
    for (Item& item : level.items) {
      NameItem(item);
      for (const Column& column : item.columns) {
        if (!item.is_plain_join() || !column.is_merged()) continue;
        has_bare = has_bare || item.from->join == JoinType::kFull || column.bare != "-";
      }
    }
    for (Item& item : level.items) {
      if (!item.is_target) continue;
      for (Column& column : item.columns) {
        column.name = column.own;
        if (has_bare) taken_.back().merged.insert(column.name);
      }
    }
    for (Item* const root : level.roots) NameMerged(*root, {}, has_bare);
    for (Item* const root : level.roots) NameColumns(*root, {});
    for (Item& item : level.items) {
      for (const Column& column : item.columns)
        if (column.bare == kBareInside) taken_.back().columns.insert(column.name);
      WriteItem(item);
    }
  }

  void End(ParsedSelect& query, Level& level) override {
    for (ParsedLocking& locking : query.locking) {
      for (ParsedTableName& name : locking.of) {
        const size_t index = LeadingNumber(name.name) - 1;
        if (index < level.items.size()) name.name = level.items[index].name;
      }
    }
    taken_.pop_back();
  }

  void NameItem(Item& item) {
    const ParsedFrom& from = *item.from;
    std::string name = !from.alias.name.empty() ? from.alias.name : item.is_join() ? from.using_alias : from.table.name;
    if (item.table && name == kRelationsById) name = item.table->name;
    if (!first_.empty()) name = std::exchange(first_, {});
    if (name.empty()) return;
    item.name = NumberedName(name, [&](const std::string& candidate) {
      return std::ranges::any_of(taken_, [&](const Taken& level) { return level.items.contains(candidate); });
    });
    taken_.back().items.insert(item.name);
  }

  // `used`: by the item's other columns, and by USING of the joins around it.
  void NameColumn(Column& column, const std::string& wanted, Names& used) const {
    column.name = NumberedName(wanted, [&](const std::string& candidate) {
      return used.contains(candidate) || taken_.back().merged.contains(candidate) ||
             std::ranges::any_of(taken_, [&](const Taken& level) { return level.columns.contains(candidate); });
    });
    used.insert(column.name);
  }

  static Names WithNamesOf(const Item& item, Names names) {
    for (const Column& column : item.columns)
      if (!column.name.empty()) names.insert(column.name);
    return names;
  }

  // From the top down: both sides of USING have to have the column under one name.
  void NameMerged(Item& item, Names around, bool is_unique) {
    if (!item.is_join()) return;
    Names used = WithNamesOf(item, around);
    for (Column& column : item.columns) {
      if (column.is_merged() && column.name.empty()) {
        NameColumn(column, column.given.empty() ? column.own : column.given, used);
        if (is_unique) taken_.back().merged.insert(column.name);
      }
      if (column.is_merged()) around.insert(column.name);
      if (column.name.empty() || !(column.is_merged() || item.is_plain_join())) continue;
      for (Column* const side : {column.left, column.right})
        if (side != nullptr) side->name = column.name;
    }
    NameMerged(*item.left, around, is_unique);
    NameMerged(*item.right, around, is_unique);
  }

  // From the bottom up. Columns that the query has known keep their names before newer ones.
  void NameColumns(Item& item, const Names& around) {
    if (item.is_join()) {
      Names inner = around;
      for (const Column& column : item.columns)
        if (column.is_merged()) inner.insert(column.name);
      NameColumns(*item.left, inner);
      NameColumns(*item.right, inner);
      for (Column& column : item.columns) {
        column.own = column.source()->name;
        if (item.is_plain_join()) column.name = column.own;
      }
    }
    Names used = WithNamesOf(item, around);
    for (const bool is_new : {false, true}) {
      for (Column& column : item.columns)
        if (column.is_new == is_new && column.name.empty())
          NameColumn(column, column.given.empty() ? column.own : column.given, used);
    }
  }

  static void WriteItem(Item& item) {
    ParsedFrom& from = *item.from;
    const bool is_function = from.kind == ParsedFrom::Kind::kFunction;
    const bool has_list = is_function || (!item.table && !item.is_join() && !from.alias.columns.empty()) ||
                          std::ranges::any_of(item.columns, [](const Column& c) { return c.name != c.own; });
    (item.is_plain_join() ? from.using_alias : from.alias.name) = item.name;
    from.alias.columns.clear();
    from.using_columns.clear();
    for (const Column& column : item.columns) {
      if (has_list) from.alias.columns.push_back(column.name);
      if (column.is_merged()) from.using_columns.push_back(column.name);
      if (is_function) from.using_columns.push_back(column.part.object != 0 ? PartName(column.part) : "");
    }
  }

  const TableDescriptor* Reference(ParsedExpr& expr, Position position) override {
    const std::string place = expr.names.size() == 2 ? expr.names[0] : "";
    const size_t up = LeadingNumber(place);
    const size_t index = LeadingNumber(place.substr(place.find('.') + 1)) - 1;
    if (up >= levels_.size() || index >= levels_[levels_.size() - 1 - up]->items.size()) {
      NoColumn(place);
      return nullptr;
    }
    Level& level = *levels_[levels_.size() - 1 - up];
    const Item& item = level.items[index];
    const std::string key = expr.names[1];
    ++level.reads;
    if (key == kWholeRow) {
      WriteWholeRow(expr, item, position);
      return nullptr;
    }
    const auto column = std::ranges::find(item.columns, key, &Column::key);
    if (column == item.columns.end() && !NamesSystemColumn(key)) NoColumn(item.name + "." + key);
    expr.names = {column == item.columns.end() ? key : column->name};
    if (!item.name.empty()) expr.names.insert(expr.names.begin(), item.name);
    return nullptr;
  }

  bool IsColumnName(const std::string& name) const {
    for (const Level* const level : levels_)
      for (const Item& item : level->items)
        if (std::ranges::count(item.columns, name, &Column::name) > 0) return true;
    return false;
  }

  // The name of a field of a join's row: without the numbers that make names unique.
  static const std::string& FieldName(const Column& column) {
    if (!column.given.empty()) return column.given;
    return column.source() != nullptr ? FieldName(*column.source()) : column.own;
  }

  void WriteWholeRow(ParsedExpr& expr, const Item& item, Position position) const {
    expr.names = {item.name};
    if (use_ == QueryUse::kBind) {
      expr.names.insert(expr.names.begin(), std::string(kRelationsById));
      expr.star = true;
      for (const Column& column : item.columns) {
        if (item.is_join() && (column.is_new || (item.is_plain_join() && !column.is_merged()))) continue;
        const bool has_own_name = item.table || column.part.object != 0;
        expr.arg_names.insert(expr.arg_names.end(), {column.name, has_own_name ? column.own : FieldName(column)});
      }
    } else if (position == Position::kValue) {
      expr.kind = ParsedExpr::Kind::kStar;
    } else if (IsColumnName(item.name)) {  // neither t nor t.* would mean the row
      expr.kind = ParsedExpr::Kind::kCoalesce;
      expr.args.push_back(std::make_unique<ParsedExpr>(ParsedExpr::Kind::kStar));
      expr.args[0]->names = std::exchange(expr.names, {});
    }
  }

  // Attributes stay by id; a field of a table's whole row gets the name of its column.
  const TableDescriptor* Field(ParsedExpr& expr) override {
    Expression(expr.args[0].get());
    const auto part = ParsePartName(expr.text);
    if (!part || FindUserType(part->object) != nullptr) return nullptr;
    const auto table = lookup_({.schema = std::string(kRelationsById), .name = std::to_string(part->object)});
    if (!table.ok()) Fail(table.status());
    if (!table.ok() || !*table) return nullptr;
    const auto column = std::ranges::find((*table)->columns, part->number, &ColumnDescriptor::id);
    if (column != (*table)->columns.end()) expr.text = column->name;
    return nullptr;
  }

  void TargetColumn(Item& target, std::string& name, std::span<ParsedStep> steps) override {
    const auto column = std::ranges::find(target.columns, name, &Column::key);
    if (column == target.columns.end()) return NoColumn(name);
    name = column->own;
    for (ParsedStep& step : steps) {
      const std::optional<PartId> part = ParsePartName(step.field);
      if (!part) continue;
      const std::vector<std::string> fields = FieldNames(part->object);
      if (part->number > fields.size() || fields[part->number - 1].empty()) return NoColumn(step.field);
      step.field = fields[part->number - 1];
    }
  }

  void TargetConstraint(const TableDescriptor& target, std::string& name) override {
    const uint32_t number = ParsePartName(name).value_or(PartId()).number;
    if (number == kPrimaryKeyPart) name = target.primary_key_name;
    for (const IndexDescriptor& index : target.indexes)
      if (kConstraintParts + index.id.value() == number) name = index.name;
  }

  // Where a column could hide the name, it is qualified with that of the routine. If that could mean a table, $n stays.
  void Parameter(ParsedExpr& expr) override {
    if (routine_ == nullptr) return;
    if (std::ranges::any_of(taken_, [&](const Taken& level) { return level.items.contains(routine_->name); })) return;
    int64_t number = 0;
    for (const RoutineParameter& parameter : routine_->parameters) {
      if (!parameter.is_input() || ++number != expr.integer || parameter.name.empty()) continue;
      expr.names = {parameter.name};
      if (!levels_.empty()) expr.names.insert(expr.names.begin(), routine_->name);
    }
  }

  const QueryUse use_;
  std::string first_;
  const RoutineDescriptor* const routine_;  // whose parameters are shown by name
  std::vector<Taken> taken_;                // the innermost last
};

}  // namespace

Status ReferByNames(ParsedSelect& query, const RelationLookup& lookup, QueryUse use, const std::string& first) {
  NameWriter writer(lookup, use, first);
  writer.Query(query);
  return writer.status();
}

Status ReferByNames(ParsedNode& statement, const RelationLookup& lookup, const RoutineDescriptor* shown,
                    DescriptorId rule_of) {
  NameWriter writer(lookup, shown != nullptr ? QueryUse::kShow : QueryUse::kBind, "", shown);
  writer.Statement(statement, rule_of);
  return writer.status();
}

}  // namespace orrery::sql
