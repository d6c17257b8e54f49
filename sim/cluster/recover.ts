import { FREE_BYTES } from '../../src/base/disk/free-space.ts';
import { silentLogger } from '../../src/base/pure/logger.ts';
import { isOperational, nullIf } from '../../src/base/system/failures.ts';
import { Archive } from '../../src/cluster/archive/branches/archive.ts';
import type { Access } from '../../src/cluster/archive/encrypted-store.ts';
import {
  type Preference,
  type RecoveryPlan,
  type Side,
  stateIn,
} from '../../src/cluster/databases/recovery-plan.ts';
import { openSurvivor } from '../../src/cluster/databases/survivor.ts';
import { planWithArchive } from '../../src/node/recovery/archive-plan.ts';
import { decideRecovery } from '../../src/node/recovery/decision.ts';
import { plannerFor, usePlan } from '../../src/node/recovery/plan.ts';
import type { RecoveryPurpose } from '../../src/replication/host/recover.ts';
import type { Lifetime } from '../common/lifetime.ts';
import type { Draw } from '../common/random.ts';
import type { Cluster } from './cluster.ts';
import { DATA, type Machine } from './machine.ts';
import type { World } from './world.ts';
// A node loads this when it needs it, and the simulated time would not wait for the file.
import '../../src/node/recovery/finish.ts';

/** A disk that its data has filled has about so much free space. */
const NEARLY_FULL_BYTES = FREE_BYTES.growth - 4 * 1_048_576;

/** The options of the command. */
type RecoverFlags = {
  readonly purpose: RecoveryPurpose;
  readonly acceptsLoss: boolean;
  readonly archive?: Access | null;
  readonly prefer?: Side;
  readonly preferByName?: Preference['byName'];
  readonly isDryRun?: boolean;
  /** Whether `init` has set the machine up. The command then insists on reading its archive. */
  readonly isInstalled?: boolean;
  /** Interrupts every attempt, each one so much later than the last. Default: some, at random. */
  readonly interruptionStepMs?: number | null;
  /** Gets each plan that the command prints. */
  readonly onPlan?: (plan: RecoveryPlan) => void;
};

/** Loses all other machines, and recovers `machine`. */
export async function recover(
  cluster: Cluster,
  machine: Machine,
  acceptsLoss = false,
): Promise<void> {
  cluster.world.violate('restored', await tryRecover(cluster, machine, acceptsLoss));
  machine.start();
}

/**
 * Like `recover`, but the machine stays off. Returns the command's refusal, or null. Of two pasts,
 * the operator takes the one that has ended later.
 */
export async function tryRecover(
  cluster: Cluster,
  machine: Machine,
  acceptsLoss: boolean,
): Promise<string | null> {
  const { world, bucket } = cluster;
  cluster.lose(machine);
  const archive = bucket.isDown ? null : bucket.access;
  const flags = { purpose: 'replace', acceptsLoss, archive } as const;
  let preferByName: Preference['byName'] = [];
  const onPlan = (plan: RecoveryPlan): void => void (preferByName = laterPastsIn(plan));
  const refusal = await runRecover(world, machine, { ...flags, onPlan });
  if (refusal?.includes('--prefer') !== true) return refusal;
  world.count('recoveries with two pasts');
  return await runRecover(world, machine, { ...flags, prefer: 'archive', preferByName });
}

function laterPastsIn({ own, comparison }: RecoveryPlan): Preference['byName'] {
  const undecided = comparison?.choices.filter(({ source }) => source === 'undecided') ?? [];
  return undecided.map(({ name, lineage, clockMs }) => {
    const subject = own.find((one) => one.lineage === lineage);
    // The node's drop has no time, and comes after all that the archive has.
    const ownMs = subject === undefined ? Infinity : (stateIn(subject)?.clockMs ?? -1);
    return [name, ownMs >= clockMs ? 'node' : 'archive'];
  });
}

/** Makes three disks in ten nearly full for a recovery, until the result is disposed of. */
export function drawRoom(world: World, { disk }: Machine, draw: Draw): Disposable {
  if (draw.percent(30)) {
    world.space.wasShort = true;
    disk.capacity = { bytes: 2 ** 40, counts: () => true };
    const usedBytes = disk.capacity.bytes - disk.freeBytes;
    disk.capacity = { bytes: usedBytes + NEARLY_FULL_BYTES, counts: () => true };
  }
  return { [Symbol.dispose]: () => void (disk.capacity = null) };
}

/** The machine may lose power while its node ends the recovery. */
export async function interruptStart(world: World, machine: Machine): Promise<void> {
  const draw = world.drawFor('end of the recovery');
  while (draw.percent(60)) {
    await world.sleep(draw.exponential(draw.pick([100, 600])));
    machine.crash('power');
    world.count('ends of a recovery interrupted');
    machine.start();
  }
}

/**
 * Does what `quorlite recover` does. The machine may lose power meanwhile, and the operator then
 * repeats the command. Returns its refusal, or null.
 */
export async function runRecover(
  world: World,
  machine: Machine,
  flags: RecoverFlags,
): Promise<string | null> {
  let refusal = null as string | null;
  const draw = world.drawFor(`recover ${world.now}`);
  const { interruptionStepMs: stepMs = null } = flags;
  for (let isDone = false, attempt = 1; !isDone; attempt++) {
    const lifetime = world.newLifetime(machine.number);
    const drawnMs = draw.percent(40) ? draw.exponential(100) : 60_000;
    const patienceMs = stepMs === null ? drawnMs : attempt * stepMs;
    const ended = command(machine, lifetime, flags).then((text) => {
      refusal = text;
      return world.sleep(lifetime.time - world.now);
    });
    isDone = await Promise.race([
      ended.then(() => true),
      world.sleep(patienceMs).then(() => false),
    ]);
    lifetime.end();
    machine.disk.onProcessEnd(world.now);
    machine.disk.onPowerLoss(world.now);
    world.count(isDone ? 'recoveries' : 'recoveries interrupted');
  }
  return refusal;
}

/** The steps of `recoverStopped`, without other survivors. */
async function command(
  machine: Machine,
  lifetime: Lifetime,
  {
    purpose,
    acceptsLoss,
    archive = null,
    prefer,
    preferByName = [],
    isDryRun,
    isInstalled = false,
    onPlan,
  }: RecoverFlags,
): Promise<string | null> {
  const ports = { ...machine.portsFor(lifetime), journal: { segmentBytes: 65_536 } };
  const survivor = await openSurvivor(DATA, silentLogger, ports);
  try {
    const preference = { all: prefer ?? null, byName: preferByName };
    const planner = await plannerFor(survivor, { preference, acceptsLoss });
    const opened = archive && (await Archive.open(archive).catch(nullIf(isOperational)));
    const compared = opened && (await planWithArchive(survivor, planner, opened));
    const planned = compared?.planned ?? planner.alone;
    const isRead = compared !== null && (compared.planned !== null || compared.isBeforeOwn);
    const decision = decideRecovery({
      ...survivor,
      successor: survivor.successor ?? compared?.successor ?? null,
      others: [],
      comparison: planned.plan.comparison,
      preference,
      isArchiveGrowing: false,
      isArchiveUnreadable: isInstalled && archive !== null && !isRead,
      earlier: planned.survived?.archive ?? 'optional',
      acceptsLoss: acceptsLoss || purpose === 'separate',
    });
    onPlan?.(planned.plan);
    if (decision.kind === 'refuse') return decision.text;
    usePlan(survivor, planned, decision.archive);
    if (isDryRun !== true) await survivor.makeCluster(purpose);
    return null;
  } finally {
    await survivor.close();
  }
}
