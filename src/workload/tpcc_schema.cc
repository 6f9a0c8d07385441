#include "workload/tpcc_schema.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/substitute.h"
#include "workload/builtin.h"

namespace orrery::workload {
namespace {

constexpr const char* kTpccTables = R"(
  CREATE TABLE @warehouse (w int PRIMARY KEY, name text, address text, tax numeric(4,4), ytd numeric(16,2));
  CREATE TABLE @district (w int, d int, name text, address text, tax numeric(4,4), ytd numeric(16,2), next_order int,
    PRIMARY KEY (w, d));
  CREATE TABLE @customer (w int, d int, c int, first_name text, last_name text, address text, since timestamp,
    credit char(2), discount numeric(4,4), data text, payments int, deliveries int, ytd numeric(16,2),
    balance numeric(16,2), PRIMARY KEY (w, d, c));
  CREATE INDEX ON @customer (w, d, last_name, first_name);
  CREATE TABLE @history (w int, d int, id bigint, customer_w int, customer_d int, c int, paid timestamp, data text,
    amount numeric(6,2), PRIMARY KEY (w, d, id));
  CREATE TABLE @orders (w int, d int, o int, c int, entered timestamp, line_count int, all_local boolean, carrier int,
    PRIMARY KEY (w, d, o));
  CREATE INDEX ON @orders (w, d, c, o);
  CREATE TABLE @new_order (w int, d int, o int, PRIMARY KEY (w, d, o));
  CREATE TABLE @order_line (w int, d int, o int, number int, i int, supply_w int, quantity int, amount numeric(6,2),
    district_info text, delivered timestamp, PRIMARY KEY (w, d, o, number));
  CREATE TABLE @item (i int PRIMARY KEY, name text, data text, price numeric(5,2));
  CREATE TABLE @stock (w int, i int, district_info text, data text, ytd int, orders int, remote_orders int,
    quantity int, PRIMARY KEY (w, i)))";

// $0 is the warehouse, $1 the district, $2 the number of customers, $3 of last names and $4 of delivered orders.
constexpr const char* kDistrictRows[] = {
    "INSERT INTO @district VALUES ($0, $1, 'district $1', rpad('', 60, md5('$1')), $1 * 0.015, $2 * 10, $2 + 1)",
    R"(INSERT INTO @customer SELECT $0, $1, n, left(md5(n::text), 12), 'NAME' || n % $3, rpad('', 76, md5(n::text)),
         now(), CASE WHEN n % 10 = 0 THEN 'BC' ELSE 'GC' END, n % 50 * 0.01, rpad('', 300 + n % 201, md5(n::text)),
         1, 0, 10, -10 FROM generate_series(1, $2) n)",
    "INSERT INTO @history SELECT $0, $1, -n, $0, $1, n, now(), 'opening payment', 10 FROM generate_series(1, $2) n",
    R"(INSERT INTO @orders SELECT $0, $1, n, n * 1009 % $2 + 1, now(), 5 + n % 11, true,
         CASE WHEN n <= $4 THEN 1 + n % 10 END FROM generate_series(1, $2) n)",
    "INSERT INTO @new_order SELECT $0, $1, n FROM generate_series($4 + 1, $2) n",
    // $5 is the number of items.
    R"(INSERT INTO @order_line SELECT $0, $1, n, l, (n * 7919 + l * 104729 + $1) % $5 + 1, $0, 5,
         CASE WHEN n <= $4 THEN 0 ELSE n * l % 9999 + 0.5 END, left(md5(n::text), 24), CASE WHEN n <= $4 THEN now() END
       FROM generate_series(1, $2) n, generate_series(1, 15) l WHERE l <= 5 + n % 11)"};

// The groups in which the terms do not add up to zero. A term is the rest of a query: "-amount FROM @history".
Invariant SumsToZero(const char* name, const std::string& keys, const std::vector<std::string>& terms) {
  std::string rows;
  for (const std::string& term : terms) absl::StrAppend(&rows, rows.empty() ? "" : " UNION ALL ", "SELECT $0, ", term);
  return {name,
          absl::Substitute(
              "SELECT $0, sum(n) AS difference FROM (" + rows + ") t ($0, n) GROUP BY $0 HAVING sum(n) <> 0", keys)};
}

}  // namespace

std::vector<std::string> TpccSetup(const TpccSize& size) {
  std::vector<std::string> statements = {kTpccTables};
  AppendLoad("INSERT INTO @item SELECT n, left(md5(n::text), 19), rpad('', 38, md5(n::text)), 1 + n * 37 % 9901 * 0.01",
             size.items, statements);
  for (int64_t w = 1; w <= size.warehouses; ++w) {
    statements.push_back(
        absl::Substitute("INSERT INTO @warehouse VALUES ($0, 'depot $0', rpad('', 60, md5('$0')), $0 % 20 * 0.01, $1)",
                         w, size.districts * size.customers * 10));
    AppendLoad(absl::StrCat("INSERT INTO @stock SELECT ", w,
                            ", n, rpad('', 240, md5(n::text)), rpad('', 38, md5(n::text)), 0, 0, 0, 10 + n * 31 % 91"),
               size.items, statements);
    for (int64_t d = 1; d <= size.districts; ++d) {
      for (const std::string rows : kDistrictRows) {
        statements.push_back(
            absl::Substitute(rows, w, d, size.customers, size.last_names(), size.delivered_orders(), size.items));
      }
    }
  }
  return statements;
}

// Numbered as in clause 3.3.2 of the specification. Its condition 11 holds only until the first delivery, so this form
// counts the deliveries too.
std::vector<Invariant> TpccInvariants(const TpccSize& size) {
  const std::string delivered = "-amount FROM @orders JOIN @order_line USING (w, d, o) WHERE delivered IS NOT NULL";
  return {
      SumsToZero("1: a warehouse's revenue is that of its districts", "w",
                 {"ytd FROM @warehouse", "-ytd FROM @district"}),
      {"2: the next order number follows the last order",
       "SELECT w, d FROM (SELECT w, d, next_order - 1 AS o FROM @district "
       "UNION ALL SELECT w, d, max(o) FROM @orders GROUP BY w, d "
       "UNION ALL SELECT w, d, max(o) FROM @new_order GROUP BY w, d) t GROUP BY w, d HAVING min(o) <> max(o)"},
      {"3: new orders are consecutive",
       "SELECT w, d FROM @new_order GROUP BY w, d HAVING max(o) - min(o) + 1 <> count(*)"},
      SumsToZero("4: a district has all its order lines", "w, d", {"line_count FROM @orders", "-1 FROM @order_line"}),
      SumsToZero("5: exactly the new orders have no carrier", "w, d, o",
                 {"1 FROM @orders WHERE carrier IS NULL", "-1 FROM @new_order"}),
      SumsToZero("6: an order has all its lines", "w, d, o", {"line_count FROM @orders", "-1 FROM @order_line"}),
      SumsToZero("7: exactly the lines of new orders are undelivered", "w, d, o",
                 {"line_count FROM @orders WHERE carrier IS NULL", "-1 FROM @order_line WHERE delivered IS NULL"}),
      SumsToZero("8: a warehouse's revenue agrees with the history", "w",
                 {"ytd FROM @warehouse", "-amount FROM @history"}),
      SumsToZero("9: a district's revenue agrees with the history", "w, d",
                 {"ytd FROM @district", "-amount FROM @history"}),
      SumsToZero("10: a balance is deliveries minus payments", "w, d, c",
                 {"balance FROM @customer", delivered,
                  "amount FROM (SELECT customer_w AS w, customer_d AS d, c, amount FROM @history) h"}),
      SumsToZero("11: every order is new or delivered", "w, d",
                 {"-1 FROM @orders", "1 FROM @new_order", "deliveries FROM @customer",
                  absl::StrCat(size.delivered_orders(), " FROM @district")}),
      SumsToZero("12: balance and payments add up to the deliveries", "w, d, c",
                 {"balance + ytd FROM @customer", delivered})};
}

}  // namespace orrery::workload
