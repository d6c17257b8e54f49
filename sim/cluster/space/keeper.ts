/** A client whose undos fill the nodes' history. Whatever it is promised must hold. */

import { must } from '../../../src/base/pure/assert.ts';
import { WaitingCaller } from '../../../src/base/pure/caller.ts';
import type { Restored } from '../../../src/base/pure/history.ts';
import type { Draw } from '../../common/random.ts';
import type { Answer } from '../cluster.ts';
import { DATA, type Running } from '../machine.ts';
import { appendAndRead, fileWith, upload } from '../rows.ts';
import type { State, Tenant } from './tenant.ts';

/** The sweep of the history needs some time. */
const SWEEP_MS = 2500;

/** Grows, restores, loads and drops one database. When no undo fits any more, it begins another. */
export class Keeper {
  readonly #tenant: Tenant;
  readonly #draw: Draw;
  #name = '';
  #serial = 0;
  /** The last write, or null if the database has changed since. */
  #last: State | null = null;
  #undos: State[] = [];
  /** The state before the last load that gave no warning. */
  #beforeLoad: State | null = null;

  constructor(tenant: Tenant) {
    this.#tenant = tenant;
    this.#draw = tenant.draw;
  }

  async run(): Promise<void> {
    const { world } = this.#tenant;
    const steps = [
      () => this.#grow(),
      () => this.#grow(),
      () => this.#restore(),
      () => this.#restore(),
      () => this.#restore(),
      () => this.#load(),
      () => this.#drop(),
      () => this.#checkUndos(1),
    ];
    await this.#renew();
    while (world.isWorking) {
      if (!(await this.#write()) || !(await this.#draw.pick(steps)())) await this.#renew();
      await world.sleep(this.#draw.exponential(world.plan.thinkMs));
    }
  }

  /** At rest, all undos work, and after an erasure there is room for a new one. */
  async check(): Promise<void> {
    const tenant = this.#tenant;
    await this.#renew();
    await tenant.world.sleep(SWEEP_MS);
    await this.#write();
    const [name, at] = [this.#name, this.#last?.index ?? 0];
    const answer = await tenant.send('restore', ({ db }) => db.databases.restore(name, { at }));
    if (answer.kind !== 'done')
      tenant.world.violate('undo', `there is room, but: ${JSON.stringify(answer)}`);
  }

  // Each step returns whether the client can go on with its database.

  async #write(): Promise<boolean> {
    const [name, id] = [this.#name, ++this.#serial];
    const answer = await this.#send('write', ({ db }) => appendAndRead(db.database(name), id));
    this.#last = answer.kind === 'done' ? answer.value : null;
    return answer.kind === 'done';
  }

  async #grow(): Promise<boolean> {
    const [name, bytes] = [this.#name, this.#draw.pick([20_000, 60_000, 150_000])];
    const sql = `REPLACE INTO bulk (rowid, b) VALUES (1, randomblob(${bytes}))`;
    const answer = await this.#send('grow', ({ db }) =>
      db.database(name).batch(['CREATE TABLE IF NOT EXISTS bulk (b)', sql]),
    );
    return answer.kind !== 'unknown';
  }

  async #restore(): Promise<boolean> {
    const { world } = this.#tenant;
    const [name, target] = [this.#name, this.#last as State];
    if (!(await this.#write())) return false;
    const before = this.#last as State;
    const [isForced, caller] = [this.#draw.percent(25), new WaitingCaller()];
    const leaveMs = this.#draw.percent(15) ? this.#draw.below(30) : null;
    const answer = await this.#send('restore', (running): Promise<Restored> => {
      const { clock } = this.#tenant.setting.states.partsOf(running);
      if (leaveMs !== null) clock.after(leaveMs, () => caller.leave());
      return running.node.databases.restore(name, { at: String(target.index), isForced, caller });
    });
    if (answer.kind === 'unknown') return false;
    await this.#tenant.expectRows(name, answer.kind === 'done' ? target.ids : before.ids);
    if (answer.kind === 'refused') {
      const isFull = answer.message.includes('"force"') && answer.code === 'invalid-request';
      if (isFull && isForced) world.violate('undo', `a forced restore failed: ${answer.message}`);
      if (answer.message.includes('cancelled')) world.count('restores cancelled');
      if (isFull) world.count('restores refused for their undo');
      return !isFull || this.#draw.percent(85);
    }
    const { undo, warnings = [] } = answer.value;
    if (undo !== null) this.#undos.push({ ...before, index: undo });
    else if (isForced && warnings.length > 0) world.count('restores forced without an undo');
    else world.violate('undo', `a restore of ${name} has no undo, and did not say so`);
    return true;
  }

  async #load(): Promise<boolean> {
    const [name, before, warnings] = [this.#name, this.#last as State, [] as string[]];
    const answer = await this.#send('load', async (running) => {
      const onWarning = (text: string): void => void warnings.push(text);
      await running.db.databases.load(name, upload(fileWith(-1)), { onWarning });
      const { named } = this.#tenant.setting.states.partsOf(running).agent;
      return must(named.get(name), () => `${name} is gone after its load`).record.begins;
    });
    if (answer.kind === 'refused') return true;
    if (warnings.length > 0) this.#tenant.world.count('loads with a warning about their undo');
    // Even with a warning, one node may have replaced the earlier reservation.
    const isPromised = answer.kind === 'done' && warnings.length === 0;
    // The undo is the index before the load. That of the last write may have given way.
    this.#beforeLoad = isPromised ? { ...before, index: answer.value - 1 } : null;
    return answer.kind === 'done';
  }

  /** Drops the database, lets the history of others grow, and brings it back. */
  async #drop(): Promise<boolean> {
    const tenant = this.#tenant;
    const { world } = tenant;
    const [name, before, warnings] = [this.#name, this.#last as State, [] as string[]];
    const group = await this.#group();
    const dropped = await this.#send('drop', ({ db }) =>
      db.databases.drop(name, { onWarning: (text) => warnings.push(text) }),
    );
    if (dropped.kind !== 'done') return dropped.kind === 'refused';
    const isPromised = warnings.length === 0;
    world.count(`drops ${isPromised ? 'without' : 'with'} a warning about their undo`);
    await world.sleep(this.#draw.pick([0, SWEEP_MS]));
    await this.#checkListed(isPromised, group);
    const beganMs = world.now;
    const back = await tenant.sendWithRoom(`bring back ${name}`, ({ db }) =>
      db.databases.restore(name),
    );
    if (back.kind === 'done') await tenant.expectRows(name, before.ids);
    else if (isPromised && !tenant.isExcused(back, beganMs))
      world.violate('undo', `${name} was promised, but: ${JSON.stringify(back)}`);
    return back.kind === 'done';
  }

  async #checkListed(isPromised: boolean, group: number | null): Promise<void> {
    const tenant = this.#tenant;
    const { world } = tenant;
    const [name, beganMs] = [this.#name, world.now];
    // The mark of a cut stays after the history has gone.
    const isGone = group !== null && this.#filesOf(group).every((path) => path.endsWith('.cut'));
    const answer = await this.#send('list', ({ db }) => db.databases.dropped());
    if (answer.kind !== 'done') return;
    const listed = answer.value.find((one) => one.name === name);
    const isCalm = tenant.setting.isCalmSince(beganMs);
    world.count(`dropped database ${listed ? 'listed' : 'not listed'}`);
    if (isPromised && (listed === undefined || (isCalm && listed.mayEndEarly === true)))
      world.violate('undo', `${name} was promised, but is listed as ${JSON.stringify(listed)}`);
    if (isGone && isCalm && listed !== undefined)
      world.violate('undo', `no node has ${name}, but it is kept until ${listed.keptUntil}`);
  }

  async #checkUndos(count: number): Promise<boolean> {
    const promised = [...this.#undos, ...(this.#beforeLoad === null ? [] : [this.#beforeLoad])];
    for (const state of this.#draw.shuffle(promised).slice(0, count))
      await this.#tenant.expectPast(this.#name, state, 'undo');
    return true;
  }

  /** Checks what was promised, erases the database, and creates another one. */
  async #renew(): Promise<void> {
    const tenant = this.#tenant;
    const { world } = tenant;
    // A promise must outlast the fault that has brought the client here.
    await world.eventually(30_000, () => (tenant.setting.isCalmSince(world.now) ? null : 'faults'));
    const [old, group] = [this.#name, this.#name === '' ? null : await this.#group()];
    if (group !== null) await this.#checkUndos(4);
    const beganMs = world.now;
    const isErased = old !== '' && (await tenant.discard(old));
    if (isErased) {
      const back = await this.#send('bring back', ({ db }) => db.databases.restore(old));
      if (back.kind === 'done') world.violate('expiry', `${old} comes back after its erasure`);
      await world.sleep(SWEEP_MS);
    }
    if (isErased && group !== null && tenant.setting.isCalmSince(beganMs)) {
      world.count('erased files judged');
      const [file] = this.#filesOf(group);
      if (file !== undefined) world.violate('expiry', `${file} is left after an erasure`);
    }
    const name = `kept${++this.#serial}`;
    [this.#name, this.#undos, this.#beforeLoad] = [name, [], null];
    await this.#send('create', ({ db }) => db.databases.create(name));
  }

  async #group(): Promise<number | null> {
    const answer = await this.#send('list', ({ db }) => db.databases.list());
    const all = answer.kind === 'done' ? answer.value : [];
    return all.find(({ name }) => name === this.#name)?.id ?? null;
  }

  #filesOf(group: number): string[] {
    const own = new RegExp(`^${DATA}/(history/${group}[-.]|databases/${group}/)`);
    const { members } = this.#tenant.setting.cluster;
    return members.flatMap(({ disk }) => disk.files()).filter((path) => own.test(path));
  }

  #send<T>(what: string, run: (running: Running) => Promise<T>): Promise<Answer<T>> {
    return this.#tenant.send(`${what} ${this.#name}`, run);
  }
}
