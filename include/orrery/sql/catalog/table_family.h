// A statement sees a table with partitions or inheritance children as one *family table* (docs/design/partitions.md).
// It has the parent's descriptor, followed by hidden columns: `tableoid`, and those that only descendants have. A row
// of any member therefore converts to a row of the family and back without loss. Immutable.
#pragma once

#include <map>
#include <memory>
#include <span>
#include <vector>

#include "orrery/sql/catalog/partitions.h"

namespace orrery::sql {

struct TableFamily {
  struct Member {
    TablePtr table;
    std::vector<uint32_t> ordinals;                  // in the family table, by the member's own
    std::vector<uint32_t> children;                  // in `members`, in the order of TableDescriptor::children
    std::shared_ptr<const PartitionMap> partitions;  // null if it stores rows

    // The member's row, from a row of the family.
    template <class Row>
    auto Own(const Row& row) const {
      std::vector<typename Row::value_type> own;
      if (row.empty()) return own;
      own.reserve(ordinals.size());
      for (const uint32_t ordinal : ordinals) own.push_back(row[ordinal]);
      return own;
    }
  };

  std::vector<Member> members;     // the parent is first, and each other one follows a parent of its own
  uint32_t tableoid = 0;           // an ordinal
  std::vector<uint32_t> identity;  // the ordinals that identify a row: `tableoid` and all members' keys
  std::map<DescriptorId, uint32_t> by_id, by_storage;

  uint32_t MemberOfRow(std::span<const Datum> row) const { return by_id.at(DescriptorId(row[tableoid].as_int())); }
  // Null if the KV key belongs to no member.
  const Member* MemberOfKey(std::string_view key) const;
  // Fills a row of the family from one of the member.
  void Widen(const Member& member, std::span<const Datum> own, std::span<Datum> row) const;
};

// `tables` are in the order of TableFamily::members.
TablePtr MakeFamilyTable(const std::vector<TablePtr>& tables);
// A column of the family, as the members that have it describe it. Precondition: it is not `tableoid`.
const ColumnDescriptor& OwnColumnOf(const TableFamily& family, uint32_t ordinal);
// The ordinals of the columns that identify a row of any table.
std::vector<uint32_t> IdentityOf(const Table& table);

}  // namespace orrery::sql
