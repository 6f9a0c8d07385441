// The cluster records and the job payload of cold data (docs/formats/keys.md). Plain data.
#pragma once

#include <string>
#include <vector>

#include "orrery/base/ids.h"

namespace orrery::cold {

inline constexpr std::string_view kMoveJobs = "move table";  // jobs::Record::kind
struct MoveSpec {
  std::vector<DescriptorId> tables;
  std::string url;  // empty: to local storage
  template <class V>
  void Visit(V& v) {
    v(1, tables);
    v(2, url);
  }
};

// Written before the first object of a storage, and deleted after the last.
inline constexpr std::string_view kColdFolders = "cold/folder/";
struct ColdFolder {
  DescriptorId storage;
  DescriptorId table;
  uint64_t job = 0;
  std::string url;
  std::string folder;
  uint64_t rows = 0;
  uint64_t bytes = 0;
  std::string name() const { return std::string(kColdFolders) + ToString(storage); }
  template <class V>
  void Visit(V& v) {
    v(1, storage);
    v(2, table);
    v(3, job);
    v(4, url);
    v(5, folder);
    v(6, rows);
    v(7, bytes);
  }
};

inline constexpr std::string_view kColdRules = "cold/rule/";
struct ColdRule {
  DescriptorId table;
  std::string url;
  int64_t age_us = 0;
  std::string name() const { return std::string(kColdRules) + ToString(table); }
  template <class V>
  void Visit(V& v) {
    v(1, table);
    v(2, url);
    v(3, age_us);
  }
};

inline constexpr std::string_view kColdSecret = "cold/secret";
struct ColdSecret {
  std::string bytes;
  template <class V>
  void Visit(V& v) {
    v(1, bytes);
  }
};

}  // namespace orrery::cold
