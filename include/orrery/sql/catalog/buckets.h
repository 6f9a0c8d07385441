// Hash sharding: in an index WITH (buckets = n), the first key column is preceded by one byte, the hash of that column
// modulo n (docs/formats/rows.md). Consecutive values therefore lie in different parts of the key space. Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "orrery/sql/catalog/descriptor.h"

namespace orrery::sql {

// The value of the option `buckets`, which the binder has validated; 0 without it.
uint32_t BucketsOf(std::span<const std::string> options);
bool HasBuckets(const TableDescriptor& table);

// 0 if the index is not sharded.
inline uint32_t BucketsOf(const Table::Index& index) { return index.parts.empty() ? 0 : index.parts[0].buckets; }
// Where the columns begin in the index's keys. What follows sorts in the order of the index.
inline size_t ColumnsOffset(const Table::Index& index) { return index.key_prefix.size() + (BucketsOf(index) > 0); }

// Appends a column of a key, which may be NULL, with its bucket if the part has one.
void AppendKeyPart(const Table::KeyPart& part, const Datum& value, std::string& key);

}  // namespace orrery::sql
