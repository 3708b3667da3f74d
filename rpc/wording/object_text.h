// Text forms of VMs, nodes, groups, pools and problems. The results may have control characters.
#ifndef BLIXARD_RPC_WORDING_OBJECT_TEXT_H_
#define BLIXARD_RPC_WORDING_OBJECT_TEXT_H_

#include <cstdint>
#include <optional>
#include <string>

#include "rpc/proto/operations.pb.h"
#include "rpc/proto/placement.pb.h"
#include "rpc/wording/fields.h"

namespace blixard::rpc {

// The lines of `vm get` and `node get`.
Fields FieldsOf(const v1::Vm& vm);
Fields FieldsOf(const v1::Node& node);

// "vCPU x4, memory x1.5". Omits ratios of 1.
std::string DescribeOvercommit(const v1::Overcommit& overcommit);

// The topology key that makes each node a domain. The API uses an empty key.
inline constexpr char kNodeKey[] = "node";

// "blue/db", or "db" for a shared group.
std::string GroupName(const std::string& tenant, const std::string& name);

// "spread by zone:2 (preferred)".
std::string DescribeRule(const v1::GroupRule& rule);

// "anti-affinity by node; max unavailable 1".
std::string SummarizeGroup(const v1::Group& group, std::optional<uint32_t> max_unavailable);
// "zone=north; default storage".
std::string SummarizePool(const v1::Pool& pool);

// The name that commands accept for the subject of a problem.
std::string NameSubject(v1::Problem::Kind kind, const v1::Problem::Subject& subject);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_WORDING_OBJECT_TEXT_H_
