// Sizes as people and their tools write them: 4G, 512MiB, 32784736Ki, 1.5, 500m.
#ifndef BLIXARD_RPC_PARSING_AMOUNT_H_
#define BLIXARD_RPC_PARSING_AMOUNT_H_

#include <optional>

#include "absl/strings/string_view.h"
#include "rpc/parsing/csv_number.h"

namespace blixard::rpc::traces {

inline constexpr double kKib = 1024;
inline constexpr double kMib = 1024 * kKib;
inline constexpr double kGib = 1024 * kMib;

// Bytes. A letter stands for a power of 1024, whether B, i or iB follow it or not: memory is made
// so. A bare number counts `unit` bytes. Nothing for what is no size from 0 on.
std::optional<double> ParseBytes(absl::string_view text, double unit,
                                 DecimalMark mark = DecimalMark::kPoint);

// In bytes. A bare number that comes to more than this in GiB probably means MiB.
constexpr double MaxUsualMemory(double vcpus) { return 128 * kGib * (vcpus > 1 ? vcpus : 1); }

// vCPUs; 500m is half a one.
std::optional<double> ParseVcpus(absl::string_view text, DecimalMark mark = DecimalMark::kPoint);

}  // namespace blixard::rpc::traces

#endif  // BLIXARD_RPC_PARSING_AMOUNT_H_
