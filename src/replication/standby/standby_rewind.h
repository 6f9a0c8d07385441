// StandbyRewind returns a former primary to the state in which its standby was promoted, by writing the former values
// of the keys that have changed since (docs/design/standby.md). Not thread-safe; the arguments must outlive it.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "replication/standby/standby_source.h"

namespace orrery::replication {

struct LostRows {
  uint64_t inserted = 0, updated = 0, deleted = 0;
  std::vector<std::string> keys;  // the first hundred
};

class StandbyRewind {
 public:
  StandbyRewind(const runtime::Context& context, const services::DataSources& sources, Timestamp fork)
      : context_(context), sources_(sources), fork_(fork) {}

  // Finds the changes up to now. Fails if they cannot be undone. Call it first.
  Status Survey();
  const std::map<std::string, LostRows>& lost_rows() const { return lost_rows_; }  // by table
  size_t lost_definitions() const { return catalog_.size(); }
  // That the state at the fork is the one that the primary had at its time `promoted`.
  Status CheckEquals(const StandbySource& primary, Timestamp promoted) const;
  // In one transaction. No session may have written since the survey.
  Status Apply(const sql::StandbyCatalog::Also& also) const;

 private:
  // Receives the former and the present values of changed keys.
  using TakeChanges = std::function<Status(const sql::CopiedRecords& former, const sql::CopiedRecords& present)>;
  Status ReadChanges(std::vector<kv::Span> spans, const TakeChanges& take) const;
  Status CountRows(const sql::TableDescriptor& table);

  const runtime::Context& context_;
  const services::DataSources& sources_;
  const Timestamp fork_;
  const StandbySource local_ = StandbySource::Local(context_, sources_);
  Timestamp end_;
  std::vector<kv::Span> spans_;
  sql::CopiedRecords catalog_;  // the former values of its changed records
  std::map<std::string, LostRows> lost_rows_;
};

}  // namespace orrery::replication
