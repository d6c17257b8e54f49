/** The promise: each acknowledged write reaches the sink, the backup and the archive. */

import { groupsIn } from '../../../src/cluster/archive/holders.ts';
import type { TransactionChanges } from '../../../src/sdk/api/changes.ts';
import type { Cluster } from '../cluster.ts';
import type { Machine } from '../machine.ts';
import { appendAndRead, idsOfFile, rowsOf } from '../rows.ts';

/** Returns the URL of the sink of a database. */
export function urlOf(name: string): string {
  return `http://receiver/${name}`;
}

/** Writes rows, and looks for them outside the cluster. */
export class OwedWrites {
  readonly #cluster: Cluster;
  /** The rows of each database at its last acknowledged write, with the index of that. */
  readonly #owed = new Map<string, { index: number; ids: number[] }>();
  readonly #idsOfBackup = new WeakMap<Uint8Array, number[]>();
  #rows = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Appends a row to each database. Only during faults may that fail. */
  async write(machine: Machine, names: readonly string[]): Promise<void> {
    const cluster = this.#cluster;
    const mayFail = cluster.world.isWorking;
    const writes = names.map(async (name) => {
      const id = ++this.#rows;
      const answer = await cluster.ask(machine, {
        client: 'tenant',
        what: `write ${name} ${id}`,
        run: ({ db }) => appendAndRead(db.database(name), id),
      });
      if (answer.kind === 'done') this.#owed.set(name, answer.value);
      else if (!mayFail) cluster.world.violate('available', `${name}: ${JSON.stringify(answer)}`);
    });
    await Promise.all(writes);
  }

  /** Reports each destination that still lacks a write to `names` after `ms`. */
  async expect(names: readonly string[], ms: number, when: string): Promise<void> {
    const { world } = this.#cluster;
    const lacks = {
      sink: () => names.filter((name) => this.#lacks(name, this.#delivered(name))),
      backup: () => names.filter((name) => this.#lacks(name, this.#backedUp(name))),
      archive: () => this.#unarchived(names),
    };
    const all = ['sink', 'backup', 'archive'] as const;
    const checks = all.slice(0, world.plan.hasArchive ? all.length : 1).map(async (kind) => {
      const complaint = await world.eventually(ms, async () => {
        const late = await lacks[kind]();
        return late.length === 0 ? null : `${when}, ${late.length} lack writes: ${late.join()}`;
      });
      world.violate(kind, complaint);
    });
    await Promise.all(checks);
    world.count(`progress checked ${when}`);
  }

  #lacks(name: string, ids: readonly number[]): boolean {
    return this.#owed.get(name)?.ids.some((id) => !ids.includes(id)) === true;
  }

  #delivered(name: string): number[] {
    return (this.#cluster.received.get(urlOf(name)) ?? [])
      .flatMap(({ text }) => rowsOf(JSON.parse(text) as TransactionChanges))
      .map(({ id }) => id);
  }

  #backedUp(name: string): number[] {
    const bytes = this.#cluster.world.backups.get(`${name}_db`);
    if (bytes === undefined) return [];
    const ids = this.#idsOfBackup.get(bytes) ?? idsOfFile(bytes);
    this.#idsOfBackup.set(bytes, ids);
    return ids;
  }

  async #unarchived(names: readonly string[]): Promise<readonly string[]> {
    const { bucket } = this.#cluster;
    if (bucket.isEmpty) return names;
    const groups = groupsIn((await bucket.read()).manifest);
    const ends = new Map(groups.map(({ name, spans }) => [name, spans.at(-1)?.end.index]));
    return names.filter((name) => (ends.get(name) ?? 0) < (this.#owed.get(name)?.index ?? 0));
  }
}
