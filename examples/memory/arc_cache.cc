// Images are loaded once however many ask at the same time, kept, and never evicted while in use.
#include "memory_optimization/arc_cache.h"

#include <glog/logging.h>

#include <chrono>
#include <string>

#include "memory_optimization/arc_cache_weak.h"

using blixard::memory::ArcCache;
using blixard::memory::Pinned;
using blixard::memory::WeakCache;

int main() {
  ArcCache<std::string, std::string> images({
      .name = "images",
      .max_weight = 64 << 20,
      .weigher = [](absl::string_view, const std::string& image) { return image.size(); },
      .time_to_live = std::chrono::minutes(10),
  });
  int loads = 0;
  const auto load = [&loads]() -> absl::StatusOr<std::string> {
    ++loads;
    return "contents of debian-12";
  };
  for (int i = 0; i < 10; ++i) {
    const absl::StatusOr<Pinned<std::string>> image = images.GetOrCreate("debian-12", load);
    CHECK(image.ok() && **image == "contents of debian-12");
  }  // unpins the image
  CHECK_EQ(loads, 1);

  // One object per key while somebody has it, and no longer: nothing is retained.
  WeakCache<std::string, std::string> sessions;
  const auto session = sessions.GetOrCreate("user-1", [] { return std::string("state"); });
  CHECK(session.ok());
  CHECK(sessions.Find("user-1") == *session);
}
