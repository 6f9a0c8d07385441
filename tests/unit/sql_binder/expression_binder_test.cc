// ExpressionBinder without a QueryBinder: subqueries go to a fake.
#include "sql/binder/expr/expression_binder.h"

#include <gtest/gtest.h>

#include <memory>
#include <vector>

#include "orrery/runtime/threads_runtime.h"
#include "orrery/sql/parser/parser.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/expr/subquery_binder.h"
#include "support/fake_kv.h"

namespace orrery::sql {
namespace {

// Binds every query as one column of type bigint.
class BigintSubqueries final : public SubqueryBinder {
 public:
  explicit BigintSubqueries(BindContext& context) : context_(context) {}

  StatusOr<Output> Select(const ParsedSelect&, const Scope* parent, Unknowns) override {
    parents_.push_back(parent);
    Output output;
    output.root = std::make_shared<Relation>();
    output.root->columns.push_back({context_.NewColumn(), "n", {oid::kInt8}});
    output.result.push_back({"n", {oid::kInt8}, 0, 0});
    return output;
  }
  const std::vector<const Scope*>& parents() const { return parents_; }

 private:
  BindContext& context_;
  std::vector<const Scope*> parents_;
};

TEST(ExpressionBinderTest, InfersParameterTypeFromSubquery) {
  const auto runtime = runtime::ThreadsRuntime::Create();
  const runtime::Context task(*runtime);
  const auto database = kv::MakeFakeDatabase();
  const auto catalog = NewCatalog(task, *database, {.node = NodeId(1)});
  ASSERT_TRUE(catalog->Start(task).ok());
  {
    const auto txn = catalog->BeginTxn();
    const auto functions = BuildFunctionCatalog();
    const FormatContext format;
    const BinderOptions options{*functions, *txn, format};
    const char* const sql = "SELECT (SELECT n FROM missing) + $1";
    const auto parsed = Parse(sql);
    ASSERT_TRUE(parsed.ok());
    const ParsedExpr& sum = *std::get<ParsedSelectPtr>(parsed->at(0).node)->targets[0].expr;

    BindContext context(options, task, sql, {}, 1);
    BoundStatement statement;
    EXPECT_EQ(context.FinishParameters(statement).sqlstate(), "42P18");

    BigintSubqueries subqueries(context);
    const Scope scope;
    const auto bound = ExpressionBinder(context, subqueries).Bind(sum, scope);
    ASSERT_TRUE(bound.ok()) << bound.status().ToString();
    EXPECT_EQ((*bound)->type.oid, oid::kInt8);
    EXPECT_EQ(context.parameters(), std::vector<Oid>{oid::kInt8});
    EXPECT_EQ(subqueries.parents(), std::vector<const Scope*>{&scope});
  }
  catalog->Stop();
}

}  // namespace
}  // namespace orrery::sql
