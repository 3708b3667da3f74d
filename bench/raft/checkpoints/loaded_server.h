// The server of examples/sqlite_kv with its clients in the same process.
#ifndef BLIXARD_BENCH_RAFT_CHECKPOINTS_LOADED_SERVER_H_
#define BLIXARD_BENCH_RAFT_CHECKPOINTS_LOADED_SERVER_H_

#include "rpc/transport/raft_server.h"

namespace blixard::bench {

// Answers each line of standard input with one line, until the input ends. Sixteen threads put
// random values of 4 KiB. Besides the example's own requests, it takes:
//
//   clients KIND     "registered" sessions, 16 clients with retry "terms", or "one-shot" clients
//                    with terms; restarts the clients
//   fill MIB         writes every key of a map of that size, at full speed
//   overwrite MIB    writes 1 MiB to random keys of a map of that size
//   join MIB ID ADDRESS   overwrites 1 MiB/s until the member is a voter and has the log.
//                    Returns the seconds, and the writes' p99 and longest latency in ms
//   pace MIB RATE    overwrites RATE MiB/s in the background, until the next "pace". Returns the
//                    MiB that the previous one has written
//   learner ID ADDRESS, remove ID   change the members
//   progress         returns the applied index, the snapshot's index and the snapshots received
//
// CHECKs that every write succeeds.
void RunLoadedServer(const rpc::RaftServerOptions& options);

}  // namespace blixard::bench

#endif  // BLIXARD_BENCH_RAFT_CHECKPOINTS_LOADED_SERVER_H_
