// PlantedBug: a mistake that the nodes of a simulated cluster make on purpose (`dbserver sim --plant=NAME`), each one
// that a database has really made (correctness.md, section 6). A test that does not find it would not find the real
// one either. For the fault suite, a real node reads a name from DBSERVER_TEST_PLANT. No setting has a name for it.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace orrery::kv {

enum class PlantedBug : uint8_t {
  kNone,
  // Timestamps.
  kWritesUnderReads,        // T7: a write does not ask what was read above it
  kNoLowWater,              // T8, B26: a new leaseholder knows nothing of what its predecessor let be read
  kReadsPastLatches,        // T6: the short cut of reads by key does not wait for writes under way
  kForgetsLoans,            // T6: a write does not ask what was read at the replicas that reads were lent to
  kKeepsLoans,              // a replica goes on with the reads that it was lent after they were recalled
  kKeepsRows,               // a node without a replica does the same with the rows that it keeps
  kMixesStates,             // it takes rows that were read before a write for those of the state after it
  kForgetsAbsence,          // a row that it finds deleted stays among them
  kNoUncertainty,           // T11: clocks are taken to agree
  kIgnoresOrigins,          // B35: a version that was moved up is judged by where it stands now
  kObservesAcrossLeases,    // B35: an observed clock is believed although the range had another leaseholder since
  kTakesIntentsForPending,  // T11: an uncertain intent is passed by without asking whether it is committed
  kObeysWallClock,  // T2, B51: timestamps leap with the wall clock; after it was ahead, all wait until it has caught up
  // Transactions.
  kSkipsRefresh,           // T12: reads move up unproven
  kCommitsAboveReads,      // T12: SERIALIZABLE commits at a later timestamp than it read
  kCommitIgnoresPush,      // B36: a commit acts on its record as it was before somebody pushed it
  kRestartsInSameEpoch,    // B36: writes of an attempt that was given up are taken for the next one's
  kForgetsForwardedWrite,  // B38: a commit below the timestamp where its writes stand
  kCommitsTwice,           // B37, T19: a commit that may have been executed is sent again
  kUnknownAsAborted,       // B37, T18: the outcome of a commit is not known, and "not committed" is said
  kUnknownAsCommitted,     // B39: the same, and "committed" is said
  kAcknowledgesProposals,  // B39, T15: a write is acknowledged when it is proposed
  kPlainBufferedPuts,      // B44: a write that waited for the commit trusts in a lock that may be lost
  kComparesValues,         // T33: such a write checks that the value is the same, and not the version
  kIgnoresLostLocks,       // T35: a commit does not depend on the session's advisory locks
  kOverwritesNewer,       // T24: a write under a lock that was lost does not ask for a version newer than what was seen
  kKeyShareLocksNothing,  // T23: what FOR KEY SHARE has read may be deleted
  kForgetsConfirmation,   // T23: a commit trusts in what was locked in memory for a foreign key
  kLosesEntries,          // I22: writes that waited for the commit go out earlier, without new entries of indexes
  kKeepsEntries,          // I22: entries of what is deleted stay
  kTakesDuplicates,       // I22: a key that is inserted may be there already
  kRollbackKeepsWrites,   // T30: what a savepoint is rolled back over stays
  kCommitsApart,          // I25: parts of a commit over several ranges enter their logs one after the other
  kInsertsUnchecked,      // a block of rows is inserted whether its keys have values or not
  kMixesBlocks,           // T19: blocks of one transaction are on their way together although they have keys in common
  // Transactions without retries.
  kRecoversLostLocks,  // T40: a gateway that missed a recovery gets its locks back at the next one
  kForgetsLocks,       // T40: a new leaseholder does not install the locks that gateways report
  kRepeatsCommits,     // T41: a commit that took effect under the previous lease can be withdrawn and repeated
  kStaleSnapshots,     // T42: a certain snapshot ignores the clocks of other nodes
  kReplaysUnchecked,   // T43: a transaction continues although its replay gave other results
  // Two-phase commit.
  kPreparedMoves,  // T12: a prepared SERIALIZABLE transaction commits at the time of its end
  // Parallel commits.
  kRecoversUnprevented,  // T14: whoever recovers takes a write for missing that may still come
  kPushEndsStaged,       // T13: a push ends a STAGING record as it would a pending one
  kActsOnOldStaging,     // B36: what was proved of one staging ends the next one
  kCountsHigherIntents,  // B38: a write above the staged timestamp counts for the commit
  kAnswersBeforeAll,     // B39, T15: the client is told "committed" when the record is staged
  // Fragments and the caches of queries.
  kStaleChunks,           // cached columns are used without the rows that have changed since
  kCountsFragmentsTwice,  // after a node has failed, a piece of the result is taken twice
  kForgetsFragmentReads,  // T12: what fragments have read is not refreshed
  kStaleResults,          // a cached result is returned although rows have changed
  // Online schema changes.
  kBackfillsOverNewer,  // T38: a backfill overwrites what was written after its snapshot
  kSkipsIndexState,     // T37: a backfill begins while writers may still be in the delete-only state
  kTwoJobOwners,        // T39: a node that has lost a job continues to commit its steps
  // Exports.
  kForgetsExports,      // I20, T6: what was exported is not remembered as read: later writes get below its end
  kExportsPastIntents,  // I20: an export does not wait for transactions that may commit within its interval
  kSkipsChangedFiles,   // I20: an export of changes takes files for older than they are
  // Garbage collection.
  kCollectsEarly,      // I18: versions are collected that reads above the range's threshold need
  kCollectsProtected,  // T25: collection ignores the protections of transactions, feeds and backups
  // Merges.
  kServesWhileFrozen,  // R4: the right range goes on serving after its freeze
  kMergesUnconfirmed,  // R4: a merge commits before every store has applied the freeze
  kMergeForgetsReads,  // R5: the merged range accepts writes below the reads of the right range
  // Follower reads.
  kWritesBelowClosed,  // T26: a leaseholder accepts writes below a timestamp that it has closed
  kFollowerBehind,     // R14: a follower uses a closed timestamp before it has applied the writes below it
  // The log.
  kSequenceAtProposal,  // T4: a command counts as evaluated under the lease that is current when it is proposed
  kServesPastLease,     // B12, B29: a leader goes on serving for seconds after its quorum's promises have run out
  kNoSync,              // B2: what was promised to be durable is not
  kTearsSnapshots,      // A7: a RaftSnapshot has the rows of one moment and the applied index of a later one
  kTrustsOldCopies,     // A11: a store that comes back older than it was takes part as if nothing had happened
  kKeepsDamagedLease,   // B58: a leaseholder with unreadable data goes on serving although others could
  kAppliesPartsAlone,   // T31: a part of a joint entry is applied without a look at its siblings
  kTrustsIndexes,       // T31: a sibling counts as committed because its index is, under whatever term
  kEffectsAfterCommit,  // A3: a lone voter does without log entries, and writes what they did unsynced
  // Redis commands.
  kScriptInSteps,  // I28: each command of a script commits separately
  kRepeatsPops,    // I28: a pop returns the element of an attempt that was rolled back
  kSqlLeavesKeys,  // I28: orrery.redis() reads keys without locking them
  kEndsIdsEarly,   // T44: a snapshot counts an ID as ended that has committed since
  // Sequences.
  kSequencePastLease,  // I29: the holder of a sequence hands out values after its lease has ended
  // Changes.
  kSplitLosesChanges,  // W34: a split empties the list of recent writes, which still counts as complete
  kResolvesEarly,      // W34: a store reports a span as resolved although an intent may still commit in the interval
  // The pipeline of writes.
  kAcksBeforeSync,     // B2: entries count as durable while their write is still in progress
  kAppliesOutOfOrder,  // A3: later entries of a range are applied before earlier ones
  kTruncatesEarly,     // A3: the log is truncated beyond the entries whose effects are written
  kPassesCommitted,    // T45: a reader passes the intents of a committed transaction like those of a pushed one
  kLosesBlockErrors,   // T46: the error of a block in the pipeline is not reported
  // Reports.
  kStaleColumnFile,  // a scan uses a column file without the changes since its timestamp
  kBucketReadTwice,  // a shuffle counts the rows of a repeated span twice
  // Late, slow and repeated requests.
  kReadsPassResolution,  // T45: a read below a transaction's first lock does not wait for its resolution
  kCommitsLateWrites,    // T47: a late write is accepted, and counts if its transaction has committed
  kAcceptsLateWrites,    // T47: a range grants locks to a request that its transaction has left behind
  kPreparesUnconfirmed,  // T23: a prepared transaction leaves the locks of its foreign keys in memory
  kGivesUpOnLoss,        // T41: a statement fails when the response to a write is lost during a split
  kNeverRelays,          // R16: no request goes around a broken link
  kRetakesLostLocks,     // T33: a transaction is granted a lock again that it has lost to another
  // Runs of deleted keys.
  kSkipsVoidDeletions,  // T30: a block of deletions that was rolled back to a savepoint is skipped by later scans
  // Regions.
  kStaleGlobalReads,   // I26: a write does not exclude its keys from the standing leases
  kTrustsLocalChecks,  // T48: a commit does not confirm the foreign key checks that took no lock
  kAnchorsOnValues,    // R17: the anchor of a transaction is a key of a strict table
  // The catalog.
  kKeepsOutdatedBasis,  // T50: a schema change acts on what it has read before it waited for a lock
  // Lost locks and late commits.
  kAwaitsLostLocks,   // T21: a transaction waits for the new holder of a lock that it has lost
  kRenamesUnrefused,  // T41: a staged commit whose outcome is unknown is repeated under a new ID
};

struct PlantedBugName {
  PlantedBug bug;
  std::string_view name;
};
// All but kNone.
std::span<const PlantedBugName> PlantedBugNames();
std::optional<PlantedBug> PlantedBugByName(std::string_view name);

}  // namespace orrery::kv
