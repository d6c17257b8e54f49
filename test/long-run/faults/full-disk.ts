import type { Fault } from '../scene.ts';
import { DISK_MIB, STEADY_NODE } from '../testbed.ts';
import { eventually } from '../waiting.ts';

const MIB = 1024 * 1024;
/** More than a journal segment, which the node may allocate while its disk is being shrunk. */
const MARGIN_MIB = 24;

/** Leaves one node 8 MiB of free space, or none. A node that cannot write may stop. */
export const FULL_DISK: Fault = {
  name: 'full disk',
  async inject({ testbed, random }) {
    const { cluster } = testbed;
    const at = random.pick(cluster.others(STEADY_NODE));
    const spareMib = random.pick([0, 8]);
    const disk = testbed.disk(at);
    // Shrinking the disk first keeps the ballast small.
    disk.resize(Math.ceil(disk.usedBytes / MIB) + MARGIN_MIB);
    disk.fill(spareMib * MIB);
    await eventually('the node to notice its full disk', async () => {
      return !cluster.node(at).running || (await cluster.state(at))?.diskLow === true;
    });
    const repair = async (): Promise<void> => {
      disk.free();
      disk.resize(DISK_MIB);
      // A node that is stopping right now exits during this wait.
      await eventually('the node to exit or to see its free space', async () => {
        return !cluster.node(at).running || (await cluster.state(at))?.diskLow === false;
      });
      const stop = cluster.exits.findIndex(
        ({ id, code, lastLines }) =>
          id === testbed.id(at) && code === 70 && /no space/i.test(lastLines.join()),
      );
      if (stop !== -1) cluster.exits.splice(stop, 1);
      await cluster.restart(at);
    };
    return { nodes: [at], text: `${spareMib} MiB free`, repair };
  },
};
