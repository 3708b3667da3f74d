#include "bench/service/credentials.h"

#include <fstream>

#include "tests/rpc/net/test_authority.h"

namespace blixard::bench {

Credentials IssueCredentials(const std::string& directory) {
  const rpc::TestAuthority servers(directory, "replicas");
  const rpc::TestAuthority clients(directory, "clients");
  Credentials credentials = {.server = servers.Issue("replica", "IP:127.0.0.1"),
                             .client = clients.Issue("client", "URI:blixard:operator")};
  credentials.client.authority = servers.path();
  credentials.server.authority = directory + "/all.pem";
  std::ofstream(credentials.server.authority)
      << std::ifstream(servers.path()).rdbuf() << std::ifstream(clients.path()).rdbuf();
  return credentials;
}

std::vector<std::string> BlixardTlsFlags(const Credentials& credentials) {
  const auto& [server, client] = credentials;
  if (!server.IsSet()) return {};
  return {"--tls=only", "--tls-cert=" + server.certificate, "--tls-key=" + server.key,
          "--tls-ca=" + server.authority, "--tls-peer-ca=" + client.authority};
}

}  // namespace blixard::bench
