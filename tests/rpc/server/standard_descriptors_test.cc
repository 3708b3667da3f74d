#include "rpc/server/standard_descriptors.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace blixard::rpc {
namespace {

TEST(StandardDescriptorsTest, KnowsTheNamesThatClientsLookUp) {
  for (const char* name : {"grpc.health.v1.Health.Check", "grpc.reflection.v1.ServerReflection",
                           "grpc.reflection.v1alpha.ServerReflection",
                           "google.rpc.ErrorInfo.reason", "google.rpc.RetryInfo.retry_delay"}) {
    EXPECT_NE(StandardDescriptors().FindFileContainingSymbol(name), nullptr) << name;
  }
  EXPECT_EQ(StandardDescriptors().FindFileContainingSymbol("blixard.rpc.health.Health"), nullptr);
}

}  // namespace
}  // namespace blixard::rpc
