// The parameters in the query string of a URL.
#ifndef BLIXARD_RPC_DASHBOARD_PARAMETERS_H_
#define BLIXARD_RPC_DASHBOARD_PARAMETERS_H_

#include <map>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "rpc/dashboard/paging.h"

namespace blixard::dashboard {

class Parameters {
 public:
  // Parses application/x-www-form-urlencoded. kInvalidArgument for a malformed escape or page, or a
  // repeated name.
  static absl::StatusOr<Parameters> Parse(absl::string_view query);

  std::optional<std::string> Find(const std::string& name) const;
  std::string Get(const std::string& name) const { return Find(name).value_or(""); }
  const Cursor& cursor() const { return cursor_; }  // the parameter `page`

 private:
  std::map<std::string, std::string> values_;
  Cursor cursor_;
};

}  // namespace blixard::dashboard

#endif  // BLIXARD_RPC_DASHBOARD_PARAMETERS_H_
