/**
 * `quorlite/raft` lets other programs use quorlite's Raft implementation. See
 * docs/reference/raft.md.
 */

// The high-level API: `RaftNode`, which replicates a state machine that the program supplies.
export { type ErrorCode, QuorliteError } from '../../base/pure/errors.ts';
export type { Logger } from '../../base/pure/logger.ts';
export { newKey } from './kept-results.ts';
export { type ProposeOptions, type RaftMember, RaftNode, type WaitOptions } from './node.ts';
export type { RaftNodeOptions } from './options.ts';
export type { CommandContext, StateMachine } from './state-machine.ts';

// The node's I/O interfaces, each with a real implementation and one for tests.
export type { Clock, Timer } from '../../base/pure/clock.ts';
export { ManualClock } from '../../base/pure/manual-clock.ts';
export { type Random, Sfc32 } from '../../base/pure/prng.ts';
export { SystemClock, SystemRandom } from '../../base/system/system.ts';
export { MemoryNetwork } from '../peer/memory.ts';
export { type TcpOptions, TcpTransport } from '../peer/tcp.ts';
export type { Hello, Packet, Transport, TransportEvents } from '../peer/transport.ts';
export type { Disk, DiskFile } from '../../base/disk/disk.ts';
export { MemoryDisk } from '../../base/disk/memory-disk.ts';
export { NodeDisk } from '../../base/disk/node-disk.ts';

// The Raft protocol core, which performs no I/O.
export { EMPTY_CONFIG } from '../raft/config-codec.ts';
export type { Config, ConfigChange, Member } from '../raft/config.ts';
export type { Effects, SnapshotMark, Write } from '../raft/effects.ts';
export type { Entry, HardState, Index, Term } from '../raft/entry.ts';
export type { Message } from '../raft/message.ts';
export { Raft, type RaftOptions, type RaftStatus, type Restored } from '../raft/raft.ts';
export type { SystemPorts } from '../host/system-ports.ts';
