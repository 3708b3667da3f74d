#include "rpc/transport/connect_targets.h"

#include <glog/logging.h>
#include <netdb.h>

#include <optional>

namespace blixard::rpc {

ConnectTargets::Name::Name(const std::string& host_port)
    : address(host_port),
      known(FindAddresses(host_port, AI_NUMERICHOST).value_or(std::vector<SocketAddress>())),
      is_in_digits(!known.empty()) {}

ConnectTargets::ConnectTargets(const std::string& address, NameLookup& lookup,
                               const std::string& fallback)
    : lookup_(lookup), names_{Name(address)} {
  if (!fallback.empty()) names_.emplace_back(fallback);
}

const SocketAddress* ConnectTargets::Current() {
  Name& name = names_[turn_];
  TakeAnswer(name);
  if (!name.known.empty()) return &name.known[name.current];
  if (name.question == nullptr) name.question = lookup_.Ask(name.address);
  return nullptr;
}

void ConnectTargets::TurnToNext() {
  Name& name = names_[turn_];
  TakeAnswer(name);
  if (++name.current < name.known.size()) return;
  name.current = 0;
  if (!name.is_in_digits && name.question == nullptr) name.question = lookup_.Ask(name.address);
  turn_ = (turn_ + 1) % names_.size();
}

// What was known stays when nothing is found now: the resolver may be away as well.
void ConnectTargets::TakeAnswer(Name& name) {
  if (name.question == nullptr) return;
  const std::optional<NameLookup::Answer> answer = lookup_.AnswerTo(*name.question);
  if (!answer.has_value()) return;
  name.question.reset();
  name.lookup_status = answer->status();
  if (!answer->ok()) {
    LOG_EVERY_N(WARNING, 100) << answer->status();
    return;
  }
  if (name.known == **answer) return;
  name.known = **answer;
  name.current = 0;
}

}  // namespace blixard::rpc
