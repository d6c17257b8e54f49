import { send } from '../../fault/sql.ts';
import type { Fault } from '../scene.ts';
import { eventually } from '../waiting.ts';

/** Ten seconds, more than the window of history, hours, and more than a month. */
const JUMPS_S = [10, 600, 5 * 3600, 40 * 86_400];
const STATUS_MS = 10_000;

/** Sets the wall clock of one node ahead or back. The repair is a second jump. */
export const CLOCK_JUMP: Fault = {
  name: 'clock jump',
  async inject({ testbed: { cluster, clocks, nodes }, random }) {
    const at = random.pick(nodes);
    const jumpS = random.pick(JUMPS_S) * random.pick([1, -1]);
    const set = async (offsetS: number): Promise<void> => {
      clocks.set(at, offsetS);
      await eventually(`a clock that is ${offsetS} s off`, async () => {
        const { status, text } = await send(`${cluster.url(at)}/status`, null, STATUS_MS);
        if (status !== 200) return false;
        const { node } = JSON.parse(text) as { readonly node: { readonly current_time: string } };
        return Math.abs((Date.parse(node.current_time) - Date.now()) / 1000 - offsetS) < 3;
      });
    };
    await set(jumpS);
    return { nodes: [at], text: `by ${jumpS} s`, repair: () => set(0) };
  },
};
