#include "rpc/cli/apply/manifest_errors.h"

#include <iostream>

#include "absl/strings/str_cat.h"
#include "rpc/cli/json.h"
#include "rpc/proto/output.pb.h"

namespace blixard::rpc {

absl::Status ReportManifestErrors(const manifest::ManifestReader& reader,
                                  const CommandContext& context) {
  v1::ManifestErrors all;
  for (const manifest::ManifestError& error : reader.errors()) {
    std::cerr << error.ToString() + "\n";
    v1::ManifestErrors::Error& added = *all.add_errors();
    added.set_file(error.file);
    added.set_line(error.line);
    added.set_field(error.field);
    added.set_message(error.message);
  }
  if (all.errors().empty()) return absl::OkStatus();
  all.set_more(reader.has_more_errors());
  if (context.json()) std::cout << ToJson(all) << "\n";
  return absl::InvalidArgumentError(
      absl::StrCat("the manifest has ", all.more() ? "more than " : "", all.errors_size(),
                   all.errors_size() == 1 ? " error" : " errors", "; nothing was changed"));
}

}  // namespace blixard::rpc
