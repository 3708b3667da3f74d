// Text forms of operations, their steps, and the states of VMs and nodes.
#ifndef BLIXARD_RPC_WORDING_OPERATION_TEXT_H_
#define BLIXARD_RPC_WORDING_OPERATION_TEXT_H_

#include <string>

#include "rpc/proto/operations.pb.h"
#include "rpc/proto/placement.pb.h"
#include "rpc/wording/fields.h"

namespace blixard::rpc {

// "operation 7 (drain n1)".
std::string NameOperation(const v1::Operation& operation);
// "running, 2 of 5 done", followed by the VM and the reason if it waits or has failed.
std::string DescribeProgress(const v1::Operation& operation);
// "migrate blue/web-1 from n1 to n2".
std::string DescribeStep(const v1::Step& step);
std::string DescribePhase(const v1::Maintenance::Node& node);

using StepList = google::protobuf::RepeatedPtrField<v1::Step>;
// An owner has to settle a migration before the recovery of its VM can go on.
bool HoldsUpRecovery(const v1::Operation& operation, const StepList& steps);
// What to do about the steps that await confirmation.
const char* AdviseOwner(const v1::Operation& operation, const StepList& steps);

// "migrating to n2" or "silent". Empty if the server sent no status.
std::string DescribeState(const v1::Vm& vm);
std::string DescribeState(const v1::Node& node);

// The status lines of `vm get` and `node get`.
void AddStatusFields(const v1::Vm& vm, Fields& fields);
void AddStatusFields(const v1::Node& node, Fields& fields);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_WORDING_OPERATION_TEXT_H_
