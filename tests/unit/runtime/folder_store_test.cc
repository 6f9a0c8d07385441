#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <fstream>

#include "orrery/runtime/threads_runtime.h"
#include "unit/runtime/object_behaviours.h"

namespace orrery::runtime {
namespace {

namespace fs = std::filesystem;

class FolderStoreTest : public testing::Test {
 protected:
  FolderStoreTest() : folder_(testing::TempDir() + "folder_store_test_" + std::to_string(getpid())) {
    fs::remove_all(folder_);
    store_ = std::move(runtime_->OpenObjectStore({.url = "file://" + folder_ + "/of/objects"}).value());
  }
  ~FolderStoreTest() override { fs::remove_all(folder_); }

  const std::string folder_;
  const std::unique_ptr<ThreadsRuntime> runtime_ = ThreadsRuntime::Create();
  const Context context_{*runtime_};
  std::unique_ptr<ObjectStore> store_;
};

TEST_F(FolderStoreTest, BehavesAsAllDo) {
  ExpectBehaviours(context_, *store_);
  // Nothing is left of it, neither folders nor what was being written.
  const fs::path objects = folder_ + "/of/objects";
  EXPECT_EQ(std::distance(fs::directory_iterator(objects), {}), 1);
  EXPECT_TRUE(fs::is_empty(objects / ".partial"));
}

TEST_F(FolderStoreTest, ListsInPages) {
  std::vector<std::string> names;
  fs::create_directories(folder_ + "/of/objects/a/b");
  for (int i = 1000; i < 3500; ++i) {
    names.push_back((i % 2 != 0 ? "a/b/" : "a/c") + std::to_string(i));
    std::ofstream(folder_ + "/of/objects/" + names.back()) << i;
  }
  std::sort(names.begin(), names.end());
  EXPECT_EQ(store_->List(context_, "a/", "")->objects.size(), 1000U);
  EXPECT_EQ(AllNames(context_, *store_, ""), names);
}

TEST_F(FolderStoreTest, RemovesWhatIsLeftOfAnOldWriter) {
  const fs::path partial = folder_ + "/of/objects/.partial";
  fs::create_directories(partial);
  for (const char* name : {"old", "young"}) std::ofstream(partial / name) << "half";
  fs::last_write_time(partial / "old", fs::last_write_time(partial / "young") - std::chrono::hours(25));
  ASSERT_TRUE(store_->Put(context_, "a", "whole").ok());
  EXPECT_FALSE(fs::exists(partial / "old"));
  EXPECT_TRUE(fs::exists(partial / "young"));
  EXPECT_EQ(AllNames(context_, *store_, ""), std::vector<std::string>{"a"});
}

TEST_F(FolderStoreTest, WhoDeletesTheLastObjectIsInNobodysWay) {
  TaskGroup tasks(context_, "writers");
  for (int task = 0; task < 4; ++task) {
    tasks.Spawn({}, [this, task](const Context& context) -> Status {
      const std::string name = "deep/folder/" + std::to_string(task);
      for (int round = 0; round < 50; ++round) {
        RETURN_IF_ERROR(store_->Put(context, name, name));
        RETURN_IF_ERROR(store_->Get(context, name).status());
        RETURN_IF_ERROR(store_->Delete(context, name));
      }
      return OkStatus();
    });
  }
  const Status status = tasks.Join();
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// A link to itself fails as a bad sector or a missing privilege would.
TEST_F(FolderStoreTest, AnErrorDoesNotHideAnObjectOrADirectory) {
  ASSERT_TRUE(store_->Put(context_, "a/b", "whole").ok());
  const fs::path objects = folder_ + "/of/objects";
  fs::create_symlink("gone", objects / "a/dangling");
  fs::create_symlink("c", objects / "c");
  EXPECT_EQ(AllNames(context_, *store_, "a/"), std::vector<std::string>{"a/b"});
  EXPECT_EQ(store_->List(context_, "c/", "").status().sqlstate(), "58030");
  fs::create_symlink("loop", objects / "a/loop");
  EXPECT_EQ(store_->List(context_, "a/", "").status().sqlstate(), "58030");
}

TEST_F(FolderStoreTest, SaysWhatTheDiskSays) {
  std::ofstream(folder_ + "-file") << "no folder";
  const auto store = runtime_->OpenObjectStore({.url = "file://" + folder_ + "-file"});
  ASSERT_TRUE(store.ok());
  const Status status = (*store)->Put(context_, "a", "b");
  EXPECT_NE(status.message().find(folder_ + "-file"), std::string_view::npos) << status.ToString();
  EXPECT_FALSE((*store)->List(context_, "", "").ok());
  fs::remove(folder_ + "-file");
}

}  // namespace
}  // namespace orrery::runtime
