// ChangeBasis is the state of the catalog from which one run of a schema change has started. A statement resolves names
// and checks privileges before it holds all of its locks, and may then wait for them. The catalog reports each lock
// here, and a run that has locked something newer than its basis is undone and repeated (T50). Not thread-safe.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "orrery/base/status.h"
#include "orrery/base/timestamp.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/descriptor.h"

namespace orrery::sql {

class ChangeBasis {
 public:
  // Registers with `catalog`, which must outlive this, in place of the basis of any enclosing statement.
  ChangeBasis(CatalogTxn& catalog, AccessPtr access, Timestamp snapshot)
      : catalog_(catalog), access_(std::move(access)), snapshot_(snapshot), outer_(catalog.ExchangeBasis(this)) {}
  ~ChangeBasis() { catalog_.ExchangeBasis(outer_); }
  ChangeBasis(const ChangeBasis&) = delete;
  ChangeBasis& operator=(const ChangeBasis&) = delete;

  const Access& access() const { return *access_; }
  Timestamp snapshot() const { return snapshot_; }

  // Returns the error that ends the run. The run is outdated even if a routine catches that.
  Status Outdate() {
    is_outdated_ = true;
    return Error();
  }
  bool is_outdated() const { return is_outdated_; }
  static Status Error() {
    return {Code::kAborted, "40001", "could not serialize access due to a concurrent schema change"};
  }

  // The relation that a name has meant so far. Each step of a statement looks its name up again.
  struct Meaning {
    DescriptorId schema;
    DescriptorId relation;  // zero if the name is new
  };
  // `schemas` identifies where the name is searched.
  Meaning& MeaningOf(std::string schemas, std::string name) { return meanings_[{std::move(schemas), std::move(name)}]; }

 private:
  CatalogTxn& catalog_;
  const AccessPtr access_;
  const Timestamp snapshot_;
  ChangeBasis* const outer_;
  bool is_outdated_ = false;
  std::map<std::pair<std::string, std::string>, Meaning> meanings_;
};

}  // namespace orrery::sql
