// The tables, initial rows and consistency conditions of the workload that is modelled on TPC-C. Pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "orrery/workload/workload.h"

namespace orrery::workload {

struct TpccSize {
  int64_t warehouses = 1;
  int64_t districts = 10;    // of a warehouse
  int64_t customers = 3000;  // of a district, each with one order
  int64_t items = 100'000;

  int64_t last_names() const { return customers / 3; }
  int64_t delivered_orders() const { return customers * 7 / 10; }
};

std::vector<std::string> TpccSetup(const TpccSize& size);
std::vector<Invariant> TpccInvariants(const TpccSize& size);

}  // namespace orrery::workload
