// blixardctl vm report-load: sends the samples of VMs on nodes without an agent.
#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "rpc/cli/ask.h"
#include "rpc/cli/commands.h"
#include "rpc/cli/operation/operation_runner.h"
#include "rpc/cli/text_output.h"
#include "rpc/parsing/csv_rows.h"
#include "rpc/wording/placement_words.h"

namespace blixard::rpc {
namespace {

struct ReportLoadFlags {
  std::string file;
  std::string tenant;
};

enum SampleColumn : uint8_t { kSampledVm, kSampledCpu, kSampledMemory, kSampledTenant };

// Returns -1 for an empty field, which is unknown.
absl::StatusOr<int32_t> ReadSampledAmount(const traces::CsvRow& row, size_t column) {
  constexpr char kWanted[] = "a number from 0 to 2147483647, or nothing";
  if (!row.Has(column) || row.Text(column).empty()) return -1;
  const absl::StatusOr<double> number = row.Number(column, kWanted);
  if (!number.ok()) return number.status();
  if (*number >= 0 && *number <= INT32_MAX) return static_cast<int32_t>(std::lround(*number));
  return row.Error(column, kWanted);
}

absl::StatusOr<std::vector<v1::LoadSamples>> ReadSamples(const ReportLoadFlags& flags) {
  const std::vector<traces::CsvColumn> columns = {
      {.name = "name", .is_text = true},
      {.name = "cpu_milli"},
      {.name = "memory_mib", .optional = true},
      {.name = "tenant", .optional = true, .is_text = true}};
  std::vector<v1::LoadSamples> vms;
  std::map<std::string, size_t> positions;
  const auto table = traces::CsvTable::Open(flags.file == "-" ? "/dev/stdin" : flags.file);
  if (!table.ok()) return table.status();
  // With a misspelled tenant column, the samples would go to other VMs.
  const traces::CsvHeader header = table->FindHeader(columns);
  size_t known = 0;
  for (const std::vector<size_t>& places : header.places) known += places.size();
  if (known < header.names.size())
    return table->HeaderError(header, "only the columns name, cpu_milli, memory_mib and tenant");
  const absl::Status read = table->ForEachRow(columns, [&](const traces::CsvRow& row) {
    const absl::StatusOr<int32_t> cpu = ReadSampledAmount(row, kSampledCpu);
    const absl::StatusOr<int32_t> memory = ReadSampledAmount(row, kSampledMemory);
    if (!cpu.ok() || !memory.ok()) return cpu.ok() ? memory.status() : cpu.status();
    const absl::string_view tenant = row.Has(kSampledTenant) && !row.Text(kSampledTenant).empty()
                                         ? row.Text(kSampledTenant)
                                         : flags.tenant;
    const auto [position, is_new] =
        positions.emplace(VmName(tenant, row.Text(kSampledVm)), vms.size());
    v1::LoadSamples& vm = is_new ? vms.emplace_back() : vms[position->second];
    vm.set_tenant(std::string(tenant));
    vm.set_name(std::string(row.Text(kSampledVm)));
    vm.add_cpu_milli(*cpu);
    *memory < 0 ? vm.clear_memory_mib() : vm.set_memory_mib(*memory);
    return absl::OkStatus();
  });
  if (!read.ok()) return read;
  return vms;
}

absl::Status ReportSamples(const ReportLoadFlags& flags, const CommandContext& context) {
  constexpr size_t kBytesPerCall = size_t{64} << 10;
  const absl::StatusOr<std::vector<v1::LoadSamples>> vms = ReadSamples(flags);
  if (!vms.ok()) return vms.status();
  absl::StatusOr<v1::ReportLoadResponse> all = v1::ReportLoadResponse();
  for (size_t next = 0; next < vms->size();) {
    const size_t first = next;
    v1::ReportLoadRequest request;
    for (size_t bytes = 0; next < vms->size() && bytes < kBytesPerCall; ++next)
      bytes += (*request.add_vms() = (*vms)[next]).ByteSizeLong() + 8;
    auto response = OperationCalls{context}.Ask(request);
    if (!response.ok()) return response.status();
    for (v1::ReportLoadResponse::Refusal& refusal : *response->mutable_refusals()) {
      refusal.set_position(static_cast<uint32_t>(std::min(first + refusal.position(), next - 1)));
      const v1::LoadSamples& vm = (*vms)[refusal.position()];
      refusal.set_message(
          fmt::format("VM {}: {}", VmName(vm.tenant(), vm.name()), refusal.message()));
    }
    all->MergeFrom(*response);
  }
  absl::Status printed = PrintResponse(context, all, [&](const v1::ReportLoadResponse& response) {
    for (const auto& refusal : response.refusals()) PrintLine(refusal.message());
    PrintLine(fmt::format("recorded all samples of {} VMs; report again every {} s",
                          vms->size() - response.refusals_size(), response.interval_seconds()));
  });
  if (all->refusals().empty()) return printed;
  return absl::FailedPreconditionError(
      fmt::format("samples of {} VMs were refused", all->refusals_size()));
}

}  // namespace

void AddReportLoad(CLI::App& vm, CommandContext& context) {
  const auto flags = std::make_shared<ReportLoadFlags>();
  CLI::App& command = *vm.add_subcommand(
      "report-load", "Report the measured load of VMs on nodes without an agent");
  command
      .add_option("file", flags->file,
                  "CSV file with the columns name and cpu_milli, and optionally memory_mib and "
                  "tenant; - for standard input")
      ->required();
  command.add_option(
      "--tenant", flags->tenant,
      "Tenant of the rows that name none. Default: the context's tenant, or \"default\"");
  command.footer(
      "cpu_milli is the demand in thousandths of a core; an empty field is unknown. Up to 288 rows "
      "of one VM are its history, one per load interval "
      "and oldest first. Exits with code 1 if a sample is refused; the others are "
      "recorded.\n\nExample:\n  blixardctl vm report-load samples.csv");
  RunStep(command, flags, context, ReportSamples);
}

}  // namespace blixard::rpc
