"""Bugs that other implementations shipped, each of which a test must notice.

`name` begins with the row of the list of known Raft bugs. An edit names a file, a text that must stand in it exactly
once, and what stands there instead in the copy that planted_bugs.bzl makes: BUG is true while the switch is on.
"""

def _bug(name, says, tests, edits, hangs = False):
    """`hangs`: some of the tests do not end with the bug, which counts as failing."""
    return struct(name = name, says = says, tests = tests, edits = edits, hangs = hangs)

BUGS = [
    _bug(
        "kS1CommitsPriorTerm",
        "counts replicas of entries of earlier terms",
        tests = [
            "RaftScenariosTest.S1_EntryOfEarlierTermIsNotCommittedByCounting",
            "ProtocolScript.figure8_committed",
            "ProtocolScript.figure8_overwritten",
        ],
        edits = [
            (
                "raft/core:leader.cc",
                "if (log.TermAt(index) != state_.term) return;",
                "if (log.TermAt(index) != state_.term && !BUG) return;",
            ),
        ],
    ),
    _bug(
        "kS2CountsOneTooFew",
        "one acknowledgement less than a majority commits",
        tests = ["RaftScenariosTest.S2_TwoOfFiveDoNotCommit"],
        edits = [
            (
                "raft/core:quorum.cc",
                "const size_t rank = (acked.size() - 1) / 2;",
                "const size_t rank = (acked.size() - 1) / 2 + (BUG && acked.size() > 1 ? 1 : 0);",
            ),
        ],
    ),
    _bug(
        "kS3KeepsOldMembership",
        "an installed snapshot does not replace the configuration",
        tests = ["SnapshotScenariosTest.S3_SnapshotReplacesTheMembership"],
        edits = [
            (
                "raft/core:snapshot.cc",
                "state_.configuration = snapshot.configuration;",
                "if (!BUG) state_.configuration = snapshot.configuration;",
            ),
        ],
    ),
    _bug(
        "kS4SecondChangeAtOnce",
        "a change is accepted while another is not applied",
        tests = [
            "MembershipScenariosTest.S4_NoSecondChangeBeforeTheFirstIsApplied",
            "MembershipScenariosTest.S4_NoChangeBeforeTheLeadersOwnEntryIsCommitted",
            "MembershipScenariosTest.S4_NewLeaderWaitsForTheChangeItInherited",
            "ProtocolScript.change_one_at_a_time",
        ],
        edits = [
            (
                "raft/core:leader_changes.cc",
                "  if (!HasCommittedInTerm()) {",
                """  if (BUG) return absl::OkStatus();
  if (!HasCommittedInTerm()) {""",
            ),
        ],
    ),
    _bug(
        "kS4CampaignsUnapplied",
        "campaigns with a committed change not applied",
        tests = ["MembershipScenariosTest.S4_NoCampaignWithACommittedChangeNotApplied"],
        edits = [("raft/core:election.cc", "return !HasUnappliedChange();", "return BUG || !HasUnappliedChange();")],
    ),
    _bug(
        "kS4RestartDoubtsChanges",
        "a start forgets that earlier changes in the log are committed",
        tests = [
            "MembershipScenariosTest.S4_RestartKnowsThatAllChangesInTheLogButTheLastAreCommitted",
            "MembershipScenariosTest.L6_RestartKnowsThatAConfirmedChangeIsCommitted",
            "ProtocolScript.replace_all_voters_restart",
            "ProtocolScript.replace_all_voters_split",
        ],
        edits = [
            (
                "raft/core:raw_node.cc",
                "  bool shown = false;",
                """  if (BUG) return LogIndex{0};
  bool shown = false;""",
            ),
        ],
    ),
    _bug(
        "kS5LeavesUncommittedJoint",
        "a new leader leaves joint before anything of its term committed",
        tests = ["MembershipScenariosTest.S5_RecoveredJointIsNotLeftBeforeSomethingIsCommitted"],
        edits = [
            (
                "raft/core:leader_changes.cc",
                "if (!HasCommittedInTerm() || pending_change_ > state_.applied) return;",
                "if (!BUG && (!HasCommittedInTerm() || pending_change_ > state_.applied)) return;",
            ),
        ],
    ),
    _bug(
        "kS6HeartbeatReplyKeepsLeader",
        "a higher term in a heartbeat reply does not end leadership",
        tests = ["LeadershipScenariosTest.S6_HigherTermInAHeartbeatReplyEndsLeadership"],
        edits = [
            (
                "raft/core:raw_node.cc",
                "    if (!hypothetical) BecomeFollower(message.term, kNoReplica);",
                """    if (BUG && message.type == MessageType::kHeartbeatReply) {
      state_.term = message.term;
    } else if (!hypothetical) {
      BecomeFollower(message.term, kNoReplica);
    }""",
            ),
        ],
    ),
    _bug(
        "kS7ForgetsVote",
        "the vote is not stored with the term",
        tests = [
            "LeadershipScenariosTest.S7_VoteIsStoredWithItsTerm",
            "ProtocolScript.vote_survives_restart",
        ],
        edits = [
            (
                "raft/core:ready_queue.cc",
                "given.vote = handed.vote;",
                "given.vote = BUG ? kNoReplica : handed.vote;",
            ),
        ],
    ),
    _bug(
        "kS7StoresTermAfterEntries",
        "an entry is on the disk before its term and vote are",
        tests = ["WalCrashTest.SyncedDataSurvivesAndTheRestIsAPrefix"],
        edits = [
            ("raft/storage:wal.cc", "  if (hard_state.has_value()) {", "  if (!BUG && hard_state.has_value()) {"),
        ],
    ),
    _bug(
        "kS8ReadsBeforeOwnCommit",
        "a new leader answers reads from its old commit index",
        tests = [
            "LeadershipScenariosTest.S8_ReadWaitsForACommitInTheLeadersTerm",
            "ProtocolScript.read_index_postponed",
        ],
        edits = [
            (
                "raft/core:leader_reads.cc",
                "return reads_.HasUnstarted() && HasCommittedInTerm();",
                "return reads_.HasUnstarted() && (BUG || HasCommittedInTerm());",
            ),
        ],
    ),
    _bug(
        "kS9ReusesRound",
        "reads join a round that began before them",
        tests = ["LeadershipScenariosTest.S9_AnswersOfEarlierRoundsConfirmNothing"],
        edits = [
            (
                "raft/core:leader_reads.cc",
                "  if (CanStartReads()) SendHeartbeats();",
                """  if (!CanStartReads()) return;
  if (!BUG || rounds_.last() == 0) return SendHeartbeats();
  reads_.Start(rounds_.last(), state_.log.commit_index());
  AnswerReads();""",
            ),
        ],
    ),
    _bug(
        "kS9TokensOfAnyLife",
        "tokens of two lives of a replica are the same",
        tests = ["LeadershipScenariosTest.S9_TokensOfTwoLivesDiffer"],
        edits = [
            (
                "raft/core:raw_node.cc",
                "config.OwnSeed() ^ config.incarnation",
                "config.OwnSeed() ^ (BUG ? 0 : config.incarnation)",
            ),
        ],
    ),
    _bug(
        "kS10LeaseNeverEnds",
        "the lease is not measured against the clock",
        tests = [
            "LeadershipScenariosTest.S10_LeaseEndsBeforeAnybodyElseCanBeElected",
            "ProtocolScript.lease_read",
        ],
        edits = [
            (
                "raft/core:leader_reads.cc",
                "if (age + lease.clock_error_ticks",
                "if (!BUG && age + lease.clock_error_ticks",
            ),
        ],
    ),
    _bug(
        "kS10LeaseForgetsStalls",
        "time that the owner was held up does not count for the lease",
        tests = [
            "LeadershipScenariosTest.S10_LeaseEndsWhileTheLeaderIsHeldUp",
            "LeadershipScenariosTest.S10_AnswerToARoundFromBeforeAStallRenewsNothing",
        ],
        edits = [
            (
                "raft/core:raw_node.cc",
                "state_.clock = std::max(state_.clock, ticks);",
                "state_.clock = std::max(state_.clock, BUG ? state_.ticks : ticks);",
            ),
        ],
    ),
    _bug(
        "kS10LeaseSurvivesTransfer",
        "the lease outlives a leadership transfer",
        tests = [
            "LeadershipScenariosTest.S10_LeaseDoesNotSurviveATransfer",
            "ProtocolScript.lease_read",
        ],
        edits = [("raft/core:leader_reads.cc", "|| lease_is_broken_)", "|| (lease_is_broken_ && !BUG))")],
    ),
    _bug(
        "kS10RestartForgetsPromise",
        "a restarted replica votes in spite of a lease",
        tests = ["LeadershipScenariosTest.S10_RestartedReplicaKeepsThePromiseItMayHaveMade"],
        edits = [
            (
                "raft/core:raw_node.cc",
                "return state_.config.lease.enabled ?",
                "return state_.config.lease.enabled && !BUG ?",
            ),
        ],
    ),
    _bug(
        "kS10FirstBootForgetsPromise",
        "a replica that has stored no term yet votes in spite of a lease",
        tests = [
            "LeadershipScenariosTest.S10_ReplicaThatStoredNoTermMayHavePromised",
            "ProtocolScript.lease_first_boot",
        ],
        edits = [
            (
                "raft/core:raw_node.cc",
                "uint64_t RawNode::PromiseOfEarlierLife() const {",
                """uint64_t RawNode::PromiseOfEarlierLife() const {
  if (BUG && state_.term == Term{0}) return 0;""",
            ),
        ],
    ),
    _bug(
        "kS10HigherTermForgetsPromise",
        "a message of a higher term ends what a lease relies on",
        tests = [
            "LeadershipScenariosTest.S10_PromiseOutlivesAHigherTerm",
            "ProtocolScript.lease_promise_higher_term",
        ],
        edits = [
            (
                "raft/core:election.cc",
                "    in_term_ = {};",
                """    in_term_ = {};
    if (BUG) promised_until_ = PromiseOfEarlierLife();""",
            ),
        ],
    ),
    _bug(
        "kS11CountsOldAcks",
        "acknowledgements of an earlier term are counted",
        tests = ["LeadershipScenariosTest.S11_AcknowledgementsOfAnEarlierTermAreNotCounted"],
        edits = [
            (
                "raft/core:raw_node.cc",
                "  if (message.term < state_.term) {",
                "  if (message.term < state_.term && !(BUG && message.type == MessageType::kAppendReply)) {",
            ),
        ],
    ),
    _bug(
        "kS11AnswersByIndex",
        "success is told for another entry at the same index",
        tests = ["ReplicaTest.IsolatedLeaderAnswersUnknown"],
        edits = [
            (
                "raft/runtime:replica/proposal_pipeline.cc",
                "  if (pending_.front()->entry != entry) return {};",
                """  const EntryId first = pending_.front()->entry;
  if (BUG ? first.index != entry.index : first != entry) return {};""",
            ),
            (
                "raft/runtime:replica/proposal_pipeline.cc",
                "  }\n  EndPending();",
                "  }\n  if (!BUG) EndPending();",
            ),
        ],
        hangs = True,
    ),
    _bug(
        "kS12TruncatesSuffix",
        "an append cuts what follows it, conflict or not",
        tests = ["RaftScenariosTest.S12_OvertakenAppendDoesNotTruncateWhatFollows"],
        edits = [
            (
                "raft/core:follower.cc",
                "  if (held == entries.size()) return;",
                """  if (BUG && held == entries.size() && held > 0 && entries.back().index < state_.log.last_index()) {
    state_.log.TruncateFrom(entries.back().index + 1);
    state_.ready.TruncateFrom(entries.back().index + 1);
  }
  if (held == entries.size()) return;""",
            ),
        ],
    ),
    _bug(
        "kS12PurgedIsConflict",
        "an append that begins below the compacted log is refused",
        tests = ["SnapshotScenariosTest.S12_AppendThatBeginsBelowTheCompactedLogIsNoConflict"],
        edits = [
            (
                "raft/core:follower.cc",
                "if (append.log.index < state_.log.base().index) {",
                "if (append.log.index < state_.log.base().index && !BUG) {",
            ),
            (
                "raft/core:follower.cc",
                """  if (!state_.configuration.IsEmpty()) {
    CHECK_GT(append.log.index""",
                """  if (!state_.configuration.IsEmpty() && !BUG) {
    CHECK_GT(append.log.index""",
            ),
        ],
    ),
    _bug(
        "kS13CommitsStaleTail",
        "commits up to the end of the log, verified or not",
        tests = ["RaftScenariosTest.S13_EmptyAppendDoesNotCommitAStaleTail"],
        edits = [
            (
                "raft/core:follower.cc",
                "state_.log.CommitTo(std::min(append.commit, in_term_.verified));",
                "state_.log.CommitTo(std::min(append.commit, BUG ? state_.log.last_index() : in_term_.verified));",
            ),
        ],
    ),
    _bug(
        "kS13AcknowledgesStaleTail",
        "acknowledges up to the end of the log, verified or not",
        tests = ["RaftScenariosTest.S13_StaleTailIsNotAcknowledged"],
        edits = [
            (
                "raft/core:follower.cc",
                "AcceptAppend(append, std::max(last, state_.log.commit_index()));",
                "AcceptAppend(append, std::max(last, BUG ? state_.log.last_index() : state_.log.commit_index()));",
            ),
        ],
    ),
    _bug(
        "kS14OverwrittenAppendStable",
        "completion of an overwritten append stabilises newer entries",
        tests = [
            "RaftScenariosTest.S14_OverwrittenAppendDoesNotMakeItsSuccessorStable",
            "LeadershipScenariosTest.S14_CompletionOfAnOverwrittenAppendMakesNothingNewerStable",
            "ProtocolScript.async_append_overwritten",
        ],
        edits = [
            (
                "raft/core:follower.cc",
                "    state_.ready.TruncateFrom(first_missing);",
                "    if (!BUG) state_.ready.TruncateFrom(first_missing);",
            ),
        ],
    ),
    _bug(
        "kS15AppliesBeforeStable",
        "entries are applied that are not durable here",
        tests = [
            "RaftScenariosTest.S15_FollowerAppliesOnlyWhatIsStable",
            "DurableWorldTest.RestartsAfterAPowerLossDuringASlowWrite",
        ],
        edits = [
            (
                "raft/core:raft_log.h",
                "return std::min(stable_, commit_);",
                "return BUG ? commit_ : std::min(stable_, commit_);",
            ),
        ],
    ),
    _bug(
        "kS15CountsUnstable",
        "a leader counts what is not durable with itself",
        tests = [
            "RaftScenariosTest.S15_LoneVoterAppliesOnlyWhatIsStable",
            "ProtocolScript.single_voter_commit",
        ],
        edits = [
            (
                "raft/core:leader.cc",
                "  state_.log.Append(std::move(entry));",
                """  state_.log.Append(std::move(entry));
  if (BUG) AdvanceCommit();""",
            ),
            (
                "raft/core:leader.cc",
                "CommittedIndex(state_.configuration, [this](ReplicaId voter) {",
                """CommittedIndex(state_.configuration, [this](ReplicaId voter) {
    if (BUG && voter == state_.config.id) return state_.log.last_index();""",
            ),
        ],
    ),
    _bug(
        "kS16ForgetsPages",
        "committed entries that did not fit a page are forgotten",
        tests = [
            "RaftScenariosTest.S16_PagesOfCommittedEntriesForgetNothing",
            "LeadershipScenariosTest.S16_ApplyingIsBoundedAndForgetsNothing",
            "ProtocolScript.committed_pages",
        ],
        edits = [("raft/core:raft_log.cc", "handed_out_ = end - 1;", "handed_out_ = BUG ? to : end - 1;")],
    ),
    _bug(
        "kS17RetriesFailedSync",
        "the log tries again what failed",
        tests = [
            "WalCompactionTest.S17FailedSyncIsFinalForEveryCall",
            "WalTest.FailedSyncIsFinal",
        ],
        edits = [
            (
                "raft/storage:wal.cc",
                """  status = Final(std::move(status));
  if (!status.ok()) {""",
                """  status = Final(std::move(status));
  if (!status.ok() && !BUG) {""",
            ),
        ],
    ),
    _bug(
        "kS17SnapshotSyncsAgain",
        "a snapshot is finished after a failed sync",
        tests = ["SnapshotStoreTest.AFailedSyncIsFinal"],
        edits = [
            ("raft/storage:snapshot_writer.cc", "  status_.Update(synced);", "  if (!BUG) status_.Update(synced);"),
        ],
    ),
    _bug(
        "kS18CutsDamagedMiddle",
        "damage before synced frames is taken for a torn tail",
        tests = ["WalDamageTest.ZeroedSectorBeforeTheLastBatchIsDamage"],
        edits = [
            (
                "raft/storage:wal_reader.cc",
                "if (!last_.tail.witness.has_value()) return",
                "if (BUG || !last_.tail.witness.has_value()) return",
            ),
        ],
    ),
    _bug(
        "kS18TakesStaleFrames",
        "frames of an older use of a recycled segment are taken",
        tests = ["WalCompactionTest.S18StaleFramesOfARecycledSegmentAreNeverRead"],
        edits = [
            (
                "raft/storage:wal_frame.cc",
                "if (LoadLittleEndian<uint64_t>(header + kSequenceAt) != spot.sequence) return",
                "if (!BUG && LoadLittleEndian<uint64_t>(header + kSequenceAt) != spot.sequence) return",
            ),
        ],
    ),
    _bug(
        "kS19ForgetsSync",
        "what is written to the log is not synced",
        tests = [
            "WalCompactionTest.S19SyncedEntriesSurviveWhenAllUnsyncedDataIsLost",
            "WalCrashTest.SyncedDataSurvivesAndTheRestIsAPrefix",
        ],
        edits = [
            (
                "raft/storage:wal.cc",
                "const absl::Status status = file_->WriteSynced(start, blocks);",
                """const absl::Status status =
      BUG ? file_->Write(start, blocks) : file_->WriteSynced(start, blocks);""",
            ),
        ],
    ),
    _bug(
        "kS19ForgetsDirectorySync",
        "the name of a new segment is not synced",
        tests = [
            "WalCompactionTest.S19SyncedEntriesSurviveWhenAllUnsyncedDataIsLost",
            "WalCrashTest.SyncedDataSurvivesAndTheRestIsAPrefix",
        ],
        edits = [
            (
                "raft/storage:wal.cc",
                "absl::Status status = files_.SyncDirectory(options_.directory);",
                "absl::Status status = BUG ? absl::OkStatus() : files_.SyncDirectory(options_.directory);",
            ),
        ],
    ),
    _bug(
        "kS19PromisesBeforeSync",
        "messages that promise something leave before it is durable",
        tests = [
            "LogWriterTest.S19PromisesLeaveOnlyAfterTheOneSyncOfAll",
            "LogWriterTest.S19NothingIsPromisedWhenTheSyncFails",
        ],
        edits = [
            (
                "raft/runtime:replica/log_writer.cc",
                "  const absl::Status stored = Store(tasks);",
                """  if (BUG) SendPromises(tasks);
  const absl::Status stored = Store(tasks);""",
            ),
        ],
    ),
    _bug(
        "kS20KeepsConflictingLog",
        "a snapshot that conflicts with the log does not replace it",
        tests = ["SnapshotScenariosTest.S20_ConflictingLogIsDiscardedWhole"],
        edits = [
            (
                "raft/core:snapshot.cc",
                "&& state_.log.Holds(last)) {",
                "&& (state_.log.Holds(last) || (BUG && last.index <= state_.log.last_index()))) {",
            ),
        ],
    ),
    _bug(
        "kS20ReplayKeepsConflictingLog",
        "a restart brings back the log that a snapshot replaced",
        tests = ["WalCompactionTest.SnapshotReplacesALogThatConflicts"],
        edits = [
            (
                "raft/storage:log_replay.cc",
                """.index = frame.header.index};
  log_.entries.clear();""",
                """.index = frame.header.index};
  if (!BUG) log_.entries.clear();""",
            ),
        ],
    ),
    _bug(
        "kS21SnapshotOfAnyTerm",
        "a snapshot is taken for the term of its sender",
        tests = ["SnapshotScenariosTest.S21_SentSnapshotCarriesItsOwnTermAndConfiguration"],
        edits = [
            (
                "raft/core:leader_snapshots.cc",
                "message.log = snapshot.last;",
                """message.log = snapshot.last;
  if (BUG) message.log.term = state_.term;""",
            ),
        ],
    ),
    _bug(
        "kS21StoresWithoutConfiguration",
        "a snapshot is stored without a valid configuration",
        tests = ["SnapshotStoreTest.NoSnapshotIsWrittenWithoutItsConfiguration"],
        edits = [
            (
                "raft/storage:snapshot_store.cc",
                "  if (!checked.ok()) return checked;",
                "  if (!checked.ok() && !BUG) return checked;",
            ),
        ],
    ),
    _bug(
        "kS22LearnersVote",
        "learners of a snapshot's configuration are counted as voters",
        tests = ["SnapshotScenariosTest.S22_SnapshotTurnsAVoterIntoALearnerAndNotTheReverse"],
        edits = [
            (
                "raft/core:snapshot.cc",
                "  state_.snapshot = snapshot;",
                """  if (BUG && !state_.configuration.IsJoint()) {
    state_.configuration.voters = state_.configuration.Members();
    state_.configuration.learners.clear();
  }
  state_.snapshot = snapshot;""",
            ),
            (
                "raft/core:raw_node.cc",
                "  state_.configuration_index = state_.snapshot.last.index;",
                """  state_.configuration_index = state_.snapshot.last.index;
  if (BUG && !state_.configuration.IsJoint()) {
    state_.configuration.voters = state_.configuration.Members();
    state_.configuration.learners.clear();
  }""",
            ),
            (
                "raft/core:raw_node.cc",
                "  state_.configuration = ConfigurationAfter(state_.configuration, entry.payload.view());",
                """  state_.configuration = ConfigurationAfter(state_.configuration, entry.payload.view());
  if (BUG && !state_.configuration.IsJoint()) {
    state_.configuration.voters = state_.configuration.Members();
    state_.configuration.learners.clear();
  }""",
            ),
        ],
    ),
    _bug(
        "kS23AppliesAgain",
        "after a restart entries are applied twice",
        tests = ["SnapshotScenariosTest.S23_AppliedEntriesAreNotAppliedAgain"],
        edits = [
            (
                "raft/core:raft_log.cc",
                "handed_out_ = restored.applied;",
                "handed_out_ = BUG ? base_.index : restored.applied;",
            ),
        ],
    ),
    _bug(
        "kS23TakesAnyState",
        "a state that does not fit snapshot and log is taken",
        tests = ["SnapshotScenariosTest.S23_StateMachineBehindTheSnapshotOrAheadOfTheLogIsRefused"],
        edits = [
            (
                "raft/core:raw_node.cc",
                "if (restored.applied >= first && restored.applied <= last) return",
                "if (BUG || (restored.applied >= first && restored.applied <= last)) return",
            ),
        ],
    ),
    _bug(
        "kS24AnswersBeforeApply",
        "a proposal is answered before it is applied",
        tests = [
            "ReplicaTest.LoneVoterAnswersWithTheOutcome",
            "ReplicaTest.EveryReplicaAppliesTheSameRequestsInTheSameOrder",
        ],
        edits = [
            (
                "raft/runtime:replica/applier.cc",
                '  CHECK_EQ(entry.index, last_.index + 1) << "entries are applied in order, once";',
                """  CHECK_EQ(entry.index, last_.index + 1) << "entries are applied in order, once";
  if (BUG && item.batch) {
    item.batch->End(ProposalEnd::kCommitted);
    item.batch.Reset();
  }""",
            ),
        ],
    ),
    _bug(
        "kS24AppliesRepeated",
        "a repeated request is applied again",
        tests = ["SessionStateMachineTest.S24NoRequestIsAppliedTwiceAcrossSnapshotsRestartsAndEvictions"],
        edits = [
            (
                "raft/runtime:sessions/session_table.cc",
                "return Admission::kRepeated;",
                "return BUG ? Admission::kNew : Admission::kRepeated;",
            ),
        ],
    ),
    _bug(
        "kS24SnapshotForgetsSessions",
        "what a snapshot restores has forgotten the requests",
        tests = ["SessionStateMachineTest.S24NoRequestIsAppliedTwiceAcrossSnapshotsRestartsAndEvictions"],
        edits = [
            (
                "raft/runtime:sessions/session_state_machine.cc",
                "std::string table = sessions_.Encode();",
                "std::string table = BUG ? SessionTable(sessions_.options()).Encode() : sessions_.Encode();",
            ),
            (
                "raft/runtime:sessions/session_state_machine.cc",
                "if (remembered_.has_value()) remembered = remembered_->Freeze();",
                "if (remembered_.has_value() && !BUG) remembered = remembered_->Freeze();",
            ),
        ],
    ),
    _bug(
        "kS25TakesForeignMessages",
        "cluster and target of a message are not looked at",
        tests = ["RaftScenariosTest.S25_MisroutedMessageChangesNothing"],
        edits = [
            (
                "raft/core:raw_node.cc",
                "if (message.cluster != config.cluster) {",
                "if (message.cluster != config.cluster && !BUG) {",
            ),
            ("raft/core:raw_node.cc", "if (message.to != config.id) {", "if (message.to != config.id && !BUG) {"),
        ],
    ),
    _bug(
        "kS25TakesForeignChunks",
        "pieces of snapshots for others are taken",
        tests = ["SnapshotTransferTest.ChunksForOthersOrDamagedOnesAreDropped"],
        edits = [("raft/storage:snapshot_receiver.cc", "return is_ours &&", "return (is_ours || BUG) &&")],
    ),
    _bug(
        "kS25TakesForeignPeers",
        "a connection is taken whoever it is meant for",
        tests = ["TcpTransportTest.AnotherClusterIsTurnedAway"],
        edits = [("rpc/transport:tcp_stream.cc", "if (!is_ours) {", "if (!is_ours && !BUG) {")],
        hangs = True,
    ),
    _bug(
        "kS25TakesForeignFrames",
        "a connection may carry messages for another replica",
        tests = ["TcpTransportTest.MessageForAnotherReplicaEndsTheConnection"],
        edits = [
            (
                "rpc/transport:message_intake.cc",
                "if (!ours.ok()) return ours;",
                "if (!ours.ok() && !BUG) return ours;",
            ),
        ],
        hangs = True,
    ),
    _bug(
        "kS26ToleratesTwoLeaders",
        "a second leader of one term is followed",
        tests = [
            "RaftScenariosTest.S26_SecondLeaderOfATermStopsTheFollower",
            "RaftScenariosTest.S26_SecondLeaderOfATermStopsTheLeader",
        ],
        edits = [
            (
                "raft/core:follower.cc",
                "CHECK(in_term_.leader == kNoReplica ||",
                "CHECK(BUG || in_term_.leader == kNoReplica ||",
            ),
        ],
    ),
    _bug(
        "kL1SilentToOlderTerm",
        "messages of an older term are dropped without an answer",
        tests = ["RaftScenariosTest.L1_RefusalsCarryTheHigherTerm"],
        edits = [
            (
                "raft/core:raw_node.cc",
                "void RawNode::StepOlderTerm(const Message& message) {",
                """void RawNode::StepOlderTerm(const Message& message) {
  if (BUG) return;""",
            ),
        ],
    ),
    _bug(
        "kL2DropsOlderPreVotes",
        "a pre-vote of an older term is not answered",
        tests = ["ProtocolScript.pre_vote_rolling_upgrade"],
        edits = [
            (
                "raft/core:raw_node.cc",
                "      SendAfterPersist(MessageType::kPreVoteReply, message.from).reject = true;",
                "      if (!BUG) SendAfterPersist(MessageType::kPreVoteReply, message.from).reject = true;",
            ),
        ],
    ),
    _bug(
        "kL3RefusalKeepsTimer",
        "a refused append does not count as contact",
        tests = ["RaftScenariosTest.L3_RefusedAppendsKeepTheFollowerQuiet"],
        edits = [
            (
                "raft/core:raw_node.cc",
                """      FollowLeaderOfTerm(message.from);
      return HandleAppend(message);""",
                """      if (BUG && !state_.log.Holds(message.log)) {
        const uint32_t elapsed = election_elapsed_ticks_;
        FollowLeaderOfTerm(message.from);
        HandleAppend(message);
        election_elapsed_ticks_ = elapsed;
        return;
      }
      FollowLeaderOfTerm(message.from);
      return HandleAppend(message);""",
            ),
        ],
    ),
    _bug(
        "kL4NoCheckQuorum",
        "a leader that hears no quorum stays",
        tests = [
            "LeadershipScenariosTest.L4_LeaderWithoutAQuorumStepsDown",
            "ProtocolScript.check_quorum_step_down",
            "ProtocolScript.one_way_link",
        ],
        edits = [
            (
                "raft/core:leader.cc",
                "if (state_.config.check_quorum &&",
                "if (!BUG && state_.config.check_quorum &&",
            ),
        ],
    ),
    _bug(
        "kL5ForgetsAutoLeave",
        "a new leader does not propose leaving joint",
        tests = [
            "MembershipScenariosTest.L5_NewLeaderLeavesAJointConfigurationOfItsPredecessor",
            "ProtocolScript.auto_leave_by_new_leader",
        ],
        edits = [
            (
                "raft/core:leader_changes.cc",
                "  const ConfigurationChange leave;",
                """  if (BUG && state_.log.TermAt(state_.configuration_index) != state_.term) return;
  const ConfigurationChange leave;""",
            ),
        ],
    ),
    _bug(
        "kL6RemovedLeaderJustStops",
        "a removed leader gives its leadership to nobody",
        tests = [
            "MembershipScenariosTest.L6_RemovedLeaderLeadsUntilItsRemovalIsConfirmedAndThenHandsOver",
            "ProtocolScript.remove_leader",
        ],
        edits = [
            (
                "raft/core:leader_changes.cc",
                "if (best != nullptr) SendTimeoutNow(*best);",
                "if (best != nullptr && !BUG) SendTimeoutNow(*best);",
            ),
        ],
    ),
    _bug(
        "kL6ChangeIsNotConfirmed",
        "a change is done as soon as its leader has applied it",
        tests = [
            "MembershipScenariosTest.L6_ChangeIsDoneWhenAMajorityOfTheNewVotersHasConfirmedIt",
            "ProtocolScript.change_outlives_removed",
            "ProtocolScript.change_outlives_promoter",
            "ProtocolScript.change_outlives_leader_that_left",
        ],
        edits = [
            (
                "raft/core:leader_changes.cc",
                "    return AppendEmpty();",
                """    if (!BUG) return AppendEmpty();
    confirmation_ = state_.applied;""",
            ),
        ],
    ),
    _bug(
        "kL6CompactedChangeCountsAsConfirmed",
        "a new leader takes the change in its snapshot for confirmed",
        tests = ["MembershipScenariosTest.L6_NewLeaderConfirmsAChangeThatItHasCompacted"],
        edits = [
            (
                "raft/core:leader.cc",
                "state.confirmed_change = LogIndex{0};",
                """state.confirmed_change =
      BUG && state.configuration_index <= log.base().index ? state.configuration_index : LogIndex{0};""",
            ),
        ],
    ),
    _bug(
        "kL7HeedsEveryCandidate",
        "no leader stickiness",
        tests = [
            "MembershipScenariosTest.L7_RemovedReplicaDoesNotDisturb",
            "ProtocolScript.leader_stickiness",
        ],
        edits = [
            (
                "raft/core:election.cc",
                "bool RawNode::IgnoresCandidates() const {",
                """bool RawNode::IgnoresCandidates() const {
  if (BUG) return false;""",
            ),
        ],
    ),
    _bug(
        "kL8RefusesAfterElection",
        "a new leader takes its whole log for a pending change for ever",
        tests = ["MembershipScenariosTest.L8_RefusedChangeLeavesTheWayFree"],
        edits = [
            (
                "raft/core:leader.cc",
                "pending_change_(state.log.last_index())",
                "pending_change_(BUG ? LogIndex{UINT64_MAX} : state.log.last_index())",
            ),
        ],
    ),
    _bug(
        "kL9TermOfCompacted",
        "appends to a slow follower are built from compacted entries",
        tests = [
            "SnapshotScenariosTest.L9_ThrottledFollowerBehindTheCompactedLogIsSentASnapshot",
            "ProtocolScript.snapshot_slow_follower",
        ],
        edits = [
            (
                "raft/core:leader_appends.cc",
                """  if (NeedsSnapshot(progress)) {
    if (Withholds""",
                """  if (NeedsSnapshot(progress) && !BUG) {
    if (Withholds""",
            ),
        ],
    ),
    _bug(
        "kL10WindowLeaks",
        "acknowledged appends stay in the window",
        tests = ["ProtocolScript.inflight_limit"],
        edits = [("raft/core:progress.cc", "inflights_.FreeUpTo(match);", "if (!BUG) inflights_.FreeUpTo(match);")],
    ),
    _bug(
        "kL10NeverAsksAgain",
        "a follower whose window is full is not asked again",
        tests = ["RaftScenariosTest.L10_FullWindowOpensAgainAfterTotalLoss"],
        edits = [
            (
                "raft/core:progress.cc",
                """void Progress::OnHeartbeatAnswered() {
  probe_sent_ = false;""",
                """void Progress::OnHeartbeatAnswered() {
  probe_sent_ = false;
  if (BUG) return;""",
            ),
        ],
    ),
    _bug(
        "kL11LossIsNotTold",
        "a follower that lost its disk is never told",
        tests = ["SnapshotScenariosTest.L11_FollowerThatLostItsDiskIsToldAndNeitherVotesNorCampaigns"],
        edits = [
            (
                "raft/core:leader_appends.cc",
                "append.lost_data = progress.MustHearOfLoss();",
                "append.lost_data = progress.MustHearOfLoss() && !BUG;",
            ),
            (
                "raft/core:leader_appends.cc",
                "heartbeat.lost_data = HasLostData(member);",
                "heartbeat.lost_data = HasLostData(member) && !BUG;",
            ),
            (
                "raft/core:leader_snapshots.cc",
                "message.lost_data = peer.progress.MustHearOfLoss();",
                "message.lost_data = peer.progress.MustHearOfLoss() && !BUG;",
            ),
        ],
    ),
    _bug(
        "kL11CountsLostData",
        "a follower that lost data is counted for commits",
        tests = [
            "ProtocolScript.lost_disk_is_not_counted",
            "SnapshotScenariosTest.L11_AcknowledgementsOfWhoLostDataDoNotCount",
        ],
        edits = [
            (
                "raft/core:leader.cc",
                "return FindMember(voter)->progress.acknowledged();",
                """const Progress& progress = FindMember(voter)->progress;
    return BUG ? progress.match() : progress.acknowledged();""",
            ),
        ],
    ),
    _bug(
        "kL11FillsBlankVoter",
        "a voter that lost its disk is filled as if it were new",
        tests = [
            "ProtocolScript.lost_disk_of_voter",
            "ProtocolScript.lost_disk_of_first_voter",
        ],
        edits = [
            (
                "raft/core:leader_snapshots.cc",
                "bool Leader::WithholdsSnapshot(const Member& peer) const {",
                """bool Leader::WithholdsSnapshot(const Member& peer) const {
  if (BUG) return false;""",
            ),
            (
                "raft/core:leader_snapshots.cc",
                "bool Leader::NeedsNewerSnapshot(const Member& peer) const {",
                """bool Leader::NeedsNewerSnapshot(const Member& peer) const {
  if (BUG) return false;""",
            ),
        ],
    ),
    _bug(
        "kL11BlankReplicaVotes",
        "a replica without a configuration votes",
        tests = ["SnapshotScenariosTest.L11_ReplicaWithoutConfigurationVotesForNobodyAndAsksForASnapshot"],
        edits = [
            (
                "raft/core:election.cc",
                "if (lost_data_ || state_.configuration.IsEmpty()) return false;",
                "if (lost_data_ || (state_.configuration.IsEmpty() && !BUG)) return false;",
            ),
        ],
    ),
    _bug(
        "kL12SnapshotRetriedAtOnce",
        "a failed snapshot is sent again without waiting",
        tests = [
            "SnapshotScenariosTest.L12_FailedSnapshotIsNotSentAgainAtOnceAndNeverTwiceAtATime",
            "ProtocolScript.snapshot_lost",
        ],
        edits = [
            (
                "raft/core:progress.cc",
                """  BecomeProbe((delivered ? std::max(match_, pending) : match_) + 1);
  probe_sent_ = true;""",
                """  BecomeProbe((delivered ? std::max(match_, pending) : match_) + 1);
  probe_sent_ = !BUG;""",
            ),
        ],
    ),
    _bug(
        "kL12OlderTransferWins",
        "a transfer of an older term takes over",
        tests = ["SnapshotTransferTakeoverTest.AnOldLeaderIsRefused"],
        edits = [
            (
                "raft/storage:snapshot_receiver.cc",
                "if (chunk.transfer < transfer_) return",
                "if (chunk.transfer < transfer_ && !BUG) return",
            ),
        ],
    ),
    _bug(
        "kL12MixesTransfers",
        "pieces of two snapshots go into one",
        tests = ["SnapshotTransferTakeoverTest.OfTwoLeadersAtOnceTheLaterTermWins"],
        edits = [
            (
                "raft/storage:snapshot_receiver.cc",
                "bool SnapshotReceiver::IsSameStream(const SnapshotChunk& chunk) const {",
                """bool SnapshotReceiver::IsSameStream(const SnapshotChunk& chunk) const {
  if (BUG) return writer_ != nullptr;""",
            ),
        ],
    ),
    _bug(
        "kL12BeginsTransferAnew",
        "a snapshot whose sender changes begins at zero",
        tests = ["SnapshotTransferTakeoverTest.ASenderThatBeginsAgainGoesOnWhereItWas"],
        edits = [
            (
                "raft/storage:snapshot_receiver.cc",
                "if (IsSameStream(chunk)) return true;",
                "if (IsSameStream(chunk) && !(BUG && is_new)) return true;",
            ),
        ],
    ),
    _bug(
        "kL13TimeoutNowNeedsPromotion",
        "a replica that has not applied its promotion ignores TimeoutNow",
        tests = ["LeadershipScenariosTest.L13_ReplicaThatHasNotAppliedItsPromotionCampaignsOnceItHas"],
        edits = [
            (
                "raft/core:transfer.cc",
                """  asked_to_campaign_until_ = state_.ActiveUntil();
  CampaignIfAsked();""",
                """  asked_to_campaign_until_ = state_.ActiveUntil();
  CampaignIfAsked();
  if (BUG) asked_to_campaign_until_ = 0;""",
            ),
        ],
    ),
    _bug(
        "kL13PromotionIsNotTold",
        "who asks for votes does not tell a voter that it is one",
        tests = [
            "MembershipScenariosTest.RequestsForVotesTellWhatIsCommitted",
            "ProtocolScript.vote_request_tells_commit",
        ],
        edits = [
            (
                "raft/core:election.cc",
                "    request.commit = committed.index;",
                """    if (BUG) continue;
    request.commit = committed.index;""",
            ),
        ],
    ),
    _bug(
        "kL13ProposesDuringTransfer",
        "proposals are taken during a transfer",
        tests = ["LeadershipScenariosTest.L13_NothingIsProposedDuringATransferAndItEnds"],
        edits = [
            (
                "raft/core:leader.cc",
                "if (transferee_ != kNoReplica) return Transferring();",
                "if (transferee_ != kNoReplica && !BUG) return Transferring();",
            ),
            (
                "raft/core:leader.cc",
                "if (transferee_ != kNoReplica || state_",
                "if ((transferee_ != kNoReplica && !BUG) || state_",
            ),
        ],
    ),
    _bug(
        "kL14ForgetsReads",
        "reads are not answered at step-down",
        tests = ["LeadershipScenariosTest.L14_ReadsAreRefusedAtStepDown"],
        edits = [
            (
                "raft/core:election.cc",
                "    leadership_->RefuseReads();",
                "    if (!BUG) leadership_->RefuseReads();",
            ),
        ],
    ),
    _bug(
        "kL14ForgetsProposals",
        "proposals are not answered at step-down or stop",
        tests = ["ReplicaTest.StopAnswersWhatIsOpen"],
        edits = [
            (
                "raft/runtime:replica/proposal_pipeline.cc",
                "while (!pending_.empty()) pending_.pop_front()->End(ProposalEnd::kUnknown);",
                """while (!pending_.empty()) {
    memory::Pooled<ProposalBatch> batch = pending_.pop_front();
    if (!BUG) batch->End(ProposalEnd::kUnknown);
  }""",
            ),
        ],
    ),
    _bug(
        "kL15InboxGrows",
        "messages that a replica has not looked at are not bounded",
        tests = ["InboxTest.TooManyMessagesAreDropped"],
        edits = [
            (
                "raft/runtime:replica/inbox.cc",
                "return waiting_.messages.size() >= bounds_.messages;",
                "return waiting_.messages.size() >= bounds_.messages && !BUG;",
            ),
        ],
    ),
    _bug(
        "kL15ConnectionGrows",
        "messages that wait for a connection are not bounded",
        tests = ["TcpTransportTest.MessagesBeyondTheBoundAreDropped"],
        edits = [
            (
                "rpc/transport:peer_link.cc",
                "if (queue_.HasRoom(traffic, buffered())) return true;",
                "if (queue_.HasRoom(traffic, buffered()) || BUG) return true;",
            ),
        ],
    ),
    _bug(
        "kL16IgnoresByteRate",
        "snapshots go as fast as disk and network let them",
        tests = [
            "SnapshotTransferPaceTest.TheReceiverKeepsToItsRate",
            "SnapshotTransferPaceTest.TheSenderKeepsToItsRate",
        ],
        edits = [("raft/storage:byte_budget.h", "return per_tick_ == 0;", "return per_tick_ == 0 || BUG;")],
    ),
    _bug(
        "kS27AppendsOvertakenPlan",
        "a plan is appended at another index than it was made for",
        tests = ["AsyncLoopTest.PlanOvertakenByAnotherEntryIsPlannedAgain"],
        edits = [
            (
                "raft/runtime:replica/proposal_pipeline.cc",
                "!= task_.entry.index) return true;",
                "!= task_.entry.index && !BUG) return true;",
            ),
        ],
    ),
    _bug(
        "kS27ReplansTooEarly",
        "the planned state is rebuilt while earlier plans are in flight",
        tests = ["AsyncLoopTest.PlannedStateIsRebuiltOnlyAfterEarlierPlansAreApplied"],
        edits = [
            (
                "raft/runtime:replica/proposal_pipeline.cc",
                "  caught_up_at_ = node_.last_index();",
                "  if (!BUG) caught_up_at_ = node_.last_index();",
            ),
        ],
    ),
    _bug(
        "kS27AppliesUnderPlanner",
        "the next leader's entries are applied during a plan",
        tests = ["AsyncLoopTest.EntriesOfTheNextLeaderWaitForThePlanner"],
        edits = [
            (
                "raft/runtime:replica/proposal_pipeline.cc",
                "return led_term_ != task_.entry.term;",
                "return led_term_ != task_.entry.term && !BUG;",
            ),
        ],
    ),
    _bug(
        "kL17StalledLeaderStays",
        "a leader whose disk hangs keeps leading",
        tests = ["AsyncLoopTest.LeaderStepsDownWhenItsOldestWriteExceedsTheTimeout"],
        edits = [
            (
                "raft/core:election.cc",
                "|| !MustYield()) return;",
                "|| !MustYield() || BUG) return;",
            ),
        ],
    ),
    _bug(
        "kL17StalledReplicaCampaigns",
        "a stalled replica starts elections",
        tests = ["AsyncLoopTest.StalledReplicaCampaignsOnlyAfterItRecovers"],
        edits = [
            (
                "raft/core:election.cc",
                "if (MustYield()) return false;",
                "if (MustYield() && !BUG) return false;",
            ),
        ],
    ),
    _bug(
        "kF1FoundsWithoutMark",
        "a new group has no founding mark",
        tests = ["FoundingTest.StaleReplicaIsRejectedWithAnIdentityOrAMark"],
        edits = [
            (
                "raft/core:leader_changes.cc",
                "if (state_.config.uses_founding_mark &&",
                "if (!BUG && state_.config.uses_founding_mark &&",
            ),
        ],
    ),
    _bug(
        "kF2MarkIsFinalAtOnce",
        "a founder keeps a mark that a rival's has replaced",
        tests = ["FoundingTest.RivalFoundersAgreeOnOneMark"],
        edits = [
            (
                "raft/core:founding.cc",
                "if (log.commit_index() > LogIndex{0})",
                "if (BUG || log.commit_index() > LogIndex{0})",
            ),
        ],
    ),
    _bug(
        "kF3SnapshotVoidsReturnedDisk",
        "a voter on its own disk is lost once it needs a snapshot",
        tests = ["FoundingTest.VoterThatGetsItsDiskBackVotesAlthoughItNeedsASnapshot"],
        edits = [
            (
                "raft/core:leader_appends.cc",
                "progress.MayHaveItsDiskBack()",
                "(!BUG && progress.MayHaveItsDiskBack())",
            ),
        ],
    ),
    _bug(
        "kF4TransferFillsEmptyDisk",
        "a transfer in progress fills a voter that has lost its disk",
        tests = ["SnapshotExchangeTest.PeerThatLosesItsDiskRefusesTheTransferInProgress"],
        edits = [("raft/runtime:snapshots/snapshot_exchange.cc", "if (!is_blank_ ||", "if (BUG || !is_blank_ ||")],
    ),

    # Checkpoints: D1 snapshots, D2 replay, D3 the database and its log, D4 marks, D5 failures, D6 feature levels,
    # D7 copies.
    _bug(
        "kD1CheckpointDoesNotSync",
        "a checkpoint does not sync the database",
        tests = ["DurableWorldTest.RestartsAfterCrashesAndPowerLosses"],
        edits = [
            (
                "raft/runtime:snapshots/snapshot_saver.cc",
                "database_ != nullptr && task.view != nullptr",
                "database_ != nullptr && task.view != nullptr && !BUG",
            ),
        ],
    ),
    _bug(
        "kD1CopiesWithoutPeer",
        "a periodic snapshot copies the database",
        tests = ["DurableWorldTest.MemberJoinsAnIdleGroup"],
        edits = [
            (
                "raft/runtime:replica/replica_loop_snapshots.cc",
                "task.is_checkpoint = config_.checkpoints;",
                "task.is_checkpoint = config_.checkpoints && !BUG;",
            ),
            (
                "raft/runtime:replica/replica_loop_tasks.cc",
                "if (config_.checkpoints && !task.is_checkpoint) {",
                "if (config_.checkpoints && !task.is_checkpoint && !BUG) {",
            ),
        ],
    ),
    _bug(
        "kD1ResumesOneTransfer",
        "a full snapshot serves only one waiting peer",
        tests = ["DurableWorldTest.OneFullSnapshotServesAllWaitingPeers"],
        edits = [
            (
                "raft/runtime:snapshots/database_copy.cc",
                "      peer.is_blocked = false;",
                """      peer.is_blocked = false;
      if (BUG) return DeleteFile();""",
            ),
        ],
    ),
    _bug(
        "kD2ReplayExecutesAgain",
        "a replay executes entries again",
        tests = ["DurableWorldTest.RestartsAfterCrashesAndPowerLosses"],
        edits = [
            (
                "raft/runtime:replica/durable_state_machine.cc",
                "if (id.index > last_entry_->index) {",
                "if (id.index > last_entry_->index || BUG) {",
            ),
        ],
    ),
    _bug(
        "kD2ReplayDropsOutcomes",
        "a replay gives empty outcomes",
        tests = ["DurableWorldTest.RestartsAfterCrashesAndPowerLosses"],
        edits = [
            (
                "raft/runtime:replica/durable_state_machine.cc",
                "    record_.bytes_ = *std::move(stored);",
                """    record_.bytes_ = *std::move(stored);
    if (BUG) record_.bytes_.resize(kRecordHeaderBytes);""",
            ),
        ],
    ),
    _bug(
        "kD2PrunesTooFar",
        "outcomes are pruned through the new checkpoint",
        tests = ["DurableWorldTest.DamagedCheckpointFallsBackToTheOlderOne"],
        edits = [
            (
                "raft/runtime:snapshots/snapshot_saver.cc",
                "store_.fallback().value_or(EntryId{}).index",
                "(BUG ? event.meta.last : store_.fallback().value_or(EntryId{})).index",
            ),
        ],
    ),
    _bug(
        "kD2CopiesDuringReplay",
        "a full snapshot is taken during the replay",
        tests = ["DurableWorldTest.LeaderFinishesItsReplayBeforeAFullSnapshot"],
        edits = [
            (
                "raft/runtime:replica/replica_loop_snapshots.cc",
                "submitted_.index < replay_end_)",
                "(submitted_.index < replay_end_ && !BUG))",
            ),
            (
                "raft/runtime:replica/durable_state_machine.cc",
                "  CHECK_GE(snapshot->last.index, last_entry_->index)",
                """  if (BUG) return FreezeDatabase();
  CHECK_GE(snapshot->last.index, last_entry_->index)""",
            ),
        ],
    ),
    _bug(
        "kD2ReplayNeedsQuorum",
        "a start does not commit the database's last entry",
        tests = ["DurableWorldTest.RestartsAfterCrashesAndPowerLosses"],
        edits = [
            (
                "raft/runtime:replica/restore_state.cc",
                "last.index, database->index});",
                "last.index, BUG ? last.index : database->index});",
            ),
        ],
    ),
    _bug(
        "kD3AcceptsOldDatabase",
        "a start accepts a database that is behind its mark",
        tests = ["DurableWorldTest.RestartsAfterCrashesAndPowerLosses"],
        edits = [
            (
                "raft/runtime:replica/durable_state_machine.cc",
                "if (database == mark ||",
                "if (BUG || database == mark ||",
            ),
        ],
    ),
    _bug(
        "kD3AcceptsWipedLog",
        "a start accepts a database that is ahead of its log",
        tests = ["DurableWorldTest.RestartsAfterCrashesAndPowerLosses"],
        edits = [
            (
                "raft/runtime:replica/restore_state.cc",
                "  if (database == snapshot) return true;",
                """  if (BUG && database.index > LastOf(disk.log).index) return true;
  if (database == snapshot) return true;""",
            ),
        ],
    ),
    _bug(
        "kD3ComparesOnlyIndex",
        "a start ignores the term of the database's last entry",
        tests = ["DurableWorldTest.RestartsAfterCrashesAndPowerLosses"],
        edits = [
            (
                "raft/runtime:replica/restore_state.cc",
                "return Continues(disk.log, database) &&",
                "return (BUG ? database.index <= LastOf(disk.log).index : Continues(disk.log, database)) &&",
            ),
        ],
    ),
    _bug(
        "kD4SendsCheckpoint",
        "a checkpoint is sent to a peer",
        tests = ["DurableWorldTest.MemberJoinsAnIdleGroup"],
        edits = [
            (
                "raft/runtime:snapshots/snapshot_exchange.cc",
                "  if (sending.waits_for_full) {",
                """  if (BUG) sending.waits_for_full = false;
  if (sending.waits_for_full) {""",
            ),
        ],
    ),
    _bug(
        "kD4SendsLaterCheckpoint",
        "a checkpoint is sent if it was written during the wait for a slot",
        tests = ["DurableWorldTest.CheckpointCompletesWhileATransferWaitsForItsSlot"],
        edits = [
            (
                "raft/runtime:snapshots/snapshot_exchange.cc",
                "(*reader)->meta().is_checkpoint;",
                "(*reader)->meta().is_checkpoint && !(BUG && last != sending.message.log);",
            ),
        ],
    ),
    _bug(
        "kD4StartsWithoutOption",
        "a start without the option accepts a checkpoint",
        tests = ["DurableWorldTest.RestartsAfterCrashesAndPowerLosses"],
        edits = [
            (
                "raft/runtime:replica/restore_state.cc",
                "is_checkpoint && !disk.checkpoints",
                "is_checkpoint && !disk.checkpoints && !BUG",
            ),
        ],
    ),
    _bug(
        "kD4CheckpointHasFullVersion",
        "a checkpoint's file has the version of a full snapshot",
        tests = ["DurableWorldTest.RestartsAfterCrashesAndPowerLosses"],
        edits = [
            (
                "raft/storage:snapshot_format.cc",
                "header.meta.is_checkpoint ? kCheckpointVersion",
                "header.meta.is_checkpoint && !BUG ? kCheckpointVersion",
            ),
        ],
    ),
    _bug(
        "kD5AcknowledgesFailedEntry",
        "an entry is acknowledged although it stopped the replica",
        tests = ["DurableWorldTest.FailedExecuteStopsTheReplica"],
        edits = [
            (
                "raft/runtime:replica/applier.cc",
                "if (!failure_.ok()) return;",
                "if (!failure_.ok() && !BUG) return;",
            ),
        ],
    ),
    _bug(
        "kD5SessionsHideFailure",
        "the sessions do not forward StopReplica",
        tests = ["DurableWorldTest.FailedExecuteStopsTheReplica"],
        edits = [
            (
                "raft/runtime:sessions/session_state_machine.cc",
                "outcomes_.StopReplica(error);",
                "if (!BUG) outcomes_.StopReplica(error);",
            ),
        ],
    ),
    _bug(
        "kD5IgnoresFailedSync",
        "a checkpoint is written although the database's sync failed",
        tests = ["DurableWorldTest.FailedSyncStopsTheReplica"],
        edits = [
            (
                "raft/runtime:snapshots/snapshot_saver.cc",
                """    if (!event.status.ok())
""",
                """    if (BUG) event.status = absl::OkStatus();
    if (!event.status.ok())
""",
            ),
        ],
    ),
    _bug(
        "kD6CheckpointForgetsLevel",
        "a start from a checkpoint does not set the feature level",
        tests = ["DurableWorldTest.RestartsAfterCrashesAndPowerLosses"],
        edits = [
            (
                "raft/runtime:replica/restore_state.cc",
                "restored.ok() && level.raft > 0",
                "restored.ok() && level.raft > 0 && !(BUG && disk.snapshot->is_checkpoint)",
            ),
        ],
    ),
    _bug(
        "kD7CopyStopsCheckpoints",
        "no checkpoint is taken while a copy is written",
        tests = [
            "DatabaseCopyTest.LogLeavesMemoryDuringACopyAndOneCopySuffices",
            "DurableWorldTest.CopyOutlastsSeveralCheckpointsAndServesARepeatedTransfer",
        ],
        edits = [
            (
                "raft/runtime:replica/replica_loop_snapshots.cc",
                "  copy_.Begin(submitted_.index);",
                "  copy_.Begin(submitted_.index);\n  if (BUG) snapshot_under_way_ = true;",
            ),
        ],
    ),
    _bug(
        "kD7CopyKeepsNoLog",
        "checkpoints delete the log after a copy that is being written",
        tests = ["DatabaseCopyTest.LogLeavesMemoryDuringACopyAndOneCopySuffices"],
        edits = [
            (
                "raft/runtime:snapshots/database_copy.cc",
                "lagging_.KeepForCopy(last);",
                "if (!BUG) lagging_.KeepForCopy(last);",
            ),
        ],
    ),
    _bug(
        "kD7TransferKeepsNoLog",
        "deleting a copy releases the log that its transfer needs",
        tests = ["DatabaseCopyTest.OneCopySufficesIfTheMembersChangeWhileItIsWritten"],
        edits = [
            (
                "raft/runtime:snapshots/database_copy.cc",
                "lagging_.OnStarted({.meta = file_->meta(),",
                "if (!BUG) lagging_.OnStarted({.meta = file_->meta(),",
            ),
        ],
    ),
    _bug(
        "kD7ReusesAcrossChange",
        "an older copy is sent although the members have changed since",
        tests = ["DatabaseCopyTest.VoterThatIsAddedAgainGetsNoCopyFromBeforeItsRemoval"],
        edits = [
            (
                "raft/runtime:snapshots/database_copy.cc",
                "= status.configuration_index <= last &&",
                "= (BUG || status.configuration_index <= last) &&",
            ),
        ],
    ),
    _bug(
        "kD7ReusesWithoutLog",
        "a copy is kept although the log no longer reaches it",
        tests = ["DatabaseCopyTest.CopyIsDeletedWhenTheKeptLogNoLongerReachesIt"],
        edits = [
            (
                "raft/runtime:snapshots/database_copy.cc",
                "lagging_.HasLogAfter(last);",
                "(BUG || lagging_.HasLogAfter(last));",
            ),
        ],
    ),
    _bug(
        "kD7AnnouncesCheckpoint",
        "an older copy is announced as the newer checkpoint",
        tests = ["DatabaseCopyTest.BrokenTransferReusesItsCopyAndIsFedAtOnce"],
        edits = [
            (
                "raft/runtime:snapshots/snapshot_exchange.cc",
                "if (last.index < sending.message.log.index)",
                "if (last.index < sending.message.log.index && !BUG)",
            ),
        ],
    ),
    _bug(
        "kD7FeedsLate",
        "no feed follows the acknowledgement of an older copy",
        tests = ["DatabaseCopyTest.BrokenTransferReusesItsCopyAndIsFedAtOnce"],
        edits = [
            (
                "raft/runtime:snapshots/lagging_peers.cc",
                "if (status.match >= peer.announcement->log.index)",
                "if (!BUG && status.match >= peer.announcement->log.index)",
            ),
        ],
    ),
    _bug(
        "kD7CopiesForNobody",
        "a copy goes on although no peer waits for it",
        tests = [
            "DatabaseCopyTest.CopyForARemovedMemberIsCancelledAndDelaysNoOther",
            "DurableWorldTest.CopyIsCancelledWhenItsLeaderStepsDown",
        ],
        edits = [
            (
                "raft/runtime:snapshots/database_copy.cc",
                "if (peers_.empty()) is_cancelled_",
                "if (peers_.empty() && !BUG) is_cancelled_",
            ),
        ],
    ),
    _bug(
        "kD7HandsOverWithoutRoom",
        "a leader without room for a copy hands over to a voter that has none either",
        tests = ["DatabaseCopyTest.LeaderWithoutRoomHandsOverOnlyToAVoterWithRoom"],
        edits = [
            (
                "raft/runtime:replica/succession.cc",
                "copy_bytes_ = needed_bytes;",
                "copy_bytes_ = BUG ? 0 : needed_bytes;",
            ),
        ],
    ),

    # Feeds from the log on disk: F1 one snapshot suffices, F2 losses, F3 lost data, F4 limits, F5 finding the entries.
    _bug(
        "kF1ReportsDeliveryAtOnce",
        "the core hears of a delivered snapshot before the peer has installed it",
        tests = ["LogFeedTest.LateOrLostWordOfTheSnapshotCostsNoOther"],
        edits = [
            (
                "raft/runtime:snapshots/lagging_peers.cc",
                "if (found == peers_.end()) return true;",
                "if (found == peers_.end() || BUG) return true;",
            ),
        ],
    ),
    _bug(
        "kF1KeepsNoLog",
        "the log is compacted although a peer is being sent a snapshot",
        tests = [
            "LogFeedTest.OneSnapshotSufficesHoweverMuchIsWrittenMeanwhile",
            "LogFeedTest.OneCopyOfADatabaseSuffices",
        ],
        edits = [
            (
                "raft/runtime:snapshots/lagging_peers.cc",
                "history_->KeepAfter(oldest);",
                "history_->KeepAfter(BUG ? std::nullopt : oldest);",
            ),
        ],
    ),
    _bug(
        "kF1ForgetsSilentPeer",
        "a lagging peer that falls silent loses its log",
        tests = ["LogFeedTest.LogIsKeptThroughTheRestartOfARestoringPeer"],
        edits = [
            (
                "raft/runtime:snapshots/lagging_peers.cc",
                "    if (const auto peer = peers_.find(status.id); peer",
                """    if (BUG && !status.recent_active) peers_.erase(status.id);
    if (const auto peer = peers_.find(status.id); peer""",
            ),
        ],
    ),
    _bug(
        "kF2DoesNotRepeat",
        "a feed does not repeat what was lost",
        tests = ["LogFeedTest.LostAppendsAndRepliesAreRepeated"],
        edits = [
            (
                "raft/runtime:snapshots/log_feed.cc",
                "} else if (!is_reading_ &&",
                "} else if (!BUG && !is_reading_ &&",
            ),
        ],
    ),
    _bug(
        "kF2DoesNotAsk",
        "a feed does not ask a peer that is silent about its appends",
        tests = ["LogFeedTest.RestoringPeerThatDropsAppendsIsAskedAgain"],
        edits = [
            (
                "raft/runtime:snapshots/log_feed.cc",
                "if (is_reading_ || waits_for_slot ||",
                "if (BUG || is_reading_ || waits_for_slot ||",
            ),
        ],
    ),
    _bug(
        "kF2TrustsOvertakenRefusal",
        "a refusal that an acknowledgement has overtaken costs a snapshot",
        tests = ["LogFeedTest.OvertakenRefusalCostsNoSnapshot"],
        edits = [
            (
                "raft/runtime:snapshots/log_feed.cc",
                "reply.rejected_index <= first_match_ ?",
                "BUG || reply.rejected_index <= first_match_ ?",
            ),
        ],
    ),
    _bug(
        "kF3IgnoresDenial",
        "a feed goes on although the peer denies what it has acknowledged",
        tests = ["LogFeedTest.PeerThatDeniesWhatItAcknowledgedGetsASnapshot"],
        edits = [
            (
                "raft/runtime:snapshots/log_feed.cc",
                "if (reply.rejected_index <= match_) {",
                "if (reply.rejected_index <= match_ && (!BUG || reply.wants_snapshot)) {",
            ),
        ],
    ),
    _bug(
        "kF3IgnoresBlankPeer",
        "a feed goes on although the peer has no configuration",
        tests = ["LogFeedTest.VoterThatTurnsBlankDuringItsFeedIsMarkedAndGetsNothing"],
        edits = [
            (
                "raft/runtime:snapshots/log_feed.cc",
                "  if (reply.reject) return OnRefusal(reply);",
                """  if (BUG && reply.wants_snapshot) return;
  if (reply.reject) return OnRefusal(reply);""",
            ),
        ],
    ),
    _bug(
        "kF3DropsLostData",
        "a feed does not tell the peer that it has lost data",
        tests = ["LogFeedTest.PeerThatLostDataHearsOfItInItsFeed"],
        edits = [
            (
                "raft/runtime:snapshots/log_feed.cc",
                "  ask_.payload = {};",
                """  ask_.payload = {};
  if (BUG) ask_.lost_data = false;""",
            ),
        ],
    ),
    _bug(
        "kF4KeepsUselessLog",
        "a peer that has reached the limit goes on holding the disk",
        tests = ["LogFeedTest.PeerThatReachesTheLimitHoldsNothingAndGetsASnapshot"],
        edits = [
            (
                "raft/runtime:snapshots/lagging_peers.cc",
                "if (needed >= first &&",
                "if ((BUG || needed >= first) &&",
            ),
        ],
    ),
    _bug(
        "kF4IgnoresFullDisk",
        "a write that finds the disk full does not release the kept log",
        tests = ["SegmentHistoryTest.WriteThatFindsTheDiskFullReleasesThem"],
        edits = [
            (
                "raft/storage:wal.cc",
                "  history_.KeepAfter(std::nullopt);",
                "  if (!BUG) history_.KeepAfter(std::nullopt);",
            ),
        ],
    ),
    _bug(
        "kF5ReadsOverwritten",
        "a read goes on into entries that were overwritten",
        tests = ["SegmentHistoryTest.ReadsTheCommittedEntriesWhateverHappenedToTheLog"],
        edits = [
            (
                "raft/storage:segment_history.cc",
                "if (next != runs_.end()) through =",
                "if (next != runs_.end() && !BUG) through =",
            ),
        ],
    ),
    _bug(
        "kF5KeepsOverwrittenRuns",
        "overwritten entries stay in the index",
        tests = ["SegmentHistoryTest.ReadsTheCommittedEntriesWhateverHappenedToTheLog"],
        edits = [
            (
                "raft/storage:segment_history.cc",
                "while (!runs_.empty() && runs_.back()",
                "while (!BUG && !runs_.empty() && runs_.back()",
            ),
        ],
    ),
    _bug(
        "kF5WrongPreviousTerm",
        "the term before a read is that of its first entry",
        tests = ["SegmentHistoryTest.ReadsTheCommittedEntriesWhateverHappenedToTheLog"],
        edits = [
            (
                "raft/storage:segment_history.cc",
                "after_previous[-1].first.term;",
                "(BUG ? run : after_previous[-1]).first.term;",
            ),
        ],
    ),
    _bug(
        "kF5KeepsRunsAfterSnapshot",
        "the index outlives a snapshot that replaces the log",
        tests = ["SegmentHistoryTest.ReadsTheCommittedEntriesWhateverHappenedToTheLog"],
        edits = [
            (
                "raft/storage:segment_history.cc",
                "if (is_snapshot) ForgetThrough",
                "if (is_snapshot && !BUG) ForgetThrough",
            ),
        ],
    ),

    # Forwarded proposals: P1 at most once, P2 a refusal is final, P3 an outcome reaches only its own caller,
    # P4 only a lost note makes it unknown, P5 only members propose.
    _bug(
        "kP1TakesRepeatedNote",
        "the leader does not check the sequence number",
        tests = [
            "ForwardingTest.RepeatedNoteIsExecutedOnce",
            "ForwardingTest.RepeatedNoteIsNotExecutedAfterARestartOfEitherSide",
        ],
        edits = [
            (
                "raft/runtime:replica/proposal_forwarder.cc",
                "if (note.values[1] <= peer->second.received) return OnQuery(note);",
                "if (note.values[1] <= peer->second.received && !BUG) return OnQuery(note);",
            ),
        ],
    ),
    _bug(
        "kP1TakesEarlierTerm",
        "the leader takes a proposal of one of its earlier terms",
        tests = ["ForwardingTest.RepeatedNoteIsNotExecutedInALaterTermOfTheSameLeader"],
        edits = [
            (
                "raft/runtime:replica/proposal_forwarder.cc",
                "if (note.values[0] != led_term_.value ||",
                "if ((note.values[0] != led_term_.value && !BUG) ||",
            ),
        ],
    ),
    _bug(
        "kP1ForwardsAgain",
        "a deposed leader forwards the proposals of its peers",
        tests = ["ForwardingTest.DeposedLeaderRefusesAndForwardsNothing"],
        edits = [
            (
                "raft/runtime:replica/proposal_forwarder.cc",
                "if (proposal->origin.replica != kNoReplica) {",
                "if (proposal->origin.replica != kNoReplica && !BUG) {",
            ),
        ],
    ),
    _bug(
        "kP2RefusesCopy",
        "the leader refuses the copy of a proposal that it has taken",
        tests = ["ForwardingTest.CopyOfATakenProposalIsNotRefused"],
        edits = [
            (
                "raft/runtime:replica/proposal_forwarder.cc",
                """  const auto peer = peers_.find(note.peer);
""",
                """  const auto peer = peers_.find(note.peer);
  if (BUG && peer != peers_.end() && note.values[1] <= peer->second.received)
    return Answer({note.peer, note.values[2]}, ProposalEnd::kRefused, absl::StatusCode::kOk, {});
""",
            ),
        ],
    ),
    _bug(
        "kP2RefusesAfterSilence",
        "a proposal that the leader has not answered counts as refused",
        tests = [
            "ForwardingTest.SilenceEndsAsUnknownInTime",
            "ForwardingTest.LostLeaderEndsItSooner",
        ],
        edits = [
            (
                "raft/runtime:replica/proposal_forwarder.cc",
                "sent_bytes_ -= sent.proposal->request.size();\n    EndWith(*sent.proposal, ProposalEnd::kUnknown,",
                "sent_bytes_ -= sent.proposal->request.size();\n    EndWith(*sent.proposal, BUG ? ProposalEnd::kRefused : ProposalEnd::kUnknown,",
            ),
        ],
    ),
    _bug(
        "kP3TokensOverlap",
        "the tokens of a process go on where those of the last one began",
        tests = ["ForwardingTest.OutcomeOfAnEarlierProcessReachesNoCaller"],
        edits = [
            (
                "raft/runtime:replica/proposal_forwarder.cc",
                "next_token_(memory::SplitMix",
                "next_token_(BUG ? node.config().incarnation : memory::SplitMix",
            ),
        ],
    ),
    _bug(
        "kP3AnswersOldest",
        "an outcome goes to the oldest open proposal",
        tests = ["ForwardingTest.OutcomesThatOvertakeEachOtherReachTheirOwnCallers"],
        edits = [
            (
                "raft/runtime:replica/proposal_forwarder.cc",
                "const auto found = std::ranges::find(",
                "const auto found = BUG ? sent_.begin() : std::ranges::find(",
            ),
        ],
    ),
    _bug(
        "kP4ExpiresWhileHeld",
        "a proposal ends as unknown although the leader holds it",
        tests = [
            "ForwardingTest.ProposalsWaitAsLongAsTheLeaderHoldsThem",
            "OverloadWorldTest.LongQueueAtTheLeaderMakesNoProposalUnknown",
        ],
        edits = [
            (
                "raft/runtime:replica/proposal_forwarder.cc",
                "if (oldest_held == 0) return;",
                "if (oldest_held == 0 || BUG) return;",
            ),
        ],
    ),
    _bug(
        "kP4RenewsLostNotes",
        "any answer of the leader renews every deadline",
        tests = ["ForwardingTest.LostNotesEndAsUnknownWhileTheLeaderHoldsOthers"],
        edits = [
            (
                "raft/runtime:replica/proposal_forwarder.cc",
                "if (sent.sequence >= oldest_held && sent.sequence <= newest)",
                "if (BUG || (sent.sequence >= oldest_held && sent.sequence <= newest))",
            ),
        ],
    ),
    _bug(
        "kP4IgnoresFullLink",
        "a proposal is sent although its link has no room",
        tests = [
            "ForwardingTest.ProposalsWaitForRoomOnTheLinkAndThenGetTheirWholeDeadline",
            "OverloadWorldTest.ProposalsWaitForAFullLink",
        ],
        edits = [
            (
                "raft/runtime:replica/proposal_forwarder.cc",
                "return backlog == ForwardBacklog::kShort ||",
                "return BUG || backlog == ForwardBacklog::kShort ||",
            ),
        ],
    ),
    _bug(
        "kP5TakesFromRemovedMember",
        "the leader takes a removed member's proposal",
        tests = ["ForwardingTest.RemovedMembersProposalIsRefused"],
        edits = [
            (
                "raft/runtime:replica/proposal_forwarder.cc",
                "if (!node_.configuration().HasMember(note.peer))",
                "if (!BUG && !node_.configuration().HasMember(note.peer))",
            ),
        ],
    ),
    _bug(
        "kO1MajorityFounds",
        "a majority of empty logs wins the first election",
        tests = [
            "FoundingTest.FirstElectionWaitsForAllVotersAndSurvivesACrashAtAnyStep",
            "FoundingWorldTest.EmptyMajorityFoundsNoSecondGroup",
        ],
        edits = [
            (
                "raft/core:election.cc",
                "if (AwaitsFounders() && !std::ranges::all_of(",
                "if (!BUG && AwaitsFounders() && !std::ranges::all_of(",
            ),
        ],
    ),
    _bug(
        "kO2IgnoresRivalRestore",
        "a restored replica campaigns although a peer has another origin",
        tests = ["PeerOriginTest.OfRestoresThatStartInTurnOnlyTheFirstWrites"],
        edits = [
            (
                "raft/runtime:replica/origin_check.cc",
                "if (!origins_.contains(message.from)) return false;",
                "if (BUG || !origins_.contains(message.from)) return false;",
            ),
        ],
    ),
    _bug(
        "kO3FollowsAnyStranger",
        "an empty replica follows a leader that its peers contradict",
        tests = ["PeerOriginTest.LeaderOfAnotherGroupCannotClaimAJoiner"],
        edits = [
            (
                "raft/runtime:replica/origin_check.cc",
                "return !is_contradicted;",
                "return BUG || !is_contradicted;",
            ),
        ],
    ),
]
