// Collects an import's warnings, so that one cause is reported once however many items it affects.
#ifndef BLIXARD_RPC_INVENTORY_SOURCES_WARNINGS_H_
#define BLIXARD_RPC_INVENTORY_SOURCES_WARNINGS_H_

#include <map>
#include <string>
#include <utility>
#include <vector>

namespace blixard::rpc::inventory {

class Warnings {
 public:
  // `subject` is the affected node, VM, column or file.
  void Add(const std::string& message, std::string subject) {
    std::vector<std::string>& subjects = subjects_[message];
    if (subjects.empty() || subjects.back() != subject) subjects.push_back(std::move(subject));
  }

  const std::map<std::string, std::vector<std::string>>& by_message() const { return subjects_; }

 private:
  std::map<std::string, std::vector<std::string>> subjects_;
};

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_RPC_INVENTORY_SOURCES_WARNINGS_H_
