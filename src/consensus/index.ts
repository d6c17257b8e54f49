/** `quorlite/raft` lets other programs use quorlite's Raft implementation. See docs/raft.md. */

// The high-level API: `RaftNode`, which replicates a state machine that the program supplies.
export { type ErrorCode, QuorliteError } from '../base/errors.ts';
export type { Logger } from '../base/logger.ts';
export { newKey } from './kept-results.ts';
export { type ProposeOptions, type RaftMember, RaftNode, type WaitOptions } from './node.ts';
export type { RaftNodeOptions } from './options.ts';
export type { CommandContext, StateMachine } from './state-machine.ts';

// The node's I/O interfaces, each with a real implementation and one for tests.
export type { Clock, Timer } from '../base/clock.ts';
export { ManualClock } from '../base/manual-clock.ts';
export { type Random, Sfc32 } from '../base/prng.ts';
export { SystemClock, SystemRandom } from '../host/system.ts';
export { MemoryNetwork } from '../peer/memory.ts';
export { type TcpOptions, TcpTransport } from '../peer/tcp.ts';
export type { Hello, Packet, Transport, TransportEvents } from '../peer/transport.ts';
export type { Disk, DiskFile } from '../storage/disk.ts';
export { MemoryDisk } from '../storage/memory-disk.ts';
export { NodeDisk } from '../storage/node-disk.ts';

// The Raft protocol core, which performs no I/O.
export { EMPTY_CONFIG } from '../raft/config-codec.ts';
export type { Config, ConfigChange, Member } from '../raft/config.ts';
export type { Effects, SnapshotMark, Write } from '../raft/effects.ts';
export type { Entry, HardState, Index, Term } from '../raft/entry.ts';
export type { Message } from '../raft/message.ts';
export { Raft, type RaftOptions, type RaftStatus, type Restored } from '../raft/raft.ts';
export type { SystemPorts } from '../host/open-node.ts';
