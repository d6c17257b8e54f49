/**
 * An operator moves the databases of the other workloads while they are in use. It gives a few
 * commands, so that some change the goal of a move, and then waits until no move remains. During a
 * fault it does not wait, but gives further commands. The next fault waits for a whole cycle, so
 * each move gets a calm cluster in which it must end.
 */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';

import { hasCode, messageOf, QuorliteError } from '../../../src/base/pure/errors.ts';
import type { NodePlacement } from '../../../src/base/pure/placement.ts';
import type { DatabaseInfo } from '../../../src/sdk/api/databases.ts';
import type { Quorlite } from '../../../src/sdk/api/quorlite.ts';
import type { Check } from '../findings.ts';
import type { Scene, Traffic } from '../scene.ts';
import { eventually } from '../waiting.ts';
import { COPIES, nodesOf } from './databases.ts';

/** Each is chosen equally often. `main` and the application's database cannot have `copies`. */
const PATTERNS = ['registers', 'bank', 'stream', 'restored-*', 'tenant-*'] as const;
const COMMANDS = ['move', 'move', 'move', 'move', 'copies', 'drain', 'rebalance'] as const;
const COMMANDS_MAX = 3;
/** About as long as a move takes. */
const PAUSE_MS_MAX = 500;

/** Starts the workload. */
export function moves(scene: Scene): Promise<Traffic> {
  const operator = new Operator(scene);
  return Promise.resolve({
    loops: [{ name: 'move cycle', everyMs: 2000, step: () => operator.cycle() }],
    finish: () => operator.finish(),
  });
}

class Operator {
  readonly #scene: Scene;
  readonly #ended: Check;
  readonly #arrived: Check;
  readonly #stored: Check;
  /** The setting and the nodes of each group after the previous cycle. */
  #places = new Map<number, string>();

  constructor(scene: Scene) {
    const { findings } = scene;
    this.#scene = scene;
    this.#ended = findings.check('all moves end when the cluster is calm');
    this.#arrived = findings.check('a moved database has its number of nodes');
    this.#stored = findings.check('a database is on the disks of its nodes, and on no other');
  }

  async cycle(): Promise<void> {
    const { random } = this.#scene;
    for (const id of await nodesIn(this.#client(), 'drained'))
      await this.#client().cluster.drain(id, { undo: true });
    for (let count = random.below(COMMANDS_MAX); count >= 0; count--) {
      await this.#command(this.#client()).catch((error: unknown) => {
        // Its own workload has dropped the database.
        if (!hasCode(error, 'unknown-database')) throw error;
      });
      await pause(random.below(PAUSE_MS_MAX));
    }
    if ((await this.#awaitMovesOrFault()) === 'fault') return;
    const databases = await this.#client().databases.list();
    // A command that has timed out can take effect now, and begin another move.
    const { remaining } = await this.#client().cluster.placement();
    if (remaining === 0 && !this.#isFaulty()) this.#judgeArrivals(databases);
  }

  async finish(): Promise<void> {
    await this.#awaitMovesOrFault();
    for (const database of await this.#scene.testbed.client.databases.list())
      await this.#judgeDisks(database);
  }

  async #command(client: Quorlite): Promise<void> {
    switch (this.#scene.random.pick(COMMANDS)) {
      case 'move':
        return this.#move(client);
      case 'copies':
        return this.#switchCopies(client);
      case 'drain':
        return this.#switchDrain(client);
      case 'rebalance':
        await client.cluster.rebalance();
    }
  }

  async #move(client: Quorlite): Promise<void> {
    const database = await this.#anyDatabase(client);
    if (database === null) return;
    const { name, settings } = database;
    if (settings.copies === 0) return client.databases.configure(name, { copies: COPIES });
    const ready = await nodesIn(client, 'ready');
    if (ready.length < COPIES) return;
    await client.databases.move(name, this.#scene.random.shuffle(ready).slice(0, COPIES));
  }

  async #switchCopies(client: Quorlite): Promise<void> {
    const database = await this.#anyDatabase(client);
    if (database === null) return;
    const copies = database.settings.copies === 0 ? COPIES : 0;
    await client.databases.configure(database.name, { copies });
  }

  async #switchDrain(client: Quorlite): Promise<void> {
    const [drained] = await nodesIn(client, 'drained');
    const ready = await nodesIn(client, 'ready');
    if (drained !== undefined) await client.cluster.drain(drained, { undo: true });
    else if (ready.length > COPIES) await client.cluster.drain(this.#scene.random.pick(ready));
  }

  /** Returns null if the chosen workload has no database at the moment. */
  async #anyDatabase(client: Quorlite): Promise<DatabaseInfo | null> {
    const { random } = this.#scene;
    const found = await client.databases.list({ match: random.pick(PATTERNS) });
    return found.length === 0 ? null : random.pick(found);
  }

  /** A request to a faulty node could hold up the operator for the whole fault. */
  #client(): Quorlite {
    const { testbed, random, faultyNodes } = this.#scene;
    return testbed.clientOf(random.pick(testbed.cluster.others(...faultyNodes())));
  }

  #isFaulty(): boolean {
    return this.#scene.faultyNodes().length > 0;
  }

  async #awaitMovesOrFault(): Promise<'ended' | 'fault'> {
    let last = '';
    const haveEnded = async (): Promise<boolean> => {
      try {
        const report = await this.#client().cluster.placement();
        last = JSON.stringify(report);
        return report.remaining === 0;
      } catch (error) {
        if (!(error instanceof QuorliteError)) throw error;
        last = messageOf(error);
        return false;
      }
    };
    try {
      await eventually('the moves', () => this.#isFaulty() || haveEnded());
    } catch (error) {
      this.#ended.judge(false, () => last);
      throw error;
    }
    if (this.#isFaulty()) return 'fault';
    this.#ended.judge(true, () => '');
    return 'ended';
  }

  /** Judges the groups whose setting or nodes have changed, and so counts the moves. */
  #judgeArrivals(databases: readonly DatabaseInfo[]): void {
    const before = this.#places;
    this.#places = new Map();
    for (const database of databases) {
      const { id, name, settings } = database;
      const nodes = nodesOf(database);
      const place = `copies ${settings.copies} and the nodes ${nodes.join(', ')}`;
      this.#places.set(id, place);
      // A new fork or restore may still have to leave the node that has made it.
      if (!before.has(id) || before.get(id) === place) continue;
      this.#arrived.judge(nodes.length === this.#copiesOf(database), () => `${name} has ${place}`);
    }
  }

  async #judgeDisks(database: DatabaseInfo): Promise<void> {
    const { testbed } = this.#scene;
    const nodes = nodesOf(database);
    const holders = (): readonly string[] =>
      testbed.cluster.nodes
        .filter(({ spec }) => existsSync(path.join(spec.directory, 'databases', `${database.id}`)))
        .map(({ spec }) => spec.id);
    const isStored = (): boolean =>
      nodes.length === this.#copiesOf(database) && holders().join() === nodes.join();
    try {
      // A former node deletes its copy after the move has ended.
      await eventually(`the copies of ${database.name}`, isStored);
    } finally {
      this.#stored.judge(isStored(), () => `${JSON.stringify(database)} is on ${holders().join()}`);
    }
  }

  #copiesOf({ settings: { copies } }: DatabaseInfo): number {
    return copies === 0 ? this.#scene.testbed.nodes.length : copies;
  }
}

async function nodesIn(
  client: Quorlite,
  state: NodePlacement['state'],
): Promise<readonly string[]> {
  const { nodes } = await client.cluster.placement();
  return nodes.filter((node) => node.state === state).map(({ id }) => id);
}
