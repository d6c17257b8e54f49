/** Disks that nodes share with another program. A write that does not fit fails. */

import { QuorliteError } from '../../../src/base/pure/errors.ts';
import { SpillFile } from '../../../src/sqlite/pages/spill-file.ts';
import type { DiskLimit } from '../../common/disk.ts';
import type { Lifetime } from '../../common/lifetime.ts';
import { intercept } from '../intercept.ts';
import type { Machine } from '../machine.ts';
import type { World } from '../world.ts';

/** Room for everything. */
export const AMPLE_BYTES: number = 2 ** 34;

/**
 * The disk of one machine. Each byte of the node takes `weight` bytes of it, as if the other
 * program grew and shrank with the node. So a commit of 2 MB can cross marks that are 32 MiB apart.
 */
export class SharedDisk implements DiskLimit {
  readonly machine: Machine;
  /** What the other program leaves for the files of the node, and free. */
  sizeBytes: number = AMPLE_BYTES;
  /** The least free space that anybody has seen. */
  lowestBytes: number = AMPLE_BYTES;
  readonly #world: World;
  readonly #weight: number;
  readonly #spilled = new WeakMap<Lifetime, Map<SpillFile, number>>();
  #ambush: { leftBytes: number; readonly act: () => void } | null = null;

  constructor(world: World, machine: Machine, weight: number) {
    this.machine = machine;
    this.#world = world;
    this.#weight = weight;
    machine.disk.limit = this;
  }

  get freeBytes(): number {
    const freeBytes = Math.max(0, this.sizeBytes - this.usedBytes);
    this.lowestBytes = Math.min(this.lowestBytes, freeBytes);
    return freeBytes;
  }

  /** What the files of the node take, with their weight. */
  get usedBytes(): number {
    const spilledBytes = this.spillFiles.values().reduce((sum, bytes) => sum + bytes, 0);
    return this.#weight * (this.machine.disk.storedBytes + spilledBytes);
  }

  /** The lengths of the running process's temporary files, which lie outside the simulated disk. */
  get spillFiles(): Map<SpillFile, number> {
    const { lifetime } = this.machine;
    if (lifetime === null) return new Map();
    const files = this.#spilled.get(lifetime) ?? new Map<SpillFile, number>();
    this.#spilled.set(lifetime, files);
    return files;
  }

  admit(bytes: number): number {
    const ambush = this.#ambush;
    if (ambush !== null) ambush.leftBytes -= bytes;
    if (ambush !== null && ambush.leftBytes < 0) {
      this.#ambush = null;
      ambush.act();
    }
    const fitting = Math.min(bytes, Math.floor(this.freeBytes / this.#weight));
    if (fitting < bytes) this.#world.count('full disks: writes without room');
    return fitting;
  }

  /** The other program takes or frees room, so that `bytes` are free now. */
  leave(bytes: number): void {
    this.#world.note(this.machine.id, `has ${bytes} bytes free`);
    this.sizeBytes = this.usedBytes + bytes;
  }

  /** The other program takes all room, and each byte that the node frees. */
  takeAll(): void {
    this.#world.note(this.machine.id, 'keeps no byte free');
    this.sizeBytes = 0;
  }

  /** Calls `act` just before the write with which the node's files have grown by `bytes`. */
  afterGrowth(bytes: number, act: () => void): void {
    this.#ambush = { leftBytes: bytes, act };
  }

  /** Undoes `afterGrowth`. */
  cancelAmbush(): void {
    this.#ambush = null;
  }
}

/** Makes the temporary files of SQLite's pages take room on the disks, until the run ends. */
export function chargeSpillFiles(world: World, disks: readonly SharedDisk[]): void {
  const running = (): SharedDisk | undefined =>
    disks.find(
      ({ machine: { lifetime } }) => lifetime !== null && lifetime === world.events.process,
    );
  intercept(SpillFile.prototype, 'write', (write) => {
    return function (this: SpillFile, ...given): void {
      const [position, length] = given;
      const disk = running();
      const growth = position + length - (disk?.spillFiles.get(this) ?? 0);
      if (disk !== undefined && growth > 0) {
        if (disk.admit(growth) < growth)
          throw new QuorliteError('disk-full', 'Cannot write a temporary file: no space is left');
        disk.spillFiles.set(this, position + length);
      }
      write.apply(this, given);
    };
  });
  intercept(SpillFile.prototype, 'trim', (trim) => {
    return function (this: SpillFile, length, bytesMax): boolean {
      const files = running()?.spillFiles;
      const before = files?.get(this);
      if (before !== undefined && before > length)
        files?.set(this, Math.max(length, before - bytesMax));
      return trim.call(this, length, bytesMax);
    };
  });
  // A writer closes its file only when nobody needs it any more.
  intercept(SpillFile.prototype, 'close', (close) => {
    return function (this: SpillFile): void {
      running()?.spillFiles.delete(this);
      close.call(this);
    };
  });
}
