#include "rpc/cli/import_command.h"

#include <fmt/format.h>

#include <iostream>
#include <memory>
#include <mutex>
#include <semaphore>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/json.h"
#include "rpc/cli/progress.h"
#include "rpc/inventory/changes.h"
#include "rpc/inventory/inventory.h"
#include "rpc/proto/output.pb.h"

namespace blixard::rpc {
namespace {

constexpr uint32_t kPageSize = 5000;
constexpr std::ptrdiff_t kOutstanding = 64;

struct ImportFlags {
  std::string file;
  std::string kind = "own";
  std::vector<std::string> columns;
  std::string tenant;
  bool is_dry_run = false;

  void AddTo(CLI::App& command) {
    command.add_option("file", file, "Inventory file, CSV or JSON")->required();
    command
        .add_option("--format", kind,
                    "File format. own: columns name, vcpu, memory, disk and (for VMs) node, with "
                    "sizes in GiB unless they have a unit. rvtools: an RVTools export. kubectl: "
                    "the output of kubectl get -o json")
        ->capture_default_str()
        ->check(CLI::IsMember({"own", "rvtools", "kubectl"}));
    command
        .add_option("--column", columns,
                    "Column mapping, FIELD=COLUMN[:UNIT], e.g. memory=RAM:MiB. FIELD is name, "
                    "vcpu, memory, disk or node. Repeatable")
        ->allow_extra_args(false);
    command.add_flag("--dry-run", is_dry_run, "Show the result without changing anything");
  }
};

absl::StatusOr<Inventory> Read(const ImportFlags& flags, InventoryFormat format) {
  for (const std::string& column : flags.columns) {
    if (absl::Status set = SetColumn(column, format); !set.ok()) return set;
  }
  return ReadInventory(flags.file, format);
}

// Sends what changes, and keeps the errors.
class Import {
 public:
  Import(const ImportFlags& flags, PlacementClient& client, const Inventory& inventory)
      : flags_(flags), client_(client) {
    report_.set_left_out(static_cast<double>(inventory.left_out));
  }

  v1::ImportReport& report() { return report_; }

  // Returns how many they were.
  template <class Request>
  double Carry(std::vector<Change<Request>>& changes) {
    Progress progress("importing", Progress::IsTerminal());
    size_t sent = 0;
    for (Change<Request>& change : changes) {
      report_.add_changes(change.text);
      if (flags_.is_dry_run) continue;
      room_.acquire();
      client_.Ask(std::move(change.request),
                  [this, text = change.text](const auto& answer) { this->Take(text, answer); });
      if (Progress::IsTerminal()) progress.Show(++sent, changes.size());
    }
    for (std::ptrdiff_t i = 0; i < kOutstanding; ++i) room_.acquire();
    room_.release(kOutstanding);
    if (sent > 0) progress.Finish();
    return static_cast<double>(changes.size());
  }

  // Once all was carried.
  absl::Status Print(const CommandContext& context) {
    for (const std::string& trouble : troubles_) report_.add_troubles(trouble);
    if (context.json()) {
      std::cout << ToJson(report_) << "\n";
    } else {
      if (flags_.is_dry_run) {
        for (const std::string& change : report_.changes()) std::cout << change << "\n";
      }
      std::cout << fmt::format(
          "{}{} created, {} updated, {} unchanged{}\n", flags_.is_dry_run ? "dry run: " : "",
          report_.created(), report_.updated(), report_.unchanged(),
          report_.left_out() == 0 ? ""
                                  : fmt::format(", {} skipped (not running)", report_.left_out()));
    }
    if (report_.troubles().empty()) return absl::OkStatus();
    for (const std::string& trouble : report_.troubles()) std::cerr << trouble << "\n";
    return absl::FailedPreconditionError(
        absl::StrCat(report_.troubles_size(),
                     " failed or have an unknown outcome; repeating the import is safe"));
  }

 private:
  template <class Response>
  void Take(const std::string& change, const absl::StatusOr<Response>& answer) {
    absl::Status done = answer.status();
    if constexpr (requires { answer->no_fit(); }) {
      if (done.ok() && answer->has_no_fit()) {
        done = absl::ResourceExhaustedError("the new size does not fit on the VM's node");
      }
    }
    if (!done.ok()) {
      const std::lock_guard lock(mutex_);
      troubles_.push_back(absl::StrCat(change, ": ", done.message()));
    }
    room_.release();
  }

  const ImportFlags& flags_;
  PlacementClient& client_;
  std::counting_semaphore<> room_{kOutstanding};
  std::mutex mutex_;
  std::vector<std::string> troubles_;  // guarded by mutex_
  v1::ImportReport report_;
};

// Asks for what the cluster has by `request`, and lets `find` say what has to change.
template <class Request, class Find>
absl::Status ImportAll(const ImportFlags& flags, const CommandContext& context,
                       const InventoryFormat& format, Request request, const Find& find) {
  const absl::StatusOr<Inventory> inventory = Read(flags, format);
  if (!inventory.ok()) return inventory.status();
  const absl::StatusOr<std::unique_ptr<PlacementClient>> client = context.Connect();
  if (!client.ok()) return client.status();
  request.set_page_size(kPageSize);
  const auto known = AskForAll(**client, request);
  if (!known.ok()) return known.status();
  auto changes = find(inventory->rows, *known);
  Import import(flags, **client, *inventory);
  for (const std::string& trouble : changes.troubles) import.report().add_troubles(trouble);
  import.report().set_created(import.Carry(changes.create));
  import.report().set_updated(import.Carry(changes.update));
  import.report().set_unchanged(static_cast<double>(changes.unchanged));
  return import.Print(context);
}

absl::Status ImportNodes(const ImportFlags& flags, const CommandContext& context) {
  return ImportAll(flags, context, NodeFormat(flags.kind), v1::ListNodesRequest(),
                   [](const auto& rows, const v1::ListNodesResponse& known) {
                     return FindChanges(rows, known);
                   });
}

absl::Status ImportVms(const ImportFlags& flags, const CommandContext& context) {
  v1::ListVmsRequest request;
  request.set_tenant(flags.tenant);
  return ImportAll(flags, context, VmFormat(flags.kind), request,
                   [&](const auto& rows, const v1::ListVmsResponse& known) {
                     return FindChanges(rows, known, flags.tenant);
                   });
}

constexpr char kNames[] =
    "The import is idempotent and never removes anything. In names, each run of characters other "
    "than letters, digits, \".\" and \"_\" becomes one \"-\".\n\n";

}  // namespace

void AddNodeImport(CLI::App& node, CommandContext& context) {
  auto flags = std::make_shared<ImportFlags>();
  CLI::App* const import = node.add_subcommand(
      "import", "Register or update nodes from a CSV, RVTools or kubectl inventory");
  flags->AddTo(*import);
  import->footer(absl::StrCat(kNames,
                              "Examples:\n"
                              "  blixardctl node import hosts.csv --column vcpu=Cores --column "
                              "memory=RAM:MiB --dry-run\n"
                              "  blixardctl node import vHost.csv --format rvtools\n"
                              "  kubectl get nodes -o json | blixardctl node import /dev/stdin "
                              "--format kubectl"));
  RunStep(*import, flags, context, ImportNodes);
}

void AddVmImport(CLI::App& vm, CommandContext& context) {
  auto flags = std::make_shared<ImportFlags>();
  CLI::App* const import =
      vm.add_subcommand("import", "Adopt running VMs from a CSV, RVTools or kubectl inventory");
  flags->AddTo(*import);
  import->add_option("--tenant", flags->tenant,
                     "Tenant that owns the VMs. Default: the context's tenant, or \"default\"");
  import->footer(absl::StrCat(
      kNames,
      "Import the nodes first, with blixardctl node import.\n\n"
      "Examples:\n"
      "  blixardctl vm import vInfo.csv --format rvtools --dry-run\n"
      "  kubectl get vmi -A -o json | blixardctl vm import /dev/stdin --format kubectl"));
  RunStep(*import, flags, context, ImportVms);
}

}  // namespace blixard::rpc
