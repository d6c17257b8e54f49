/**
 * The model of a succession. No node of the current cluster ever exits, and it has exactly its own
 * rows. Each old node stops, stays stopped, and reports and keeps the rows that it has taken.
 */

import { messageOf } from '../../../src/base/pure/errors.ts';
import type { ProblemKind } from '../../../src/base/pure/problems/table.ts';
import type { BranchId } from '../../../src/cluster/archive/branches/records.ts';
import { Site } from '../clones/site.ts';
import type { Machine } from '../machine.ts';
import { expectRowsInBranch } from '../other-branches.ts';
import { runRecover } from '../recover.ts';

/** A node without a leader reads the archive well within this time. */
const STOP_MS = 45_000;

/** An idle database is closed within this time. */
const SETTLE_MS = 20_000;

/** The clusters of one story. A machine may exit only after `replace`. */
export class SuccessionModel extends Site {
  readonly #rows: number[] = [];
  /** The old machine that has acknowledged a row after its cluster was replaced. */
  #staleWriter: Machine | null = null;

  /** The rows of the current cluster. */
  get rows(): readonly number[] {
    return this.#rows;
  }

  /** Switches machines off, which are old from now on. */
  replace(machines: readonly Machine[]): void {
    for (const machine of machines) {
      machine.crash('power');
      machine.onExit = (error) => this.exits.set(machine, messageOf(error));
    }
  }

  /** The current cluster takes a new row at each of `machines`, and has all earlier ones. */
  async expectServing(machines: readonly Machine[]): Promise<void> {
    for (const machine of machines) {
      const row = this.#rows.length + 1;
      await this.#insert(machine, row);
      this.#rows.push(row);
      const found = (await this.#rowsAt(machine)).join();
      if (found !== this.#rows.join()) this.world.violate('identity', `${machine.id} has ${found}`);
    }
  }

  /** Waits until a restore of a branch gives `rows`. */
  expectArchived(branch: BranchId, rows: readonly number[] = this.#rows): Promise<void> {
    return expectRowsInBranch(this.cluster, branch, { name: 'main', rows: rows.join() });
  }

  /** Writes a row to the old cluster. */
  async writeStale(machine: Machine): Promise<void> {
    await this.#insert(machine, -1);
    await this.world.sleep(1000);
    this.#staleWriter = machine;
  }

  /** Writes to a database of the old cluster, and lets it fall asleep, which empties its log. */
  async writeStaleAndSleep(machine: Machine, name: string): Promise<void> {
    await this.insist(machine, `write to ${name}`, ({ db }) =>
      db.database(name).execute('CREATE TABLE IF NOT EXISTS stale (n)'),
    );
    await this.world.sleep(this.world.plan.sleepAfterMs + SETTLE_MS);
    this.#staleWriter = machine;
  }

  /** Boots old machines, which must stop. They also do after a power failure, when cut off. */
  async expectStopped(old: readonly Machine[]): Promise<void> {
    await this.#boot(old, STOP_MS);
    const repair = this.cut(
      old,
      this.cluster.machines.filter((one) => !old.includes(one)),
    );
    for (const machine of old) {
      machine.isOffline = true;
      machine.crash('power');
    }
    await this.#boot(old, 3000);
    repair();
    this.world.count('old nodes stopped');
  }

  /** `recover` refuses an old directory, and with `--separate` gives its rows. */
  async expectSaved(machine: Machine): Promise<void> {
    const { world } = this;
    const refusal = await runRecover(world, machine, { purpose: 'replace', acceptsLoss: false });
    if (refusal === null) world.violate('identity', `${machine.id} was recovered a second time`);
    await runRecover(world, machine, { purpose: 'separate', acceptsLoss: false });
    machine.command = { address: this.newAddress(), join: [], bootstrapExpect: 0 };
    machine.start();
    const owed = machine === this.#staleWriter ? -1 : 1;
    if (!(await this.#rowsAt(machine)).includes(owed))
      world.violate('identity', `${machine.id} has lost the row ${owed}`);
    machine.retire();
  }

  /** Waits until a machine lists a problem. */
  async expectProblem(machine: Machine, kind: ProblemKind): Promise<void> {
    const complaint = await this.world.eventually(STOP_MS, () =>
      machine.running?.node.problems.current().some((one) => one.kind === kind) === true
        ? null
        : `${machine.id} does not list the problem ${kind}`,
    );
    this.world.violate('archive', complaint);
  }

  async #boot(old: readonly Machine[], withinMs: number): Promise<void> {
    const { world, draw, exits } = this;
    for (const machine of draw.shuffle(old)) {
      exits.delete(machine);
      machine.start();
      await world.sleep(draw.exponential(draw.pick([20, 500])));
      if (!draw.percent(30)) continue;
      machine.crash('power');
      exits.delete(machine);
      machine.start();
    }
    for (const machine of old)
      world.violate('identity', await world.eventually(withinMs, () => this.#complaintOn(machine)));
  }

  #complaintOn(machine: Machine): string | null {
    const reason = this.exits.get(machine) ?? 'it still runs';
    const tellsOfWrites = reason.includes('has taken writes');
    const isTrue = tellsOfWrites ? this.#staleWriter !== null : this.#staleWriter !== machine;
    return reason.includes('was replaced') && isTrue ? null : `the old ${machine.id}: ${reason}`;
  }

  #insert(machine: Machine, row: number): Promise<void> {
    return this.insist(machine, `insert ${row}`, ({ db }) =>
      db.batch(['CREATE TABLE IF NOT EXISTS row (id UNIQUE)', `REPLACE INTO row VALUES (${row})`]),
    );
  }

  async #rowsAt(machine: Machine): Promise<number[]> {
    let rows: number[] = [];
    await this.insist(machine, 'read', async ({ db }) => {
      const found = await db.query('SELECT id FROM row ORDER BY id', [], { level: 'linearizable' });
      rows = found.map(({ id }) => Number(id));
    });
    return rows;
  }
}
