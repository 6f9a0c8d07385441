#include "runtime/object_location.h"

#include <gtest/gtest.h>

namespace orrery::runtime {
namespace {

std::string Told(std::string_view url, const S3Defaults& defaults = {}) {
  const auto location = ParseObjectAddress(url, defaults);
  if (!location.ok()) return std::string(location.status().message());
  const auto* const bucket = std::get_if<BucketLocation>(&*location);
  if (bucket == nullptr) return StoreName(*location);
  return StoreName(*location) + " " + bucket->region + (bucket->path_style ? " path" : " host");
}

TEST(ObjectLocation, IsTakenApart) {
  EXPECT_EQ(Told("file:///backups/"), "file:///backups");
  EXPECT_EQ(Told("file:///a%20b/%c3%a9"), "file:///a b/é");
  EXPECT_EQ(Told("s3://bucket"), "s3://bucket at https://s3.us-east-1.amazonaws.com us-east-1 host");
  EXPECT_EQ(Told("s3://a.bucket/a/b/?region=eu-north-1"),
            "s3://a.bucket/a/b at https://s3.eu-north-1.amazonaws.com eu-north-1 path");
  EXPECT_EQ(Told("s3://bucket/p?endpoint=http://127.0.0.1:9000/"),
            "s3://bucket/p at http://127.0.0.1:9000 us-east-1 path");
  EXPECT_EQ(Told("s3://bucket?path_style=false&endpoint=https%3A%2F%2F[::1]"),
            "s3://bucket at https://[::1] us-east-1 host");
}

TEST(ObjectLocation, DefaultsCompleteTheUrl) {
  const S3Defaults both{.region = "auto", .endpoint = "http://store:9000/"};
  EXPECT_EQ(Told("s3://bucket", both), "s3://bucket at http://store:9000 auto path");
  EXPECT_EQ(Told("s3://bucket?region=a&endpoint=http://b", both), "s3://bucket at http://b a path");
  EXPECT_EQ(Told("s3://bucket", {.region = "eu-west-1", .endpoint = ""}),
            "s3://bucket at https://s3.eu-west-1.amazonaws.com eu-west-1 host");
  const S3Defaults invalid{.region = "a/b", .endpoint = "store"};
  EXPECT_TRUE(Told("s3://bucket?region=a", invalid).starts_with("AWS_ENDPOINT_URL"));
  EXPECT_TRUE(Told("s3://bucket?endpoint=http://b", invalid).starts_with("AWS_REGION"));
  EXPECT_EQ(Told("s3://bucket?region=a&endpoint=http://b", invalid), "s3://bucket at http://b a path");
}

TEST(ObjectLocation, ChinaHasAnotherDomain) {
  EXPECT_EQ(Told("s3://bucket?region=cn-north-1"),
            "s3://bucket at https://s3.cn-north-1.amazonaws.com.cn cn-north-1 host");
}

TEST(ObjectLocation, MistakesAreNamed) {
  const std::string forms =
      "an object store's address is of the form s3://bucket/prefix?endpoint=http://host:port&region=name, "
      "or file:///path";
  for (const char* url : {"", "/backups", "ftp://x/y", "s3:/bucket", "S3", "http://host/bucket"})
    EXPECT_EQ(Told(url), forms);
  EXPECT_EQ(Told("file://backups"), "file:// must be followed by an absolute path: file:///path");
  EXPECT_EQ(Told("file:///"), "the address names no directory: file:///path");
  EXPECT_EQ(Told("file:///a/../b"), "the path has a part \"..\"");
  EXPECT_EQ(Told("file:///a?region=x"), "a directory has no parameter \"region\"");
  EXPECT_EQ(Told("s3://"), "s3:// must be followed by a bucket name: 3 to 63 letters, digits, dots and hyphens");
  EXPECT_EQ(Told("s3://bucket//a"), "the prefix has two slashes in a row");
  EXPECT_EQ(Told("s3://bucket/a%2"), "a % in the path must be followed by two hexadecimal digits; % itself is %25");
  EXPECT_EQ(Told("s3://bucket/a%+2"), "a % in the path must be followed by two hexadecimal digits; % itself is %25");
  EXPECT_EQ(Told("s3://bucket/a%0a"), "the path has control characters");
  EXPECT_EQ(Told("s3://bucket?region=a&region=b"), "the parameter \"region\" is there twice");
  EXPECT_EQ(Told("s3://bucket?region=a.b/"), "the parameter region is not a valid region name");
  EXPECT_EQ(Told("s3://bucket?path_style=yes"), "the parameter path_style is neither true nor false");
  for (const char* endpoint : {"", "host", "ftp://h", "http://", "http://h:0", "http://h:99999", "http://h/path",
                               "http://h:1x", "http://user@h", "http://[x]", "http://h?x"}) {
    EXPECT_EQ(Told("s3://bucket?endpoint=" + std::string(endpoint)),
              "the parameter endpoint is not of the form http://host:port or https://host:port");
  }
}

TEST(ObjectLocation, NoSecretIsRepeated) {
  for (const char* url :
       {"s3://key:hush@bucket/a", "s3://bucket/a?secret_key=hush", "s3://bucket?AWS_SECRET_ACCESS_KEY=hush&region=a",
        "s3://bucket?endpoint=http://key:hush@host", "s3://bucket?region=%hush", "hush://bucket",
        "file:///a?secret=hush", "file://hush@host/a", "s3://bucket/#hush"}) {
    const auto location = ParseObjectAddress(url);
    ASSERT_FALSE(location.ok()) << url;
    EXPECT_EQ(location.status().code(), Code::kInvalidArgument);
    EXPECT_EQ(location.status().ToString().find("hush"), std::string::npos) << location.status().ToString();
  }
  const auto status = ParseObjectAddress("s3://bucket/a?secret_key=hush").status();
  EXPECT_EQ(status.message(), "there is no parameter \"secret_key\"; there are endpoint, region and path_style");
  EXPECT_NE(status.fields().hint.find("cannot contain credentials"), std::string::npos);
}

}  // namespace
}  // namespace orrery::runtime
