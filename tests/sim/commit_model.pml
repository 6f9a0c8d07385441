/* One transaction under late and duplicated messages, for the model checker spin (docs/design/simulation.md).
 *
 * It writes three keys on different ranges, rolls the last write back to a savepoint, and commits the others in
 * parallel with its record. A request that was sent can arrive at any later time, any number of times, or never. A
 * rival may take the transaction for abandoned at any time. check_model.py defines the macros that remove rules. */
#define UNDONE 2 /* the key whose write is rolled back */
mtype = {NONE, STAGING, COMMITTED, ABORTED, FORGOTTEN};

mtype record = NONE;
mtype mark = NONE;   /* T16: what the leaseholder remembers in place of a record */
mtype client = NONE; /* the outcome that the client has received */
bool write_sent[3], staging_sent, was_staged, was_written[3];
bool intent[3], is_above[3]; /* is_above: the intent is above the commit timestamp */
bool fence[3], prevented[3];
byte versions[3];
bool has_committed, has_aborted; /* whether any party has acted on this outcome */

inline conclude(outcome) {
  has_committed = has_committed || outcome == COMMITTED;
  has_aborted = has_aborted || outcome == ABORTED;
  assert(!(has_committed && has_aborted)) /* T13 */
}

/* Only the record lists the writes that were rolled back. */
inline resolve(key, outcome, knows_record) {
  if
  :: intent[key] && outcome == COMMITTED && !(key == UNDONE && knows_record) && (!is_above[key] || COMMITS_COPIES) ->
     versions[key]++
  :: else
  fi;
  intent[key] = false;
  is_above[key] = false;
  fence[key] = !NO_FENCES;
  assert(versions[UNDONE] == 0);                                 /* T30 */
  assert(versions[key] <= 1);                                    /* T19 */
  assert(key == UNDONE || !has_committed || versions[key] == 1); /* I11 */
  assert(!has_aborted || versions[key] == 0)
}

active [3] proctype range() {
end:
  do
  :: atomic {
       write_sent[_pid] && !fence[_pid] && !intent[_pid] ->
       intent[_pid] = true;
       is_above[_pid] = prevented[_pid] || versions[_pid] > 0;
       was_written[_pid] = was_written[_pid] || !is_above[_pid]
     }
  od
}

active proctype anchor() {
end:
  do
  :: atomic { staging_sent && record == NONE && (mark == NONE || NO_MARKS) -> record = STAGING; was_staged = true }
  :: mark = FORGOTTEN /* a new lease, under which no record can be created */
  od
}

active proctype coordinator() {
  write_sent[UNDONE] = true;
  atomic { resolve(UNDONE, ABORTED, true) }
  atomic { write_sent[0] = true; write_sent[1] = true; staging_sent = true }
end:
  atomic { was_staged && was_written[0] && was_written[1] -> client = COMMITTED; conclude(client) } /* T14, T15 */
end_told:
  atomic { record == STAGING -> record = COMMITTED }
}

/* The record is erased after all its intents are resolved. */
active proctype cleanup() {
  mtype outcome;
  byte k;
end:
  atomic { record == COMMITTED || record == ABORTED -> outcome = record }
  for (k : 0 .. UNDONE) { atomic { resolve(k, outcome, true) } }
  atomic { record = NONE; mark = outcome }
}

inline query_intent(key) {
  found = found && intent[key] && !is_above[key];
  prevented[key] = !NO_PREVENTION
}

/* It meets an intent, pushes its transaction, and resolves the intent some time later. */
active proctype rival() {
  byte met;
  bool found, has_record;
  mtype outcome;
end:
  do
  :: atomic { if :: intent[0] -> met = 0 :: intent[1] -> met = 1 :: intent[UNDONE] -> met = UNDONE fi }
     atomic {
       has_record = record != NONE;
       if
       :: has_record -> outcome = record
       :: !has_record && mark == NONE -> mark = ABORTED; outcome = ABORTED; conclude(outcome)
       :: !has_record && mark == COMMITTED && COMMITS_BY_MARK -> outcome = COMMITTED
       :: else -> outcome = ABORTED /* T47: the intent is a late one */
       fi
     }
     if
     :: outcome == STAGING ->
        atomic { found = true; query_intent(0) }
        atomic { query_intent(1) }
        atomic { if :: record == STAGING -> record = (found -> COMMITTED : ABORTED); conclude(record) :: else fi }
     :: else -> atomic { resolve(met, outcome, has_record) }
     fi
  od
}
