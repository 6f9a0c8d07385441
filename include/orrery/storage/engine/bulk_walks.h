// BulkWalks: readers that have a faster way to walk forward over thousands of entries of kMvcc. Ask by dynamic_cast.
#pragma once

#include <memory>
#include <utility>

#include "orrery/storage/engine/engine.h"

namespace orrery::storage {

class BulkWalks {
 public:
  virtual ~BulkWalks() = default;
  // As Reader::NewIterator of kMvcc. SeekToFirst takes longer, and the steps that follow it are faster.
  virtual std::unique_ptr<Iterator> NewBulkIterator(IteratorOptions options) const = 0;
};

// The same of any reader.
inline std::unique_ptr<Iterator> BulkIteratorOf(const Reader& reader, IteratorOptions options) {
  if (const auto* walks = dynamic_cast<const BulkWalks*>(&reader)) return walks->NewBulkIterator(std::move(options));
  return reader.NewIterator(ColumnFamily::kMvcc, std::move(options));
}

}  // namespace orrery::storage
