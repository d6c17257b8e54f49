/** The steps of the stories about the background check. */

import { must } from '../../../src/base/pure/assert.ts';
import type { ScrubReport } from '../../../src/cluster/scrub/report.ts';
import { directoryOf } from '../../common/mounted-disk.ts';
import { blobFilesOf } from '../blobs/model.ts';
import { unlink, upload } from '../blobs/programs.ts';
import type { BlobScene } from '../blobs/scene.ts';
import { DATA, type Machine } from '../machine.ts';
import { appendAndRead, idsIn, rowsOf } from '../rows.ts';

/** What happens to a file. */
export const HARMS = ['flip', 'cut', 'delete'] as const;

/** The paths of each kind of stored file. */
export const FILE_KINDS: Readonly<Record<string, RegExp>> = {
  identity: /^quorlite\.json$/,
  meta: /^meta$/,
  journal: /^journal\/.*\.seg$/,
  pages: /^databases\/\d+\/main\.db$/,
  state: /^databases\/\d+\/main\.state$/,
  changes: /changes-\d+\.log$/,
  history: /^history\/.*\.(log|past)$/,
  dropped: /^history\/\d+\.(db|state)$/,
  blobs: /^blobs\//,
};

/** `main` stays in memory, and the other sleeps. */
const LIVING = ['main', 'sleeper'];
const DROPPED = 'dropped';

/** A page may have to wait for the next checkpoint of each node. */
const REPAIR_MS = 200_000;

/** A request that the bucket has never answered is given up within this time. */
export const HUNG_MS = 35_000;

/** For how long the bucket fails during a repair. That is enough for five attempts. */
const FAILING_MS = 20_000;

/** The rest after a long attempt doubles with each failure. This follows a fifth that has hung. */
const REST_MS = 2 ** 4 * HUNG_MS;

interface Written {
  readonly name: string;
  readonly index: number;
  readonly ids: readonly number[];
}

/** Stores something of every kind, harms files, and reads all of it back through public calls. */
export class ScrubScene {
  readonly blobs: BlobScene;
  readonly #written: Written[] = [];
  /** A time at which the volume had a file that it has deleted since. */
  #earlierMs = 0;

  constructor(blobs: BlobScene) {
    this.blobs = blobs;
  }

  async fill(): Promise<void> {
    const { blobs } = this;
    await blobs.run(upload('kept'), upload('deleted'));
    this.#earlierMs = await blobs.moment();
    await blobs.run(unlink('deleted'));
    await blobs.insist(blobs.first, 'create', async ({ db }) => {
      for (const name of ['sleeper', DROPPED]) await db.databases.create(name);
      for (const name of LIVING) await db.databases.configure(name, { changes: true });
    });
    await this.write([...LIVING, DROPPED]);
    await this.write([...LIVING, DROPPED]);
    await blobs.insist(blobs.first, 'drop', ({ db }) => db.databases.drop(DROPPED));
    await blobs.pause(5000);
  }

  /** Like `fill`, but all reaches the archive. The bucket works until `failArchive`. */
  async fillArchive(): Promise<void> {
    // The bucket fails at random only while the world works.
    this.blobs.world.isWorking = false;
    await this.fill();
    await this.blobs.pause(HUNG_MS + 10_000);
  }

  /** Lets the bucket fail at random for a while. Then `machine` must end its repairs. */
  async failArchive(machine: Machine): Promise<void> {
    const { world } = this.blobs;
    world.isWorking = true;
    await world.sleep(FAILING_MS);
    world.isWorking = false;
    await this.expectReport(machine, ({ suspected }) => suspected === 0, HUNG_MS + REST_MS);
  }

  /** Adds a row to each database, and a checkpoint on each node. */
  async write(names: readonly string[] = LIVING): Promise<void> {
    const { blobs } = this;
    for (const name of names) {
      await blobs.insist(blobs.first, `write ${name}`, async ({ db }) => {
        const written = await appendAndRead(db.database(name), this.#written.length);
        this.#written.push({ name, ...written });
      });
      for (const machine of blobs.holders)
        await blobs.insist(machine, `save ${name}`, async ({ db, node }) => {
          await idsIn(db.database(name));
          await (await node.databases.find(name)).compact();
        });
    }
  }

  filesOf({ disk }: Machine, kind: string): string[] {
    const pattern = must(FILE_KINDS[kind], () => `No kind ${kind}`);
    return disk.files().filter((path) => pattern.test(path.slice(DATA.length + 1)));
  }

  harm(
    machine: Machine,
    path: string,
    how: (typeof HARMS)[number] = this.blobs.draw.pick(HARMS),
  ): void {
    const { world, draw, model } = this.blobs;
    const { disk } = machine;
    const inode = must(disk.find(path), () => `${machine.id} lacks ${path}`);
    const position = draw.below(inode.contents().findLastIndex((byte) => byte !== 0) + 1 || 1);
    world.note('fault', `${how} at ${position}: ${path} on ${machine.id}`);
    world.count(`scrub: ${how}`);
    disk.wasDamaged = true;
    for (const [id, file] of blobFilesOf(machine)) if (file === path) model.onDamage(machine, id);
    if (how === 'flip') return disk.flip(path, position);
    if (how === 'cut') return inode.cut(position);
    disk.unlink(path, world.now);
    disk.keepNames(directoryOf(path), world.now);
  }

  /** Returns the section `scrub` of a node's status. */
  reportOf({ running }: Machine): ScrubReport | null {
    return running?.node.databases.scrubber?.report ?? null;
  }

  /** Waits until a machine's report `holds`. */
  async expectReport(
    machine: Machine,
    holds: (report: ScrubReport) => boolean,
    withinMs: number = REPAIR_MS,
  ): Promise<void> {
    const { world } = this.blobs;
    const complaint = await world.eventually(withinMs, () => {
      const report = this.reportOf(machine);
      return report !== null && holds(report) ? null : `${machine.id}: ${JSON.stringify(report)}`;
    });
    world.violate('scrub', complaint);
  }

  /** Waits until some passes in a row have found nothing. */
  expectRepaired(machine: Machine): Promise<void> {
    let since: ScrubReport | null = null;
    return this.expectReport(machine, (report) => {
      if (since?.repairs !== report.repairs || report.suspected > 0) since = report;
      return report.passes >= since.passes + 2;
    });
  }

  /** A machine has all rows and files, their earlier states and changes, and what was dropped. */
  async expectEverything(machine: Machine): Promise<void> {
    const { blobs } = this;
    for (const { name, index, ids } of this.#written)
      await blobs.insist(machine, `fork ${name} at ${index}`, async ({ db }) => {
        await db.databases.fork(name, `${name}${index}`, { at: index });
        this.#compare(`${name} at ${index}`, await idsIn(db.database(`${name}${index}`)), ids);
      });
    for (const name of LIVING) await this.#expectChanges(machine, name);
    await blobs.expectExport(machine, { timeMs: this.#earlierMs, waitMs: 0 });
    await blobs.reread();
    blobs.world.count('scrub: everything read');
  }

  #expectChanges(machine: Machine, name: string): Promise<void> {
    const { ids } = this.#written.findLast((one) => one.name === name) as Written;
    return this.blobs.insist(machine, `follow ${name}`, async ({ db }) => {
      this.#compare(name, await idsIn(db.database(name)), ids);
      const { index } = this.#written.find((one) => one.name === name) as Written;
      const found: number[] = [];
      for await (const event of db.database(name).changes({ since: String(index - 1) })) {
        found.push(...rowsOf(event).map(({ id }) => id));
        if (found.at(-1) === ids.at(-1)) break;
      }
      this.#compare(`the changes of ${name}`, found, ids);
    });
  }

  #compare(what: string, found: readonly number[], ids: readonly number[]): void {
    if (found.join() !== ids.join())
      this.blobs.world.violate('scrub', `${what}: ${found.join()} instead of ${ids.join()}`);
  }
}
