// What is asked of a node about backups: by dbctl, by SQL, and by other nodes (docs/formats/admin_messages.md).
// Whatever takes long is a job: the node answers with its number and works on, whoever leaves.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "orrery/backup/archive.h"
#include "orrery/backup/service.h"
#include "orrery/base/ids.h"
#include "orrery/base/status.h"
#include "orrery/runtime/transport.h"
#include "orrery/server/admin_messages.h"

namespace orrery::backup_jobs {

using server::StatusScope;

enum class JobKind : uint8_t { kCreate = 0, kRestore = 1, kVerify = 2, kDelete = 3, kRehearse = 4, kAudit = 5 };
enum class JobState : uint8_t { kRunning = 0, kDone = 1, kFailed = 2, kCancelled = 3 };

// A query of the user's, and what it has to answer: a line a row, with | between the values, as `psql -At` prints it.
struct RehearsalCheck {
  std::string query;
  std::string answer;
  template <class V>
  void Visit(V& v) {
    v(1, query);
    v(2, answer);
  }
};
struct RehearsalOptions {
  backup::Place place;
  Timestamp to;          // zero: the moment of the newest backup
  std::string database;  // that comes back; empty: postgres
  std::vector<RehearsalCheck> checks;
  template <class V>
  void Visit(V& v) {
    v(1, place);
    v(2, to);
    v(3, database);
    v(4, checks);
  }
};
struct RehearsalReport {
  backup::RestoreReport restored;
  uint64_t checks = 0;      // that were answered as expected: all
  int64_t duration_ns = 0;  // until the last answer
  template <class V>
  void Visit(V& v) {
    v(1, restored);
    v(2, checks);
    v(3, duration_ns);
  }
};

struct StartJobRequest {
  JobKind kind = JobKind::kCreate;
  backup::CreateOptions create;
  backup::RestoreOptions restore;
  backup::Place place;  // of kVerify and kDelete; optional for kAudit
  std::string id;       // their backup
  RehearsalOptions rehearsal;
  template <class V>
  void Visit(V& v) {
    v(1, kind);
    v(2, create);
    v(3, restore);
    v(4, place);
    v(5, id);
    v(6, rehearsal);
  }
};
struct StartJobResponse {
  uint64_t job = 0;  // of the whole cluster's
  template <class V>
  void Visit(V& v) {
    v(1, job);
  }
};

// Why a job failed, as it travels.
struct JobError {
  Code code = Code::kOk;
  std::string sqlstate;
  std::string message;
  std::string detail;
  std::string hint;
  template <class V>
  void Visit(V& v) {
    v(1, code);
    v(2, sqlstate);
    v(3, message);
    v(4, detail);
    v(5, hint);
  }
};
JobError ErrorOf(const Status& status);
Status StatusOf(const JobError& error);

// A backup without the names of its objects.
struct BackupReport {
  backup::Manifest manifest;  // no objects, no spans
  uint64_t bytes = 0;         // of its own objects
  uint64_t objects = 0;
  template <class V>
  void Visit(V& v) {
    v(1, manifest);
    v(2, bytes);
    v(3, objects);
  }
};
BackupReport ReportOf(backup::Manifest manifest);

struct JobReport {
  uint64_t job = 0;
  NodeId node;  // that works on it
  JobKind kind = JobKind::kCreate;
  JobState state = JobState::kRunning;
  std::string url;
  std::string schedule;  // that it is a run of; empty: somebody asked for it
  int64_t started_wall_ns = 0;
  int64_t finished_wall_ns = 0;
  backup::Progress progress;
  JobError error;
  std::optional<BackupReport> made;  // of kCreate
  std::optional<backup::RestoreReport> restored;
  std::optional<RehearsalReport> rehearsed;
  std::vector<std::string> notices;  // about what was deleted, or was to be
  std::string audited = {};          // of kAudit: an encoded audit::Report
  template <class V>
  void Visit(V& v) {
    v(1, job);
    v(2, node);
    v(3, kind);
    v(4, state);
    v(5, url);
    v(6, schedule);
    v(7, started_wall_ns);
    v(8, finished_wall_ns);
    v(9, progress);
    v(10, error);
    v(11, made);
    v(12, restored);
    v(13, rehearsed);
    v(14, notices);
    v(15, audited);
  }
};

// NotFound: there is no such job, or its record has been removed (jobs::Registry::kHistoryMax).
struct JobRequest {
  uint64_t job = 0;
  uint8_t cancel = 0;  // it is to end; it may still succeed
  StatusScope scope = StatusScope::kCluster;
  template <class V>
  void Visit(V& v) {
    v(1, job);
    v(2, cancel);
    v(3, scope);
  }
};

struct JobListRequest {
  StatusScope scope = StatusScope::kCluster;
  template <class V>
  void Visit(V& v) {
    v(1, scope);
  }
};
struct JobListResponse {
  std::vector<JobReport> jobs;  // by number
  template <class V>
  void Visit(V& v) {
    v(1, jobs);
  }
};

struct BackupListRequest {
  backup::Place place;
  std::string id;  // of one, with its tables; empty: all, without them
  template <class V>
  void Visit(V& v) {
    v(1, place);
    v(2, id);
  }
};
struct BackupListResponse {
  std::vector<BackupReport> backups;  // by time
  template <class V>
  void Visit(V& v) {
    v(1, backups);
  }
};

StatusOr<BackupListResponse> ListBackups(const runtime::Context& context, backup::Repository& repository,
                                         const std::string& id);

enum class ArchiveStep : uint8_t { kStatus = 0, kStart = 1, kStop = 2, kReadMarker = 3 };
struct ArchiveRequest {
  ArchiveStep step = ArchiveStep::kStatus;
  std::string url;              // of kStart and kReadMarker
  std::string passphrase_file;  // of kStart; on each node
  uint64_t marker = 0;          // of kReadMarker (shared_directories.h)
  template <class V>
  void Visit(V& v) {
    v(1, step);
    v(2, url);
    v(3, passphrase_file);
    v(4, marker);
  }
};
// As it is after the step.
struct ArchiveResponse {
  std::string url;                       // empty: there is none
  int64_t reached_wall_ns = 0;           // every moment up to here can be restored, but for the gaps; 0: none yet
  std::string last_error;                // of the last try to go on; empty: it went well
  int64_t since_wall_ns = 0;             // the first moment; 0: none yet
  std::vector<backup::ArchiveGap> gaps;  // moments in between that cannot be restored; the last ones
  int64_t lag_ns = 0;                    // what would be lost with the whole cluster
  std::string warning = {};              // after kStart and kReadMarker: why the location is not shared
  template <class V>
  void Visit(V& v) {
    v(1, url);
    v(2, reached_wall_ns);
    v(3, last_error);
    v(4, since_wall_ns);
    v(5, gaps);
    v(6, lag_ns);
    v(7, warning);
  }
};

}  // namespace orrery::backup_jobs
