// The flags that filter and order the listings of nodes and VMs.
#ifndef BLIXARD_RPC_CLI_LISTING_FLAGS_H_
#define BLIXARD_RPC_CLI_LISTING_FLAGS_H_

#include <CLI/CLI.hpp>
#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "rpc/cli/list_flag.h"
#include "rpc/wording/label_words.h"

namespace blixard::rpc {

// Adds -l. `names` may give it further names.
inline CLI::Option* AddSelector(CLI::App& command, std::vector<std::string>& selectors,
                                const std::string& help,
                                const std::string& names = "-l,--selector") {
  return AddList(command, names, selectors,
                 absl::StrCat(help, ": ", kExpressionHelp, ". Repeatable"));
}

// A command must not outlive the flags that were added to it.
template <class Object>
struct ListingFlags {
  using Order = std::function<bool(const Object&, const Object&)>;

  static Order By(auto key) {
    return [key](const Object& a, const Object& b) { return key(a) < key(b); };
  }

  void AddTo(CLI::App& command, const std::vector<std::string>& valid_states,
             std::map<std::string, Order> valid_orders) {
    orders = std::move(valid_orders);
    std::vector<std::string> keys;
    for (const auto& entry : orders) keys.push_back(entry.first);
    AddSelector(command, selectors, "Label selector", "-l,--label,--selector");
    AddList(command, "--state", states, "List only those in one of these states. Repeatable")
        ->delimiter(',')
        ->check(CLI::IsMember(valid_states));
    command.add_option("--sort", sort, "Sort by this, in ascending order")
        ->check(CLI::IsMember(keys));
    command.add_flag("--reverse", reverse, "Reverse the order");
    command.add_flag("--show-labels", show_labels, "Add a column with the labels");
  }

  // `states_of` returns all states that an object is in.
  void Apply(Repeated<Object>& objects,
             std::vector<std::string> (*states_of)(const Object&)) const {
    const auto is_hidden = [&](const Object& object) {
      return !states.empty() &&
             std::ranges::find_first_of(states, states_of(object)) == states.end();
    };
    objects.erase(std::remove_if(objects.begin(), objects.end(), is_hidden), objects.end());
    if (!sort.empty()) {
      const Order& precedes = orders.at(sort);
      std::stable_sort(objects.pointer_begin(), objects.pointer_end(),
                       [&](const Object* a, const Object* b) { return precedes(*a, *b); });
    }
    if (reverse) std::reverse(objects.pointer_begin(), objects.pointer_end());
  }

  std::vector<std::string> selectors{};
  std::vector<std::string> states{};
  std::string sort{};
  bool reverse = false;
  bool show_labels = false;
  std::map<std::string, Order> orders{};
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_LISTING_FLAGS_H_
