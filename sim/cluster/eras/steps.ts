/** What an owner does with its databases, and what it expects of each answer. */

import type { Answer } from '../cluster.ts';
import { appendAndRead, appendWithKey, backUp, fileWith, upload } from '../rows.ts';
import type { Invariant } from '../world.ts';
import { judge } from './judge.ts';
import { changed, type Content, type Identity, type Mark, type Promised } from './model.ts';
import type { Owner } from './owner.ts';
import { sourceOf, TENANT_NAMES } from './tenants.ts';

/** A request takes some time, so the edge of a window is not sharp. */
const EDGE_MS = 1000;

/** A time or a log index. */
type At = string | number;

/** A write with an idempotency key. */
interface Keyed {
  readonly id: number;
  readonly key: string;
}

/** An index that gives some rows of a database. */
interface Indexed {
  readonly identity: Identity;
  readonly index: number;
  readonly rows: readonly number[];
  /** When the database last had these rows. */
  readonly mark: Pick<Mark, 'atMs' | 'era' | 'mayBeLost'>;
}

/** The steps of one owner. Each chooses names for which it can succeed. */
export class Steps {
  readonly #owner: Owner;
  readonly #keyed: Keyed[] = [];
  readonly #undos: Indexed[] = [];
  /** When each name was last dropped. */
  readonly #drops = new Map<string, Indexed['mark']>();

  constructor(owner: Owner) {
    this.#owner = owner;
  }

  async any(): Promise<void> {
    const { draw, model, names } = this.#owner;
    const name = draw.pick(names);
    const free = names.filter((one) => !model.contents.has(one));
    if (!model.contents.has(name)) {
      const ways = [
        () => this.create(name),
        () => this.#bringBack(name),
        () => this.#restore(name),
      ];
      const taken = [...model.contents.keys()].map((other) => () => this.#rename(other, name));
      return draw.pick([...ways, ...taken, ...taken])();
    }
    const steps = [
      ...Array.from({ length: 5 }, () => () => this.write(name)),
      () => this.#writeWithKey(name),
      () => this.#writeWithKey(name),
      () => this.#retry(name),
      () => this.#retry(name),
      () => this.#restore(name),
      () => this.#goBack(name, this.#undos, 'undo'),
      () => this.#load(name),
      () => this.forkAtTime(draw.pick(names), draw.pick(model.marks)),
      () => this.forkAtIndex(name),
      ...(name === 'main' ? [] : [() => this.#drop(name), () => this.#drop(name)]),
      ...free.map((to) => () => this.#fork(name, to)),
    ];
    await draw.pick(steps)();
  }

  async create(name: string): Promise<void> {
    const owner = this.#owner;
    const after = changed(owner.model.contents, { [name]: owner.newContent([]) });
    await owner.demand(`create ${name}`, after, (all) => all.create(name, owner.settings));
  }

  async write(name: string): Promise<void> {
    const owner = this.#owner;
    const id = owner.newId();
    const rows = [...this.#contentOf(name).rows, id];
    const answer = await owner.demand(`write ${name} ${id}`, this.#with(name, rows), (_, { db }) =>
      appendAndRead(db.database(name), id),
    );
    if (answer.kind !== 'done') return;
    owner.model.contents = this.#with(name, rows, answer.value.index);
    if (answer.value.ids.join() === rows.join()) return;
    const text = `${name} has [${answer.value.ids.join()}] instead of [${rows.join()}]`;
    owner.setting.cluster.world.violate('names', text);
    owner.model.contents = this.#with(name, answer.value.ids);
  }

  /** Gives a name to a second tenant, who asks for the time of the first, also after a drop. */
  async changeTenant(name: string): Promise<void> {
    const owner = this.#owner;
    const { world } = owner.setting.cluster;
    const databases = Object.fromEntries(
      owner.names.map((one) => [one, { perms: ['query'] } as const]),
    );
    await owner.demand('add the tenant', owner.model.contents, async (_, { db }) => {
      await db.users.add('*', { perms: ['all'] });
      await db.users.add('tenant', { databases });
    });
    await this.create(name);
    await this.write(name);
    await world.sleep(EDGE_MS);
    const mark = owner.mark();
    await world.sleep(EDGE_MS);
    await this.#drop(name);
    await this.create(name);
    await this.#restore(name, mark);
    await this.#drop(name);
    await this.#restore(name, mark);
  }

  /** Looks at the past of a name through a fork, and leaves the database as it is. */
  async forkAtTime(name: string, mark: Mark): Promise<void> {
    const { setting, model } = this.#owner;
    const beganMs = setting.cluster.world.now;
    const promised = this.#promisedAt(name, mark);
    if (promised === null || !setting.hasRightTime(beganMs)) return;
    const answer = await this.#look(name, mark.time);
    const what = `a fork of ${name} at ${mark.time}`;
    const question = { kind: 'fork by time', what, invariant: 'moments', mark, beganMs } as const;
    if (setting.hasRightTime(beganMs))
      judge(setting, model, { ...question, promised: this.#aged(promised, mark) }, answer);
  }

  async forkAtIndex(name: string): Promise<void> {
    const { setting, model, draw } = this.#owner;
    const { identity } = this.#contentOf(name);
    const states = model.marks.flatMap((mark) =>
      [...mark.contents.values()].flatMap(({ index, ...content }) =>
        content.identity === identity && index !== null ? { ...content, index, mark } : [],
      ),
    );
    if (identity.isVague || states.length === 0) return;
    const state = draw.pick(states);
    const beganMs = setting.cluster.world.now;
    const answer = await this.#look(name, state.index);
    const what = `a fork of ${name} at ${state.index}`;
    this.#judge({ kind: 'fork by index', what, invariant: 'past', beganMs }, state, answer);
  }

  /** No state may be given for an index that a recovery has lost. */
  async forkAtLostIndex(index: number): Promise<void> {
    const { setting, model, names } = this.#owner;
    const beganMs = setting.cluster.world.now;
    const answer = await this.#look(names[0] as string, index);
    const promised = { rows: null, excuse: null, mayBeEarlier: false };
    const question = { kind: 'fork at a lost index', what: `a fork at the lost index ${index}` };
    judge(
      setting,
      model,
      { ...question, invariant: 'past', promised, mark: null, beganMs },
      answer,
    );
  }

  /** Checks every undo that was promised for the databases that exist. */
  async checkUndos(): Promise<void> {
    for (const name of this.#owner.model.contents.keys())
      await this.#goBack(name, this.#undos, 'undo');
  }

  async #writeWithKey(name: string): Promise<void> {
    const owner = this.#owner;
    const id = owner.newId();
    const { rows, index } = this.#contentOf(name);
    const client = `${owner.names[0]}-${id}`;
    // A key of the client library names a log index that was committed before its first use.
    const isFree = index === null || owner.draw.percent(60);
    const keyed = { id, key: isFree ? client : `quorlite:${client}:0:0:${index}` };
    const after = this.#with(name, [...rows, id]);
    const answer = await owner.demand(`keyed ${name} ${id}`, after, (_, { node }) =>
      appendWithKey(node, name, keyed),
    );
    if (answer.kind === 'done') this.#keyed.push(keyed);
  }

  /** Repeats a write whose row the database has, in whatever way the row came there. */
  async #retry(name: string): Promise<void> {
    const owner = this.#owner;
    const { world } = owner.setting.cluster;
    const { rows } = this.#contentOf(name);
    const executed = this.#keyed.filter(({ id }) => rows.includes(id));
    if (executed.length === 0) return;
    const keyed = owner.draw.pick(executed);
    const answer = await owner.change(
      `retry ${name} ${keyed.id}`,
      this.#with(name, rows),
      (_, { node }) => appendWithKey(node, name, keyed),
    );
    // The client library would go on with a new key.
    if (answer.kind === 'refused' && answer.code === 'forgotten')
      world.violate('keys', `${name} has forgotten the key ${keyed.key}`);
    const found = answer.kind === 'done' ? await owner.read(name) : answer;
    if (found.kind !== 'done') return;
    world.count('retries judged');
    if (found.value.join() === rows.join()) return;
    world.violate('keys', `the key ${keyed.key} ran twice in ${name}: [${found.value.join()}]`);
    owner.model.contents = this.#with(name, found.value);
  }

  async #rename(name: string, to: string): Promise<void> {
    const owner = this.#owner;
    const after = changed(owner.model.contents, { [name]: null, [to]: this.#contentOf(name) });
    await owner.demand(`rename ${name} ${to}`, after, (all) => all.rename(name, to));
  }

  async #fork(name: string, to: string): Promise<void> {
    const owner = this.#owner;
    const copy = owner.newContent(this.#contentOf(name).rows);
    const after = changed(owner.model.contents, { [to]: copy });
    await owner.demand(`fork ${name} ${to}`, after, (all) => all.fork(name, to));
  }

  /** Loads some file, or a backup that was just taken. */
  async #load(name: string): Promise<void> {
    const owner = this.#owner;
    const backup = owner.draw.percent(50)
      ? await owner.send(`back up ${name}`, ({ node }) => backUp(node, name))
      : null;
    const file = backup?.kind === 'done' ? backup.value : fileWith(-1 - owner.draw.below(8));
    const force = owner.draw.percent(25);
    const what = `${force ? 'forced-load' : 'load'} ${name}`;
    await owner.demand(what, this.#with(name, file.ids), (all) =>
      all.load(name, upload(file), { force }),
    );
    if (force) owner.forcedMs = owner.setting.cluster.world.now;
  }

  async #drop(name: string): Promise<void> {
    const owner = this.#owner;
    const { model, setting } = owner;
    const content = this.#contentOf(name);
    const force = owner.draw.percent(25);
    const mark = this.#now();
    const after = changed(model.contents, { [name]: null });
    const what = `${force ? 'forced-drop' : 'drop'} ${name}`;
    const answer = await owner.demand(what, after, (all) => all.drop(name, { force }));
    if (force) owner.forcedMs = setting.cluster.world.now;
    if (answer.kind !== 'done') return;
    model.dropped.set(name, content);
    this.#drops.set(name, mark);
    await this.#checkListed(name, mark.atMs);
  }

  /** A dropped database is listed, with a time that its window reaches. */
  async #checkListed(name: string, beganMs: number): Promise<void> {
    const { setting, settings } = this.#owner;
    const { world } = setting.cluster;
    const answer = await this.#owner.send('list dropped', async ({ db }) => {
      await db.databases.list();
      return db.databases.dropped();
    });
    if (answer.kind !== 'done' || !setting.hasRightTime(beganMs) || this.#isOld(beganMs)) return;
    const keptUntil = answer.value.find((one) => one.name === name)?.keptUntil ?? 'never';
    const earlyMs = world.clock.calendar() + settings.historyMs - Date.parse(keptUntil);
    world.count('lists of dropped databases judged');
    if (!(earlyMs > -EDGE_MS && earlyMs < world.now - beganMs + EDGE_MS))
      world.violate('undo', `${name} was just dropped, and is kept until ${keptUntil}`);
  }

  async #bringBack(name: string): Promise<void> {
    const owner = this.#owner;
    const content = owner.model.dropped.get(name);
    const mark = this.#drops.get(name);
    if (content === undefined || mark === undefined) return this.create(name);
    const beganMs = owner.setting.cluster.world.now;
    const answer = await this.#replace(name, undefined, content.rows);
    const what = `bringing back ${name}`;
    const question = { kind: 'undo of a drop', what, invariant: 'undo', beganMs } as const;
    if (answer !== null) this.#judge(question, { ...content, mark }, answer);
  }

  /** Restores a name to a time, at which another database may have had it. */
  async #restore(name: string, given: Mark | null = null): Promise<void> {
    const { setting, model, draw } = this.#owner;
    const beganMs = setting.cluster.world.now;
    const mark = given ?? draw.pick(model.marks.slice(-20));
    const { world } = setting.cluster;
    const isRented = world.plan.hasTenants && TENANT_NAMES.includes(name);
    const source = isRented ? sourceOf(model, name, mark) : 'own';
    const promised = this.#promisedAt(name, mark);
    if (promised === null || !setting.hasRightTime(beganMs)) return;
    const answer = await this.#replace(
      name,
      mark.time,
      promised.mayBeEarlier ? null : promised.rows,
    );
    const what = `a restore of ${name} to ${mark.time}`;
    const isGuarded = answer?.kind === 'refused' && answer.message.includes('another database had');
    if (isGuarded && source !== 'own') return world.count("restore by time: refused as another's");
    const isDone = answer === null || answer.kind === 'done';
    if (isDone && source === 'other' && setting.hasRightTime(beganMs))
      world.violate('users', `${what} gave its tenant the rows of another database`);
    const question = {
      kind: 'restore by time',
      what,
      invariant: 'moments',
      mark,
      beganMs,
    } as const;
    if (answer !== null && setting.hasRightTime(beganMs))
      judge(setting, model, { ...question, promised: this.#aged(promised, mark) }, answer);
  }

  /** Restores a database to one of the indexes that it was promised. */
  async #goBack(name: string, states: readonly Indexed[], kind: string): Promise<void> {
    const owner = this.#owner;
    const { identity } = this.#contentOf(name);
    const own = states.filter((one) => one.identity === identity && !identity.isVague);
    if (own.length === 0) return;
    const state = owner.draw.pick(own);
    const beganMs = owner.setting.cluster.world.now;
    const answer = await this.#replace(name, state.index, state.mark.mayBeLost ? null : state.rows);
    const what = `the ${kind} of ${name} at ${state.index}`;
    if (answer !== null) this.#judge({ kind, what, invariant: 'undo', beganMs }, state, answer);
  }

  /** Restores `name`, and returns its rows then. Null if it has succeeded, but cannot be read. */
  async #replace(
    name: string,
    at: At | undefined,
    expected: readonly number[] | null,
  ): Promise<Answer<readonly number[]> | null> {
    const owner = this.#owner;
    const { model, setting } = owner;
    const before = model.contents.get(name);
    const mark = this.#now();
    // A database that comes back is the one that was dropped last.
    const identity = (before ?? model.dropped.get(name))?.identity ?? { isVague: true, bornMs: 0 };
    const contentsWith = (rows: readonly number[]) =>
      changed(model.contents, { [name]: { identity, rows, index: null } });
    const isTimed = typeof at === 'string';
    const after = expected === null ? null : contentsWith(expected);
    const answer = await owner.change(`restore ${name} ${at ?? ''}`, after, (all) =>
      all.restore(name, at === undefined ? {} : { at }),
    );
    // A clock may have jumped meanwhile.
    if (owner.unsure !== null && isTimed && !setting.hasRightTime(mark.atMs))
      owner.unsure = { after: null };
    if (answer.kind !== 'done') return answer;
    model.dropped.delete(name);
    const { undo } = answer.value;
    if (before !== undefined && undo !== null) this.#undos.push({ ...before, index: undo, mark });
    const found = await owner.read(name);
    if (found.kind !== 'done') {
      if (!setting.hasRightTime(mark.atMs)) owner.unsure = { after: null };
      return null;
    }
    model.contents = contentsWith(found.value);
    owner.unsure = null;
    return found;
  }

  /** Forks a past state, reads the fork, and drops it. */
  async #look(name: string, at: At): Promise<Answer<readonly number[]>> {
    const owner = this.#owner;
    const to = `look-${owner.names[0]}-${owner.newId()}`;
    const made = await owner.send(`fork ${name} at ${at}`, ({ db }) =>
      db.databases.fork(name, to, { at }),
    );
    if (made.kind !== 'done') return made;
    const found = await owner.read(to);
    await owner.send(`drop ${to}`, ({ db }) => db.databases.drop(to));
    return found;
  }

  #judge(
    question: { kind: string; what: string; invariant: Invariant; beganMs: number },
    { rows, mark }: Pick<Indexed, 'rows' | 'mark'>,
    answer: Answer<readonly number[]>,
  ): void {
    const { setting, model } = this.#owner;
    const promised = this.#aged(this.#promised(rows, mark), mark);
    judge(setting, model, { ...question, promised, mark: null }, answer);
  }

  /** Returns null if the model cannot tell what the name stands for. */
  #promisedAt(name: string, mark: Mark): Promised | null {
    const { setting, model } = this.#owner;
    const rows = setting.isRestoredSince(mark) ? null : model.rowsAt(name, mark);
    return rows === undefined ? null : this.#promised(rows, mark);
  }

  #promised(rows: readonly number[] | null, mark: Indexed['mark']): Promised {
    const { setting, forcedMs } = this.#owner;
    if (mark.era < setting.era && !setting.isRestoredSince(mark))
      return { rows, excuse: 'only one node has survived', mayBeEarlier: mark.mayBeLost };
    // Without a seal, no node can be sure that it has the last entry.
    const excuse = forcedMs >= mark.atMs ? 'an operation was forced' : null;
    return { rows, excuse, mayBeEarlier: false };
  }

  /** Adds the excuse that a moment has left the window by now. */
  #aged(promised: Promised, { atMs }: Pick<Mark, 'atMs'>): Promised {
    return this.#isOld(atMs) ? { ...promised, excuse: 'too old' } : promised;
  }

  #isOld(atMs: number): boolean {
    const { setting, settings } = this.#owner;
    return setting.cluster.world.now - atMs > settings.historyMs - EDGE_MS;
  }

  #now(): Indexed['mark'] {
    const { cluster, era, lagging } = this.#owner.setting;
    return { atMs: cluster.world.now, era, mayBeLost: lagging !== null };
  }

  #contentOf(name: string): Content {
    return this.#owner.model.contents.get(name) as Content;
  }

  /** Returns the contents in which the database `name` has other rows. */
  #with(name: string, rows: readonly number[], index: number | null = null) {
    const content = { ...this.#contentOf(name), rows, index };
    return changed(this.#owner.model.contents, { [name]: content });
  }
}
