// CurrentTransaction starts a session's transaction on demand, with the modes that the settings specify, and checks
// what the transaction permits. Only TransactionController ends it. It belongs to one session; the objects passed to
// the constructor must outlive it. Not thread-safe.
#pragma once

#include "orrery/kv/client/database.h"
#include "orrery/sql/optimizer/physical_plan.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "sql/session/transaction.h"

namespace orrery::sql {

class Access;
struct SessionState;

// 25P02.
Status TransactionFailed();

class CurrentTransaction : public SessionTransaction {
 public:
  explicit CurrentTransaction(SessionState& session_state) : session_state_(session_state) {}

  void BeginTransaction(SessionTransaction::State state);
  // Starts an implicit transaction if there is none, for an effect that a later error must undo.
  void NeedTransaction();
  // The KV transaction, started if necessary.
  kv::Txn& OpenTxn();
  // T42: before reads that could not be restarted. Precondition: `txn` is open.
  bool MayBecomeCertain() const;
  Status MakeCertain();
  // Outside a transaction, whether the next one will be read-only.
  bool IsReadOnly() const;
  // In a failed block, 25P02 for any statement that does not end it or roll back to a savepoint.
  Status CheckNotFailed(const ParsedNode& node) const;
  // 25006 if the transaction is read-only and the plan writes a permanent table.
  Status CheckWritable(const PhysicalPlan& plan) const;
  // 25006 if the database is fenced, whatever the transaction's mode. One that follows another database must accept
  // deliberate changes of its definitions.
  enum class Change : uint8_t { kData, kDefinition };
  Status CheckFence(Change change) const;
  // Called with each version of the catalog that the session adopts.
  void AdoptFence(const Access& access);
  // Records the tables that the plan is about to write, for MayCopyBeside.
  void NoteWrites(const PhysicalPlan& plan);
  // Whether rows may be loaded into the table by separate one-phase transactions, without intents.
  bool MayCopyBeside(const Table& table) const;

 private:
  enum class Fence : uint8_t { kNone, kOfFollower, kComplete };

  SessionState& session_state_;
  Fence fence_ = Fence::kNone;
  bool is_of_superuser_ = false;  // by the session's role, because a statement may run as the owner of its table
};

}  // namespace orrery::sql
