// Checks makes the comparisons of one audit, and records their results. An error of a method means that the audit
// cannot go on; faults and obstacles go into the report. Not thread-safe.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "audit/proofs.h"
#include "orrery/audit/audit.h"
#include "orrery/sql/session/audit_step.h"

namespace orrery::audit {

// Called after each unit of work. It may wait, and its error ends the check.
using Pace = std::function<Status(const backup::Progress&)>;

class Checks {
 public:
  using Tables = std::vector<backup::StoredTable>;

  // The context and the sources must outlive it.
  Checks(const runtime::Context& context, const Sources& sources, Pace pace)
      : context_(context), sources_(sources), pace_(std::move(pace)) {}

  // Compares the replicas of the ranges in `span`, unless that was done since the given time. It contains `tables`.
  Status CompareReplicas(const kv::Span& span, const Tables& tables, int64_t since_wall_ns);
  // Continues from `step` until it is done, or until the deadline. The first step was taken at `began_wall_ns`.
  Status CompareRows(const backup::StoredTable& table, sql::AuditStep& step, int64_t began_wall_ns, MonoTime deadline);
  Status CompareAllRows(const backup::StoredTable& table);
  // Compares the newest backup, in `place` or else in the known locations, unless it is older than `not_before`.
  // Returns its timestamp if it was read and has the whole cluster, and otherwise zero.
  StatusOr<Timestamp> CompareBackup(const backup::Place& place, Timestamp not_before);
  Status AddToReceipt(Tables tables, Timestamp at);

  Report& report() { return report_; }

 private:
  struct FoundBackup {
    std::unique_ptr<backup::Repository> repository;  // null: there is none
    backup::Manifest manifest;
  };
  StatusOr<FoundBackup> FindNewestBackup(const backup::Place& given);
  StatusOr<bool> CompareTotals(const FoundBackup& found, Tables tables);
  Status TakeStep(const std::string& database, sql::AuditStep& step);
  backup::PaceReads PaceOf(std::string phase);
  Status Record(const backup::StoredTable& table, Proof TableProofs::*check, const Proof& result);
  void AddToReport(const std::string& subject, const Proof& result);
  kv::Database& database() const { return sources_.data.database; }

  const runtime::Context& context_;
  const Sources& sources_;
  const Pace pace_;
  Report report_;
  Duration in_sessions_{0};  // since the last pause
};

// "shop.public.orders", quoted as necessary.
std::string FullName(const backup::TableTotals& table);

}  // namespace orrery::audit
