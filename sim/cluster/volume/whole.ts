/**
 * Large files leave the cluster by each way. The promises of docs/reference/file-system.md: every
 * copy is whole. The archive never names a byte that it lacks, gets each byte once, replaces lost
 * objects, and deletes what no moment needs.
 */

import { must } from '../../../src/base/pure/assert.ts';
import { equalBytes } from '../../../src/base/pure/bytes.ts';
import { metadataDatabaseOf } from '../../../src/cluster/catalog/names.ts';
import { LATEST } from '../../../src/database/history/moment.ts';
import { PAGE_BYTES } from '../../../src/sqlite/pages/base-file.ts';
import { toPlain } from '../../../src/sqlite/pages/first-page.ts';
import { momentFromArchive } from '../../../src/volume/past/from-archive.ts';
import { piecesOf, piecesOfMoment } from '../../../src/volume/past/snapshot-bytes.ts';
import { inodeAt } from '../../volume/folder.ts';
import { restoreAll } from '../archived.ts';
import { CHECK_MS } from '../bucket.ts';
import type { Cluster } from '../cluster.ts';
import type { Machine, Running } from '../machine.ts';
import { backUp } from '../rows.ts';
import type { VolumeApplication } from './application.ts';
import { unreadableBlobOf } from './archived-blobs.ts';
import { exportedFolder } from './exported.ts';
import { VOLUME } from './folders.ts';
import { archiveOf, collect } from './restores.ts';
import { runProgram, startIdle } from './scripted-application.ts';

const FILE_BYTES = 200_000;
const FOLDER = metadataDatabaseOf(VOLUME);

/** A base is renewed, and its predecessor has expired, after this long. */
const EXPIRY_MS = 45_000;

/** The script of the story. */
export async function tellWhole(cluster: Cluster): Promise<void> {
  await new WholeStory(cluster, await startIdle(cluster)).run();
}

class WholeStory {
  readonly #cluster: Cluster;
  readonly #application: VolumeApplication;
  readonly #files = new Map<string, Uint8Array>();

  constructor(cluster: Cluster, application: VolumeApplication) {
    this.#cluster = cluster;
    this.#application = application;
  }

  async run(): Promise<void> {
    const { world, bucket, machines } = this.#cluster;
    await this.#write('stays');
    this.#compare('a backup', await this.#backUp(FOLDER));
    await this.#ask(({ db }) => db.databases.fork(FOLDER, 'fork'));
    this.#compare('a fork', await this.#backUp('fork'));
    await this.#watch(5000);
    await this.#uploadSlowly();
    // The next writer finds no base due, so only the spans of this writer name the files.
    await this.#watch(12_000);
    for (const machine of machines) machine.crash('power');
    for (const machine of machines) machine.start();
    await this.#watch(15_000);

    const operator = must(this.#application.operator, () => 'The plan has no restores');
    await operator.restore(world.clock.calendar() - 50);
    const copy = await this.#application.idleCopy();
    await runProgram(copy, (recording) => recording.add({ kind: 'remove', path: 'goes' }));
    this.#files.delete('goes');
    const before = this.#ranges;
    await this.#watch(EXPIRY_MS);
    this.#expect(this.#ranges.length < before.length, 'it keeps a file that has expired');
    this.#expect(bucket.blobUploads.length === before.length, 'it got an unchanged file again');

    for (const name of this.#ranges) bucket.lose(name);
    await world.sleep(3 * CHECK_MS);
    await this.#watch(1);
    this.#expect(
      bucket.writers.some(({ isHealthy, losses }) => isHealthy && losses === 1),
      'it reports no repaired loss',
    );
    const request = { volume: VOLUME, moment: LATEST, only: [] };
    using moment = await momentFromArchive(await archiveOf(this.#cluster), request);
    this.#compare('an export', await collect(piecesOfMoment(moment)));

    const restored = await restoreAll(this.#cluster);
    this.#compare('a restored cluster', await this.#backUp(FOLDER, restored));
  }

  async #uploadSlowly(): Promise<void> {
    const { bucket } = this.#cluster;
    bucket.blobDelayMs = 12_000;
    await this.#write('goes');
    await this.#watch(3000);
    await this.#ask(({ db }) => db.databases.create('beside'));
    await this.#watch(6000);
    const all = Object.values((await bucket.read()).manifest.databases);
    const hasOther = all.some(({ name, spans }) => name === 'beside' && spans.length > 0);
    this.#expect(hasOther, 'an upload holds up another database');
    this.#expect(
      bucket.writers.some(({ lagMs }) => lagMs > 8000),
      'it hides its lag',
    );
    bucket.blobDelayMs = 0;
    await this.#watch(7000);
  }

  /** Lets time pass, while the archive must have the blobs of each span's last state. */
  async #watch(ms: number): Promise<void> {
    const { world } = this.#cluster;
    for (const end = world.now + ms; world.now < end; await world.sleep(1500))
      world.violate('archive', await unreadableBlobOf(this.#cluster));
  }

  /** Writes a file whose bytes are partly in a blob, and partly in blocks. */
  async #write(path: string): Promise<void> {
    const draw = this.#cluster.world.drawFor(path);
    const data = Uint8Array.from({ length: FILE_BYTES }, () => draw.below(256));
    const patch = { at: draw.below(FILE_BYTES - 3), bytes: Uint8Array.of(1, 2, 3) };
    for (const { at, bytes } of [{ at: 0, bytes: data.slice() }, patch])
      await runProgram(await this.#application.idleCopy(), (recording) => {
        const handle = recording.open(path);
        recording.write(handle, at, bytes);
        recording.add({ kind: 'close', handle });
      });
    data.set(patch.bytes, patch.at);
    this.#files.set(path, data);
  }

  /** Returns a backup in the form of an export without blobs. */
  async #backUp(name: string, machine?: Machine): Promise<Uint8Array[]> {
    let file: Uint8Array = Buffer.alloc(0);
    await this.#ask(async ({ node }) => {
      file = (await backUp(node, name)).bytes;
    }, machine);
    toPlain(file, false);
    const read = (first: number, count: number): Uint8Array =>
      file.subarray((first - 1) * PAGE_BYTES, (first - 1 + count) * PAGE_BYTES);
    return [...piecesOf([{ token: '', pageCount: file.length / PAGE_BYTES, read }], true)];
  }

  async #ask(run: (running: Running) => Promise<unknown>, given?: Machine): Promise<void> {
    const cluster = this.#cluster;
    const machine = given ?? must(cluster.machines[0], () => 'No machine');
    const question = { client: 'script', what: 'copy', run };
    cluster.world.violate('available', await cluster.insist(machine, question));
  }

  #compare(what: string, pieces: readonly Uint8Array[]): void {
    const folder = exportedFolder(pieces);
    for (const [path, data] of this.#files)
      if (!equalBytes(inodeAt(folder, path).content.read(), data))
        this.#cluster.world.violate('volume', `${what} has other bytes in ${path}`);
  }

  #expect(holds: boolean, otherwise: string): void {
    this.#cluster.world.violate('archive', holds ? null : otherwise);
  }

  get #ranges(): string[] {
    return this.#cluster.bucket.names.filter((name) => name.startsWith('blob/'));
  }
}
