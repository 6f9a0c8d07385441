#include "orrery/kv/api/planted_bug.h"

namespace orrery::kv {
namespace {

constexpr PlantedBugName kNames[] = {
    {PlantedBug::kWritesUnderReads, "writes-under-reads"},
    {PlantedBug::kNoLowWater, "no-low-water"},
    {PlantedBug::kReadsPastLatches, "reads-past-latches"},
    {PlantedBug::kForgetsLoans, "forgets-loans"},
    {PlantedBug::kKeepsLoans, "keeps-loans"},
    {PlantedBug::kKeepsRows, "keeps-rows"},
    {PlantedBug::kMixesStates, "mixes-states"},
    {PlantedBug::kForgetsAbsence, "forgets-absence"},
    {PlantedBug::kNoUncertainty, "no-uncertainty"},
    {PlantedBug::kIgnoresOrigins, "ignores-origins"},
    {PlantedBug::kObservesAcrossLeases, "observes-across-leases"},
    {PlantedBug::kTakesIntentsForPending, "takes-intents-for-pending"},
    {PlantedBug::kObeysWallClock, "obeys-wall-clock"},
    {PlantedBug::kSkipsRefresh, "skips-refresh"},
    {PlantedBug::kCommitsAboveReads, "commits-above-reads"},
    {PlantedBug::kCommitIgnoresPush, "commit-ignores-push"},
    {PlantedBug::kRestartsInSameEpoch, "restarts-in-same-epoch"},
    {PlantedBug::kForgetsForwardedWrite, "forgets-forwarded-write"},
    {PlantedBug::kCommitsTwice, "commits-twice"},
    {PlantedBug::kUnknownAsAborted, "unknown-as-aborted"},
    {PlantedBug::kUnknownAsCommitted, "unknown-as-committed"},
    {PlantedBug::kAcknowledgesProposals, "acknowledges-proposals"},
    {PlantedBug::kPlainBufferedPuts, "plain-buffered-puts"},
    {PlantedBug::kComparesValues, "compares-values"},
    {PlantedBug::kIgnoresLostLocks, "ignores-lost-locks"},
    {PlantedBug::kOverwritesNewer, "overwrites-newer"},
    {PlantedBug::kKeyShareLocksNothing, "key-share-locks-nothing"},
    {PlantedBug::kForgetsConfirmation, "forgets-confirmation"},
    {PlantedBug::kLosesEntries, "loses-entries"},
    {PlantedBug::kKeepsEntries, "keeps-entries"},
    {PlantedBug::kTakesDuplicates, "takes-duplicates"},
    {PlantedBug::kRollbackKeepsWrites, "rollback-keeps-writes"},
    {PlantedBug::kCommitsApart, "commits-apart"},
    {PlantedBug::kInsertsUnchecked, "inserts-unchecked"},
    {PlantedBug::kMixesBlocks, "mixes-blocks"},
    {PlantedBug::kPreparedMoves, "prepared-moves"},
    {PlantedBug::kRecoversUnprevented, "recovers-unprevented"},
    {PlantedBug::kPushEndsStaged, "push-ends-staged"},
    {PlantedBug::kActsOnOldStaging, "acts-on-old-staging"},
    {PlantedBug::kCountsHigherIntents, "counts-higher-intents"},
    {PlantedBug::kAnswersBeforeAll, "answers-before-all"},
    {PlantedBug::kStaleChunks, "stale-chunks"},
    {PlantedBug::kCountsFragmentsTwice, "counts-fragments-twice"},
    {PlantedBug::kForgetsFragmentReads, "forgets-fragment-reads"},
    {PlantedBug::kStaleResults, "stale-results"},
    {PlantedBug::kBackfillsOverNewer, "backfills-over-newer"},
    {PlantedBug::kSkipsIndexState, "skips-index-state"},
    {PlantedBug::kTwoJobOwners, "two-job-owners"},
    {PlantedBug::kForgetsExports, "forgets-exports"},
    {PlantedBug::kExportsPastIntents, "exports-past-intents"},
    {PlantedBug::kSkipsChangedFiles, "skips-changed-files"},
    {PlantedBug::kSplitLosesChanges, "split-loses-changes"},
    {PlantedBug::kResolvesEarly, "resolves-early"},
    {PlantedBug::kAcksBeforeSync, "acks-before-sync"},
    {PlantedBug::kAppliesOutOfOrder, "applies-out-of-order"},
    {PlantedBug::kTruncatesEarly, "truncates-early"},
    {PlantedBug::kStaleColumnFile, "stale-column-file"},
    {PlantedBug::kBucketReadTwice, "bucket-read-twice"},
    {PlantedBug::kEndsIdsEarly, "ends-ids-early"},
    {PlantedBug::kCollectsEarly, "collects-early"},
    {PlantedBug::kCollectsProtected, "collects-protected"},
    {PlantedBug::kServesWhileFrozen, "serves-while-frozen"},
    {PlantedBug::kMergesUnconfirmed, "merges-unconfirmed"},
    {PlantedBug::kMergeForgetsReads, "merge-forgets-reads"},
    {PlantedBug::kWritesBelowClosed, "writes-below-closed"},
    {PlantedBug::kFollowerBehind, "follower-behind"},
    {PlantedBug::kSequenceAtProposal, "sequence-at-proposal"},
    {PlantedBug::kServesPastLease, "serves-past-lease"},
    {PlantedBug::kNoSync, "no-sync"},
    {PlantedBug::kTearsSnapshots, "tears-snapshots"},
    {PlantedBug::kTrustsOldCopies, "trusts-old-copies"},
    {PlantedBug::kKeepsDamagedLease, "keeps-damaged-lease"},
    {PlantedBug::kAppliesPartsAlone, "applies-parts-alone"},
    {PlantedBug::kTrustsIndexes, "trusts-indexes"},
    {PlantedBug::kEffectsAfterCommit, "effects-after-commit"},
    {PlantedBug::kReadsBehindAnswers, "reads-behind-answers"},
    {PlantedBug::kRecoversLostLocks, "recovers-lost-locks"},
    {PlantedBug::kForgetsLocks, "forgets-locks"},
    {PlantedBug::kRepeatsCommits, "repeats-commits"},
    {PlantedBug::kStaleSnapshots, "stale-snapshots"},
    {PlantedBug::kReplaysUnchecked, "replays-unchecked"},
    {PlantedBug::kScriptInSteps, "script-in-steps"},
    {PlantedBug::kRepeatsPops, "repeats-pops"},
    {PlantedBug::kSqlLeavesKeys, "sql-leaves-keys"},
};

}  // namespace

std::span<const PlantedBugName> PlantedBugNames() { return kNames; }

std::optional<PlantedBug> PlantedBugByName(std::string_view name) {
  for (const PlantedBugName& known : kNames) {
    if (known.name == name) return known.bug;
  }
  return std::nullopt;
}

}  // namespace orrery::kv
