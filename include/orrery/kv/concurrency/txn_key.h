// TxnKey: a transaction's id for the tables that get an entry with each commit or read. As a std::string its sixteen
// bytes would be one too many to do without an allocation.
#pragma once

#include <algorithm>
#include <array>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "orrery/base/hash.h"
#include "orrery/storage/mvcc/txn_meta.h"

namespace orrery::kv {

// Empty: no transaction's, as is one made of a text that is too long for an id.
class TxnKey {
 public:
  TxnKey() = default;
  template <std::convertible_to<std::string_view> Text>
  TxnKey(const Text& text) {  // NOLINT(google-explicit-constructor): it stands for the text
    const std::string_view id = text;
    if (id.size() > bytes_.size()) return;
    size_ = uint8_t(id.size());
    std::copy_n(id.data(), id.size(), bytes_.data());
  }
  bool empty() const { return size_ == 0; }
  friend bool operator==(const TxnKey&, const TxnKey&) = default;

  struct Hash {
    size_t operator()(const TxnKey& key) const { return Hash64({key.bytes_.data(), key.bytes_.size()}); }
  };

 private:
  std::array<char, storage::kTxnIdBytes> bytes_{};
  uint8_t size_ = 0;
};

template <class Value>
using ByTxn = absl::flat_hash_map<TxnKey, Value, TxnKey::Hash>;

}  // namespace orrery::kv
