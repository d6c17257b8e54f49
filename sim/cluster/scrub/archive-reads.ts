/**
 * The manual's promise for a blob or a page that only the archive still has: a read may fail while
 * the archive is silent, never gives a wrong result, and succeeds once the archive answers.
 */

import { must } from '../../../src/base/pure/assert.ts';
import { equalBytes } from '../../../src/base/pure/bytes.ts';
import type { BlobRef } from '../../../src/database/blobs/format.ts';
import { PAGE_BYTES } from '../../../src/sqlite/pages/base-file.ts';
import { upload } from '../blobs/programs.ts';
import { DATA, type Machine, type Running } from '../machine.ts';
import { append, idsIn } from '../rows.ts';
import { VOLUME } from '../volume/folders.ts';
import { HARMS, HUNG_MS, type ScrubScene } from './scene.ts';

/** How often the blob is damaged and read while the bucket fails at random. */
const ROUNDS = 12;

/** Without passes, a read gets from the archive what all nodes have lost. */
export async function readFromArchive(scene: ScrubScene): Promise<void> {
  const { blobs } = scene;
  const { cluster, world, draw } = blobs;
  // The bucket fails at random only while the world works. The upload must arrive first, and a
  // fault during the start of the cluster may still delay it.
  world.isWorking = false;
  await blobs.run(upload('file'));
  await blobs.expect(() => (cluster.bucket.blobUploads.length > 0 ? null : 'no blob is archived'));
  await blobs.pause(10_000);
  const [ref] = blobs.model.liveIn(await blobs.group());
  const reader = await BlobReader.start(
    scene,
    must(ref, () => 'The file has no blob'),
  );

  reader.harmAll('delete');
  cluster.bucket.isDown = true;
  if (await reader.read()) world.violate('scrub', 'a read has succeeded without any copy');
  cluster.bucket.isDown = false;
  if (!(await reader.read())) world.violate('scrub', 'a read fails although the archive answers');

  world.isWorking = true;
  for (let round = 0; round < ROUNDS; round++) {
    reader.harmAll(draw.pick(HARMS));
    const isRead = await reader.read();
    world.count(`scrub: a read beside a failing archive ${isRead ? 'succeeds' : 'fails'}`);
    await world.sleep(draw.pick([0, 500, 12_000]));
  }

  world.isWorking = false;
  await world.sleep(HUNG_MS);
  reader.harmAll('delete');
  await blobs.reread();
}

/** The last node with data meets damaged pages, in a read or in an entry that the witness has. */
export async function resumeAfterRepair(scene: ScrubScene): Promise<void> {
  const { blobs } = scene;
  const { cluster, world, draw } = blobs;
  await scene.fillArchive();
  const last = await blobs.passive();
  const lost = await blobs.active();
  await last.stop();
  const missed = [100, 101, 102].slice(draw.below(4));
  for (const id of missed) await blobs.insist(lost, 'write', ({ db }) => append(db, id, false));
  await lost.stop();
  const path = `${DATA}/databases/1/main.db`;
  const bytes = must(last.disk.find(path), () => `No ${path}`).contents().length;
  for (let at = PAGE_BYTES; at < bytes; at += PAGE_BYTES) last.disk.flip(path, at);
  last.start();

  const read = async ({ db }: Running): Promise<void> => {
    const ids = await idsIn(db);
    if (!missed.every((id) => ids.includes(id))) world.violate('scrub', `it has ${ids.join()}`);
  };
  const failing = scene.failArchive(last);
  await world.sleep(1000);
  await cluster.ask(last, { client: 'script', what: 'read', run: read });
  await failing;
  await blobs.insist(last, 'read', read);
  await blobs.insist(last, 'write', ({ db }) => append(db, 103, false));
  lost.start();
  await scene.write();
  await scene.expectEverything(last);
}

/** Reads one blob on one node, with the call that a mount uses. */
class BlobReader {
  readonly #scene: ScrubScene;
  readonly #machine: Machine;
  readonly #ref: BlobRef;
  #content: Uint8Array = new Uint8Array(0);

  /** Notes the content of a blob that is still intact. */
  static async start(scene: ScrubScene, ref: BlobRef): Promise<BlobReader> {
    const reader = new BlobReader(scene, scene.blobs.draw.pick(scene.blobs.holders), ref);
    reader.#content = must(await reader.#bytes(), () => 'An intact blob cannot be read');
    return reader;
  }

  constructor(scene: ScrubScene, machine: Machine, ref: BlobRef) {
    this.#scene = scene;
    this.#machine = machine;
    this.#ref = ref;
  }

  /** Harms each copy that has some bytes left. */
  harmAll(how: (typeof HARMS)[number]): void {
    const scene = this.#scene;
    for (const machine of scene.blobs.cluster.members)
      for (const path of scene.filesOf(machine, 'blobs'))
        if (machine.disk.find(path)?.contents().length !== 0) scene.harm(machine, path, how);
  }

  /** Returns whether the read has succeeded. Wrong bytes are a violation. */
  async read(): Promise<boolean> {
    const bytes = await this.#bytes();
    if (bytes !== null && !equalBytes(bytes, this.#content))
      this.#scene.blobs.world.violate('scrub', 'a read of a damaged blob gives wrong bytes');
    return bytes !== null;
  }

  async #bytes(): Promise<Uint8Array | null> {
    const { cluster, states } = this.#scene.blobs;
    const bytes = new Uint8Array(this.#ref.length);
    const { kind } = await cluster.ask(this.#machine, {
      client: 'script',
      what: 'read the blob',
      run: (running) =>
        states.partsOf(running).node.blobs.ofVolume(VOLUME).read(this.#ref, 0, bytes),
    });
    return kind === 'done' ? bytes : null;
  }
}
