// A RoutineCall is a routine with its polymorphic types resolved, in the forms that expressions refer to. It is
// immutable and lives as long as its RoutineSet, which every plan that uses it must keep alive.
#pragma once

#include <map>
#include <memory>
#include <span>
#include <string>
#include <tuple>
#include <vector>

#include "orrery/runtime/sync.h"
#include "orrery/sql/catalog/routines.h"
#include "orrery/sql/types/aggregates.h"
#include "orrery/sql/types/record.h"

namespace orrery::sql {

struct RoutineCall {
  const RoutineSet* set = nullptr;
  RoutinePtr routine;
  std::vector<Oid> types;          // of all parameters
  uint32_t collation = 0;          // of the arguments, which parameters and variables take
  std::vector<RowColumn> outputs;  // the OUT parameters, if they form a row
  Function scalar;                 // takes the input parameters; also for an aggregate
  // For FROM and for sets. If the result is a record without OUT parameters, the packed column definitions follow the
  // arguments.
  Function rows;
  Operator written;   // of an operator, for stored definitions
  Operator executed;  // has a name that the optimizer cannot mistake for that of a built-in operator
  std::string executed_name;
  std::unique_ptr<const Aggregate> aggregate;
};

// The calls of one RoutineSet, created on first use. Thread-safe.
class RoutineInstances {
 public:
  explicit RoutineInstances(const RoutineSet& set) : set_(set) {}
  // `inputs` has the actual type of each input parameter.
  StatusOr<const RoutineCall*> Get(const FunctionCatalog& functions, const RoutinePtr& routine,
                                   std::span<const Oid> inputs, uint32_t collation = 0);
  // A built-in or user-defined function, by OID.
  StatusOr<const Function*> GetFunction(const FunctionCatalog& functions, Oid function, std::span<const Oid> inputs);

 private:
  Status Complete(const FunctionCatalog& functions, Oid state_type, RoutineCall& call);

  const RoutineSet& set_;
  runtime::Mutex mutex_{"routine_instances"};
  std::map<std::tuple<Oid, std::vector<Oid>, uint32_t>, std::unique_ptr<RoutineCall>> calls_ ABSL_GUARDED_BY(mutex_);
};

// `functions` with the routines, and with the casts of that database.
std::shared_ptr<const FunctionCatalog> WithRoutines(const FunctionCatalog& functions, const RoutineSet& routines,
                                                    DescriptorId database);

}  // namespace orrery::sql
