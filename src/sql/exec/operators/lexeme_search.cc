#include "sql/exec/operators/lexeme_search.h"

#include <algorithm>

#include "orrery/sql/types/inverted_keys.h"
#include "orrery/sql/types/row_codec.h"
#include "sql/exec/checkpoint.h"

namespace orrery::sql {
namespace {

constexpr uint64_t kLexemeEntriesMin = 16;
constexpr uint64_t kLexemeEntriesMax = 1000;  // the store does not cache the keys of larger scans
constexpr uint64_t kEntriesPerRequest = 100;  // that cost as much to read

bool IsToldByLexemes(const TsQuery& query) {
  if (query.kind() == TsQuery::Kind::kEmpty) return true;
  if (query.kind() == TsQuery::Kind::kLexeme) return query.weights() == 0;
  return query.kind() != TsQuery::Kind::kPhrase && IsToldByLexemes(query.left()) && IsToldByLexemes(query.right());
}

// The position of the searched column in its index.
size_t SearchedColumn(const PhysicalScan& scan) {
  const Expr& key = *scan.bounds.equal[0];
  return key.function == &KeyInColumnFunction() ? size_t(key.args[1]->value.as_int()) : 0;
}

}  // namespace

const Expr* LexemeSearch::QueryOf(const PhysicalScan& scan) {
  const Expr* key = scan.bounds.equal.empty() ? nullptr : scan.bounds.equal[0].get();
  if (key != nullptr && key->function == &KeyInColumnFunction()) key = key->args[0].get();
  return key != nullptr && key->function == InvertedKeyFunction(InvertedClass::kLexemes, "@@") ? key->args[0].get()
                                                                                               : nullptr;
}

ExprPtr LexemeSearch::WithoutMatch(const Expr& filter, const Expr& query) {
  const auto is_match = [&](const ExprPtr& e) {
    return e->op != nullptr && e->op->name == "@@" && (SameExpr(*e->args[0], query) || SameExpr(*e->args[1], query));
  };
  auto rest = std::make_shared<Expr>(filter);
  if (is_match(rest)) return nullptr;
  // Of several matches with the query, it is not known which the index answers.
  if (rest->kind != Expr::Kind::kAnd || std::ranges::count_if(rest->args, is_match) != 1) return rest;
  std::erase_if(rest->args, is_match);
  return rest->args.size() == 1 ? rest->args[0] : rest;
}

LexemeSearch::LexemeSearch(const PhysicalScan& scan, const TsQuery& query)
    : scan_(scan), index_(scan.table->indexes[scan.index]), is_exact_(IsToldByLexemes(query)) {
  if (query.kind() == TsQuery::Kind::kEmpty) return;
  root_ = AddNode(query);
  if (root_ == nullptr) root_ = AddLexeme("", false);
}

LexemeSearch::Node* LexemeSearch::AddLexeme(std::string_view lexeme, bool is_prefix) {
  constexpr size_t kTerminatorBytes = 2;
  Node& node = nodes_.emplace_back(Node{.prefix = index_.key_prefix, .has_many_lexemes = is_prefix});
  const std::string key =
      index_.descriptor.parts.size() > 1 ? KeyInColumn(SearchedColumn(scan_), lexeme) : std::string(lexeme);
  AppendKeyColumn(node.prefix, oid::kBytea, Datum::Borrowed(key));
  if (is_prefix) node.prefix.resize(node.prefix.size() - kTerminatorBytes);
  node.unread = kv::Span{node.prefix, ordered::PrefixEnd(node.prefix)};
  return &node;
}

// Null: any row may match. Only what is known exactly can be subtracted.
LexemeSearch::Node* LexemeSearch::AddNode(const TsQuery& query) {
  using Kind = TsQuery::Kind;
  if (query.kind() == Kind::kLexeme) return AddLexeme(query.lexeme(), query.is_prefix());
  if (query.kind() == Kind::kNot && !is_exact_) return nullptr;
  Kind kind = query.kind();
  Node* left = AddNode(query.left());
  Node* right = nullptr;
  if (kind == Kind::kNot) {
    right = std::exchange(left, AddLexeme("", false));
  } else if (is_exact_ && kind == Kind::kAnd && query.right().kind() == Kind::kNot) {
    kind = Kind::kNot;
    right = AddNode(query.right().left());
  } else {
    right = AddNode(query.right());
  }
  if (left == nullptr || right == nullptr) return kind == Kind::kOr ? nullptr : left != nullptr ? left : right;
  Node& node = nodes_.emplace_back();
  std::tie(node.kind, node.left, node.right) = std::tuple(kind, left, right);
  return &node;
}

bool LexemeSearch::Reaches(const Entry& entry, const Target& target) const {
  return target.row.empty() ||
         (target.is_inclusive ? !IsBefore(entry.row, target.row) : IsBefore(target.row, entry.row));
}

Status LexemeSearch::ReadPage(Node& node) {
  RETURN_IF_ERROR(Checkpoint(*state_->context));
  // Pages grow while they save requests.
  const bool was_useful =
      node.has_many_lexemes || std::exchange(node.seeks, 0) > 1 + node.page_entries / kEntriesPerRequest;
  node.page_entries =
      std::clamp(was_useful ? node.page_entries * 4 : node.page_entries / 2, kLexemeEntriesMin, kLexemeEntriesMax);
  kv::Batch batch;
  batch.max_keys = node.page_entries;
  batch.Scan(node.unread.value_or(kv::Span()), scan_.reverse ? kv::Direction::kReverse : kv::Direction::kForward);
  RETURN_IF_ERROR(state_->RunKv(batch, scan_.table.get()));
  auto& answer = std::get<kv::ScanResponse>(batch.responses[0]);
  node.unread = std::move(answer.resume);
  const KvBlock& page = node.pages.emplace_back(std::move(answer.rows));
  KvBlock::Cursor cursor = page.Begin();
  if (node.entries.empty()) node.entries.reserve(page.count());
  while (cursor.Next()) {
    std::string_view row = cursor.key().substr(node.has_many_lexemes ? index_.key_prefix.size() : node.prefix.size());
    if (node.has_many_lexemes) RETURN_IF_ERROR(SkipKeyColumn(row, oid::kBytea, ordered::Direction::kAscending));
    node.entries.push_back({row, cursor.key(), cursor.value()});
  }
  if (cursor.malformed()) return DataLossError("malformed scan result");
  const uint64_t bytes = page.bytes() + page.count() * sizeof(Entry);
  node.bytes += bytes;
  bytes_ += bytes;
  return state_->env.memory.Resize(*charged_, bytes_);
}

Status LexemeSearch::SeekLexeme(Node& node, const Target& target) {
  if (node.has_many_lexemes && node.unread) {
    while (node.unread) RETURN_IF_ERROR(ReadPage(node));
    std::ranges::sort(node.entries, [&](const Entry& a, const Entry& b) { return IsBefore(a.row, b.row); });
  }
  constexpr int64_t kEntriesPerFetch = 8;
  node.waste -= kEntriesPerFetch;
  for (++node.seeks;;) {
    for (; node.next < node.entries.size() && !Reaches(node.entries[node.next], target); ++node.next) ++node.waste;
    node.found = node.next < node.entries.size() ? &node.entries[node.next] : nullptr;
    if (node.found != nullptr || !node.unread) return OkStatus();
    if (!scan_.reverse) node.unread->start = std::max(node.unread->start, node.prefix + target.row);
    else if (!target.row.empty()) node.unread->end = std::min(node.unread->end, node.prefix + target.row + '\0');
    node.pages.clear();
    node.entries.clear();
    node.next = 0;
    bytes_ -= std::exchange(node.bytes, 0);
    RETURN_IF_ERROR(ReadPage(node));
  }
}

// Merges the pages that two lexemes have in memory, up to a common row or the last entry of either.
void LexemeSearch::SkipUnequal(Node& left, Node& right) const {
  while (left.next + 1 < left.entries.size() && right.next + 1 < right.entries.size()) {
    const std::string_view a = left.entries[left.next].row, b = right.entries[right.next].row;
    const auto [x, y] = std::ranges::mismatch(a, b);
    if (x == a.end() || y == b.end()) break;
    const bool is_left_behind = (uint8_t(*x) < uint8_t(*y)) != scan_.reverse;
    ++(is_left_behind ? left : right).next;
    ++(is_left_behind ? right : left).seeks;
  }
  left.found = &left.entries[left.next];
  right.found = &right.entries[right.next];
}

Status LexemeSearch::SeekBoth(Node& node, Target target) {
  // Where the rows' stored tsvectors are tested anyway, that costs less than following a much more common word.
  constexpr int64_t kWasteMax = 96;
  const auto is_common = [](const Node* arm) { return arm->waste > kWasteMax && !arm->has_many_lexemes; };
  if (!is_exact_ && index_.descriptor.parts[SearchedColumn(scan_)].column_id != 0 &&
      is_common(node.left) != is_common(node.right)) {
    Node& rare = is_common(node.left) ? *node.right : *node.left;
    RETURN_IF_ERROR(Seek(rare, target));
    node.found = rare.found;
    return OkStatus();
  }
  const bool subtracts = node.kind == TsQuery::Kind::kNot;
  for (node.found = nullptr;; target.is_inclusive = !subtracts) {
    RETURN_IF_ERROR(Seek(*node.left, target));
    if (node.left->found == nullptr) return OkStatus();
    target.row = node.left->found->row;
    target.is_inclusive = true;
    RETURN_IF_ERROR(Seek(*node.right, target));
    const Entry* const other = node.right->found;
    if ((other != nullptr && other->row == target.row) != subtracts) node.found = node.left->found;
    if (node.found != nullptr || other == nullptr) return OkStatus();
    if (is_exact_ && !subtracts && node.left->kind == TsQuery::Kind::kLexeme &&
        node.right->kind == TsQuery::Kind::kLexeme)
      SkipUnequal(*node.left, *node.right);
    target.row = node.right->found->row;
  }
}

Status LexemeSearch::Seek(Node& node, const Target& target) {
  if (std::exchange(node.is_started, true) && (node.found == nullptr || Reaches(*node.found, target)))
    return OkStatus();
  if (node.kind == TsQuery::Kind::kLexeme) return SeekLexeme(node, target);
  if (node.kind != TsQuery::Kind::kOr) return SeekBoth(node, target);
  node.found = nullptr;
  for (Node* const arm : {node.left, node.right}) {
    RETURN_IF_ERROR(Seek(*arm, target));
    if (arm->found != nullptr && (node.found == nullptr || IsBefore(arm->found->row, node.found->row)))
      node.found = arm->found;
  }
  return OkStatus();
}

StatusOr<KvBlock> LexemeSearch::NextPage(ExecState& state, uint64_t entries, uint64_t& charged) {
  state_ = &state;
  charged_ = &charged;
  KvBlock page;
  while (root_ != nullptr && page.count() < entries) {
    RETURN_IF_ERROR(Seek(*root_, next_));
    if (root_->found == nullptr) break;
    page.Append(root_->found->key, root_->found->value);
    next_.row = root_->found->row;
    next_.is_inclusive = false;
  }
  return page;
}

}  // namespace orrery::sql
