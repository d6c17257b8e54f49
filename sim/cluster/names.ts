/** Clients that create, load, fork, rename, convert and drop databases, while others use them. */

import type { Databases } from '../../src/sdk/api/databases.ts';
import { DEFAULTS } from '../../src/sdk/api/options.ts';
import type { Draw } from '../common/random.ts';
import type { Answer, Cluster } from './cluster.ts';
import { Consumer } from './consumer.ts';
import type { Machine, Running } from './machine.ts';
import { type Call, checkNames, type Step } from './names-model.ts';
import { append, appendByScript, backUp, fileWith, idsIn, type RowsFile, upload } from './rows.ts';
import type { Workload } from './workload.ts';

const READS = ['read', 'read', 'stream', 'backup'] as const;

const OPERATIONS = [
  'create',
  'create',
  'load',
  'fork',
  'rename',
  'rename',
  'drop',
  'convert',
] as const;

/** The operations after which a plain log index never names an entry of another database. */
const IN_PLACE = ['create', 'load', 'convert', 'convert'] as const;

/** How long a request waits for a database that is changing, before it may fail with `moved`. */
const MOVE_MS = 5000;

/** Options of `Names`. */
export interface NamesOptions {
  readonly names: readonly string[];
  /** The administrators pause this many times as long as other clients. */
  readonly pace: number;
  /** Whether the databases keep their names, and consumers resume at plain log indexes. */
  readonly isInPlace?: boolean;
  /** Whether clients also write with scripts. No changes are recorded, so those use copies. */
  readonly hasScripts?: boolean;
}

/** The workload on a few names, whose history must be linearizable. */
export class Names implements Workload {
  readonly #cluster: Cluster;
  readonly #names: readonly string[];
  readonly #pace: number;
  readonly #calls: Call[] = [];
  readonly #isInPlace: boolean;
  readonly #hasScripts: boolean;
  #newestId = 0;
  #backup: RowsFile | null = null;

  constructor(
    cluster: Cluster,
    { names, pace, isInPlace = false, hasScripts = false }: NamesOptions,
  ) {
    this.#hasScripts = hasScripts;
    this.#isInPlace = isInPlace;
    this.#pace = pace;
    this.#cluster = cluster;
    this.#names = names;
  }

  async run(): Promise<void> {
    const admins = this.#cluster.world.plan.isCalm ? 1 : 2;
    const followed = this.#hasScripts ? [] : this.#names;
    await Promise.all([
      ...Array.from({ length: admins }, (_, at) =>
        this.#repeat(`admin${at}`, this.#pace, this.#operate),
      ),
      ...[0, 1].map((at) => this.#repeat(`user${at}`, this.#hasScripts ? 2 : 0.5, this.#use)),
      ...followed.map((name) => new Consumer(this.#cluster, name, this.#isInPlace).run()),
    ]);
  }

  async check(): Promise<void> {
    const { world, members } = this.#cluster;
    for (const name of this.#names)
      for (const [at, machine] of members.entries()) {
        const answer = await this.#write('check', machine, name, at % 2 === 0);
        // A transaction reports the cause in the message of `transaction-ended`.
        const isAbsent =
          answer.kind === 'refused' && answer.message.includes('there is no database');
        if (answer.kind !== 'done' && !isAbsent)
          world.violate('available', `write ${name} at ${machine.id}: ${JSON.stringify(answer)}`);
        await this.#read('check', machine, name, 'read');
      }
    const verdict = checkNames(this.#calls);
    world.count('histories of names judged');
    world.violate(
      'names',
      verdict === 'undecided' ? 'the search for an order takes too long' : verdict,
    );
  }

  async #repeat(
    role: string,
    pace: number,
    act: (client: string, draw: Draw) => Promise<void>,
  ): Promise<void> {
    const { world } = this.#cluster;
    const client = `${this.#names[0]?.slice(0, -1)} ${role}`;
    const draw = world.drawFor(client);
    while (world.isWorking) {
      await act(client, draw);
      await world.sleep(draw.exponential(pace * world.plan.thinkMs) % 15_000);
    }
  }

  readonly #use = async (client: string, draw: Draw): Promise<void> => {
    const [machine, name] = [this.#cluster.any(draw), draw.pick(this.#names)];
    if (draw.percent(35)) return this.#read(client, machine, name, draw.pick(READS));
    if (this.#hasScripts && draw.percent(40)) return this.#script(client, machine, name, draw);
    await this.#write(client, machine, name, draw.percent(20));
  };

  async #script(client: string, machine: Machine, name: string, draw: Draw): Promise<void> {
    const [id, isLarge] = [++this.#newestId, draw.percent(70)];
    const run = ({ node }: Running): Promise<void> => appendByScript(node, name, { id, isLarge });
    const answer = await this.#send(client, machine, { kind: 'write', name, id }, run);
    this.#cluster.world.count(`script ${answer.kind}`);
  }

  #write(client: string, machine: Machine, name: string, isOpen: boolean): Promise<Answer<void>> {
    const id = ++this.#newestId;
    const run = ({ db }: Running): Promise<void> => append(db.database(name), id, isOpen);
    return this.#send(client, machine, { kind: 'write', name, id }, run);
  }

  readonly #operate = async (client: string, draw: Draw): Promise<void> => {
    const { world, members } = this.#cluster;
    const voters = members.filter(({ role }) => role === 'voter');
    const machine = draw.pick(world.plan.isCalm || draw.percent(70) ? voters : members);
    // Most operations suit the names that the machine knows, and the others test the refusals.
    const known = new Set(machine.running?.node.databases.known().map(({ name }) => name));
    const names = draw.shuffle(this.#names);
    const all = this.#isInPlace ? IN_PLACE : OPERATIONS;
    const suiting = all.filter((one) => namesFor(one, names, known) !== null);
    const isSuited = draw.percent(85);
    const drawn = draw.pick(isSuited ? suiting : all);
    // Only a database that exists and has the other protocol is converted, which is rare.
    const isAimed = world.plan.aim?.startsWith('convert') === true && draw.percent(40);
    const kind = isAimed ? 'convert' : drawn;
    const [step, run] = this.#operationOf(
      kind,
      (isSuited && namesFor(kind, names, known)) || names,
      draw,
    );
    world.onOperation();
    const beganMs = world.now;
    const answer = await this.#send(client, machine, step, ({ db }) => run(db.databases));
    world.onOperation();
    world.count(`${kind} ${answer.kind}`);
    const isDecided =
      answer.kind === 'refused' && /^(name-taken|unknown-database)$/.test(answer.code);
    // A change of settings waits for slow transactions only until its timeout.
    const isLate = kind === 'convert' && world.now - beganMs >= DEFAULTS.timeoutMs;
    // A script on a copy is an operation too.
    const isBusy = this.#hasScripts && answer.kind === 'refused' && answer.code === 'moved';
    if (world.plan.isCalm && answer.kind !== 'done' && !isDecided && !isLate && !isBusy)
      world.violate('calm', `all voters are well, but ${JSON.stringify([step, answer])}`);
  };

  #operationOf(
    kind: (typeof OPERATIONS)[number],
    [name = '', to = '']: readonly string[],
    draw: Draw,
  ): [Step, (databases: Databases) => Promise<void>] {
    const protocol = this.#cluster.world.plan.hasChains && draw.percent(50) ? 'chain' : 'raft';
    const changes = !this.#hasScripts;
    const file = (draw.percent(30) ? this.#backup : null) ?? fileWith(-1 - draw.below(8));
    switch (kind) {
      case 'create':
        return [{ kind, name }, (all) => all.create(name, { changes, protocol })];
      case 'load':
        return [{ kind, name, ids: file.ids }, (all) => all.load(name, upload(file))];
      case 'fork':
      case 'rename':
        return [{ kind, name, to }, (all) => all[kind](name, to)];
      case 'drop':
        return [{ kind, name }, (all) => all.drop(name)];
      case 'convert':
        return [{ kind: 'present', name }, (all) => all.configure(name, { changes, protocol })];
    }
  }

  async #read(
    client: string,
    machine: Machine,
    name: string,
    how: (typeof READS)[number],
  ): Promise<void> {
    const { world } = this.#cluster;
    const beganMs = world.now;
    const run = async ({ db, node }: Running): Promise<readonly number[]> => {
      if (how !== 'backup') return idsIn(db.database(name), how === 'stream');
      const file = await backUp(node, name);
      this.#backup = file;
      return file.ids;
    };
    const answer = await this.#cluster.ask(machine, { client, what: `${how} ${name}`, run });
    world.count(`${how} ${answer.kind}`);
    if (answer.kind === 'refused' && answer.code === 'moved' && world.now < beganMs + MOVE_MS)
      world.violate('answers', `${how} ${name} did not wait for an operation: ${answer.message}`);
    const ids = answer.kind === 'done' ? answer.value : [];
    if (answer.kind !== 'unknown') this.#record({ kind: 'read', name, ids }, answer, beganMs);
  }

  async #send(
    client: string,
    machine: Machine,
    step: Step,
    run: (running: Running) => Promise<void>,
  ): Promise<Answer<void>> {
    const beganMs = this.#cluster.world.now;
    const answer = await this.#cluster.ask(machine, {
      client,
      what: Object.values(step).join(' '),
      run,
    });
    this.#record(step, answer, beganMs);
    return answer;
  }

  /** Records what an answer says about the names. Most refusals say only that nothing happened. */
  #record(step: Step, answer: Answer<unknown>, beganMs: number): void {
    const endedMs = answer.kind === 'unknown' ? Infinity : this.#cluster.world.now;
    const add = (learnt: Step): void => void this.#calls.push({ step: learnt, beganMs, endedMs });
    if (answer.kind !== 'refused') add(step);
    else if (answer.code === 'unknown-database') add({ kind: 'absent', name: step.name });
    else if (answer.code === 'name-taken')
      add({ kind: 'present', name: 'to' in step ? step.to : step.name });
  }
}

/** Returns the names with which an operation can succeed, or null if there are none. */
function namesFor(
  kind: (typeof OPERATIONS)[number],
  names: readonly string[],
  known: ReadonlySet<string>,
): readonly string[] | null {
  const taken = names.find((name) => known.has(name));
  const free = names.find((name) => !known.has(name));
  const needed = { create: [free], load: [names[0]], drop: [taken], convert: [taken] };
  const chosen = kind === 'fork' || kind === 'rename' ? [taken, free] : needed[kind];
  return chosen.every((name) => name !== undefined) ? chosen : null;
}
