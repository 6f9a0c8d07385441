// The limits on the number of files in a directory and of methods in a class. Unlike the other rules, they need to see
// the whole tree.
#pragma once

#include <string>
#include <vector>

#include "class_parser.h"
#include "tidy.h"

namespace tidy {

inline constexpr int kDirectoryFilesMax = 60;
inline constexpr int kClassMethodsMax = 100;

struct ClassSize {
  std::string name;
  std::string path;
  int line = 0;
  int methods = 0;
};

// Counts the methods of each class, with those of its bases, nested classes and friends. An override and the method
// that it overrides count as one. The largest class comes first.
std::vector<ClassSize> MeasureClasses(const std::vector<Class>& classes);

// Reports the classes over the limit. There are no exceptions.
void CheckClasses(const std::vector<ClassSize>& sizes, std::vector<Finding>& findings);

// Reports the directories under src/ that directly contain too many of `paths`.
void CheckDirectories(const std::vector<std::string>& paths, std::vector<Finding>& findings);

// Runs these checks on planted violations and returns the number of wrong results.
int SelfTestSizes();

}  // namespace tidy
