// What PostgreSQL adds to an error about a column that does not exist.
#include <algorithm>
#include <numeric>
#include <utility>

#include "sql/binder/bind_context.h"
#include "sql/binder/expr/column_resolver.h"

namespace orrery::sql {

namespace {

constexpr size_t kDistanceMax = 3;

// Insertions, deletions and changes that make one word of the other.
size_t EditDistance(std::string_view a, std::string_view b) {
  std::vector<size_t> row(b.size() + 1);
  std::iota(row.begin(), row.end(), size_t{0});
  for (size_t i = 0; i < a.size(); ++i) {
    size_t diagonal = std::exchange(row[0], i + 1);
    for (size_t j = 0; j < b.size(); ++j) {
      const size_t changed = diagonal + (a[i] != b[j]);
      diagonal = row[j + 1];
      row[j + 1] = std::min({row[j] + 1, diagonal + 1, changed});
    }
  }
  return row[b.size()];
}

// The one or two columns that are nearest to what was written; more than two of a distance are none.
class Nearest {
 public:
  void Consider(const ScopeColumn& column, size_t distance) {
    if (distance > distance_) return;
    if (distance < distance_) {
      distance_ = distance;
      found_ = {&column};
    } else if (found_.size() == 2) {
      found_.clear();
      distance_ = distance - 1;  // only a nearer one says something
    } else if (!found_.empty() || distance <= kDistanceMax) {
      found_.push_back(&column);
    }
  }
  std::string Hint() const {
    std::string out;
    for (const ScopeColumn* column : found_)
      out += (out.empty() ? "Perhaps you meant to reference the column \"" : " or the column \"") + column->table +
             "." + column->name + "\"";
    return out.empty() ? out : out + ".";
  }

 private:
  size_t distance_ = kDistanceMax + 1;
  std::vector<const ScopeColumn*> found_;
};

}  // namespace

// `table` is empty where the column was written without one.
Status ColumnResolver::MissingColumn(std::string_view table, const std::string& name, const Scope& scope,
                                     int position) const {
  const std::string full = table.empty() ? "\"" + name + "\"" : std::string(table) + "." + name;
  const Status missing = context_.Error("42703", "column " + full + " does not exist", position);
  Nearest nearest;
  for (const Scope* level = &scope; level; level = level->parent)
    for (const ScopeColumn& column : level->columns) {
      if (column.table.empty()) continue;
      if (column.name == name && (table.empty() || table == column.table)) {
        const std::string reason = "There is a column named \"" + name + "\" in table \"" + column.table +
                                   "\", but it cannot be referenced from this part of the query.";
        if (context_.options().format.dialect == Dialect::k15) return missing.WithHint(reason);
        const auto own = std::ranges::find(level->tables, column.table, &ScopeTable::alias);
        const bool needs_lateral = own != level->tables.end() && own->needs_lateral;
        return missing.WithDetail(reason).WithHint(
            needs_lateral ? "To reference that column, you must mark this subquery with LATERAL." : "");
      }
      const size_t distance = EditDistance(column.name, name);
      if (distance <= name.size() / 2)
        nearest.Consider(column, distance + (table.empty() ? 0 : EditDistance(table, column.table)));
    }
  const std::string hint = nearest.Hint();
  return hint.empty() ? missing : missing.WithHint(hint);
}

}  // namespace orrery::sql
