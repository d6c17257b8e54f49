import { NO_BYTES } from '../../base/pure/bytes.ts';
import { checkNodeVersion } from '../../base/system/node-version.ts';
import type { Database as CurrentDatabase } from '../../database/requests/database.ts';
import { NO_BOUNDS } from '../../database/requests/request.ts';
import { PLAIN_PARTICIPATION } from '../../replication/host/membership/participation.ts';
import type { Work } from '../../sqlite/request/command.ts';
import { splitWithValues } from '../../sqlite/text/parameters.ts';
import { NODE_DEFAULTS } from '../defaults.ts';
import { openNode as openCatalog } from '../open-node.ts';
import type { Database, NodeOptions, Reply, RunningNode, WriteRequest } from './types.ts';

/** `NodeOptions` cannot limit the time of a write, so the limit is the highest one supported. */
const WRITE_TIMEOUT_MS = 3_600_000;

/** The bits of `format` that have the same meaning in `ResultFormat`, and its code for rqlite. */
const FORMAT = { options: 0x700, rqlite: 1 } as const;

/**
 * Starts a node as release 0.1 did. Until the node is a cluster member, its database rejects
 * requests with `not-ready`.
 *
 * @throws {QuorliteError} `locked`, `address`, `configuration` and others, as `open` does
 * @deprecated Use `open`.
 */
export async function openNode(options: NodeOptions): Promise<RunningNode> {
  checkNodeVersion();
  const node = await openCatalog({
    ...PLAIN_PARTICIPATION,
    ...NODE_DEFAULTS,
    ...options,
    writeTimeoutMs: WRITE_TIMEOUT_MS,
    usesDiscovery: false,
    initialFile: null,
    functions: null,
    keepsChanges: false,
    peerTls: null,
  });
  const { id, peerAddress, stopped } = node;
  const database = adapt(node.database);
  return { database, id, peerAddress, stopped, stop: () => node.stop(), isStuck: () => false };
}

function adapt(database: CurrentDatabase): Database {
  return {
    execute: async ({ timeoutMs, forward, ...request }) => {
      const work = workOf(request);
      return replyOf(await database.execute({ work, timeoutMs, forward }), request.format);
    },
    query: async ({ statements, transaction, format, ...bounds }) => {
      const work = workOf({ statements, transaction, format, rows: true });
      return replyOf(await database.query({ ...NO_BOUNDS, ...bounds, work }), format);
    },
    leader: () => database.leader(),
    nodes: (timeoutMs) => database.nodes(timeoutMs),
    readiness: () => database.readiness(),
    caughtUp: (timeoutMs) => database.caughtUp(timeoutMs),
    status: () => {
      const { sqlite, ...status } = database.status();
      return { ...status, sqliteVersion: sqlite.version, compileOptions: sqlite.compileOptions };
    },
    transferLeadership: (to, timeoutMs) => database.transferLeadership(to, timeoutMs),
    remove: (id, timeoutMs) => database.remove(id, timeoutMs),
    verify: (timeoutMs) => database.verify({ timeoutMs, full: true }),
    compact: () => database.compact(),
  };
}

/** Splits a text with several statements, so that each statement has its own result. */
function workOf(request: Omit<WriteRequest, 'timeoutMs' | 'forward'>): Work {
  const statements = request.statements.flatMap(({ sql, positional, named }) =>
    splitWithValues(sql, positional).map((part) => ({ ...part, named })),
  );
  const { transaction, rows, format } = request;
  return { statements, transaction, rows, format: (format & FORMAT.options) | FORMAT.rqlite };
}

function replyOf({ body, index, servedBy }: Reply, format: number): Reply {
  return { body: format === 0 ? NO_BYTES : body, index, servedBy };
}
