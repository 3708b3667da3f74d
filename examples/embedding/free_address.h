#ifndef EMBEDDING_FREE_ADDRESS_H_
#define EMBEDDING_FREE_ADDRESS_H_

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <string>

#include "absl/strings/str_cat.h"

// Returns a loopback address whose port is free now, or "" if there is no socket.
inline std::string FreeAddress() {
  const int probe = socket(AF_INET, SOCK_STREAM, 0);
  if (probe < 0) return "";
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t length = sizeof(address);
  EXPECT_EQ(bind(probe, reinterpret_cast<sockaddr*>(&address), length), 0);
  EXPECT_EQ(getsockname(probe, reinterpret_cast<sockaddr*>(&address), &length), 0);
  close(probe);
  return absl::StrCat("127.0.0.1:", ntohs(address.sin_port));
}

#endif  // EMBEDDING_FREE_ADDRESS_H_
