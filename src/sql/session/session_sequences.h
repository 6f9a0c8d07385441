// SessionSequences: nextval() and its kin, and what a session remembers of the sequences it has asked.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/descriptor.h"
#include "orrery/sql/types/sequence_source.h"

namespace orrery::sql {

class CurrentTransaction;
class SessionCatalog;
class SessionInfoSource;
class SessionRoles;
struct SessionState;

class SessionSequences final : public SequenceSource {
 public:
  SessionSequences(SessionState& state, CurrentTransaction& transaction, SessionRoles& roles, SessionCatalog& catalog,
                   SessionInfoSource& info)
      : state_(state), transaction_(transaction), roles_(roles), catalog_(catalog), info_(info) {}
  StatusOr<int64_t> Next(Oid sequence) override;
  StatusOr<int64_t> NextOfIdentity(Oid sequence) override;
  StatusOr<int64_t> Current(Oid sequence) override;
  StatusOr<int64_t> Last() override;
  StatusOr<std::optional<int64_t>> Given(Oid sequence) override;
  Status Set(Oid sequence, int64_t value, bool is_called) override;
  void Expect(Oid sequence, uint64_t count) override { expected_[sequence].calls += count; }
  void EndExpected() override;
  void Discard();
  // What currval() and lastval() return.
  using LastValues = std::pair<std::map<Oid, int64_t>, std::optional<Oid>>;
  LastValues last_values() const { return {values_, last_}; }
  void set_last_values(const LastValues& values) { std::tie(values_, last_) = values; }

  // Lives while a statement runs. If that runs again, without its client's knowledge, it gets the numbers that it has
  // had: ids have no gaps for it, unless another session has drawn later ones.
  class Statement {
   public:
    explicit Statement(SessionSequences& sequences) : sequences_(sequences) { sequences_.Forget(); }
    ~Statement() { sequences_.Forget(); }
    Statement(const Statement&) = delete;
    Statement& operator=(const Statement&) = delete;

   private:
    SessionSequences& sequences_;
  };
  void OnRerun();
  // Before a schema change, which may restart a sequence: the numbers of earlier runs are not handed out again.
  void ForgetDrawn();

  // Can restore what currval() and lastval() returned at its creation. Marks nest.
  class Mark {
   public:
    explicit Mark(SessionSequences& sequences)
        : sequences_(sequences), outer_(std::exchange(sequences.mark_, this)), last_(sequences.last_) {}
    ~Mark() { sequences_.mark_ = outer_; }
    Mark(const Mark&) = delete;
    Mark& operator=(const Mark&) = delete;
    void BeforeChange(Oid sequence);
    void Restore();

   private:
    SessionSequences& sequences_;
    Mark* const outer_;
    const std::optional<Oid> last_;
    absl::InlinedVector<std::pair<Oid, std::optional<int64_t>>, 2> former_;  // by OID
  };

 private:
  void SetCurrent(Oid sequence, int64_t value);
  std::optional<int64_t> TakeAgain(Oid sequence);
  Status DropOvertaken(Oid sequence);
  StatusOr<int64_t> Draw(Oid sequence);
  void Forget() {
    given_.clear();
    again_.clear();
  }
  Status CheckWritable(std::string_view function, Oid sequence) const;
  StatusOr<TablePtr> Find(Oid sequence) const;
  // The error, unless the number is that of an index: 42809.
  Status NoSequence(const Status& error, Oid relation) const;
  // 42501 unless the acting role has one of them.
  Status CheckMay(Oid sequence, Privileges any);

  SessionState& state_;
  CurrentTransaction& transaction_;
  SessionRoles& roles_;
  SessionCatalog& catalog_;
  SessionInfoSource& info_;
  // What CheckMay has found last: it is true as long as no table and no right has changed.
  struct Allowed {
    Oid sequence = 0;
    RoleId role = 0;
    Privileges any = 0;
    uint64_t access = 0;
    uint64_t generation = 0;
    friend bool operator==(const Allowed&, const Allowed&) = default;
  };
  Allowed allowed_;
  static constexpr size_t kGivenMax = 4096;  // that are remembered
  struct GivenNumber {
    Oid sequence = 0;
    int64_t value = 0;
  };
  std::vector<GivenNumber> given_;  // to this statement, in order
  std::vector<GivenNumber> again_;  // of these, what its next run has not had yet; the next one last
  struct Expected {
    uint64_t calls = 0;  // that have not been made yet
    SequenceRun drawn;
  };
  std::map<Oid, Expected> expected_;
  std::map<Oid, int64_t> values_;
  std::optional<Oid> last_;
  Mark* mark_ = nullptr;  // the innermost
};

}  // namespace orrery::sql
