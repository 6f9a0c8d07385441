#include <algorithm>

#include "orrery/sql/parser/parsed_grants.h"
#include "orrery/sql/parser/parsed_merge.h"
#include "orrery/sql/parser/parsed_names.h"
#include "orrery/sql/parser/parsed_replication.h"
#include "orrery/sql/parser/parsed_roles.h"
#include "orrery/sql/parser/parsed_routines.h"
#include "orrery/sql/parser/parsed_sessions.h"
#include "orrery/sql/parser/parsed_statistics.h"
#include "orrery/sql/parser/parsed_types.h"
#include "orrery/sql/parser/parsed_views.h"
#include "orrery/sql/parser/parser.h"

namespace orrery::sql {

ParsedExpr::ParsedExpr() = default;
ParsedExpr::ParsedExpr(Kind k, int at) : kind(k), position(at) {}
ParsedExpr::~ParsedExpr() = default;

ParsedSelect::~ParsedSelect() {
  for (std::unique_ptr<ParsedSelect> rest = std::move(left); rest;) rest = std::move(rest->left);
}

int CharacterPosition(std::string_view query, int byte_offset) {
  if (byte_offset < 0 || size_t(byte_offset) > query.size()) return 0;
  int characters = 1;
  for (int i = 0; i < byte_offset; ++i) characters += (uint8_t(query[size_t(i)]) & 0xC0) != 0x80;
  return characters;
}

namespace {
struct Namer {
  std::string_view operator()(const ParsedSelectPtr&) const { return "SELECT"; }
  std::string_view operator()(const ParsedInsert&) const { return "INSERT"; }
  std::string_view operator()(const ParsedUpdate&) const { return "UPDATE"; }
  std::string_view operator()(const ParsedDelete&) const { return "DELETE"; }
  std::string_view operator()(const ParsedCreateTable&) const { return "CREATE TABLE"; }
  std::string_view operator()(const ParsedDropTable&) const { return "DROP TABLE"; }
  std::string_view operator()(const ParsedTruncate&) const { return "TRUNCATE TABLE"; }
  std::string_view operator()(const ParsedAlterTable& a) const { return a.command; }
  std::string_view operator()(const ParsedRename& r) const {
    return r.kind == ParsedRename::Kind::kIndex ? "ALTER INDEX" : "ALTER TABLE";
  }
  std::string_view operator()(const ParsedCreateIndex&) const { return "CREATE INDEX"; }
  std::string_view operator()(const ParsedDropIndex&) const { return "DROP INDEX"; }
  std::string_view operator()(const ParsedAlterIndex&) const { return "ALTER INDEX"; }
  std::string_view operator()(const ParsedReindex&) const { return "REINDEX"; }
  std::string_view operator()(const ParsedCopy&) const { return "COPY"; }
  std::string_view operator()(const ParsedExplain&) const { return "EXPLAIN"; }
  std::string_view operator()(const ParsedTransaction& t) const {
    switch (t.kind) {
      case ParsedTransaction::Kind::kBegin: return t.start_transaction ? "START TRANSACTION" : "BEGIN";
      case ParsedTransaction::Kind::kCommit: return "COMMIT";
      case ParsedTransaction::Kind::kPrepare: return "PREPARE TRANSACTION";
      case ParsedTransaction::Kind::kCommitPrepared: return "COMMIT PREPARED";
      case ParsedTransaction::Kind::kRollbackPrepared: return "ROLLBACK PREPARED";
      case ParsedTransaction::Kind::kSavepoint: return "SAVEPOINT";
      case ParsedTransaction::Kind::kRelease: return "RELEASE";
      default: return "ROLLBACK";
    }
  }
  std::string_view operator()(const ParsedSet& s) const {
    return s.kind == ParsedSet::Kind::kReset || s.kind == ParsedSet::Kind::kResetAll ? "RESET" : "SET";
  }
  std::string_view operator()(const ParsedShow&) const { return "SHOW"; }
  std::string_view operator()(const ParsedPrepare&) const { return "PREPARE"; }
  std::string_view operator()(const ParsedExecute&) const { return "EXECUTE"; }
  std::string_view operator()(const ParsedDeallocate& d) const {
    return d.name.empty() ? "DEALLOCATE ALL" : "DEALLOCATE";
  }
  std::string_view operator()(const ParsedDeclareCursor&) const { return "DECLARE CURSOR"; }
  std::string_view operator()(const ParsedFetch& f) const { return f.move ? "MOVE" : "FETCH"; }
  std::string_view operator()(const ParsedClose& c) const {
    return c.cursor.empty() ? "CLOSE CURSOR ALL" : "CLOSE CURSOR";
  }
  std::string_view operator()(const ParsedVacuum& v) const { return v.is_vacuum ? "VACUUM" : "ANALYZE"; }
  std::string_view operator()(const ParsedDiscard& d) const {
    switch (d.kind) {
      case ParsedDiscard::Kind::kAll: return "DISCARD ALL";
      case ParsedDiscard::Kind::kPlans: return "DISCARD PLANS";
      case ParsedDiscard::Kind::kSequences: return "DISCARD SEQUENCES";
      case ParsedDiscard::Kind::kTemp: return "DISCARD TEMP";
    }
    return "DISCARD";
  }
  std::string_view operator()(const ParsedCheckpoint&) const { return "CHECKPOINT"; }
  std::string_view operator()(const ParsedCreateSequence&) const { return "CREATE SEQUENCE"; }
  std::string_view operator()(const ParsedAlterSequence&) const { return "ALTER SEQUENCE"; }
  std::string_view operator()(const ParsedDropSequence&) const { return "DROP SEQUENCE"; }
  std::string_view operator()(const RoleStatementPtr& r) const { return r->command; }
  std::string_view operator()(const GrantStatementPtr& g) const { return g->command; }
  std::string_view operator()(const NameStatementPtr& n) const { return n->command; }
  std::string_view operator()(const ViewStatementPtr& v) const { return v->command; }
  std::string_view operator()(const TypeStatementPtr& t) const { return t->command; }
  std::string_view operator()(const SessionStatementPtr& s) const { return s->command; }
  std::string_view operator()(const MergeStatementPtr& m) const { return m->command; }
  std::string_view operator()(const ReplicationStatementPtr& s) const { return s->command; }
  std::string_view operator()(const StatisticsStatementPtr& s) const { return s->command; }
  std::string_view operator()(const RoutineStatementPtr& r) const { return r->command; }
  std::string_view operator()(const ParsedSetConstraints&) const { return "SET CONSTRAINTS"; }
  std::string_view operator()(const ParsedUnsupported&) const { return ""; }
};
}  // namespace

std::string_view CommandName(const ParsedNode& node) { return std::visit(Namer(), node); }

std::string QuoteIdentifier(std::string_view name) {
  const auto is_plain = [](char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_'; };
  bool plain = !name.empty() && !(name[0] >= '0' && name[0] <= '9') && std::all_of(name.begin(), name.end(), is_plain);
  // Keywords stand in the order of the alphabet; those without any reservation may be names.
  const auto before = [](const Keyword& keyword, std::string_view word) { return keyword.word < word; };
  const auto known = std::lower_bound(Keywords().begin(), Keywords().end(), name, before);
  if (known != Keywords().end() && known->word == name) plain = plain && known->category == 'U';
  if (plain) return std::string(name);
  std::string out = "\"";
  for (const char c : name) {
    if (c == '"') out.push_back('"');
    out.push_back(c);
  }
  return out + "\"";
}

}  // namespace orrery::sql
