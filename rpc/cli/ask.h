// What most commands do: one call, whose answer they print.
#ifndef BLIXARD_RPC_CLI_ASK_H_
#define BLIXARD_RPC_CLI_ASK_H_

#include <CLI/CLI.hpp>
#include <cstdint>
#include <iostream>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "rpc/cli/command_context.h"
#include "rpc/cli/json.h"
#include "rpc/cli/text_output.h"
#include "rpc/client/placement_client.h"

namespace blixard::rpc {

inline constexpr uint32_t kListPageSize = 5000;

// Prints a successful response as JSON, or calls `print_text(response)`.
template <class Response, class PrintText>
absl::Status PrintResponse(const CommandContext& context, const absl::StatusOr<Response>& response,
                           const PrintText& print_text) {
  if (!response.ok()) return response.status();
  if (context.json()) {
    std::cout << ToJson(*response) << "\n";
  } else {
    print_text(*response);
  }
  return absl::OkStatus();
}

// Prints the answer as JSON, or what `say(answer)` makes of it, with its line ends.
template <class Request, class Say>
absl::Status AskAndPrint(const CommandContext& context, Request request, const Say& say) {
  return PrintResponse(context, context.Ask(std::move(request)),
                       [&](const auto& answer) { std::cout << say(Escaped(answer)); });
}

// Keeps the first page's index: a watch from a later one would miss changes to the earlier pages.
template <class Page>
void AppendPage(const Page& page, Page& all) {
  if constexpr (requires { all.applied_index(); }) {
    const auto first = all.applied_index();
    all.MergeFrom(page);
    if (first != 0) all.set_applied_index(first);
  } else {
    all.MergeFrom(page);
  }
}

// All pages in one; `request` asks for the first. `client` may be a CommandContext.
template <class Client, class Request>
auto AskForAll(Client& client, Request request) -> decltype(client.Ask(request)) {
  typename decltype(client.Ask(request))::value_type all;
  while (true) {
    const auto page = client.Ask(request);
    if (!page.ok()) return page.status();
    AppendPage(*page, all);
    if constexpr (requires { all.next_after(); }) {
      all.clear_next_after();
      if (page->next_after().empty()) return all;
      request.set_after(page->next_after());
    } else {
      all.clear_next_page_token();
      if (page->next_page_token() == 0) return all;
      request.set_page_token(page->next_page_token());
    }
  }
}

// As AskForAll, for listings that continue after the key `last_key(page)`.
template <class Request, class LastKey>
absl::StatusOr<PlacementClient::ResponseTo<Request>> AskForAllByKey(const CommandContext& context,
                                                                    Request request,
                                                                    const LastKey& last_key) {
  PlacementClient::ResponseTo<Request> all;
  request.set_page_size(kListPageSize);
  do {
    const auto page = context.Ask(request);
    if (!page.ok()) return page.status();
    AppendPage(*page, all);
    all.set_more(page->more());
    if (all.more()) request.set_after(last_key(*page));
  } while (all.more());
  return all;
}

// Lets `command` run `step(flags, context)`, whose error becomes that of the program.
template <class Flags>
void RunStep(CLI::App& command, const std::shared_ptr<Flags>& flags, CommandContext& context,
             absl::Status (*step)(const Flags&, const CommandContext&)) {
  command.callback([flags, &context, step] {
    const absl::Status done = step(*flags, context);
    if (!done.ok()) context.Fail(done);
  });
}

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_ASK_H_
