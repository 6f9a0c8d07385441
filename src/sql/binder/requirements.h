// Requirements: what a statement has to be allowed, noted while it is bound as PostgreSQL's parser does: a column
// counts as read wherever it is named, also where nobody needs it in the end. Lives as long as its binder.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/types/functions.h"

namespace orrery::sql {

struct Relation;

// What row security has to do with a statement so far.
struct PolicyState {
  std::optional<RoleId> made_for;     // BoundStatement::made_for
  std::vector<DescriptorId> guarded;  // tables whose policies are being bound
  std::string schema;                 // of the last of them
};

class Requirements {
 public:
  // A query inside another one, for its lifetime: what the outer one lacks is told first.
  class Query {
   public:
    explicit Query(Requirements& all) : all_(all) { ++all_.depth_; }
    ~Query() { --all_.depth_; }
    Query(const Query&) = delete;
    Query& operator=(const Query&) = delete;

   private:
    Requirements& all_;
  };

  // The query of a common table, for its lifetime: asks for nothing unless the statement reads the table, as PostgreSQL
  // leaves out a query that nobody reads.
  class Common {
   public:
    Common(Requirements& all, int number) : all_(all), outer_(all.common_) { all_.common_ = number; }
    ~Common() { all_.common_ = outer_; }
    Common(const Common&) = delete;
    Common& operator=(const Common&) = delete;

   private:
    Requirements& all_;
    const int outer_;
  };
  void ReadCommon(int number) { readers_.emplace_back(common_, number); }

  // For its lifetime calls ask for nothing: an index's expressions are computed for rows that are written, and whoever
  // reads only compares its own with them.
  class Uncalled {
   public:
    explicit Uncalled(Requirements& all) : all_(all), outer_(std::exchange(all.is_called_, false)) {}
    ~Uncalled() { all_.is_called_ = outer_; }
    Uncalled(const Uncalled&) = delete;
    Uncalled& operator=(const Uncalled&) = delete;

   private:
    Requirements& all_;
    const bool outer_;
  };

  // For its lifetime nothing asks for a privilege: what is bound may never be computed.
  class Unused {
   public:
    explicit Unused(Requirements& all) : common_(all, kNeverRead), uncalled_(all) {}

   private:
    const Common common_;
    const Uncalled uncalled_;
  };

  // The query of a view, for its lifetime: `owner` needs the privileges. 0: the current user does.
  class InView {
   public:
    InView(Requirements& all, RoleId owner)
        : all_(all), outer_(std::exchange(all.acting_, owner)), was_in_view_(std::exchange(all.is_in_view_, true)) {}
    ~InView() {
      all_.acting_ = outer_;
      all_.is_in_view_ = was_in_view_;
    }
    InView(const InView&) = delete;
    InView& operator=(const InView&) = delete;

   private:
    Requirements& all_;
    const RoleId outer_;
    const bool was_in_view_;
  };
  RoleId acting() const { return acting_; }

  // A mention of a table, and what the statement does with it as a whole. The number it gets is never 0.
  uint32_t Mention(const Table& table, Privileges needed);
  // The same of the table that the statement changes or copies.
  void MentionTarget(const Table& table, Privileges needed) { target_ = Mention(table, needed); }
  uint32_t target() const { return target_; }
  // More of the same; those that a column can have are about these columns, or of none in particular about any one.
  void Need(uint32_t mention, Privileges needed);
  void Need(uint32_t mention, Privileges one, uint32_t column_id);
  // A call, which asks for EXECUTE.
  void Call(const Function& function);
  void Call(Oid function);
  bool is_called() const { return is_called_; }
  // Returns the functions that the statement calls so far, including those of the WITH query that is being bound.
  std::vector<Oid> Calls() const;
  // Whether SELECT is among it.
  bool Reads(uint32_t mention) const;
  // A mention that asks for nothing, and only collects the columns that are read.
  uint32_t Probe(const Table& table);
  std::vector<uint32_t> ColumnsRead(uint32_t mention) const { return mentions_[mention - 1].read; }

  // Records that the mentions after the first `count` belong to a subquery, if that is in a view.
  size_t mention_count() const { return mentions_.size(); }
  void NoteSubquery(std::shared_ptr<const Relation> query, size_t count) {
    if (is_in_view_) subqueries_.push_back({std::move(query), count, mentions_.size(), common_});
  }
  bool has_subqueries() const { return !subqueries_.empty(); }
  // Such a subquery has been removed from the statement, so its tables need no privileges.
  void ForgetSubquery(const Relation& query);

  std::vector<RequiredPrivilege> Take() const;

 private:
  static constexpr int kNeverRead = -1;  // as the number of a common table
  struct Mentioned {
    DescriptorId table;
    int depth = 0, common = 0;
    RoleId acting = 0;
    bool is_in_view = false;
    Privileges needed = 0;
    // Of SELECT, INSERT and UPDATE.
    std::vector<uint32_t> read, inserted, updated;
  };
  struct Subquery {
    std::shared_ptr<const Relation> query;
    size_t begin = 0, end = 0;  // in mentions_
    int common = 0;
  };
  // Returns these common tables and those that they read, directly or not.
  std::set<int> ReadFrom(std::set<int> commons) const;

  std::vector<Mentioned> mentions_;
  std::vector<Subquery> subqueries_;
  std::vector<std::pair<int, int>> readers_;  // of common tables: 0, the statement itself, or another one; and which
  std::vector<std::pair<int, Oid>> calls_;    // the common table, or 0, and the function
  uint32_t target_ = 0;
  int depth_ = 0, common_ = 0;
  RoleId acting_ = 0;
  bool is_in_view_ = false;
  bool is_called_ = true;  // what is bound
};

}  // namespace orrery::sql
