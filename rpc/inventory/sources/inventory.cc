#include "rpc/inventory/sources/inventory.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "rpc/inventory/readers/limits.h"
#include "rpc/inventory/sources/item_reader.h"
#include "rpc/inventory/sources/preset.h"
#include "rpc/parsing/csv_rows.h"

namespace blixard::rpc::inventory {
namespace {

// A VM may be called "total", but it has a node.
bool IsTotalsRow(const Record& record, const Preset& preset, const Item& item) {
  if (!record.is_row || !item.node.empty()) return false;
  const Value* const name = preset.columns.name.FindIn(record.value);
  if (name == nullptr || name->empty())
    return std::ranges::any_of(record.value.children, traces::IsTotal, &Value::text);
  // A spreadsheet's subtotal, such as "Rack 1 Total". A hyphen does not separate, as in "total-1".
  const std::vector<absl::string_view> words = absl::StrSplit(name->text, ' ');
  return traces::IsTotal(name->text) || traces::IsTotal(words.front()) ||
         traces::IsTotal(words.back()) || (words.size() > 1 && SameKey(words.back(), "Ergebnis"));
}

// Such as "Total,3 hosts,96", which may also be a host in a zone of that name.
bool MayCountRows(const Record& record, const Item& item) {
  const absl::string_view word = absl::string_view(item.name).substr(0, item.name.find(' '));
  return record.is_row && item.node.empty() &&
         traces::IsTotal(record.value.children.front().text) &&
         word.find_first_not_of("-0123456789") == absl::string_view::npos;
}

// Such as "#7" or "#7 left", but not "#10.0.0.7".
bool StartsWithNumberSign(absl::string_view text) {
  if (!absl::ConsumePrefix(&text, "#")) return false;
  const absl::string_view word = text.substr(0, text.find(' '));
  return !word.empty() && absl::ascii_isdigit(word[0]) && !absl::StrContains(word, '.');
}

// In other systems' exports, the name of a VM may start with "#".
bool IsCommentedOut(const Record& record, const Preset& preset) {
  if (!record.is_row || (preset.kind == ItemKind::kVm && !preset.columns.state.is_assumed))
    return false;
  const std::string& first = record.value.children.front().text;
  if (StartsWithNumberSign(first)) {
    const std::optional<Item> item = ReadItem(record, preset);
    return !item || !item->error.empty();
  }
  return absl::StartsWith(first, "#") || absl::StartsWith(first, "//");
}

bool IsUnusable(const Item& item) {
  return item.state == ItemState::kRunning && !item.error.empty();
}

void RemoveSupersededDefinitions(std::vector<Item>& items) {
  std::set<std::pair<std::string, std::string>> instances;
  for (const Item& item : items) {
    if (!item.is_definition) instances.emplace(item.scope, item.name);
  }
  std::erase_if(items, [&](const Item& item) {
    return item.is_definition && instances.contains({item.scope, item.name});
  });
}

// Collects the items of a file, and what can only be said about the file as a whole.
class Collector {
 public:
  Collector(std::string path, const Preset& preset)
      : path_(std::move(path)), preset_(preset), missing_(preset.columns.All()) {
    std::erase_if(missing_, [](const Column* column) { return !column->is_explicit; });
  }

  absl::Status Add(const Record& record) {
    std::erase_if(missing_,
                  [&](const Column* column) { return column->FindIn(record.value) != nullptr; });
    if (IsCommentedOut(record, preset_)) {
      inventory_.warnings.Add("ignored a row that is commented out", record.where);
      return absl::OkStatus();
    }
    std::optional<Item> item = ReadItem(record, preset_);
    if (!item) {
      inventory_.warnings.Add(
          "ignored records of kind " + Quoted(record.value.FirstOf({"kind", "type"}).text),
          record.value.FirstOf({"metadata.name", "id", "name"}).text);
      return absl::OkStatus();
    }
    if (IsTotalsRow(record, preset_, *item)) {
      inventory_.warnings.Add("ignored a totals row", record.where);
      return absl::OkStatus();
    }
    if (MayCountRows(record, *item))
      item->Fail("this may be a totals row; delete it, or move the name column to the front");
    if (!item->unit_error.empty())
      return absl::InvalidArgumentError(absl::StrCat(item->where, ": ", item->unit_error));
    for (const Value& member : record.value.children) {
      if (!member.empty() && !member.key.empty() && was_read_.size() < kMaxColumns)
        was_read_[member.key] |= member.was_read;
    }
    if (IsUnusable(*item) && !item->is_definition && ++unusable_ > kMaxUnusableRecords) {
      return Error(absl::StrCat("more than ", kMaxUnusableRecords, " unusable records, e.g. ",
                                item->where, ": ", item->error));
    }
    inventory_.items.push_back(*std::move(item));
    return absl::OkStatus();
  }

  absl::StatusOr<Inventory> Finish() {
    std::vector<Item>& items = inventory_.items;
    if (items.empty()) {
      if (inventory_.warnings.by_message().empty()) return Inventory();
      return Error(absl::StrCat("found no ", preset_.kind == ItemKind::kNode ? "nodes" : "VMs",
                                " (", inventory_.warnings.by_message().begin()->first, "); ",
                                preset_.advice));
    }
    if (!missing_.empty()) {
      const auto append_key = [](std::string* out, const auto& entry) {
        *out += Quoted(entry.first);
      };
      return Error(absl::StrCat("no column ", Quoted(missing_[0]->names[0]), "; the file has ",
                                absl::StrJoin(was_read_, ", ", append_key)));
    }
    RemoveSupersededDefinitions(items);
    const auto unusable = std::find_if(items.begin(), items.end(), IsUnusable);
    const auto has_error = [](const Item& item) { return !item.error.empty(); };
    if (unusable != items.end() && std::all_of(items.begin(), items.end(), has_error)) {
      return absl::InvalidArgumentError(absl::StrCat(unusable->where, ": ", unusable->error));
    }
    for (const auto& [column, was_read] : was_read_) {
      if (!was_read)
        inventory_.warnings.Add("ignored columns (--column label.KEY=COLUMN keeps one)", column);
    }
    return std::move(inventory_);
  }

 private:
  absl::Status Error(absl::string_view message) const {
    return absl::InvalidArgumentError(absl::StrCat(path_, ": ", message));
  }

  const std::string path_;
  const Preset& preset_;
  std::vector<const Column*> missing_;  // explicit columns that no record has had yet
  std::map<std::string, bool> was_read_;
  size_t unusable_ = 0;
  Inventory inventory_;
};

absl::StatusOr<Inventory> ReadWithPreset(File file, const Preset& preset,
                                         const std::string& sheet) {
  const TableOptions table = {
      .classify = [&](absl::string_view header) { return preset.columns.Classify(header); },
      .sheets = sheet.empty() ? preset.sheets : std::vector{sheet},
      .accept_only_sheet = sheet.empty()};
  const std::string path = file.path;
  Collector collector(path, preset);
  const absl::StatusOr<std::vector<std::string>> other_sheets = ReadRecords(
      std::move(file), table, [&](const Record& record) { return collector.Add(record); });
  if (!other_sheets.ok()) return other_sheets.status();
  absl::StatusOr<Inventory> inventory = collector.Finish();
  if (!inventory.ok()) return inventory;
  for (const std::string& other : *other_sheets) inventory->warnings.Add("ignored sheets", other);
  return inventory;
}

absl::StatusOr<Preset> FindPreset(const ReadOptions& options) {
  const bool is_node = options.kind == ItemKind::kNode;
  const std::string& format = options.format;
  if (options.flavors) {
    if (format != "openstack")
      return absl::InvalidArgumentError("--flavors needs --format openstack");
    const absl::StatusOr<Inventory> flavors =
        ReadWithPreset(*options.flavors, OpenStackFlavorPreset(), "");
    if (!flavors.ok()) return flavors.status();
    return OpenStackServerPreset(flavors->items);
  }
  if (format == "own") return OwnPreset(options.kind);
  if (format == "rvtools") return RvtoolsPreset(options.kind);
  if (format == "kubectl" || format == "kubevirt")
    return is_node ? KubernetesNodePreset() : KubeVirtPreset();
  if (format == "openstack")
    return is_node ? OpenStackHypervisorPreset() : OpenStackServerPreset({});
  if (format == "proxmox") return ProxmoxPreset(options.kind);
  return absl::InvalidArgumentError(absl::StrCat("unknown format ", Quoted(format)));
}

}  // namespace

std::vector<std::string> FormatNames() {
  return {"own", "rvtools", "kubectl", "kubevirt", "openstack", "proxmox"};
}

namespace {

absl::StatusOr<Inventory> ReadInFormat(File file, const ReadOptions& options) {
  absl::StatusOr<Preset> preset = FindPreset(options);
  if (!preset.ok()) return preset.status();
  for (const std::string& flag : options.columns) {
    if (absl::Status status = preset->columns.Override(flag); !status.ok()) return status;
  }
  absl::StatusOr<Inventory> inventory = ReadWithPreset(std::move(file), *preset, options.sheet);
  if (!inventory.ok() || options.kind == ItemKind::kNode) return inventory;
  std::vector<Item>& items = inventory->items;
  for (Item& item : items) {
    if (item.node.empty()) item.node = options.node;
    if (item.node.empty() && item.state == ItemState::kRunning) {
      item.Fail("the VM's node is missing; pass --column node=COLUMN or --node");
    }
  }
  if (items.empty() || !std::all_of(items.begin(), items.end(), IsUnusable)) return inventory;
  return absl::InvalidArgumentError(absl::StrCat(items[0].where, ": ", items[0].error));
}

}  // namespace

absl::StatusOr<Inventory> ReadInventory(File file, const ReadOptions& options) {
  if (!options.format.empty()) return ReadInFormat(std::move(file), options);
  ReadOptions trial = options;
  trial.format = options.flavors ? "openstack" : "own";
  absl::StatusOr<Inventory> own = ReadInFormat(file, trial);
  if (own.ok() || options.flavors || !options.columns.empty()) return own;
  // Only marks that a hand-made list does not have, since the formats differ in their units.
  const absl::string_view head = absl::string_view(file.bytes).substr(0, 1 << 16);
  for (const auto& [mark, format] : {std::pair("PK\x03\x04", "rvtools"),
                                     {"# Cores", "rvtools"},
                                     {"Powerstate", "rvtools"},
                                     {"vHost", "rvtools"},
                                     {"vInfo", "rvtools"},
                                     {"apiVersion", "kubectl"},
                                     {"maxmem", "proxmox"},
                                     {"Hypervisor Hostname", "openstack"},
                                     {"hypervisor_hostname", "openstack"}}) {
    if (!absl::StrContains(head, mark) || trial.format == format) continue;
    trial.format = format;
    if (absl::StartsWith(head, "PK") && options.sheet.empty())
      trial.sheet = options.kind == ItemKind::kNode ? "vHost" : "vInfo";
    absl::StatusOr<Inventory> detected = ReadInFormat(file, trial);
    if (!detected.ok()) continue;
    detected->warnings.Add(absl::StrCat("detected --format ", format), file.path);
    return detected;
  }
  return own;
}

}  // namespace blixard::rpc::inventory
