// Makes the packs in data/ with release 0.1: node test/releases/0.1/make.ts [NAME...]
//
// A pack has the data directories n1, n2, ..., and expected.json. That file has the content that
// release 0.1 itself showed when it was started on a copy of these directories.

import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';

import { checkout } from '../../../scripts/release/checkout.ts';
import { until } from '../../cluster/nodes.ts';
import { Program } from '../../cluster/program.ts';
import type { Result } from '../../cluster/sql.ts';
import { pack } from '../pack.ts';
import { keptPath, releaseOf } from '../releases.ts';
import { ATOMIC, contentOf, type Request, SCHEMA, TAIL } from './workload.ts';

const RELEASE = releaseOf('0.1');
const ROOT = await checkout(RELEASE.commit);

/** Journal segments of 64 KiB instead of 16 MiB make the tests faster. */
const SMALL_SEGMENTS = `--import=data:text/javascript,${encodeURIComponent(
  `import { JOURNAL_DEFAULTS } from 'file://${ROOT}/src/storage/journal-options.ts';
   JOURNAL_DEFAULTS.segmentBytes = 65536;`,
)}`;

/** The addresses end up in the packs. Tests use other ones, and nothing listens on these. */
const host = (n: number): string => `127.1.0.${n}`;

/** Nodes of release 0.1. The first `size` of them form the cluster, and others join it. */
class OldCluster implements AsyncDisposable {
  readonly root = fs.mkdtempSync(join(tmpdir(), 'quorlite-make-'));
  readonly running = new Map<number, Program>();
  size = 3;
  nodeOptions = SMALL_SEGMENTS;
  args: readonly string[] = [];

  async start(...nodes: number[]): Promise<void> {
    const peers = Array.from({ length: this.size }, (_, at) => `${host(at + 1)}:14002`);
    for (const n of nodes) {
      const args = [
        ['serve', '--id', `n${n}`, '--data', `n${n}`, '--join', peers.join(), ...this.args],
        ['--http', `${host(n)}:14001`, '--peer', `${host(n)}:14002`],
        ['--bootstrap-expect', String(n > this.size ? 0 : this.size)],
      ].flat();
      const env = { ...process.env, NODE_OPTIONS: this.nodeOptions };
      const script = join(ROOT, 'src/cli/main.ts');
      this.running.set(n, new Program(args, '', { script, cwd: this.root, env }));
    }
    for (const n of nodes) await this.settle(n);
  }

  /** Waits until node `n` has applied everything that is committed. */
  async settle(n: number): Promise<void> {
    await until(`n${n}`, () => this.rows(n, 'SELECT 1').catch(() => null));
  }

  async end(signal: 'SIGKILL' | 'SIGTERM', ...nodes: number[]): Promise<void> {
    for (const n of nodes) this.running.get(n)?.signal(signal);
    for (const n of nodes) await this.running.get(n)?.ended();
    for (const n of nodes) this.running.delete(n);
  }

  async ask(n: number, method: string, target: string, body: unknown = null): Promise<Result[]> {
    const response = await fetch(`http://${host(n)}:14001${target}`, {
      method,
      headers: { 'Content-Type': 'application/json' },
      body: body === null ? null : JSON.stringify(body),
    });
    const text = await response.text();
    assert.ok(response.ok && !response.headers.has('x-quorlite-error'), text);
    return (JSON.parse(text || '{}') as { results?: Result[] }).results ?? [];
  }

  async write(n: number, ...requests: Request[]): Promise<void> {
    for (const request of requests) {
      const flag = request[0] === ATOMIC ? ATOMIC : '';
      await this.ask(n, 'POST', `/db/execute${flag}`, request.slice(flag === '' ? 0 : 1));
    }
  }

  async rows(n: number, sql: string): Promise<readonly (readonly unknown[])[]> {
    const [result] = await this.ask(n, 'POST', '/db/query?level=linearizable', [sql]);
    assert.equal(result?.error, undefined);
    return result?.values ?? [];
  }

  database(n: number): string {
    return join(this.root, `n${n}/databases/main`);
  }

  /**
   * Saves the database files of idle nodes. The returned function puts them back. A power failure
   * can do the same, because release 0.1 synced its database only to compact the log.
   */
  async saveDatabases(...nodes: number[]): Promise<() => void> {
    for (const n of nodes) await this.settle(n);
    const files = nodes.flatMap((n) =>
      ['main.db', 'main.db-wal'].map((name) => join(this.database(n), name)),
    );
    const saved = files.map((file) => [file, fs.readFileSync(file)] as const);
    return () => {
      for (const [file, bytes] of saved) fs.writeFileSync(file, bytes);
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.end('SIGKILL', ...this.running.keys());
    fs.rmSync(this.root, { recursive: true });
  }
}

/** Each scenario returns the nodes that are members at its end. Running nodes are then killed. */
const SCENARIOS: Record<string, (cluster: OldCluster) => Promise<number[]>> = {
  /** No database has `TAIL`. The kill follows the last response, before its commit is on disk. */
  async killed(cluster) {
    cluster.nodeOptions = '';
    await cluster.start(1, 2, 3);
    await cluster.write(1, SCHEMA);
    const putBack = await cluster.saveDatabases(1, 2, 3);
    await cluster.write(1, ...TAIL);
    await cluster.end('SIGKILL', 1, 2, 3);
    putBack();
    return [1, 2, 3];
  },

  async stopped(cluster) {
    await cluster.start(1, 2, 3);
    await cluster.write(1, SCHEMA, ...TAIL);
    for (const n of [1, 2, 3]) await cluster.settle(n);
    await cluster.end('SIGTERM', 1, 2, 3);
    return [1, 2, 3];
  },

  /** One node with a compacted log. It is killed in the middle of an entry. */
  async single(cluster) {
    cluster.size = 1;
    cluster.args = ['--trailing-bytes', '0'];
    await cluster.start(1);
    await cluster.write(1, SCHEMA);
    await cluster.ask(1, 'POST', '/snapshot');
    const note = 'INSERT INTO notes (value) VALUES (random())';
    const slow = `WITH RECURSIVE up (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM up LIMIT 500000)
                  INSERT INTO notes (value) SELECT count(*) FROM up`;
    using file = new DatabaseSync(join(cluster.database(1), 'main.db'), { readOnly: true });
    const partly = file.prepare('SELECT 1 FROM __quorlite_state WHERE done > 0');
    const lost = assert.rejects(
      cluster.write(1, [note, 'PRAGMA recursive_triggers = ON', slow, note]),
    );
    await until('a partly applied entry', () => partly.get() ?? null);
    await cluster.end('SIGKILL', 1);
    await lost;
    assert.ok(partly.get());
    return [1];
  },

  /** n1 has the longest log, but its end is from an old term, and conflicts with the others. */
  async conflict(cluster) {
    await cluster.start(1, 2, 3);
    await cluster.write(1, SCHEMA);
    await cluster.ask(1, 'POST', '/leader?wait', { id: 'n1' }).catch(() => 'it already leads');
    await cluster.write(1, ["INSERT INTO notes (value) VALUES ('before')"]);
    await cluster.end('SIGKILL', 2, 3);
    const never = ["INSERT INTO notes (value) VALUES ('never committed')"];
    const write = (): Promise<void> =>
      assert.rejects(cluster.ask(1, 'POST', '/db/execute?timeout=500ms', never), /unknown/);
    await Promise.all(Array.from({ length: 20 }, write));
    await cluster.end('SIGKILL', 1);
    await cluster.start(2, 3);
    await cluster.write(2, ...TAIL.slice(0, 3));
    return [1, 2, 3];
  },

  /** n3 is behind the start of the other logs. It has not seen that n4 has replaced n1. */
  async members(cluster) {
    cluster.args = ['--trailing-bytes', '0'];
    await cluster.start(1, 2, 3);
    await cluster.write(1, SCHEMA);
    await cluster.end('SIGKILL', 3);
    await cluster.start(4);
    await until('the removal', () =>
      cluster.ask(2, 'DELETE', '/remove', { id: 'n1' }).catch(() => null),
    );
    await cluster.end('SIGKILL', 1);
    await cluster.settle(2);
    await cluster.write(2, ...TAIL.slice(0, 3));
    for (const n of [2, 4]) await cluster.ask(n, 'POST', '/snapshot');
    await cluster.write(2, ...TAIL.slice(3));
    return [2, 3, 4];
  },

  /** The log of n3 starts after a snapshot, which is not in its database yet. */
  async snapshot(cluster) {
    cluster.args = ['--trailing-bytes', '0'];
    await cluster.start(1, 2, 3);
    const putBack = await cluster.saveDatabases(3);
    await cluster.end('SIGKILL', 3);
    await cluster.settle(1);
    await cluster.write(1, SCHEMA);
    await cluster.settle(2);
    for (const n of [1, 2]) await cluster.ask(n, 'POST', '/snapshot');
    await cluster.start(3);
    await cluster.write(1, ...TAIL);
    await cluster.settle(3);
    await cluster.end('SIGKILL', 1, 2, 3);
    putBack();
    return [1, 2, 3];
  },
};

const names = process.argv.slice(2);
for (const [name, scenario] of Object.entries(SCENARIOS)) {
  if (names.length > 0 && !names.includes(name)) continue;
  await using cluster = new OldCluster();
  const members = await scenario(cluster);
  await cluster.end('SIGKILL', ...cluster.running.keys());
  for (const node of fs.readdirSync(cluster.root)) {
    // SQLite rebuilds this index of the WAL file.
    fs.rmSync(join(cluster.root, node, 'databases/main/main.db-shm'), { force: true });
  }
  await using copy = new OldCluster();
  fs.cpSync(cluster.root, copy.root, { recursive: true });
  copy.size = cluster.size;
  await copy.start(...members);
  const content = await contentOf((sql) => copy.rows(members[0] ?? 0, sql));
  const schema = (content['schema'] as string[][]).filter(
    ([table]) => table !== '__quorlite_state',
  );
  fs.writeFileSync(join(cluster.root, 'expected.json'), JSON.stringify({ ...content, schema }));
  fs.mkdirSync(keptPath(RELEASE, 'data'), { recursive: true });
  pack(cluster.root, keptPath(RELEASE, `data/${name}.br`));
}
