// The flags of vm create, adopt and place that need the Operations service.
#ifndef BLIXARD_RPC_CLI_VM_SUBMIT_FLAGS_H_
#define BLIXARD_RPC_CLI_VM_SUBMIT_FLAGS_H_

#include <CLI/CLI.hpp>
#include <cstdint>

#include "absl/status/status.h"
#include "rpc/cli/command_context.h"
#include "rpc/cli/vm/vm_await.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::rpc {

// A command must not outlive the flags that were added to it.
struct SubmitFlags {
  v1::VmOptions options;
  v1::GuestOptions guest;
  std::string user_data_file;
  AwaitFlags await;
  bool stopped = false;
  bool wait = false;
  uint32_t wait_seconds = 0;
  bool preempt = false;
  uint64_t guest_id = 0;  // of an unknown guest to adopt

  void AddOptions(CLI::App& command);       // those that vm set can change
  void AddGuestOptions(CLI::App& command);  // likewise
  void AddForAdoption(CLI::App& command);
  void AddForUnknownGuest(CLI::App& command);
  void AddForPlacement(CLI::App& command);

  bool has_guest_options() const { return guest.ByteSizeLong() > 0 || !user_data_file.empty(); }
  bool any() const {
    return options.ByteSizeLong() > 0 || has_guest_options() || await.is_wanted || stopped ||
           wait || preempt || guest_id != 0;
  }
};

// Submits the batch as a gang. A request that joins the pending queue counts as a success.
absl::Status SubmitVms(const CommandContext& context, const SubmitFlags& flags,
                       const v1::PlaceVmsRequest& batch, bool dry_run);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_VM_SUBMIT_FLAGS_H_
