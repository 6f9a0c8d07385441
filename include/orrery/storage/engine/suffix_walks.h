// SuffixWalks: readers that can look for entries of kMvcc by the last bytes of their keys, which say when a version was
// written, and pass by whole files that have none of them. Ask by dynamic_cast from a Reader.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <utility>

#include "orrery/storage/engine/engine.h"

namespace orrery::storage {

inline constexpr size_t kSuffixBytes = 12;

// [first, beyond), of kSuffixBytes each.
struct SuffixBounds {
  std::string first;
  std::string beyond;
};

class SuffixWalks {
 public:
  virtual ~SuffixWalks() = default;
  // As Reader::NewIterator of kMvcc, but entries with other suffixes may be missing. Where one is there, it is as it
  // stands now.
  virtual std::unique_ptr<Iterator> NewIteratorOver(IteratorOptions options, const SuffixBounds& suffixes) const = 0;
};

// The same of any reader; one that cannot do better gives all entries.
inline std::unique_ptr<Iterator> NewSuffixIterator(const Reader& reader, IteratorOptions options,
                                                   const SuffixBounds& suffixes) {
  if (const auto* walks = dynamic_cast<const SuffixWalks*>(&reader))
    return walks->NewIteratorOver(std::move(options), suffixes);
  return reader.NewIterator(ColumnFamily::kMvcc, std::move(options));
}

}  // namespace orrery::storage
