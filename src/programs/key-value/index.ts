/**
 * `quorlite/craq`: a versioned key-value store with chain replication. See
 * docs/reference/key-value.md.
 */

export { type ErrorCode, QuorliteError } from '../../base/pure/errors.ts';
export type { Consistency, KeyValue, Transaction, Value, Write } from './key-value.ts';
export type { Committed, Item } from './operations.ts';

// A key-value store that keeps its data in the databases of a quorlite cluster.
export { chainOf, type KeyValueOptions, openKeyValue } from './table/chain-set.ts';

// A key-value store that runs as standalone processes, with a choice of storage backends.
export { CraqClient, type CraqClientOptions } from './node/client.ts';
export type { ChainStatus } from './node/protocol.ts';
export {
  type CoordinatorOptions,
  type CraqProcess,
  type NodeOptions,
  startCoordinator,
  startNode,
} from './node/start.ts';
export { storeCases } from './stores/cases.ts';
export { lmdbStore } from './stores/lmdb.ts';
export { memoryStore } from './stores/memory.ts';
export { sqliteStore } from './stores/sqlite.ts';
export type { OpenStore, Store } from './stores/store.ts';
