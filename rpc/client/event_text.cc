#include "rpc/client/event_text.h"

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "rpc/client/vm_name.h"

namespace blixard::rpc {
namespace {

// A newer server may send values without a name.
std::string EventWords(const std::string& name) {
  return name.empty() ? "unknown" : absl::AsciiStrToLower(absl::StrReplaceAll(name, {{"_", " "}}));
}

}  // namespace

std::string NameSubject(const v1::Event& event) {
  if (event.vm().empty()) return event.node().empty() ? "cluster" : "node " + event.node();
  return "VM " + VmName(event.tenant(), event.vm());
}

std::string SummarizeEvent(const v1::Event& event) {
  std::string text = EventWords(v1::Event::Kind_Name(event.kind()));
  if (!event.target().empty()) {
    absl::StrAppend(&text, " from ", event.node(), " to ", event.target());
  } else if (!event.vm().empty() && !event.node().empty()) {
    absl::StrAppend(&text, " on ", event.node());
  }
  absl::StrAppend(&text, " (", EventWords(v1::Event::Cause_Name(event.cause())));
  if (event.operation() != 0) absl::StrAppend(&text, ", operation ", event.operation());
  return absl::StrCat(text, ")", event.message().empty() ? "" : ": ", event.message());
}

}  // namespace blixard::rpc
