import { FREE_BYTES } from '../../../src/base/disk/free-space.ts';
import { problemsOf } from '../../../src/base/pure/problems/list.ts';
import type { DropOutcome, ForkRequest } from '../../../src/volume/service/manage/management.ts';
import { type Program, upload } from '../blobs/programs.ts';
import type { Machine } from '../machine.ts';
import { RescueScene } from '../rescue/scene.ts';

/** The value of `--keep-free`. It is far above the marks of a full disk. */
export const LINE_BYTES: number = 2 ** 29;

/** kubelet looks at the disk this often. */
export const KUBELET_MS = 10_000;

/** An operator whose nodes share their disks with other programs. */
export class LineScene extends RescueScene {
  /** Another program takes or frees disk space, and leaves `bytes` above the line. */
  leaveAboveLine(machine: Machine, bytes: number): void {
    this.leaveSpare(machine, LINE_BYTES - FREE_BYTES.history + bytes);
  }

  /** Another program takes an idle disk below the line. The node must undo that in time. */
  async squeeze(machine: Machine, bytes: number): Promise<void> {
    this.leaveAboveLine(machine, -bytes);
    await this.world.sleep(KUBELET_MS);
    const lacking = LINE_BYTES - machine.disk.freeBytes;
    this.expect(lacking <= 0, `${machine.id} stays ${lacking} bytes below its line`);
    this.world.count('keep-free: given way');
  }

  change(volume: string, ...all: readonly Program[]): Promise<void> {
    const work = this.holding(volume, async (programs) => {
      for (const one of all) await programs.perform((recording) => one(recording, this.draw));
    });
    return this.get(`change ${volume}`, work);
  }

  async createWith(volume: string, files: readonly string[]): Promise<void> {
    await this.create(volume);
    await this.change(volume, addRow, ...files.map(upload));
  }

  /** Forks a volume, and then mounts and reads the fork. */
  async clone(volume: string, copy: string, settings: ForkRequest['settings'] = {}): Promise<void> {
    const request = { volume, copy, settings, moment: { kind: 'now' } } as const;
    await this.command('fork', copy, (management) => management.fork(request));
    await this.adopt(copy, this.lifeOf(volume).fork());
  }

  dropNow(volume: string): Promise<DropOutcome> {
    return this.get('drop', ({ management }) => management.drop(volume, false));
  }

  async expectDropped(expected: string): Promise<void> {
    await this.world.sleep(1000);
    const { dropped } = await this.get('list', ({ reports }) => reports.gather());
    const listed = dropped.map(({ volume }) => volume).join();
    this.expect(listed === expected, `the dropped volumes are "${listed}", not "${expected}"`);
  }

  /** Returns the subjects of one kind in a node's list of problems. */
  subjectsOf(machine: Machine, kind: string): string {
    const all = problemsOf(this.partsOf(machine).logger).current();
    const subjects = all.filter((one) => one.kind === kind).map(({ subject }) => subject);
    return subjects.sort().join();
  }
}

/** Changes a SQLite file, and after the first time no attribute of it. */
export const addRow: Program = (recording) =>
  recording.withSqlite((open) => {
    const connection = open('a.db');
    connection.exec('CREATE TABLE IF NOT EXISTS added (n); INSERT INTO added VALUES (1)');
    connection.close();
  });
