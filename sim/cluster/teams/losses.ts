import type { Cluster } from '../cluster.ts';
import type { Machine } from '../machine.ts';

/** After this long without a fault, the groups on all nodes have replaced a lost voter too. */
const CALM_MS = 15_000;

/**
 * Switches a machine off for good, without telling the cluster. Losses come one after another: a
 * further one waits until the cluster says that every database has its copies again.
 */
export async function loseMachine(cluster: Cluster, machine: Machine): Promise<void> {
  const { world, machines } = cluster;
  const hasOthers = (): boolean =>
    cluster.members.filter(({ role }) => role === 'voter').length > 4 &&
    machines.every(({ isDismissed, isCorrupt }) => !isDismissed && !isCorrupt);
  const isRepaired = async (): Promise<string | null> => {
    if (world.faults.count > 0 || world.now - world.faults.endedMs < CALM_MS) return 'not calm';
    const answer = await (machines[0] as Machine).ask(({ node }) =>
      node.databases.placement.report(),
    );
    const isDone = answer.kind === 'done' && answer.value.lacking + answer.value.remaining === 0;
    return isDone ? null : 'not repaired';
  };
  const lostCount = (): number => machines.filter(({ isLost }) => isLost).length;
  const before = lostCount();
  if (before > 0 && (await world.eventually(60_000, isRepaired)) !== null) return;
  if (machine === machines[0] || machine.isLost || lostCount() > before || !hasOthers()) return;
  world.note('fault', `${machine.id} is lost for good`);
  world.count(`machines lost ${before === 0 ? 'first' : 'later'}`);
  machine.isLost = true;
  machine.retire();
}
