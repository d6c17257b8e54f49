import { FREE_BYTES, NEARLY_FULL_BYTES } from '../../../src/base/disk/free-space.ts';
import { timeText } from '../../../src/database/history/moment.ts';
import { type Program, unlink, upload } from '../blobs/programs.ts';
import type { Answer } from '../cluster.ts';
import { DATA, type Machine } from '../machine.ts';
import { ManageScene } from '../manage/scene.ts';
import { collect } from '../volume/restores.ts';

/** The volume whose past is at stake. */
export const SHOP = 'shop';

/** Together they are more than a copy may take without a claim. */
export const PHOTOS: readonly string[] = Array.from({ length: 10 }, (_, at) => `photo-${at}`);

/** The room above the history's mark on a tight disk. It takes none of the copies. */
export const SPARE_BYTES = 600_000;

/** Room for everything. */
export const AMPLE_BYTES: number = 2 ** 30;

/** Leaves a disk just too full for the undos of volumes. */
export const NO_UNDO_BYTES: number = FREE_BYTES.growth - FREE_BYTES.history;

/** Leaves a disk on which volumes will soon stop growing. */
export const NEARLY_NO_ROOM_BYTES: number = NEARLY_FULL_BYTES - FREE_BYTES.history;

/** Long enough for claims to expire, and for history to give way. */
export const SETTLE_MS = 25_000;

/** An operator with a small disk, who needs deleted files back. */
export class RescueScene extends ManageScene {
  run(...all: readonly Program[]): Promise<void> {
    const work = this.holding(SHOP, async (programs) => {
      for (const one of all) await programs.perform((recording) => one(recording, this.draw));
    });
    return this.get('change files', work);
  }

  /** Returns a time at which the volume had files that are deleted now. */
  async losePhotos(): Promise<string> {
    await this.create(SHOP);
    await this.run(...PHOTOS.map(upload));
    const at = await this.moment();
    await this.run(...PHOTOS.map(unlink));
    await this.world.sleep(SETTLE_MS);
    return at;
  }

  async moment(): Promise<string> {
    await this.world.sleep(2000);
    return timeText(this.world.clock.calendar() - 1000);
  }

  /** Another program takes or frees disk space, and leaves `bytes` above the history's mark. */
  leaveSpare({ disk }: Machine, bytes: number): void {
    const counts = (path: string): boolean => !path.startsWith(`${DATA}/journal/`);
    this.world.space.wasShort = true;
    disk.capacity = { bytes: 2 ** 40, counts };
    const usedBytes = disk.capacity.bytes - disk.freeBytes;
    disk.capacity = { bytes: usedBytes + FREE_BYTES.history + bytes, counts };
  }

  /** Returns an export from one node's own history, or why there is none. */
  async exportOf(machine: Machine, at: string): Promise<Answer<unknown>> {
    const request = { volume: SHOP, at, only: [], signal: new AbortController().signal };
    const read = async (pieces: AsyncIterable<Uint8Array>): Promise<void> => {
      const bytes = Buffer.concat(await collect(pieces));
      this.expect(!bytes.includes('"kind":"lost"'), `an export from ${machine.id} lacks a file`);
    };
    return await this.ask('export', ({ snapshots }) => snapshots.withPast(request, read), machine);
  }

  /** The node keeps the moment, also after its history has had the time to give way. */
  async expectPast(machine: Machine, at: string): Promise<void> {
    await this.world.sleep(SETTLE_MS);
    const answer = await this.exportOf(machine, at);
    this.expect(answer.kind === 'done', `${machine.id} has lost ${at}: ${JSON.stringify(answer)}`);
    this.world.count('rescue: past kept');
  }

  expectNoRoom(answer: Answer<unknown>, full: readonly Machine[]): void {
    const said = answer.kind === 'refused' ? answer.message : answer.kind;
    const isNamed = full.some(({ id }) => said.includes(`MiB on node ${id}, which has room`));
    this.expect(isNamed, `a large copy is: ${said}`);
    this.world.count('rescue: copies refused');
  }
}
