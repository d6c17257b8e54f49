// Tier: long

// Counts what nodes read and write, in files and sockets, for each byte of a database.

import assert from 'node:assert/strict';
import { readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import { connect } from '../../src/sdk/remote/connect.ts';
import { poll } from '../cluster/poll.ts';
import { FaultCluster, stableSpecs } from './cluster.ts';

const ROWS = 60_000;
const ALL = [0, 1, 2];

/** In multiples of the database's size. */
interface Passes {
  readonly read: number;
  readonly written: number;
}

/** Less than one more pass. It covers the journal, heartbeats and the code of new threads. */
const SLACK = 0.9;

/**
 * The sender hashes the pages once, and reads and sends them for each of two nodes. Those read the
 * socket, write the file, and check its hash and its pages. The sender hashes again if one is late.
 */
const REPLICATION: Passes = { read: 2 + 2 * (1 + 3), written: 2 * 2 };

/** A node that has the database reads its own pages twice instead of the socket: hash, and copy. */
const PATCHING: Passes = { read: 2 + 2 * (1 + 4), written: 2 };

const skip = process.platform !== 'linux' && 'it reads the counters of Linux';

test('loads, forks and restores write a database once on each node', { skip }, async (t) => {
  await using cluster = await FaultCluster.start(stableSpecs);
  await using db = connect({ nodes: [cluster.url(0)], timeoutMs: 120_000 });
  const file = `${cluster.directory}/large.db`;
  const bytes = createFile(file);
  const count = (field: string): number => {
    const texts = cluster.nodes.map(({ pid }) => readFileSync(`/proc/${pid}/io`, 'utf8'));
    return (
      texts.reduce((sum, text) => sum + Number(text.split(`${field}:`)[1]?.split('\n')[0]), 0) /
      bytes
    );
  };
  const costs = async (expected: Passes, work: () => Promise<unknown>): Promise<void> => {
    const before = { read: count('rchar'), written: count('wchar') };
    await work();
    const read = count('rchar') - before.read;
    const written = count('wchar') - before.written;
    const text = `read ${read.toFixed(2)} times, and written ${written.toFixed(2)} times`;
    t.diagnostic(text);
    assert(read < expected.read + SLACK && written < expected.written + SLACK, text);
  };
  /** Runs `work`, after which each node must have `copies` of the data, and no snapshot. */
  const makes = (
    { read, copies, transfer = REPLICATION }: { read: number; copies: number; transfer?: Passes },
    work: () => Promise<unknown>,
  ): Promise<void> =>
    costs({ read: read + transfer.read, written: 1 + transfer.written }, async () => {
      await work();
      for (const at of ALL) {
        const { directory } = cluster.node(at).spec;
        await poll(`node ${at} to have ${copies} copies`, () => {
          const stored = Math.round(bytesOutsideJournal(directory) / bytes);
          return stored === copies && readdirSync(`${directory}/snapshots`).length === 0
            ? true
            : null;
        });
      }
    });

  // Each copy is hashed, and its pages are checked. A load also reads the socket, checks the trees,
  // the rows and the indexes, and computes checksums.
  await makes({ read: 2 + 5, copies: 1 }, () => db.databases.load('main', file));
  rmSync(file);
  await costs({ read: 1, written: 1 }, async () => {
    const backup = await fetch(`${cluster.url(0)}/db/backup?noleader`);
    assert.equal((await backup.arrayBuffer()).byteLength, bytes);
  });
  await makes({ read: 2 + 1, copies: 2 }, () => db.databases.fork('main', 'fork'));
  const { index } = await db.execute('DELETE FROM t WHERE id = 1');
  await db.execute('DELETE FROM t WHERE id = 2');
  // A restore reads the source, checks what it has undone, and computes checksums.
  await makes({ read: 2 + 3, copies: 3, transfer: PATCHING }, () =>
    db.databases.restore('main', { at: index }),
  );
  assert.deepEqual(await db.query('SELECT count(*) AS n FROM t'), [{ n: ROWS - 1 }]);
});

/** Returns the size of the file. */
function createFile(file: string): number {
  using db = new DatabaseSync(file);
  db.exec(`CREATE TABLE t (id INTEGER PRIMARY KEY, owner, body);
    WITH n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < ${ROWS})
    INSERT INTO t SELECT i, i * 7919 % 1000, zeroblob(980) FROM n;
    CREATE INDEX t_by_owner ON t (owner)`);
  return statSync(file).size;
}

function bytesOutsideJournal(path: string): number {
  try {
    const found = statSync(path);
    if (!found.isDirectory()) return found.size;
    const names = readdirSync(path).filter((name) => name !== 'journal');
    return names.reduce((sum, name) => sum + bytesOutsideJournal(`${path}/${name}`), 0);
  } catch (error) {
    // The node has just deleted it.
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return 0;
    throw error;
  }
}
