import { isOutcomeUnknown } from '../../base/pure/error-table.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Quorlite } from '../../sdk/api/quorlite.ts';
import { connect } from '../../sdk/remote/connect.ts';
import { portTo } from '../../sdk/remote/port-to.ts';
import { SLOW_CLUSTER_MS } from '../local-cluster.ts';
import type { Outcome } from './ledger.ts';
import { SETUP } from './schema.ts';
import type { NodeHash } from './summary.ts';
import type { Write } from './writer.ts';

/** Write timeout. It is long enough for a write to wait while the cluster elects a new leader. */
const WRITE_MS = 10_000;

/** A client that writes, and closes its connections when disposed of. */
export interface WriterConnection extends AsyncDisposable {
  readonly write: Write;
}

/** Every Nth write is an interactive transaction, with one request per statement. */
const TRANSACTION_EVERY = 8;

/** Connects a writer to a cluster. The writer starts with the first node in `urls`. */
export function connectWriter(urls: readonly string[]): WriterConnection {
  const db = connect({ nodes: urls, timeoutMs: WRITE_MS });
  let count = 0;
  return {
    write: (statements) => {
      const isAtOnce = ++count % TRANSACTION_EVERY > 0;
      return outcomeOf(isAtOnce ? db.batch(statements) : transact(db, statements));
    },
    [Symbol.asyncDispose]: () => db.close(),
  };
}

/**
 * Creates the tables. The batch is idempotent, so it is safe to retry.
 *
 * @throws {QuorliteError} if the tables cannot be created
 */
export async function setUp(urls: readonly string[], signal: AbortSignal): Promise<void> {
  await using db = connect({ nodes: urls, timeoutMs: SLOW_CLUSTER_MS });
  await db.batch(SETUP, { signal });
}

/** Returns the content hash of each node at the same log index. */
export async function compareNodes(urls: readonly string[]): Promise<readonly NodeHash[]> {
  await using port = portTo({ nodes: urls });
  const { nodes } = await port.administration.verify({ timeoutMs: SLOW_CLUSTER_MS });
  return nodes.map(({ id, hash, error }) => ({ id, hash, error }));
}

function transact(db: Quorlite, statements: readonly string[]): Promise<void> {
  return db.transaction(async (tx) => {
    for (const statement of statements) await tx.execute(statement);
  });
}

async function outcomeOf(write: Promise<unknown>): Promise<Outcome> {
  try {
    await write;
    return 'acknowledged';
  } catch (error) {
    if (!(error instanceof QuorliteError)) throw error;
    // Every error code except `unknown-outcome` guarantees that the write had no effect. The demo
    // checks this against the database at the end.
    return isOutcomeUnknown(error) ? 'unknown' : 'refused';
  }
}
