// CurrentRow: UPDATE and DELETE … WHERE CURRENT OF. A cursor's query gives, behind its columns, the keys of the rows
// that each row is made of (binder/bind_cursor.cc); the statement gets that of its target behind the client's
// parameters.
#pragma once

#include <memory>
#include <vector>

#include "sql/session/session.h"

namespace orrery::sql {

class Session::CurrentRow {
 public:
  explicit CurrentRow(const Session& session) : session_(session) {}

  // Takes the key's parameters, those behind the `given` ones, out of what clients are told of.
  static Status Bound(const ParsedStatement& parsed, const BoundStatement& bound, size_t given, CompiledStatement& out);
  // The cursor's query as its client sees it; `keys`: the columns that it does not see.
  static CompiledStatementPtr WithoutKeys(const CompiledStatementPtr& query, std::vector<ResultColumn>& keys);
  // `given`, and the key of the row that the statement's cursor stands on.
  StatusOr<std::vector<Datum>> AddKey(const CompiledStatement& compiled, std::span<const Datum> given) const;

 private:
  static bool IsSorted(const PhysicalNode& node);
  StatusOr<size_t> FindKey(const Portal& portal, const Table& table) const;
  const Session& session_;
};

}  // namespace orrery::sql
