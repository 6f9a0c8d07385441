#include "sizes.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>

namespace tidy {
namespace {

// Returns "a::b" for "a::b::c", and "" for "a".
std::string ScopeOf(const std::string& name) {
  const size_t separator = name.rfind("::");
  return separator == std::string::npos ? "" : name.substr(0, separator);
}

// Links classes to their bases, nested classes and friends. Classes are identified by their index.
class ClassGraph {
 public:
  explicit ClassGraph(const std::vector<Class>& classes)
      : classes_(classes), bases_(classes.size()), nested_(classes.size()), friends_(classes.size()) {
    for (size_t i = 0; i < classes.size(); ++i) by_name_[classes[i].name].push_back(i);
    for (size_t i = 0; i < classes.size(); ++i) {
      for (const std::string& name : classes[i].bases) {
        if (const auto base = Resolve(name, i)) bases_[i].push_back(*base);
      }
      for (const std::string& name : classes[i].friends) {
        if (const auto found = Resolve(name, i)) friends_[i].push_back(*found);
      }
      if (classes[i].is_alias) continue;
      const auto enclosing = classes[i].enclosing ? classes[i].enclosing : Find(ScopeOf(classes[i].name), i);
      if (enclosing) nested_[*enclosing].push_back(i);
    }
  }

  // A friend can use the private fields of a class like one of its methods. Friendship is not inherited or transitive.
  int CountWithFriends(size_t index) const {
    std::set<size_t> counted;
    int count = Count(index, counted);
    for (const size_t other : friends_[index]) count += Count(other, counted);
    return count;
  }

 private:
  // Counts the methods of a class, its bases and its nested classes, except for the classes already in `counted`.
  int Count(size_t index, std::set<size_t>& counted) const {
    std::vector<size_t> lineage;
    std::multiset<std::string> names;
    AddLineage(index, counted, lineage, names);
    int count = static_cast<int>(names.size());
    for (const size_t member : lineage) {
      for (const size_t nested : nested_[member]) count += Count(nested, counted);
    }
    return count;
  }

  void AddLineage(size_t index, std::set<size_t>& counted, std::vector<size_t>& lineage,
                  std::multiset<std::string>& names) const {
    if (!counted.insert(index).second) return;
    lineage.push_back(index);
    std::multiset<std::string> inherited;
    for (const size_t base : bases_[index]) AddLineage(base, counted, lineage, inherited);
    for (const Method& method : classes_[index].methods) {
      const auto overridden = method.overrides ? inherited.find(method.name) : inherited.end();
      if (overridden != inherited.end()) inherited.erase(overridden);
      names.insert(method.name);
    }
    names.merge(inherited);
  }

  // Finds the class with a fully qualified name that `user` can see: in the same file, or else in the nearest header.
  std::optional<size_t> Find(const std::string& name, size_t user) const {
    const auto candidates = by_name_.find(name);
    if (candidates == by_name_.end()) return std::nullopt;
    const std::string& from = classes_[user].path;
    std::optional<size_t> nearest;
    std::ptrdiff_t longest = -1;
    for (const size_t candidate : candidates->second) {
      const std::string& path = classes_[candidate].path;
      if (candidate == user || (path != from && !path.ends_with(".h"))) continue;
      const std::ptrdiff_t shared = std::ranges::mismatch(path, from).in1 - path.begin();
      if (shared <= longest) continue;
      longest = shared;
      nearest = candidate;
    }
    return nearest;
  }

  // Looks up a name in the scopes that enclose `user`, from the innermost outwards.
  std::optional<size_t> Resolve(const std::string& name, size_t user) const {
    if (name.starts_with("::")) return Find(name.substr(2), user);
    for (std::string scope = ScopeOf(classes_[user].name); !scope.empty(); scope = ScopeOf(scope)) {
      if (const auto found = Find(scope + "::" + name, user)) return found;
    }
    return Find(name, user);
  }

  const std::vector<Class>& classes_;
  std::map<std::string, std::vector<size_t>> by_name_;
  std::vector<std::vector<size_t>> bases_;
  std::vector<std::vector<size_t>> nested_;
  std::vector<std::vector<size_t>> friends_;
};

}  // namespace

std::vector<ClassSize> MeasureClasses(const std::vector<Class>& classes) {
  const ClassGraph graph(classes);
  std::vector<ClassSize> sizes;
  for (size_t i = 0; i < classes.size(); ++i) {
    if (classes[i].is_alias) continue;
    sizes.push_back({classes[i].name, classes[i].path, classes[i].line, graph.CountWithFriends(i)});
  }
  std::ranges::stable_sort(sizes, std::greater(), &ClassSize::methods);
  return sizes;
}

void CheckClasses(const std::vector<ClassSize>& sizes, std::vector<Finding>& findings) {
  for (const ClassSize& size : sizes) {
    if (size.methods <= kClassMethodsMax) continue;
    findings.push_back({size.path, size.line,
                        size.name + " has " + std::to_string(size.methods) +
                            " methods with its bases, nested classes and friends (limit " +
                            std::to_string(kClassMethodsMax) + ")"});
  }
}

void CheckDirectories(const std::vector<std::string>& paths, std::vector<Finding>& findings) {
  std::map<std::string, int> counts;
  for (const std::string& path : paths) {
    if (path.starts_with("src/")) ++counts[path.substr(0, path.rfind('/'))];
  }
  for (const auto& [directory, count] : counts) {
    if (count <= kDirectoryFilesMax) continue;
    findings.push_back(
        {directory, 1,
         "directory of " + std::to_string(count) + " files (limit " + std::to_string(kDirectoryFilesMax) + ")"});
  }
}

}  // namespace tidy
