// StandbyCatalog makes a cluster's catalog a copy of another's, record by record and with the same ids
// (docs/design/standby.md). Each method is one transaction. Thread-safe.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/catalog.h"

namespace orrery::sql {

// By key. An absent value is a deletion.
using CopiedRecords = std::map<std::string, std::optional<std::string>>;

// The catalog records that a standby copies.
std::vector<kv::Span> CopiedCatalogSpans();
// Those of a relation's rows and finished indexes; none if it is temporary. 0A000 for a cold table.
StatusOr<std::vector<kv::Span>> CopiedSpansOf(const TableDescriptor& relation);
// A catalog record without the fields that differ between the clusters.
StatusOr<std::string> ComparableRecord(std::string_view key, std::string_view value);

class StandbyCatalog {
 public:
  // More work for the same transaction, which runs last.
  using Also = std::function<Status(kv::Txn&)>;

  // `catalog` comes from NewCatalog. Both must outlive it.
  StandbyCatalog(const runtime::Context& context, Catalog& catalog) : context_(context), catalog_(catalog) {}

  // When it returns, no session begins another write.
  Status BecomeStandby(const Also& also) const;
  // Waits for the transactions and jobs that are writing, and makes all nodes return their sequence values.
  Status AwaitWriters() const;
  // Waits for the readers of the relations that change.
  Status Apply(const CopiedRecords& records, const Also& also) const;
  // Removes what belonged to the primary's sessions and jobs. Each sequence skips `margin` values, but at most a tenth
  // of those that remain.
  Status Promote(uint64_t margin, const Also& also) const;
  // Undoes BecomeStandby, if nothing was applied since.
  Status Resume(const Also& also) const;

 private:
  const runtime::Context& context_;
  Catalog& catalog_;
};

}  // namespace orrery::sql
