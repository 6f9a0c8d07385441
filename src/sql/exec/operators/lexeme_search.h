// LexemeSearch reads the entries of an inverted index that a tsquery asks for, one for each row, in the order of the
// primary key. It intersects and unites the lexemes' entries, skipping over those of common words
// (docs/design/text_search.md). Not thread-safe.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "orrery/sql/types/text_search.h"
#include "sql/exec/operator.h"

namespace orrery::sql {

class LexemeSearch {
 public:
  // The expression that gives the scan's tsquery; null if it is another kind of scan.
  static const Expr* QueryOf(const PhysicalScan& scan);
  // `filter` without the match of that query.
  static ExprPtr WithoutMatch(const Expr& filter, const Expr& query);

  LexemeSearch(const PhysicalScan& scan, const TsQuery& query);

  // Whether all rows that it finds match. Entries tell nothing of positions and weights.
  bool is_exact() const { return is_exact_; }
  // Up to `entries` entries; none at the end. `charged` is what the caller has charged for this object.
  StatusOr<KvBlock> NextPage(ExecState& state, uint64_t entries, uint64_t& charged);

 private:
  struct Entry {
    std::string_view row, key, value;  // `row` is the end of `key`
  };
  struct Node {
    TsQuery::Kind kind = TsQuery::Kind::kLexeme;  // kNot: left without right
    Node* left = nullptr;
    Node* right = nullptr;
    std::string prefix = {};  // of the keys
    bool has_many_lexemes = false;
    std::optional<kv::Span> unread = {};
    std::deque<KvBlock> pages = {};
    std::vector<Entry> entries = {};
    size_t next = 0;
    uint64_t bytes = 0;
    uint64_t page_entries = 0;
    size_t seeks = 0;   // in the last page
    int64_t waste = 0;  // entries skipped, beyond what fetching a row for each seek would have cost
    bool is_started = false;
    const Entry* found = nullptr;
  };
  // The first row that is wanted. No row's key is empty, so an empty one stands for the beginning.
  struct Target {
    std::string row;
    bool is_inclusive = true;
  };

  Node* AddNode(const TsQuery& query);
  Node* AddLexeme(std::string_view lexeme, bool is_prefix);
  bool IsBefore(std::string_view a, std::string_view b) const { return scan_.reverse ? b < a : a < b; }
  bool Reaches(const Entry& entry, const Target& target) const;
  // Moves `found` forward to the target; null at the end.
  Status Seek(Node& node, const Target& target);
  Status SeekBoth(Node& node, Target target);
  void SkipUnequal(Node& left, Node& right) const;
  Status SeekLexeme(Node& node, const Target& target);
  Status ReadPage(Node& node);

  const PhysicalScan& scan_;
  const Table::Index& index_;
  bool is_exact_ = true;
  std::deque<Node> nodes_;
  Node* root_ = nullptr;
  Target next_;
  uint64_t bytes_ = 0;
  ExecState* state_ = nullptr;  // during NextPage
  uint64_t* charged_ = nullptr;
};

}  // namespace orrery::sql
