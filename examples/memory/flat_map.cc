// A table of ports by name that is asked with text of any type.
#include "memory_optimization/flat_map.h"

#include <glog/logging.h>

#include <string>
#include <string_view>

using blixard::memory::FlatMap;

int main() {
  FlatMap<std::string, int> ports;
  ports.reserve(100);  // the table's only allocation, whatever is erased in between
  ports["web"] = 80;
  ports.try_emplace("db", 5432);
  CHECK_EQ(ports.at(std::string_view("db")), 5432);  // builds no std::string
  erase_if(ports, [](const auto& entry) { return entry.second < 1024; });
  CHECK(!ports.contains("web"));
  ports.clear();  // keeps the capacity
  CHECK_GE(ports.capacity(), 100u);
}
