// The named lines that describe one object.
#ifndef BLIXARD_RPC_WORDING_FIELDS_H_
#define BLIXARD_RPC_WORDING_FIELDS_H_

#include <string>
#include <utility>
#include <vector>

namespace blixard::rpc {

struct Fields {
  // A field without a value is left out.
  void Add(std::string name, std::vector<std::string> values) {
    if (!values.empty()) all.emplace_back(std::move(name), std::move(values));
  }
  void Add(std::string name, const std::string& value) {
    if (!value.empty()) Add(std::move(name), std::vector{value});
  }

  std::vector<std::pair<std::string, std::vector<std::string>>> all{};
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_WORDING_FIELDS_H_
