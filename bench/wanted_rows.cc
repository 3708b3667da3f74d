#include "bench/wanted_rows.h"

#include <cstdlib>
#include <regex>
#include <string>

namespace blixard::bench {

bool IsWanted(std::string_view subject, std::string_view peer) {
  const char* const rows = std::getenv("BLIXARD_BENCH_ROWS");
  if (rows == nullptr) return true;
  std::string row(subject);
  if (!peer.empty()) row.append(" vs ").append(peer);
  return std::regex_match(row, std::regex(rows));
}

}  // namespace blixard::bench
