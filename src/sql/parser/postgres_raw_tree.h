// RawTree: one call of libpg_query, and the tree or the error that it produced. The library's state is thread-local,
// so a thread has at most one RawTree at a time, and its task must not wait while it exists.
#pragma once

#include <cstddef>
#include <forward_list>
#include <span>
#include <string>
#include <string_view>

#include "orrery/base/status.h"
#include "orrery/sql/parser/dialect.h"
#include "sql/parser/postgres_nodes.h"

namespace orrery::sql {

// What postgres_scanner.cc reads and writes while the library parses a text.
struct ScanState {
  std::string_view text;
  Dialect dialect = Dialect::k15;
  std::span<const size_t> later_syntax;    // see FindLaterSyntax
  std::forward_list<std::string> numbers;  // the tree points into them
  Status error;                            // takes precedence over the grammar's result
};

// Makes `state` that of the thread's scanner for its lifetime.
class ScanScope {
 public:
  explicit ScanScope(ScanState& state);
  ~ScanScope();
  ScanScope(const ScanScope&) = delete;
  ScanScope& operator=(const ScanScope&) = delete;
};

class RawTree {
 public:
  // The arguments need not outlive the call.
  RawTree(const std::string& text, Dialect dialect, std::span<const size_t> later_syntax = {});
  ~RawTree();
  RawTree(const RawTree&) = delete;
  RawTree& operator=(const RawTree&) = delete;

  bool ok() const { return error_ == nullptr && scan_.error.ok(); }
  Status status() const;
  const ::List* statements() const { return statements_; }  // precondition: ok()

 private:
  ScanState scan_;
  MemoryContext context_;
  const ::List* statements_ = nullptr;
  PgQueryError* error_ = nullptr;
};

}  // namespace orrery::sql
