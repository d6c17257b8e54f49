import {
  redirectSpillFiles,
  type SpillLocation,
} from '../../../src/sqlite/pages/spill-on-disk.suite.ts';
import { MountedDisk } from '../../common/mounted-disk.ts';
import type { Cluster } from '../cluster.ts';
import { intercept } from '../intercept.ts';

/** `ports.ts` names a database's temporary file by its process and its directory. */
const SPILL_PATH = /\/(?<serial>\d+)-(?<directory>%2F[^/]*)$/;

/**
 * Puts the temporary files of the databases' pages on the simulated disks, until the run ends. Only
 * then can a checkpoint link one as its WAL. Call it before any page has left the memory.
 */
export function keepSpillOnDisks(cluster: Cluster): void {
  const locate = (path: string): SpillLocation | null => {
    const { serial, directory } = SPILL_PATH.exec(path)?.groups ?? {};
    const machine = cluster.machines.find(({ lifetime }) => lifetime?.serial === Number(serial));
    if (directory === undefined || machine === undefined || machine.lifetime === null) return null;
    const disk = machine.disk.mount(machine.lifetime);
    return { disk, path: `${decodeURIComponent(directory)}/versions.tmp` };
  };
  redirectSpillFiles(locate, intercept);
  intercept(MountedDisk.prototype, 'link', (link) => {
    return function (this: MountedDisk, from, to): void {
      const location = locate(from);
      link.call(this, location?.path ?? from, to);
      if (location !== null) cluster.world.count('checkpoints: WAL in the temporary file');
    };
  });
}
