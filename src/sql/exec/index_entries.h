// IndexEntries: what rows look like in one index of their table (docs/formats/rows.md, "Index entries"). Immutable
// after construction.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/binder/relation.h"
#include "orrery/sql/catalog/descriptor.h"
#include "orrery/sql/catalog/inverted_index.h"
#include "sql/exec/evaluate.h"
#include "sql/exec/table_rows.h"

namespace orrery::sql {

class IndexEntries {
 public:
  // `index`: in Table::indexes, not the primary key's. `exprs`: of an index that has any. All outlive this.
  IndexEntries(const Table& table, uint32_t index, const IndexExprs* exprs);

  enum class Form : uint8_t {
    kNone,    // the predicate leaves the row out
    kUnique,  // alone at its parts: a second one with this key is a duplicate
    kShared,  // the row's own key is in it: nobody writes it who has not locked the row
  };
  // Not of an inverted index.
  StatusOr<Form> AppendKey(ExprEnv& env, std::span<const Datum> row, std::string& key) const;
  // All keys of a row, ascending: one, or several in an inverted index.
  // Sets `value` to the value that they share.
  StatusOr<std::vector<std::string>> KeysOf(ExprEnv& env, std::span<const Datum> row, std::string& value) const;
  // The value of an inverted index's first part; nullopt if its predicate excludes the row.
  StatusOr<std::optional<Datum>> InvertedValue(ExprEnv& env, std::span<const Datum> row) const;
  bool is_inverted() const { return !inverted_.empty(); }
  void AppendValue(std::span<const Datum> row, std::string& value, std::string_view vector_code = {}) const;
  // Whether the entry may be another one when a row changes so.
  bool MayDiffer(std::span<const Datum> before, std::span<const Datum> after) const;
  // Marks the columns that AppendKey and AppendValue look at.
  void NoteReads(std::vector<bool>& ordinals) const {
    for (const uint32_t ordinal : reads_) ordinals[ordinal] = true;
  }
  // Appends the key of the row that an entry belongs to.
  Status AppendRowKey(std::string_view key, std::string_view value, std::string& row_key) const {
    return row_key_.Append(key, value, row_key);
  }

  const Table& table() const { return table_; }
  const IndexExprs* exprs() const { return exprs_; }
  const Table::Index& index() const { return index_; }
  uint32_t number() const { return number_; }  // in Table::indexes

 private:
  struct Stored {
    TupleColumn column;
    uint32_t ordinal = 0;
    bool always = false;  // else only if the key's form has lost something
  };
  void Store(uint32_t ordinal, bool always);
  StatusOr<bool> Has(ExprEnv& env, std::span<const Datum> row) const;  // by the predicate
  StatusOr<Datum> ValueOfPart(size_t position, ExprEnv& env, std::span<const Datum> row) const;
  // Appends the keys of one part of an inverted index, in ascending order.
  void AddInvertedKeys(size_t position, const Datum& value, std::vector<std::string>& keys) const;

  const Table& table_;
  const Table::Index& index_;
  const uint32_t number_;
  const IndexExprs* const exprs_;
  std::vector<InvertedClass> inverted_;    // of each part; empty in an ordered index
  std::vector<int> ordinals_;              // of each part's column; -1 for an expression
  std::vector<Table::KeyPart> row_parts_;  // of the primary key, that are no parts of the index
  std::vector<Stored> stored_;             // in the value, by id
  std::vector<uint32_t> reads_;            // ordinals that an entry depends on
  const EntryRowKey row_key_;
};

// Not only equal but the same: 1.0 is not 1.00.
bool IsSameDatum(const Datum& a, const Datum& b);

}  // namespace orrery::sql
