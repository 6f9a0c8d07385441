// ChangeJournal records the order of a transaction's row changes, and the versions that later ones replace. MVCC keeps
// neither, and publications send both (docs/design/logical_replication.md). Not thread-safe.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/descriptor.h"

namespace orrery::sql {

struct JournalStep {
  enum class Kind : uint8_t { kPut = 0, kInsert = 1, kDelete = 2, kLeave = 3 };  // kLeave: for the next step's key
  std::string key;
  Kind kind = Kind::kPut;
  std::string value = {};  // not stored for the last step of a key
  template <class V>
  void Visit(V& v) {
    v(1, key);
    v(2, kind);
    v(3, value);
  }
};

struct JournalRecord {
  std::vector<JournalStep> steps;
  template <class V>
  void Visit(V& v) {
    v(1, steps);
  }
};

// The journals whose transactions began to commit before that time.
kv::Span JournalsBefore(Timestamp time);

class ChangeJournal {
 public:
  // Ignores tables that cannot be published.
  void Add(const Table& table, JournalStep::Kind kind, std::string_view key, std::string_view value = {});
  // The transaction will be published by its net effect.
  void Abandon();

  size_t size() const { return steps_.size(); }
  void RollBackTo(size_t size);
  bool is_needed() const { return steps_.size() > 1; }
  // Call directly before the commit.
  Status Write(const runtime::Context& context, kv::Txn& txn, Timestamp now) const;

 private:
  std::vector<JournalStep> steps_;
  size_t bytes_ = 0;
  bool is_abandoned_ = false;
};

}  // namespace orrery::sql
