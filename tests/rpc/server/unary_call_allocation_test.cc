// Between its connection and its service a call in steady state takes no memory.
#include <gtest/gtest.h>

#include <array>
#include <memory>
#include <string>
#include <vector>

#include "memory_optimization/expect_allocations.h"
#include "rpc/proto/placement.grpc.pb.h"
#include "rpc/server/call.h"
#include "rpc/server/client_limits.h"
#include "rpc/server/message_reader.h"
#include "rpc/server/service_methods.h"

namespace blixard::rpc {
namespace {

// Answers at once, with the number of the request.
class Service {
 public:
  void CreateVm(ServerCall& call, const v1::CreateVmRequest& request,
                v1::CreateVmResponse& response) {
    CallContext& context = call.context();
    EXPECT_EQ(limits_.Admit(context.origin().host, context.place).answer,
              ClientLimits::Answer::kAdmitted);
    EXPECT_EQ(response.ByteSizeLong(), 0u) << "what an earlier call was answered";
    seen_ = &request;
    response.mutable_placement()->set_vm_id(request.request_id().sequence());
    call.Finish(grpc::Status::OK);
  }

  const v1::CreateVmRequest* seen() const { return seen_; }

 private:
  ClientLimits limits_{{.calls = 1}};
  const v1::CreateVmRequest* seen_ = nullptr;
};

// Plays the connection and its thread.
class UnaryCallAllocationTest : public ::testing::Test, public CallThread, public CallWire {
 protected:
  UnaryCallAllocationTest() {
    methods_.Add("CreateVm", service_, &Service::CreateVm, "played_messages");
    origin_->host = "ipv4:a client whose name is longer than a std::string holds by itself";
    asked_.reserve(1);
  }

  void Submit(Call& call, const CallOps& ops) override { asked_.emplace_back(&call, ops); }
  void CountCalls(int change) override { calls_ += change; }
  void Send(Call&) override {}
  void OpenWindow(int32_t, size_t bytes) override { admitted_ += bytes; }

  static std::string CreateVmBytes(size_t name_bytes) {
    v1::CreateVmRequest request;
    request.mutable_request_id()->set_client_id(7);
    request.mutable_request_id()->set_sequence(1);
    request.set_name(std::string(name_bytes, 'n'));
    request.mutable_resources()->set_vcpu_milli(1000);
    std::string bytes;
    AppendFramed(request, bytes);
    return bytes;
  }

  void Serve(const std::string& bytes) {
    head_.Clear();
    head_.Add(":path", "/blixard.v1.Placement/CreateVm");
    head_.Add("grpc-timeout", "5S");
    Call& call = *methods_.all().front().make_call();
    call.Start({.thread = *this,
                .wire = *this,
                .stream = 1,
                .origin = origin_,
                .head = head_,
                .account = account_,
                .rules = rules_});
    call.Receive(bytes);
    call.ReceiveEnd();
    ASSERT_EQ(asked_.size(), 1u);
    call.Execute(asked_.front().second);
    asked_.clear();
    EXPECT_GT(call.TakeOutput(sent_.data(), sent_.size()), MessageReader::kPrefixBytes);
    EXPECT_TRUE(!call.has_output() && call.has_ended() && call.status().ok());
    call.Close();
    EXPECT_EQ(calls_, 0);
  }

  Service service_;
  ServiceMethods methods_{v1::Placement::service_full_name()};
  std::shared_ptr<CallOrigin> origin_ = std::make_shared<CallOrigin>();
  LoadMeter load_;
  const CallRules rules_{.load = load_};
  std::shared_ptr<MemoryAccount> account_ = std::make_shared<MemoryAccount>(rules_.client_memory);
  RequestHead head_;
  std::vector<std::pair<Call*, CallOps>> asked_;
  std::array<uint8_t, 256> sent_{};
  int calls_ = 0;
  size_t admitted_ = 0;
};

TEST_F(UnaryCallAllocationTest, AHotCallAllocatesNothingInSteadyState) {
  const std::string longest = CreateVmBytes(60);
  const std::string shorter = CreateVmBytes(40);
  Serve(longest);
  Serve(longest);  // both halves of what a call sends have their memory now
  EXPECT_ALLOCATIONS(0, {
    Serve(shorter);
    Serve(longest);
  });
  EXPECT_EQ(admitted_, 3 * longest.size() + shorter.size()) << "the client may send as much again";
}

TEST_F(UnaryCallAllocationTest, ItsMessagesComeBackCleared) {
  Serve(CreateVmBytes(40));
  const v1::CreateVmRequest* const first = service_.seen();
  EXPECT_EQ(first->ByteSizeLong(), 0u);
  Serve(CreateVmBytes(40));
  EXPECT_EQ(service_.seen(), first);
}

}  // namespace
}  // namespace blixard::rpc
