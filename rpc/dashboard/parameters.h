// The parameters in the query string of a URL.
#ifndef BLIXARD_RPC_DASHBOARD_PARAMETERS_H_
#define BLIXARD_RPC_DASHBOARD_PARAMETERS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace blixard::dashboard {

class Parameters {
 public:
  // Parses application/x-www-form-urlencoded. kInvalidArgument for a malformed escape or a repeated
  // name.
  static absl::StatusOr<Parameters> Parse(absl::string_view query);

  std::optional<std::string> Find(const std::string& name) const;
  std::string Get(const std::string& name) const { return Find(name).value_or(""); }

  // The parameter `page` as a number; 0 if it is absent or empty. kInvalidArgument otherwise.
  absl::StatusOr<uint64_t> Page() const;

 private:
  std::map<std::string, std::string> values_;
};

}  // namespace blixard::dashboard

#endif  // BLIXARD_RPC_DASHBOARD_PARAMETERS_H_
