// Finds the classes of a source file, with their bases and methods. It reads declarations only: it expands no macros
// and skips function bodies, so it does not see classes that are local to a function.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "tidy.h"

namespace tidy {

struct Method {
  std::string name;  // "~" for a destructor, "operator" for every operator
  bool overrides = false;
};

// A class, struct or union. A type alias appears as a class whose only base is the aliased type.
struct Class {
  std::string name;  // fully qualified, without anonymous namespaces and template arguments
  std::string path;
  int line = 0;
  bool is_alias = false;
  std::vector<std::string> bases;    // as written, without template arguments
  std::vector<std::string> friends;  // the friend classes, as written
  std::vector<Method> methods;       // one for each declaration that is not deleted
  std::optional<size_t> enclosing;   // the index of the class whose body contains this definition
};

// Appends the classes that `file` defines.
void ParseClasses(const File& file, std::vector<Class>& classes);

}  // namespace tidy
