#include "orrery/sql/exec/key_moves.h"

#include <algorithm>

#include "sql/exec/table_rows.h"

namespace orrery::sql {
namespace {

uint64_t BytesOfMove(std::string_view key) {
  constexpr uint64_t kOverhead = 160;
  return kOverhead + 2 * key.size();
}

}  // namespace

Status KeyMoves::Note(const Table& table, std::string_view key, std::span<const Datum> row) {
  if (!tables_.contains(table.id())) return OkStatus();
  RETURN_IF_ERROR(memory_.Charge(BytesOfMove(key)));
  std::vector<Datum> values;
  for (const Table::KeyPart& part : table.key()) values.push_back(row.empty() ? Datum() : row[part.ordinal].Owned());
  order_.push_back(moves_.emplace(std::pair(std::string(key), position()), std::move(values)).first);
  return OkStatus();
}

void KeyMoves::RollBackTo(size_t position) {
  for (; order_.size() > position; order_.pop_back()) {
    memory_.Release(BytesOfMove(order_.back()->first.first));
    moves_.erase(order_.back());
  }
}

void KeyMoves::Follow(const Table& table, size_t since, std::span<Datum> key) const {
  for (std::string encoded; AppendRowKey(table, key, encoded); encoded.clear()) {
    const auto move = moves_.lower_bound({encoded, since});
    if (move == moves_.end() || move->first.first != encoded) return;
    std::ranges::copy(move->second, key.begin());
    since = move->first.second + 1;
  }
}

}  // namespace orrery::sql
