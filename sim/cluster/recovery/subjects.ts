/** Changes and reads the databases and volumes of `random.ts`, and tells the model. */

import { must } from '../../../src/base/pure/assert.ts';
import { messageOf } from '../../../src/base/pure/errors.ts';
import { nullIf } from '../../../src/base/system/failures.ts';
import { timeText } from '../../../src/database/history/moment.ts';
import type { Quorlite } from '../../../src/sdk/api/quorlite.ts';
import type { Volumes } from '../../../src/volume/service/volumes.ts';
import type { Folder } from '../../volume/folder.ts';
import { SimulatedKernel } from '../../volume/kernel.ts';
import type { AttachScene } from '../attach/scene.ts';
import { type Program, unlink, upload } from '../blobs/programs.ts';
import type { Machine } from '../machine.ts';
import { append, fileWith, idsIn, upload as uploadOf } from '../rows.ts';
import { firstFolder, localFolder } from '../volume/folders.ts';
import { LEFT_OUT, type RecoveryModel, type SubjectState } from './model.ts';
import { commit } from './volume.ts';

/** The subjects that are volumes. */
export const VOLUMES: readonly string[] = ['shop', 'mail'];

const DATABASES = ['orders', 'stock'];

/** The name of a database begins with its subject, also after a rename. */
export const SUBJECTS: readonly string[] = [...VOLUMES, ...DATABASES];

const CHANGES = ['write', 'write', 'write', 'load', 'load', 'rename', 'drop'] as const;

/** A time, and the states of all subjects then. */
export interface MarkedMoment {
  readonly at: string;
  readonly states: ReadonlyMap<string, SubjectState>;
}

type Operation = (volumes: Volumes, db: Quorlite) => Promise<unknown>;

/** The operator and the programs of one cluster. Their requests go to one machine. */
export class Subjects {
  readonly model: RecoveryModel;
  /** False after an operation with an unknown outcome. No other may follow. */
  isCertain = true;
  readonly #scene: AttachScene;
  #machine: Machine;
  readonly #moments: MarkedMoment[] = [];
  /** The volumes with a restore that the survivor's catalog may have. */
  readonly #restored = new Set<string>();
  readonly #dropped = new Map<string, SubjectState>();

  constructor(scene: AttachScene, machine: Machine, model: RecoveryModel) {
    this.model = model;
    this.#scene = scene;
    this.#machine = machine;
  }

  /** Returns the present moment, for a later restore. */
  async mark(): Promise<MarkedMoment> {
    const { world } = this.#scene;
    const states = new Map(SUBJECTS.map((one) => [one, this.model.stateOf(one)]));
    const moment = { at: timeText(world.clock.calendar() + 25), states };
    this.#moments.push(moment);
    await world.sleep(50);
    return moment;
  }

  /** Does anything to a subject. If that does not exist, the step makes it. */
  async step(subject: string): Promise<void> {
    const { draw } = this.#scene;
    const { states } = await this.mark();
    const isMissing = states.get(subject) === null;
    if (DATABASES.includes(subject))
      await (isMissing
        ? this.makeDatabase(subject, draw.pick(DATABASES))
        : this.changeDatabase(subject, draw.pick(CHANGES)));
    else if (isMissing) await this.#makeVolume(subject);
    else if (draw.percent(70))
      await this.write(subject, Array<Program>(draw.between(1, 4)).fill(anyProgram));
    else await this.#manageVolume(subject);
  }

  /** Writes to a recovered volume, and takes it to a state from before the recovery. */
  async goBack(machine: Machine, volume: string): Promise<void> {
    const scene = this.#scene;
    this.#machine = machine;
    await this.write(volume, [commit('a.db'), upload('large')]);
    await scene.holderOf(volume)?.release();
    const mayUndo = this.#restored.has(volume);
    const at = mayUndo ? null : scene.draw.pick(this.#moments).at;
    const request = { token: `at ${scene.world.now}`, volumes: [volume], at, isForced: false };
    await this.#order(mayUndo ? 'undo' : 'go back', {}, ({ restores }) =>
      restores.restore(request),
    );
  }

  /** Forks `origin`, if that exists. */
  async makeDatabase(subject: string, origin: string): Promise<void> {
    const rows = this.model.stateOf(origin);
    if (rows === null)
      return await this.#order('create', { [subject]: [] }, (_, db) =>
        db.databases.create(subject),
      );
    await this.#order('fork', { [subject]: rows }, async (_, db) =>
      db.databases.fork(await nameOf(db, origin), subject),
    );
  }

  changeDatabase(subject: string, verb: (typeof CHANGES)[number]): Promise<void> {
    const rows = this.model.stateOf(subject) as readonly number[];
    const id = Math.floor(this.#scene.world.now);
    type Change = [SubjectState, (db: Quorlite, name: string) => Promise<unknown>];
    const changes: Record<typeof verb, Change> = {
      write: [[...rows, id], (db, name) => append(db.database(name), id, false)],
      load: [[id % 50], (db, name) => db.databases.load(name, uploadOf(fileWith(id % 50)))],
      rename: [rows, (db, name) => db.databases.rename(name, `${subject}-${id}`)],
      drop: [null, (db, name) => db.databases.drop(name)],
    };
    const [state, run] = changes[verb];
    return this.#order(verb, { [subject]: state }, async (_, db) =>
      run(db, await nameOf(db, subject)),
    );
  }

  #makeVolume(volume: string): Promise<void> {
    const { draw } = this.#scene;
    const dropped = this.#dropped.get(volume);
    if (dropped !== undefined && draw.percent(50))
      return this.#order('undrop', { [volume]: dropped }, ({ management }) =>
        management.undrop({ volume, id: null }),
      );
    const origin = draw.pick(VOLUMES);
    const files = this.model.stateOf(origin);
    if (files !== null)
      return this.#order('fork', { [volume]: files }, ({ management }) =>
        management.fork({ volume: origin, copy: volume, settings: {}, moment: { kind: 'now' } }),
      );
    return this.#order('move in', { [volume]: firstFolder() }, ({ management }) =>
      management.create({ volume, settings: {}, source: localFolder(true).walk(new Set()) }),
    );
  }

  async #manageVolume(volume: string): Promise<void> {
    const { draw } = this.#scene;
    if (draw.percent(65))
      return await this.restore(draw.pick([VOLUMES, [volume]]), draw.pick(this.#moments));
    await this.#scene.holderOf(volume)?.release();
    if (draw.percent(50)) return;
    this.#dropped.set(volume, this.model.stateOf(volume));
    await this.#order('drop', { [volume]: null }, (all) => all.management.drop(volume, false));
  }

  /** Restores those of the volumes that existed at the moment. */
  async restore(wanted: readonly string[], { at, states }: MarkedMoment): Promise<void> {
    const { world } = this.#scene;
    const volumes = wanted.filter((one) => states.get(one) !== null);
    if (volumes.length === 0) return;
    for (const one of volumes) await this.#scene.holderOf(one)?.release();
    const restored = Object.fromEntries([...states].filter(([one]) => volumes.includes(one)));
    const request = { token: `at ${world.now}`, volumes, at, isForced: false };
    for (const one of volumes) this.#restored.add(one);
    await this.#order('restore', restored, ({ restores }) => restores.restore(request));
  }

  async write(volume: string, programs: readonly Program[]): Promise<void> {
    const scene = this.#scene;
    const contents = scene.model.contentsOf(volume);
    this.model.onTouched(volume);
    let holder = scene.holderOf(volume);
    if (holder === null) {
      contents.expectRecovered(new Set([this.model.stateOf(volume) as Folder]));
      const answer = await scene.attach(this.#machine, volume, { wait: true });
      if (answer.kind !== 'done') return;
      holder = answer.value;
      holder.limits = { commitPages: 12 };
    }
    if (!(await holder.read())) return;
    using observed = contents.observe();
    scene.world.note('script', `write ${volume}`);
    for (const program of programs) await holder.perform(program);
    for (const folder of observed.folders) this.model.onBegun(new Map([[volume, folder]]));
    this.isCertain = holder.isLive;
    if (this.isCertain) this.model.onDone(volume);
  }

  async #order(verb: string, states: Record<string, SubjectState>, run: Operation): Promise<void> {
    const { cluster, world } = this.#scene;
    const subjects = Object.keys(states);
    this.model.onBegun(new Map(Object.entries(states)));
    const { kind } = await cluster.ask(this.#machine, {
      client: 'script',
      what: `${verb} ${subjects.join()}`,
      run: async ({ node, db }) => run((await node.application.share()).volumes, db),
    });
    world.count(`recovery: ${verb} ${kind}`);
    this.isCertain = kind !== 'unknown';
    if (kind === 'done') for (const subject of subjects) this.model.onDone(subject);
  }
}

/**
 * Whether a name is the subject's. The past that a recovery has not chosen is no subject, and
 * `questions.ts` judges whether the recovery had a reason to keep one.
 */
export function isOf(subject: string, name: string): boolean {
  return name.startsWith(subject) && !name.includes('-other-past');
}

/** Reads a subject as its clients do. Returns a text if a volume exists and cannot be read. */
export async function readSubject(
  scene: AttachScene,
  machine: Machine,
  subject: string,
): Promise<SubjectState | string> {
  let found: SubjectState | string = 'no answer';
  await scene.insist(machine, `read ${subject}`, async ({ db, node }) => {
    const { volumes } = await node.application.share();
    found = await (VOLUMES.includes(subject) ? readFiles(volumes, subject) : readRows(db, subject));
  });
  return found;
}

/** Like `readSubject`, for a volume of any name. */
export async function readFiles(volumes: Volumes, volume: string): Promise<Folder | string | null> {
  const entry = await volumes.management.find(volume);
  if (entry === null || entry.state === 'unfinished') return null;
  const { signal } = new AbortController();
  await using attachment = await volumes.attachments
    .attach(volume, { signal, wait: true })
    .catch(nullIf('invalid-request'));
  if (attachment === null) return LEFT_OUT;
  const { store } = attachment;
  const reading = store.start().then((it) => new SimulatedKernel(store, it, () => 0n).readAll());
  return await reading.catch(messageOf);
}

async function readRows(db: Quorlite, subject: string): Promise<number[] | string | null> {
  const [name, second] = await namesOf(db, subject);
  if (second !== undefined) return `both ${name} and ${second}`;
  return name === undefined ? null : await idsIn(db.database(name));
}

async function namesOf(db: Quorlite, subject: string): Promise<string[]> {
  return (await db.databases.list()).flatMap(({ name }) => (isOf(subject, name) ? name : []));
}

async function nameOf(db: Quorlite, subject: string): Promise<string> {
  return must((await namesOf(db, subject))[0], () => `${subject} is missing`);
}

const anyProgram: Program = (recording, draw) => {
  // A commit of this size replaces the group of its file.
  if (draw.percent(5)) return commit('a.db', 100_000)(recording, draw);
  const path = draw.pick(['a.db', 'a.db', 'b.db', 'b.db', 'job.db', 'large']);
  if (path === 'a.db' || !recording.folder.names.has(path) || draw.percent(70))
    return (path === 'large' ? upload(path) : commit(path))(recording, draw);
  if (draw.percent(60)) return unlink(path)(recording, draw);
  recording.add({ kind: 'rename', path, to: `old-${path}` });
  recording.promise();
};
