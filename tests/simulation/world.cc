#include "tests/simulation/world.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "memory_optimization/object_pool.h"
#include "memory_optimization/split_mix.h"
#include "tests/simulation/agenda.h"
#include "tests/simulation/chaos.h"
#include "tests/simulation/client_mail.h"
#include "tests/simulation/convergence.h"
#include "tests/simulation/database_checks.h"
#include "tests/simulation/disk_operator.h"
#include "tests/simulation/foreign_replica.h"
#include "tests/simulation/linearizability.h"
#include "tests/simulation/local_clock.h"
#include "tests/simulation/machine_room.h"
#include "tests/simulation/mail.h"
#include "tests/simulation/pool_census.h"
#include "tests/simulation/run_trace.h"
#include "tests/simulation/safety_checks.h"
#include "tests/simulation/virtual_network.h"
#include "tests/simulation/virtual_replica.h"
#include "tests/simulation/workload.h"

namespace blixard::raft {
namespace {

constexpr VirtualTime kLookAgain = 200 * kMillisecond;  // while waiting for the cluster to converge
constexpr uint32_t kOperationsAfterHeal = 2;            // of every client

// Tests and mutants rely on the schedules of the seeds before the first with databases. A block has
// every value of the settings that follow a seed's low bits.
constexpr uint64_t kFirstDatabaseSeed = 256;
constexpr uint64_t kDatabaseSeedsPerBlock = 32;
constexpr uint64_t kSeedsPerBlock = 4 * kDatabaseSeedsPerBlock;

uint32_t VotersOf(const WorldOptions& options) {
  if (options.replicas != 0) return options.replicas;
  constexpr uint32_t kSizes[] = {1, 3, 3, 3, 3, 3, 5, 5, 7};
  return kSizes[memory::SplitMix(options.seed ^ 0x73697a65).Below(std::size(kSizes))];
}

// Some are in no group at first.
constexpr uint32_t kSpareReplicas = 2;
uint32_t MachinesOf(const WorldOptions& options) { return VotersOf(options) + kSpareReplicas; }

// In some worlds leaders read from their clocks, and the clocks are as good as that needs; in some
// a leader stays without a quorum. All ask before they raise the term: else replicas that were
// removed and do not know it would raise it again and again, and the others come to no rest.
ElectionSettings ElectionsOf(const WorldOptions& options) {
  switch (memory::SplitMix(options.seed ^ 0x6c65617365).Below(8)) {
    case 0:
    case 1:
      return {.lease = {.enabled = true, .clock_error_ticks = 3}};
    case 2:
      return {.check_quorum = false};
    default:
      return {};
  }
}

// In half of the worlds some wait longer before they campaign. None waits for ever: the only one
// with the whole log might be it.
uint32_t PriorityOf(const WorldOptions& options, uint32_t index) {
  memory::SplitMix random(options.seed ^ 0x7072696f);
  if (random.Below(2) == 0) return kHighestPriority;
  uint64_t below = 0;
  for (uint32_t i = 0; i <= index; ++i) below = random.Below(4);
  return kHighestPriority - static_cast<uint32_t>(below);
}

// Half of the worlds run as blixardd does, the others with the library's defaults.
bool IsAsynchronous(const WorldOptions& options) {
  return memory::SplitMix(options.seed ^ 0x6173796e63).Below(2) == 0;
}

// In a quarter of the worlds, some founders start on a release without the founding mark.
bool HasUnmarkedFounders(const WorldOptions& options) { return options.seed / 8 % 4 == 3; }

bool HasTransferSlots(const WorldOptions& options) {
  return HasDatabases(options) && options.seed % 3 != 0;
}

bool IsTieBreaker(const WorldOptions& options, uint32_t index) {
  return index == 2 && memory::SplitMix(options.seed ^ 0x746965).Below(6) == 0;
}

bool PrefersLog(const WorldOptions& options) {
  return memory::SplitMix(options.seed ^ 0x66656564).Below(3) == 0;
}

// Mostly the default, which no run reaches. With 1, every kept segment exceeds the limit.
std::optional<uint64_t> CatchUpLimitOf(const WorldOptions& options) {
  const uint64_t draw = memory::SplitMix(options.seed ^ 0x6b657074).Below(8);
  if (draw > 2) return std::nullopt;
  return std::min<uint64_t>(draw, 1);
}

class World final : public ReplicaSurroundings {
 public:
  explicit World(const WorldOptions& options);
  WorldResult Run();

  void Send(const Message& message) override;
  void SendPiece(const SnapshotPiece& piece) override;
  void Answer(ReplicaId replica, const ClientAnswer& answer) override;
  void OnToldOfRemoval(ReplicaId replica) override;
  void OnCopyFailed(ReplicaId leader) override;
  void Flush() override {}
  VirtualTime LocalNow(ReplicaId replica) override {
    return room_.of(replica).clock.At(agenda_.now());
  }
  uint64_t NowNanoseconds() override { return static_cast<uint64_t>(agenda_.now()); }
  void ScheduleAppends(ReplicaId replica) override;
  void ScheduleApplies(ReplicaId replica) override;
  void SchedulePlan(ReplicaId replica) override;
  void SchedulePrepare(ReplicaId replica) override;
  void ScheduleSnapshots(ReplicaId replica) override;
  void ScheduleCopy(ReplicaId replica) override;
  void ScheduleCourier(ReplicaId replica) override;

 private:
  void AddMachines();
  void Plan();
  void Handle(const Event& event);
  void HandleWorldEvent(const Event& event, EventKind kind);
  void HandleReplicaEvent(const Event& event, EventKind kind);
  void HandleWork(const Event& event, EventKind kind);
  void HandleArrival(const Event& event, EventKind kind);
  VirtualTime DrawMicroseconds(uint64_t least, uint64_t more);
  VirtualTime DiskTime(ReplicaId replica, VirtualTime usual);
  void ScheduleWork(ReplicaId replica, EventKind kind, VirtualTime delay);
  void Act(uint32_t client, const Workload::Action& action);
  void BeginFault(uint64_t place);
  void InsertForeignDisk(const Fault& fault);
  void InsertEmptyDisks(const Fault& fault);
  void LoseDiskBeforeFounding(uint32_t index);
  void StartForeignReplica(const ForeignReplica::Options& options, VirtualTime duration);
  void DeliverToForeignReplica(Message& message);
  void TickForeignReplicas();
  void Heal();
  void LookForConvergence();
  void LeaveJoint();
  void ReplaceRejectedLearner();
  bool Converged();
  bool MembersHaveApplied(LogIndex index) const;
  bool ReplaceMemberOfIdleGroup();
  void Finish(WorldResult& result);

  const WorldOptions options_;
  const uint32_t voters_;    // at the beginning
  const uint32_t replicas_;  // with those that wait to be added
  memory::SplitMix random_;
  Agenda agenda_;
  RunTrace trace_;
  SafetyChecks checks_;
  DatabaseChecks database_checks_;
  Coverage coverage_;
  ForwardingChecks forwarding_checks_{checks_, coverage_};
  VirtualNetwork network_;
  Workload workload_;
  MachineRoom room_;
  Mail mail_;
  ClientMail client_mail_;
  Chaos chaos_;
  DiskOperator operator_;
  std::vector<Fault> faults_;

  std::map<ReplicaId, ForeignReplica> foreign_;  // of one fault at a time
  VirtualTime foreign_until_ = 0;
  bool healed_ = false;
  bool converged_ = false;
  bool has_replaced_idle_member_ = false;
  VirtualTime last_fault_ = options_.chaos;
  std::map<ReplicaId, VirtualTime> copy_delays_;  // that a fault has added to each one's last copy
  VirtualTime copy_backoff_until_ = 0;
  uint32_t completed_at_heal_ = 0;
  LogIndex committed_at_heal_;
  uint64_t events_ = 0;
};

World::World(const WorldOptions& options)
    : options_(options),
      voters_(VotersOf(options)),
      replicas_(MachinesOf(options)),
      random_(options.seed),
      trace_({.keep = options.keep_trace, .print = options.print_trace}),
      checks_(replicas_),
      database_checks_(checks_),
      network_(replicas_ + kSimulatedClients, random_.Next()),
      workload_(random_.Next(), replicas_, checks_, coverage_),
      room_({.agenda = agenda_, .random = random_, .checks = checks_, .coverage = coverage_}),
      mail_(replicas_, network_, agenda_, coverage_),
      client_mail_(replicas_, network_, agenda_, coverage_),
      chaos_({.agenda = agenda_, .room = room_, .network = network_, .coverage = coverage_}),
      operator_(room_, agenda_, coverage_),
      faults_(options.faults.has_value() ? *options.faults : WorldFaults(options)) {
  AddMachines();
  Plan();
}

void World::AddMachines() {
  std::vector<ReplicaId> voters;
  for (uint32_t i = 0; i < voters_; ++i) voters.push_back(ReplicaId{i + 1});
  for (uint32_t i = 0; i < replicas_; ++i) {
    VirtualReplicaOptions replica{
        .id = ReplicaId{i + 1},
        .voters = {},
        .seed = random_.Next(),
        .priority = PriorityOf(options_, i),
        .elections = ElectionsOf(options_),
        .state = options_.state,
        .asynchronous = IsAsynchronous(options_),
        .marks_when_old = !HasUnmarkedFounders(options_),
        .database_checks = HasDatabases(options_) ? &database_checks_ : nullptr,
        .has_transfer_slots = HasTransferSlots(options_),
        .prefers_log = PrefersLog(options_),
        .max_catch_up_bytes = CatchUpLimitOf(options_),
        .tie_breaker = IsTieBreaker(options_, i),
        .forwarding_checks = ForwardsProposals(options_) ? &forwarding_checks_ : nullptr};
    if (AwaitsAllFounders(options_)) replica.founders = voters;
    if (i < voters_) {
      replica.voters = voters;
      replica.old_lives = static_cast<uint32_t>((options_.seed + i) % 3);
    }
    room_.Add(std::make_unique<VirtualReplica>(
                  replica, *this, ReplicaWatchers{.checks = checks_, .coverage = coverage_}),
              LocalClock(static_cast<VirtualTime>(random_.Below(kTickTime))));
  }
}

void World::Plan() {
  for (uint32_t i = 0; i < replicas_; ++i) agenda_.At(0, EventKind::kRestart, i);
  for (uint32_t i = 0; i < kSimulatedClients; ++i) {
    agenda_.At(workload_.DrawPause(), EventKind::kBegin, i);
  }
  for (size_t i = 0; i < faults_.size(); ++i) {
    agenda_.At(faults_[i].time, EventKind::kFaultBegins, 0, i);
  }
  agenda_.At(options_.chaos, EventKind::kHeal);
}

WorldResult World::Run() {
  while (checks_.violation().empty() && !converged_) {
    ++events_;
    Handle(agenda_.Next());
  }
  WorldResult result;
  Finish(result);
  return result;
}

void World::Handle(const Event& event) {
  const auto kind = static_cast<EventKind>(event.kind);
  switch (kind) {
    case EventKind::kTick:
    case EventKind::kDeliver:
    case EventKind::kFrameArrives:
    case EventKind::kAppends:
    case EventKind::kApplies:
    case EventKind::kPlan:
    case EventKind::kPrepare:
    case EventKind::kSnapshots:
    case EventKind::kCopy:
    case EventKind::kCourier:
    case EventKind::kRestart:
    case EventKind::kRequestArrives:
      return HandleReplicaEvent(event, kind);
    default:
      return HandleWorldEvent(event, kind);
  }
}

void World::HandleWorldEvent(const Event& event, EventKind kind) {
  switch (kind) {
    case EventKind::kFaultBegins:
      trace_.Note(event, event.b);
      return BeginFault(event.b);
    case EventKind::kFaultEnds:
      trace_.Note(event, event.b);
      if (!healed_) chaos_.End(faults_[event.b]);
      return;
    case EventKind::kOperator:
      trace_.Note(event, 0);
      return operator_.LookAfter(event.a);
    case EventKind::kBegin:
      trace_.Note(event, 0);
      return Act(event.a, workload_.Begin(event.a, agenda_.now()));
    case EventKind::kAnswerArrives: {
      const ClientAnswer answer = client_mail_.TakeAnswer(event.b);
      trace_.Note(event, uint64_t{answer.client} << 40 | uint64_t{answer.attempt} << 8 |
                             static_cast<uint64_t>(answer.kind));
      return Act(answer.client, workload_.OnAnswer(answer, agenda_.now()));
    }
    case EventKind::kTimeout:
      trace_.Note(event, event.b);
      return Act(event.a,
                 workload_.OnTimeout(event.a, static_cast<uint32_t>(event.b), agenda_.now()));
    case EventKind::kForeignTick:
      trace_.Note(event, 0);
      return TickForeignReplicas();
    case EventKind::kHeal:
      trace_.Note(event, 0);
      return Heal();
    default:
      return LookForConvergence();
  }
}

void World::HandleReplicaEvent(const Event& event, EventKind kind) {
  Machine& machine = room_.at(event.a);
  if (machine.paused_until > agenda_.now()) {  // it stands still, and finds all when it goes on
    coverage_.Hit(Rare::kHeldByPause);
    return agenda_.At(machine.paused_until, kind, event.a, event.b);
  }
  switch (kind) {
    case EventKind::kRestart:
      trace_.Note(event, event.b);
      return room_.Restart(event.a, event.b != 0);
    case EventKind::kDeliver:
    case EventKind::kFrameArrives:
    case EventKind::kRequestArrives:
      HandleArrival(event, kind);
      break;
    default:
      if (!machine.replica->running() || event.b != machine.replica->life()) return;
      trace_.Note(event, 0);
      HandleWork(event, kind);
      break;
  }
}

void World::HandleWork(const Event& event, EventKind kind) {
  Machine& machine = room_.at(event.a);
  VirtualReplica& replica = *machine.replica;
  switch (kind) {
    case EventKind::kTick:
      if (!machine.clock.is_right()) coverage_.Hit(Rare::kTickOfBadClock);
      replica.Tick();
      if (replica.running()) room_.ScheduleTick(event.a);
      return;
    case EventKind::kApplies:
      replica.RunApplies();
      break;
    case EventKind::kAppends:
      replica.RunAppends();
      break;
    case EventKind::kPlan:
      replica.RunPlan();
      break;
    case EventKind::kPrepare:
      replica.RunPrepare();
      break;
    case EventKind::kSnapshots:
      replica.RunSnapshots();
      break;
    case EventKind::kCopy:
      replica.RunCopy();
      break;
    default:
      replica.RunCourier();
      break;
  }
  room_.NoticeFailure(event.a);
}

void World::HandleArrival(const Event& event, EventKind kind) {
  VirtualReplica& replica = *room_.at(event.a).replica;
  if (kind == EventKind::kDeliver) {
    memory::Pooled<Message> message = mail_.TakeMessage(event.b);
    trace_.Note(event, static_cast<uint64_t>(message->type) << 56 ^ message->term.value << 40 ^
                           message->log.index.value << 8 ^
                           static_cast<uint64_t>(message->from) << 4 ^ uint64_t{message->reject});
    if (trace_.tells()) trace_.Tell(agenda_.now(), Mail::Described(*message));
    DeliverToForeignReplica(*message);
    if (replica.running()) replica.Deliver(std::move(message));
  } else if (kind == EventKind::kFrameArrives) {
    const std::string frame = mail_.TakeFrame(event.b);
    trace_.Note(event, frame.size());
    if (replica.running()) replica.DeliverPiece(frame);
  } else {
    const ClientRequest request = client_mail_.TakeRequest(event.b);
    trace_.Note(event, uint64_t{request.client} << 32 | request.attempt);
    if (replica.running()) replica.Request(request);
  }
}

void World::Send(const Message& message) {
  if (message.reject) {
    if (message.type == MessageType::kPreVoteReply) coverage_.Hit(Rare::kPreVoteRefused);
    if (message.type == MessageType::kVoteReply) coverage_.Hit(Rare::kVoteRefused);
    if (message.type == MessageType::kAppendReply) coverage_.Hit(Rare::kAppendRefused);
  }
  checks_.OnSend(message);
  mail_.Send(message);
}

void World::SendPiece(const SnapshotPiece& piece) {
  mail_.SendFrame(
      {.from = static_cast<uint32_t>(piece.from) - 1, .to = static_cast<uint32_t>(piece.to) - 1},
      piece.frame);
}

void World::Answer(ReplicaId replica, const ClientAnswer& answer) {
  ClientAnswer told = answer;
  const VirtualReplica& answering = *room_.of(replica).replica;
  if (answering.running()) told.leader = answering.node().leader();
  if (told.kind == ClientAnswer::Kind::kRefused && told.read) coverage_.Hit(Rare::kReadRefused);
  if (told.kind == ClientAnswer::Kind::kDone && told.read) {
    coverage_.Hit(Rare::kReadAnswered);
    const bool follows = told.leader != kNoReplica && told.leader != replica;
    if (follows) coverage_.Hit(Rare::kReadByFollower);
  }
  client_mail_.Send(told, replica);
}

VirtualTime World::DrawMicroseconds(uint64_t least, uint64_t more) {
  return static_cast<VirtualTime>(least + random_.Below(more)) * kMicrosecond;
}

void World::ScheduleWork(ReplicaId replica, EventKind kind, VirtualTime delay) {
  agenda_.After(delay, kind, static_cast<uint32_t>(replica) - 1, room_.of(replica).replica->life());
}

VirtualTime World::DiskTime(ReplicaId replica, VirtualTime usual) {
  const VirtualTime slower = room_.of(replica).disk_slower;
  if (slower > 0) coverage_.Hit(Rare::kDiskSlowed);
  return usual + slower;
}

void World::ScheduleAppends(ReplicaId replica) {
  ScheduleWork(replica, EventKind::kAppends, DiskTime(replica, DrawMicroseconds(100, 2000)));
}

// Half of the time at once, as the runtime does for a lone request.
void World::ScheduleApplies(ReplicaId replica) {
  const VirtualTime drawn = DrawMicroseconds(0, 1000);
  const VirtualTime slower = room_.of(replica).applies_slower;
  if (slower > 0) coverage_.Hit(Rare::kAppliesSlowed);
  ScheduleWork(replica, EventKind::kApplies, slower + (drawn < 500 * kMicrosecond ? 0 : drawn));
}

// Some plans are slow enough to be overtaken. On a slowed machine some exceed the stall timeout.
void World::SchedulePlan(ReplicaId replica) {
  const uint64_t draw = random_.Below(400);
  uint64_t longest_us = draw < 20 ? 100'000 : 1000;
  if (draw < 100 && room_.of(replica).disk_slower > 0) longest_us = 4'000'000;
  ScheduleWork(replica, EventKind::kPlan, DrawMicroseconds(0, longest_us));
}

// Sometimes so late that the log has to make its segment itself.
void World::SchedulePrepare(ReplicaId replica) {
  const uint64_t longest = random_.Below(8) == 0 ? 5'000'000 : 30'000;
  ScheduleWork(replica, EventKind::kPrepare, DiskTime(replica, DrawMicroseconds(0, longest)));
}

void World::ScheduleSnapshots(ReplicaId replica) {
  ScheduleWork(replica, EventKind::kSnapshots, DiskTime(replica, DrawMicroseconds(500, 100'000)));
}

void World::ScheduleCopy(ReplicaId replica) {
  const VirtualTime slower = room_.of(replica).copies_slower;
  if (slower > 0) coverage_.Hit(Rare::kCopySlowed);
  copy_delays_[replica] = slower;
  ScheduleWork(replica, EventKind::kCopy,
               slower + DiskTime(replica, DrawMicroseconds(500, 100'000)));
}

void World::ScheduleCourier(ReplicaId replica) {
  ScheduleWork(replica, EventKind::kCourier, DiskTime(replica, DrawMicroseconds(100, 5000)));
}

void World::Act(uint32_t client, const Workload::Action& action) {
  switch (action.kind) {
    case Workload::Action::Kind::kNothing:
      return;
    case Workload::Action::Kind::kBegin:
      return agenda_.After(action.delay, EventKind::kBegin, client);
    case Workload::Action::Kind::kSend:
      if (client_mail_.Send(action.request, action.to, action.delay) > 1) {
        workload_.OnDoubled(client);
      }
      return agenda_.After(action.delay + Workload::kAnswerTimeout, EventKind::kTimeout, client,
                           action.request.attempt);
  }
}

void World::BeginFault(uint64_t place) {
  const Fault& fault = faults_[place];
  if (trace_.tells()) trace_.Tell(agenda_.now(), ToString(fault));
  if (fault.duration > 0) agenda_.After(fault.duration, EventKind::kFaultEnds, 0, place);
  if (fault.kind == FaultKind::kEmptyDisks) return InsertEmptyDisks(fault);
  fault.kind == FaultKind::kForeignDisk ? InsertForeignDisk(fault) : chaos_.Begin(fault);
}

// A founder that has stored nothing cannot tell which group is its own (docs/raft.md).
void World::InsertForeignDisk(const Fault& fault) {
  if (!foreign_.empty() || fault.a >= voters_ || voters_ < 3 || !room_.operator_is_done()) return;
  for (uint32_t i = 0; i < voters_; ++i) {
    if (i != fault.a && !room_.at(i).replica->has_stored_proposal()) return;
  }
  StartForeignReplica({kSimulatedCluster, ReplicaId{fault.a + 1}, voters_, fault.amount},
                      fault.duration);
  coverage_.Hit(Rare::kForeignDisk);
  const VirtualReplica* leader = room_.Leader();
  if (leader != nullptr && leader->node().identity() == kNoIdentity)
    coverage_.Hit(Rare::kForeignDiskWithoutIdentity);
}

// As if their disks were not mounted. The original disks return when the fault ends.
void World::InsertEmptyDisks(const Fault& fault) {
  if (!foreign_.empty() || voters_ < 3 || !room_.operator_is_done()) return;
  const uint32_t majority = (voters_ / 2) + 1;
  if (!room_.at((fault.a + majority) % voters_).replica->has_stored_proposal())
    return LoseDiskBeforeFounding(fault.a % voters_);
  for (uint32_t i = 0; i < majority; ++i) {
    StartForeignReplica({.cluster = kSimulatedCluster,
                         .id = ReplicaId{((fault.a + i) % voters_) + 1},
                         .voters = voters_,
                         .seed = options_.seed,
                         .is_empty = true},
                        fault.duration);
  }
}

// A founder that has not voted yet can start again as a founder.
void World::LoseDiskBeforeFounding(uint32_t index) {
  VirtualReplica& replica = *room_.at(index).replica;
  if (!replica.running() || replica.node().term() != Term{0}) return;
  room_.EndProcess(index, kSecond);
  replica.disk().Replace();
  coverage_.Hit(Rare::kFounderDiskLost);
}

void World::StartForeignReplica(const ForeignReplica::Options& options, VirtualTime duration) {
  room_.EndProcess(static_cast<uint32_t>(options.id) - 1, duration);
  room_.of(options.id).runs_foreign_replica = true;
  if (foreign_.empty()) agenda_.After(kTickTime, EventKind::kForeignTick);
  foreign_.try_emplace(options.id, options, mail_, checks_);
  foreign_until_ = agenda_.now() + duration;
}

// Replicas on empty disks hear only each other's campaigns, and refusals. The group must not come
// to rely on them, because their votes and entries vanish with the fault.
void World::DeliverToForeignReplica(Message& message) {
  const auto found = foreign_.find(message.to);
  if (found == foreign_.end()) return;
  const bool is_election = message.type <= MessageType::kVoteReply;
  const bool is_of_empty = foreign_.contains(message.from) && message.log.index == LogIndex{0};
  if (!found->second.is_empty() || (is_election && (is_of_empty || message.reject)))
    found->second.Deliver(message);
}

void World::TickForeignReplicas() {
  if (!healed_ && agenda_.now() < foreign_until_) {
    for (auto& [id, replica] : foreign_) {
      replica.Tick();
      if (replica.is_held()) coverage_.Hit(Rare::kEmptyMajorityHeld);
    }
    return agenda_.After(kTickTime, EventKind::kForeignTick);
  }
  for (const auto& [id, replica] : foreign_) {
    room_.of(id).runs_foreign_replica = false;
    agenda_.After(0, EventKind::kRestart, static_cast<uint32_t>(id) - 1);
  }
  foreign_.clear();
}

// Its owner may destroy it now. It can have been added again, but the group must not rely on it.
void World::OnToldOfRemoval(ReplicaId replica) {
  coverage_.Hit(Rare::kRemovalTold);
  const VirtualReplica* leader = room_.Leader();
  if (leader == nullptr || !leader->node().configuration().HasVoter(replica)) return;
  if (leader->applied() == checks_.committed())
    checks_.Fail("a voter is told that it has been removed");
}

// The leader now waits ten times as long as the copy took (docs/checkpoints.md). The part of that
// wait which a fault has caused counts as part of the fault.
void World::OnCopyFailed(ReplicaId leader) {
  const VirtualTime delay = copy_delays_[leader];
  // Each refusal of a kept copy starts the wait again, but no fault explains a series of them now.
  if (healed_) copy_delays_.erase(leader);
  if (delay > 0) copy_backoff_until_ = std::max(copy_backoff_until_, agenda_.now() + (10 * delay));
}

// No fault is left, and everybody who is down comes up.
void World::Heal() {
  healed_ = true;
  network_.Heal();
  room_.Repair();
  completed_at_heal_ = workload_.least_completed();
  committed_at_heal_ = checks_.committed();
  agenda_.After(kLookAgain, EventKind::kLookForConvergence);
}

// What an operator does who finds a change half way.
void World::LeaveJoint() {
  const VirtualReplica* leader = room_.Leader();
  if (leader == nullptr) return;
  const Configuration& group = leader->node().configuration();
  if (!group.IsJoint() || group.auto_leave) return;
  room_.AskLeader({.kind = ReplicaRequest::Kind::kChangeMembers, .change = {}});
}

// As docs/raft.md says to, for one that was no member when such a release drew the identity.
void World::ReplaceRejectedLearner() {
  const VirtualReplica* leader = room_.Leader();
  if (leader == nullptr || !HasUnmarkedFounders(options_) ||
      leader->node().identity() == kNoIdentity)
    return;
  for (const ReplicaId id : leader->node().configuration().learners) {
    const VirtualReplica& learner = *room_.of(id).replica;
    if (!learner.running() || learner.node().identity() != kNoIdentity) continue;
    const GroupIdentity mark = learner.node().origin();
    if (mark != kNoIdentity && mark != leader->node().identity())
      room_.LoseDisk(static_cast<uint32_t>(id) - 1);
  }
}

bool World::Converged() {
  ReplaceRejectedLearner();
  LeaveJoint();
  if (workload_.least_completed() < completed_at_heal_ + kOperationsAfterHeal) return false;
  if (!room_.operator_is_done()) return false;
  // A member must catch up although new checkpoints keep replacing the leader's full snapshot.
  if (HasDatabases(options_) && !MembersHaveApplied(committed_at_heal_)) return false;
  workload_.Finish();
  return workload_.idle() && WhyNotConverged(room_).empty();
}

bool World::MembersHaveApplied(LogIndex index) const {
  const VirtualReplica* leader = room_.Leader();
  return leader != nullptr && std::ranges::all_of(room_.machines(), [&](const Machine& machine) {
           const VirtualReplica& replica = *machine.replica;
           return !leader->node().configuration().HasMember(replica.id()) ||
                  (replica.running() && replica.applied() >= index);
         });
}

// No later entry helps the new member to a full snapshot. Founders come first: a former voter makes
// the leader take a checkpoint of its last entry. Returns false if no machine can be spared.
bool World::ReplaceMemberOfIdleGroup() {
  for (uint32_t i = 0; i < replicas_; ++i) {
    if (room_.at(i).replica.get() == room_.Leader() || !room_.CanDoWithout(i)) continue;
    room_.LoseDisk(i);
    last_fault_ = agenda_.now();
    return true;
  }
  return false;
}

void World::LookForConvergence() {
  converged_ = Converged();
  if (converged_ && has_replaced_idle_member_) {
    coverage_.Hit(Rare::kIdleGroupJoined);
  } else if (converged_ && HasDatabases(options_)) {
    has_replaced_idle_member_ = ReplaceMemberOfIdleGroup();
    converged_ = !has_replaced_idle_member_;
  }
  if (!converged_ && agenda_.now() > std::max(last_fault_, copy_backoff_until_) + options_.heal) {
    const std::string why = WhyNotConverged(room_);
    checks_.Fail(absl::StrCat("not converged ", options_.heal / kSecond,
                              " s after the last fault: ", why.empty() ? "a client waits" : why,
                              DescribedAll(room_)));
  }
  agenda_.After(kLookAgain, EventKind::kLookForConvergence);
}

void World::Finish(WorldResult& result) {
  room_.EndAll();
  result.history = workload_.TakeHistory();
  if (checks_.violation().empty()) {
    const LinearizabilityResult linear = CheckLinearizability(result.history);
    if (linear.verdict != Verdict::kLinearizable) checks_.Fail(linear.explanation);
  }
  result.violation = checks_.violation();
  result.trace_hash = trace_.hash();
  result.trace = trace_.TakeText();
  result.events = events_;
  result.checks = checks_.checks();
  result.simulated = agenda_.now();
  result.converged_after = agenda_.now() - last_fault_;
  result.replicas = voters_;
  result.coverage = coverage_;
  result.faults = faults_;
}

}  // namespace

bool HasDatabases(const WorldOptions& options) {
  return options.state.make == nullptr && options.seed >= kFirstDatabaseSeed &&
         options.seed % kSeedsPerBlock < kDatabaseSeedsPerBlock;
}

bool AwaitsAllFounders(const WorldOptions& options) {
  return options.seed >= kFirstDatabaseSeed && !HasUnmarkedFounders(options) &&
         memory::SplitMix(options.seed ^ 0x6177616974).Below(3) != 0;
}

// The placement service has its own forwarding.
bool ForwardsProposals(const WorldOptions& options) {
  return options.state.make == nullptr && memory::SplitMix(options.seed ^ 0x666f7277).Below(3) == 0;
}

uint64_t DatabaseSeed(uint64_t number) {
  return kFirstDatabaseSeed + (number / kDatabaseSeedsPerBlock * kSeedsPerBlock) +
         (number % kDatabaseSeedsPerBlock);
}

std::vector<Fault> WorldFaults(const WorldOptions& options) {
  return DrawFaults({.seed = options.seed,
                     .replicas = MachinesOf(options),
                     .clients = kSimulatedClients,
                     .until = options.chaos,
                     .good_clocks = ElectionsOf(options).lease.enabled,
                     .has_databases = HasDatabases(options),
                     .awaited_founders = AwaitsAllFounders(options) ? VotersOf(options) : 0,
                     .forwards_proposals = ForwardsProposals(options)});
}

WorldResult RunWorld(const WorldOptions& options) {
  const PoolCensus before;
  WorldResult result = World(options).Run();
  if (result.violation.empty()) result.violation = before.Difference();
  return result;
}

}  // namespace blixard::raft
