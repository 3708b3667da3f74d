#include "rpc/operations/status_thread.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "glog/logging.h"
#include "rpc/client/event_text.h"
#include "rpc/operations/operation_reads.h"
#include "rpc/status/valid_text.h"
#include "scheduler/replicated/store/lifecycle_table.h"

namespace blixard::rpc {
namespace {

constexpr std::chrono::milliseconds kStatusPollInterval{200};

}  // namespace

StatusThread::StatusThread(const scheduler::PlacementPlanner& planner, ProblemFinder& problems)
    : planner_(planner),
      problems_(problems),
      forecasts_(kStatusPollInterval, [this] { Forecast(); }),
      polls_(std::in_place, kStatusPollInterval, [this] { Poll(); }) {}

StatusThread::~StatusThread() {
  polls_.reset();
  LogEvents();  // no other replica would log the last ones
}

void StatusThread::Poll() {
  LogEvents();
  problems_.TimeSteps(std::chrono::steady_clock::now());
}

void StatusThread::Forecast() {
  problems_.ForecastLosses(std::chrono::steady_clock::now(),
                           [this] { return forecasts_.stopping(); });
}

// Only the replica that recorded an event logs it, once it is committed. So neither followers nor
// the replay after a restart repeat the line.
void StatusThread::LogEvents() {
  const uint64_t last =
      planner_.applied().Read([](const scheduler::ClusterState& state, raft::LogIndex) {
        return state.lifecycle().last_event();
      });
  const raft::Term previous = led_term_;
  led_term_ = std::max(led_term_, planner_.GetControllerStatus().term);
  std::vector<v1::Event> events;
  const auto collect = [&](const scheduler::stored::Record& record) {
    if (record.id() > last) return false;  // its term may have begun just now
    const scheduler::stored::Event& event = record.event();
    const bool is_own =
        event.term() != 0 && (event.term() == led_term_.value || event.term() == previous.value);
    if (is_own && event.cause() != scheduler::stored::Event::REQUEST &&
        event.kind() != scheduler::stored::Event::JOINED)
      events.push_back(DescribeEvent(record));
    return true;
  };
  planner_.applied().Read([&](const scheduler::ClusterState& state, raft::LogIndex) {
    state.lifecycle().records().Scan(scheduler::RecordKind::kEvent, last_event_ + 1, collect);
  });
  last_event_ = last;
  for (const v1::Event& event : events)
    LOG(INFO) << "event " << event.id() << ": " << NameSubject(event) << " "
              << EscapeText(SummarizeEvent(event));
}

}  // namespace blixard::rpc
