/** Stories in which a volume on two machines and a witness meets faults in pairs. */

import { must } from '../../../src/base/pure/assert.ts';
import type { Draw } from '../../common/random.ts';
import { drawHabits } from '../../volume/programs.ts';
import { drawPaced } from '../draw-plan.ts';
import type { Machine } from '../machine.ts';
import type { FaultKind, Plan } from '../plan.ts';
import type { ScriptSteps } from '../scripted/steps.ts';
import { type PlanChanges, type Story, variant } from '../story.ts';
import { type FaultScript, tellWork } from '../work.ts';

/** What a machine does when a fault begins. */
type Part = 'active' | 'standby' | 'witness';

const PARTS: readonly Part[] = ['active', 'active', 'standby', 'standby', 'witness'];

/** After these faults, the witness still has all that the standby lacks. */
const HARMLESS: readonly FaultKind[] = [
  'kill',
  'power',
  'power',
  'restart',
  'pause',
  'isolate',
  'cut',
  'slow-link',
  'slow-disk',
  'starve',
];

const ANY: readonly FaultKind[] = [...HARMLESS, 'full-disk', 'full-disk', 'disk-error', 'blackout'];

const FSYNC: Partial<Plan> = { durability: 'fsync', hasServer: true };

const RESTORED: Partial<Plan> = { ...FSYNC, restores: { skewMs: 0 } };

/** The application must not be done before the faults are. */
const WORK_MS = 600_000;

/** The stories of two faults in a row. */
export const TWO_FAULTS_STORIES: readonly Story[] = [
  { ...storyOf('volume/two-faults', failTwice, FSYNC, drawProxy), weight: 15 },
  { ...storyOf('volume/two-faults-loss', failAndLose, FSYNC, drawProxy), weight: 15 },
  { ...storyOf('volume/two-faults-restores', failTwice, RESTORED), weight: 5 },
  { ...storyOf('volume/two-faults-strict', failTwice, drawProxy), weight: 5 },
  { ...storyOf('volume/two-faults-strict-loss', failAndLose, drawProxy), weight: 5 },
];

function storyOf(name: string, faults: FaultScript, ...changes: readonly PlanChanges[]): Story {
  const script: Story['script'] = (cluster, states) => tellWork(cluster, states, faults);
  return variant({ plan: drawTwoMachines, script }, name, ...changes);
}

function drawTwoMachines(seed: number, draw: Draw): Plan {
  return {
    ...drawPaced(seed, draw),
    roles: ['voter', 'voter', 'witness'],
    isScripted: true,
    skipsViews: true,
    workMs: WORK_MS,
    thinkMs: 1500,
    volume: drawHabits(draw),
    trailingBytes: draw.pick([0, 512, 50_000]),
    compactBytes: draw.pick([16_384, 65_536]),
    missedBytesMax: draw.pick([0, 10_000_000, 10_000_000]),
    ...(draw.percent(30) && { memory: { logs: 16_384, pages: 49_152 } }),
    ...draw.pick<Partial<Plan>>([{}, { hasLargeCommits: true }, { hasWriters: true }]),
  };
}

/** The clients of the proxy have no model of restores. */
function drawProxy(draw: Draw): Partial<Plan> {
  return draw.percent(40) ? { proxy: 'hold' } : {};
}

async function failTwice(steps: ScriptSteps): Promise<void> {
  const parts = new Parts(steps);
  await parts.untilActive();
  for (let left = 2; left > 0; left--) {
    const first = await beginFault(parts, ANY);
    const second = await beginFault(parts, ANY);
    await Promise.all([first.repaired, second.repaired]);
    await steps.world.sleep(steps.draw.pick([0, 500, 3000]));
  }
}

/** After one or two faults, any machine is destroyed. */
async function failAndLose(steps: ScriptSteps): Promise<void> {
  const { world, draw } = steps;
  const parts = new Parts(steps);
  await parts.untilActive();
  const repairs: Promise<void>[] = [];
  for (let left = draw.between(1, 2); left > 0; left--)
    repairs.push((await beginFault(parts, HARMLESS)).repaired);
  const machine = parts.machineOf(draw.pick(['active', ...PARTS]));
  world.note('fault', `${machine.id} is lost for good`);
  machine.isLost = true;
  machine.retire();
  await Promise.all(repairs);
  await world.sleep(3000);
}

/** Resolves at the moment for the next fault: during this one, or just after its repair. */
async function beginFault(
  parts: Parts,
  kinds: readonly FaultKind[],
): Promise<{ repaired: Promise<void> }> {
  const { steps } = parts;
  const { world, draw } = steps;
  const forMs = draw.pick([300, 3000, 6000]);
  const repaired = steps.inject(draw.pick(kinds), parts.machineOf(draw.pick(PARTS)), forMs);
  const afterRepairMs = forMs + draw.exponential(draw.pick([50, 500]));
  await world.sleep(draw.percent(50) ? draw.below(forMs) : afterRepairMs);
  return { repaired };
}

/** Follows the application from machine to machine. */
class Parts {
  readonly steps: ScriptSteps;
  #activeNumber: number | null = null;

  constructor(steps: ScriptSteps) {
    this.steps = steps;
  }

  /** Resolves some time after the first call that has waited for a majority. */
  async untilActive(): Promise<void> {
    const { steps } = this;
    await steps.awaitMoment<void>('call that waits', (resolve) => {
      steps.world.onPromise = (_call, number) => {
        this.#activeNumber = number;
        resolve();
      };
    });
    await steps.pause(500);
  }

  machineOf(part: Part): Machine {
    const partOf = ({ role, number }: Machine): Part => {
      if (role === 'witness') return 'witness';
      return number === this.#activeNumber ? 'active' : 'standby';
    };
    const machine = this.steps.cluster.members.find((one) => partOf(one) === part);
    return must(machine, () => `No machine is the ${part}`);
  }
}
