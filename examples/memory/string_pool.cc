// Zone names repeat a million times: one copy, compared in one instruction, with a bound for what
// strangers send.
#include "memory_optimization/string_pool.h"

#include <glog/logging.h>

#include "memory_optimization/interned_constant.h"

using blixard::memory::InternedString;
using blixard::memory::kInterned;
using blixard::memory::StringPool;

constexpr InternedString kRunning = kInterned<"running">;  // valid before main

int main() {
  StringPool pool({.max_strings = 1000});  // must outlive its handles
  const InternedString zone = pool.Intern("eu-west-1a").value();
  CHECK(pool.Intern("eu-west-1a").value() == zone);  // compares two pointers
  CHECK(pool.Resolve(pool.IdOf(zone)) == zone);      // a 4-byte ID, for large tables
  CHECK(!pool.Find("never seen").has_value());       // Find inserts nothing

  auto tenant = pool.AddNamespace({.name = "tenant-7", .max_strings = 1});
  CHECK(tenant.ok() && tenant->Intern("first").ok());
  CHECK(absl::IsResourceExhausted(tenant->Intern("second").status()));

  const InternedString states[] = {kRunning};
  CHECK(pool.Adopt(states).ok());
  CHECK(pool.Intern("running").value() == kRunning);
}
