import type { Databases } from '../../../src/sdk/api/databases.ts';
import type { Draw } from '../../common/random.ts';
import type { Answer } from '../cluster.ts';
import type { Running } from '../machine.ts';
import { idsIn } from '../rows.ts';
import { isPassing } from './judge.ts';
import { type Content, type Contents, type Mark, Model, textOf } from './model.ts';
import type { Setting } from './setting.ts';

/** Options of `Owner`. */
export interface OwnerOptions {
  readonly names: readonly string[];
  /** The settings of all its databases. */
  readonly settings: { readonly historyMs: number; readonly changes?: boolean };
}

/** The only client that uses some names. It sends one request at a time, and keeps a model. */
export class Owner {
  readonly setting: Setting;
  readonly names: readonly string[];
  readonly settings: OwnerOptions['settings'];
  readonly model: Model = new Model();
  readonly draw: Draw;
  /** Set while a request without an answer may still lead to these contents, or to any if null. */
  unsure: { readonly after: Contents | null } | null = null;
  /** When it last forced an operation. */
  forcedMs = -1;
  #newestId = 0;

  constructor(setting: Setting, { names, settings }: OwnerOptions) {
    this.setting = setting;
    this.names = names;
    this.settings = settings;
    this.draw = setting.cluster.world.drawFor(`owner ${names[0]}`);
  }

  newId(): number {
    return ++this.#newestId;
  }

  /** Returns a new database with these rows. */
  newContent(rows: readonly number[]): Content {
    const identity = { isVague: false, bornMs: this.setting.cluster.world.now };
    return { identity, rows, index: null };
  }

  send<T>(what: string, run: (running: Running) => Promise<T>): Promise<Answer<T>> {
    const { cluster, usable } = this.setting;
    const withData = usable.filter(({ role }) => role !== 'witness');
    const machine = this.draw.pick(withData.length > 0 ? withData : usable);
    return cluster.ask(machine, { client: this.names[0] as string, what, run });
  }

  /** Sends a request that leads to the contents `after`, or to ones that only a read can tell. */
  async change<T>(
    what: string,
    after: Contents | null,
    run: (databases: Databases, running: Running) => Promise<T>,
  ): Promise<Answer<T>> {
    if (after !== null) this.model.consider(after);
    const answer = await this.send(what, (running) => run(running.db.databases, running));
    this.setting.cluster.world.count(`owner ${what.split(' ')[0]} ${answer.kind}`);
    if (answer.kind === 'done' && after !== null) this.model.contents = after;
    else if (answer.kind !== 'refused') this.unsure = { after };
    return answer;
  }

  /** The same for a request that only a fault may keep from succeeding. */
  async demand<T>(...[what, after, run]: Parameters<typeof this.change<T>>): Promise<Answer<T>> {
    const { world } = this.setting.cluster;
    const beganMs = world.now;
    const answer = await this.change(what, after, run);
    const isExcused = isPassing(answer) && !this.setting.isCalmSince(beganMs);
    if (answer.kind !== 'done' && !isExcused)
      world.violate('available', `${what}: ${JSON.stringify(answer)}`);
    return answer;
  }

  read(name: string): Promise<Answer<readonly number[]>> {
    return this.send(`read ${name}`, ({ db }) => idsIn(db.database(name)));
  }

  /** Notes the present moment in the model. */
  mark(): Mark {
    const { cluster, era, lagging } = this.setting;
    const mark = {
      atMs: cluster.world.now,
      time: new Date(cluster.world.clock.calendar()).toISOString(),
      contents: this.model.contents,
      era,
      mayBeLost: lagging !== null,
    };
    this.model.marks.push(mark);
    return mark;
  }

  /** Reads all names, after their operations have ended. Returns null if a request fails. */
  async observe(): Promise<Contents | null> {
    const { states } = this.setting;
    const settled = await this.send('settle', (running) =>
      states.partsOf(running).operations.settle(this.names, 10_000),
    );
    if (settled.kind !== 'done') return null;
    const found = new Map<string, Content>();
    const identity = { isVague: true, bornMs: 0 };
    for (const name of this.names) {
      const answer = await this.read(name);
      if (answer.kind === 'done') found.set(name, { identity, rows: answer.value, index: null });
      else if (answer.kind !== 'refused' || answer.code !== 'unknown-database') return null;
    }
    return found;
  }

  /** Finds out what a request without an answer has done. Call it when no message is delayed. */
  async resolve(): Promise<void> {
    const { model, unsure } = this;
    const found = unsure === null ? null : await this.observe();
    if (unsure === null || found === null) return;
    const possible = [model.contents, unsure.after ?? found];
    const fitting = possible.filter((contents) => textOf(contents) === textOf(found));
    if (fitting.length === 0) {
      const text = `${textOf(found)} is neither ${possible.map(textOf).join(' nor ')}`;
      this.setting.cluster.world.violate('names', text);
    }
    this.adopt(fitting.length === 1 ? (fitting[0] as Contents) : found);
  }

  /** Goes on with contents whose origin the model may not know. */
  adopt(contents: Contents): void {
    this.model.contents = contents;
    this.model.consider(contents);
    this.model.dropped.clear();
    this.unsure = null;
  }
}
