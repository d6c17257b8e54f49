/** The databases of the story, and the manual's promises about their nodes. */

import { FREE_BYTES } from '../../../src/base/disk/free-space.ts';
import { hasCode } from '../../../src/base/pure/errors.ts';
import type { PlacementReport } from '../../../src/base/pure/placement.ts';
import type { DatabaseInfo } from '../../../src/cluster/local/registry.ts';
import type { Draw } from '../../common/random.ts';
import type { Answer, Cluster } from '../cluster.ts';
import type { Machine, Running } from '../machine.ts';
import { append, idsIn } from '../rows.ts';
import type { World } from '../world.ts';

/** The large databases come first, so they would take both places for moves. */
export const LARGE: readonly string[] = ['large1', 'large2'];
export const SMALL: readonly string[] = ['small1', 'small2', 'small3'];

const LARGE_BYTES = 400_000;

/** The free space of a disk that takes no write, no copy, or only the small databases. */
const FREE: Readonly<Record<'low' | 'full' | 'small', number>> = {
  low: 20 * 2 ** 20,
  full: 40 * 2 ** 20,
  small: FREE_BYTES.growth + 300_000,
};

/** What an operator sees. `databases` are those with the setting `copies`. */
export interface View {
  readonly report: PlacementReport;
  readonly databases: readonly DatabaseInfo[];
}

/** A cluster whose databases begin on n1, n2 and n3. */
export class Scene {
  readonly cluster: Cluster;
  readonly world: World;
  readonly draw: Draw;
  /** For each node with a filled disk, whether a database is too large for it. */
  readonly #unfitting = new Map<string, (name: string) => boolean>();
  readonly #written: { readonly name: string; readonly id: number }[] = [];

  constructor(cluster: Cluster) {
    this.cluster = cluster;
    this.world = cluster.world;
    this.draw = this.world.drawFor('crowded');
  }

  /** Whether the story's own troubles are the only ones. */
  get isCalm(): boolean {
    return this.world.plan.faults.length === 0;
  }

  machine(number: number): Machine {
    return this.cluster.machines[number - 1] as Machine;
  }

  async setUp(): Promise<void> {
    for (const machine of this.cluster.machines)
      await this.insist('read main', ({ db }) => idsIn(db), machine);
    const others = this.cluster.machines.slice(3).map(({ id }) => id);
    for (const id of others) await this.insist('drain', ({ db }) => db.cluster.drain(id));
    for (const name of [...LARGE, ...SMALL]) {
      const bytes = LARGE.includes(name) ? LARGE_BYTES : 1;
      const sql = `CREATE TABLE IF NOT EXISTS bulk AS SELECT zeroblob(${bytes})`;
      await this.insist('create', ({ db }) => db.databases.create(name));
      await this.insist('fill', ({ db }) => db.database(name).execute(sql));
    }
    for (const id of others)
      await this.insist('undrain', ({ db }) => db.cluster.drain(id, { undo: true }));
  }

  fill({ id, disk }: Machine, level: keyof typeof FREE): void {
    disk.capacity = { bytes: FREE[level], counts: () => false };
    this.#unfitting.set(id, (name) => level !== 'small' || name.startsWith('large'));
  }

  free({ id, disk }: Machine): void {
    disk.capacity = null;
    this.#unfitting.delete(id);
  }

  lose(machine: Machine): void {
    machine.isLost = true;
    machine.retire();
  }

  ask<T>(
    what: string,
    run: (running: Running) => Promise<T>,
    machine: Machine = this.machine(this.draw.between(1, 2)),
  ): Promise<Answer<T>> {
    return this.cluster.ask(machine, { client: 'operator', what, run });
  }

  /** Repeats a request until it has had its effect. */
  async insist(
    what: string,
    request: (running: Running) => Promise<unknown>,
    machine: Machine = this.machine(1),
  ): Promise<void> {
    const run = (running: Running): Promise<unknown> =>
      request(running).catch((error: unknown) => {
        if (!hasCode(error, 'name-taken')) throw error;
      });
    const complaint = await this.cluster.insist(machine, { client: 'operator', what, run });
    this.world.violate('placement', complaint);
  }

  /** Requires that `holds` within `ms`. Faults extend that time. Each look checks all databases. */
  async expect(what: string, ms: number, holds: (view: View) => boolean): Promise<void> {
    const complaint = await this.world.eventually(this.isCalm ? ms : ms + 60_000, async () => {
      const answer = await this.ask('look', async ({ node: { databases } }) => ({
        report: await databases.placement.report(),
        databases: (await databases.list(5000)).filter(({ settings }) => settings.copies > 0),
      }));
      if (answer.kind !== 'done') return `no report: ${JSON.stringify(answer)}`;
      for (const info of answer.value.databases) this.#judge(info);
      return holds(answer.value) ? null : `not ${what}: ${JSON.stringify(answer.value.report)}`;
    });
    this.world.violate('placement', complaint);
  }

  /** Requires that all moves end, with all copies and none on the nodes `empty`. */
  expectSettled(ms: number, empty: readonly string[]): Promise<void> {
    return this.expect(
      `settled without ${empty.join() || 'loss'}`,
      ms,
      ({ report, databases }) =>
        report.remaining + report.lacking === 0 &&
        databases.every(({ nodes }) => nodes.every((id) => !empty.includes(id))),
    );
  }

  /** Appends rows until the story ends. */
  async write(): Promise<void> {
    for (let id = 1; this.world.isWorking; id++) {
      const name = this.draw.pick([...LARGE, ...SMALL]);
      const answer = await this.ask('write', ({ db }) => append(db.database(name), id, false));
      if (answer.kind === 'done') this.#written.push({ name, id });
      await this.world.sleep(3000);
    }
  }

  async checkRows(): Promise<void> {
    for (const [name, rows] of Map.groupBy(this.#written, (row) => row.name))
      await this.insist('read', async ({ db }) => {
        const ids = await idsIn(db.database(name));
        const lost = rows.find(({ id }) => !ids.includes(id));
        if (lost !== undefined) this.world.violate('placement', `${name} lacks row ${lost.id}`);
      });
  }

  #judge({ name, nodes, movingTo = nodes }: DatabaseInfo): void {
    const where = `${name} is on ${nodes.join()}, and goes to ${movingTo.join()}`;
    if (Math.min(nodes.length, movingTo.length) < 3)
      this.world.violate('placement', `too few copies: ${where}`);
    // A fault can hide a node's free space. `expectSettled` then judges where the move ends.
    const isUnfitting = movingTo.some((id) => this.#unfitting.get(id)?.(name) === true);
    if (isUnfitting && this.isCalm) this.world.violate('placement', `no room: ${where}`);
  }
}
