/** Some deliberate bugs show only under certain faults. The search for them skips other seeds. */

import { DRILL_OF_BUG } from './drills/bugs.ts';
import { hasTenants } from './eras/tenants.ts';
import { jumpOf } from './faults.ts';
import { type Fault, type FaultKind, type Plan, starvesVolume } from './plan.ts';
import { isMishap } from './renewal/mishap-names.ts';
import { hasReplicas, movesReplicas } from './replicas.ts';

type Trigger = (plan: Plan) => boolean;

const isBusy: Trigger = ({ thinkMs, isCalm }) => thinkMs === 500 && !isCalm;
const hasStaleCatalogs: Trigger = (plan) =>
  isBusy(plan) && plan.roles.length > 1 && lasting(plan, ['slow-catalog', 'deaf-catalog']) >= 3;
const hasConversions: Trigger = (plan) => isBusy(plan) && plan.hasChains && plan.roles.length > 1;

const hasRestore: Trigger = ({ disasters, roles }) =>
  roles.length > 1 && disasters.some((one) => one !== 'recover');
const hasRecovery: Trigger = ({ disasters, roles }) =>
  roles.length > 1 && disasters.includes('recover');
const hasJump: Trigger = ({ faults }) => faults.some(({ kind }) => kind === 'all-clocks');
/** Whether all clocks are behind for seconds, so early that the short last era has that too. */
const jumpsBack: Trigger = ({ faults, workMs }) =>
  faults.some(
    (one) =>
      one.kind === 'all-clocks' && jumpOf(one) < 0 && one.forMs >= 3000 && one.atMs < workMs / 6,
  );

const TRIGGERS: Readonly<Record<string, Trigger>> = {
  'volume: a write without a journal is a checkpoint': ({ volume }) =>
    volume?.journalModes.includes('OFF') === true,
  'volume: a super-journal decides nothing': ({ volume }) =>
    volume?.journalModes.includes('WAL') === false,
  'volume: restore takes commits that follow a missing change of the folder': ({
    restores,
    roles,
  }) => roles.length > 1 && restores?.skewMs !== 0,
  'volume: restore lets a copy start before all databases are replaced': ({ roles, volume }) =>
    roles.length > 1 && volume?.handlesFiles === true,
  'volume: a retry has a new key': (plan) => starvesVolume(plan) && plan.roles.length > 1,
  'past: a former node hands nothing over': ({ renewal }) => renewal === 'moves',
  'past: a removal does not wait': ({ renewal }) => renewal === 'removals',
  'past: a dropped database gets no new keeper': ({ renewal }) => renewal === 'losses',
  'past: a snapshot starts no fetch': ({ renewal }) => renewal === 'losses',
  'teams: a lost node is not replaced': ({ faults, roles }) =>
    roles.length > 4 && faults.some(({ kind }) => kind === 'lose'),
  'teams: relayed pages are out of order': hasReplicas,
  'background: all teams share one queue': ({ outage }) => outage === 'cut',
  'background: a sink without a leader is not reported': ({ outage }) => outage === 'kill',
  'teams: zones are ignored': ({ teams }) => (teams?.zones ?? 1) > 1,
  'teams: all nodes vote in the catalog': ({ roles }) => roles.length > 5,
  'teams: the archive misses writes on other nodes': ({ hasArchive }) => hasArchive,
  'teams: recover makes an empty database of one elsewhere': ({ hasArchive }) => hasArchive,
  'eras: a node trusts its own clock': (plan) =>
    plan.roles.length > 1 && lasting(plan, ['clock']) > 0,
  "eras: a tenant's restore takes another database": hasTenants,
  "eras: a tenant's dropped database comes back as another": hasTenants,
  'eras: the time never steps back': hasJump,
  'eras: a stamp is taken at its word': hasJump,
  'eras: a jump of the clock expires history': hasJump,
  'eras: the archive knows no jumps': (plan) => hasJump(plan) && plan.hasArchive,
  'eras: a stamp tells which cluster made a name': (plan) => plan.hasArchive && jumpsBack(plan),
  'eras: clients may use a cluster before its plan': hasRestore,
  'eras: a planned name is free': hasRestore,
  'eras: a restored log begins at 1': hasRestore,
  'eras: a base has no replies': hasRestore,
  'eras: a takeover ends the earlier cluster late': ({ hasArchive }) => hasArchive,
  'eras: a recovered log reuses its indexes': hasRecovery,
  'eras: a lost position is accepted': hasRecovery,
  'eras: a replaced group forgets its lost indexes': hasRecovery,
  'eras: a short window needs no earlier checkpoint': ({ hasArchive }) => !hasArchive,
  'eras: an erased database holds up the cluster': ({ hasArchive }) => hasArchive,
  'eras: an upgrade dates all names from the takeover': ({ hasArchive }) => hasArchive,
  'eras: an inherited database always has a copy': ({ hasArchive }) => hasArchive,
  'eras: history never expires': ({ hasArchive }) => !hasArchive,
  'space: an upload pushes history out': ({ tight, roles }) =>
    tight === 'disk' && roles.length === 1,
  'space: a restart forgets the undos': ({ faults, roles }) =>
    faults.some(
      ({ kind }) => kind === 'blackout' || (roles.length === 1 && /kill|power/.test(kind)),
    ),
  'archive: a writer ignores that another was first': ({ bucket }) => bucket.conditions === 'obeys',
  'archive: after a loss, goes on in a damaged log': ({ bucket }) => bucket.conditions === 'obeys',
  'archive: trusts the order of a listing': ({ bucket }) => !bucket.isSorted,
  'archive: trusts a store that ignores conditions': ({ bucket }) =>
    bucket.conditions === 'ignores',
  'reconciler: converts before the seal': hasConversions,
  'header: ignores the seal': (plan) => hasStaleCatalogs(plan) && plan.hasChains,
  'header: ignores the epoch': hasStaleCatalogs,
  'header: a forwarded write has no epoch': (plan) => isBusy(plan) && plan.roles.length > 1,
  'header: a change of settings outlasts its timeout': ({ isCalm }) => isCalm,
  'recorder: keeps the rows when a read rolls back': (plan) =>
    isBusy(plan) && plan.giveUpPercent >= 20,
  'gate: a streamed read does not wait': hasConversions,
  'cursor: ignores the generation': isBusy,
  'disks: only a hang counts': ({ disks }) => disks?.kind === 'crawl',
  'disks: the peers are not compared': ({ disks }) => disks?.of === 'all',
  'disks: a sick node works for its peers': ({ disks }) =>
    disks?.kind === 'hang' && disks.of !== 'all',
  'disks: the sync of a directory blocks': ({ disks }) => disks?.kind === 'crawl',
  'disks: the application stays': ({ disks }) => disks?.of === 'application',
  'sleep: nobody compares logs': endsInBlackout,
  'sleep: a replica wakes no voters': ({ roles }) => roles.includes('replica'),
  'reconciler: never notes a departure': (plan) =>
    plan.roles.length > 3 && lasting(plan, ['remove']) >= 2,
  'header: its log entry has no seal': (plan) =>
    plan.hasChains && plan.aim?.startsWith('convert') === true,
  'replica: may be older than the marks': (plan) => movesReplicas(plan) && plan.roles.length > 1,
  'replica: takes the marks of another checkpoint': (plan) =>
    !movesReplicas(plan) && plan.sleepAfterMs === 2000 && crashesAfterSleep(plan),
  'sleep: a standby prevents it': ({ roles }) => roles.includes('standby'),
};

/** Whether `plan` is worth a run in the search for `bug`. Every plan is if there is no bug. */
export function mayShow(bug: string, plan: Plan): boolean {
  if (bug === '') return true;
  if (DRILL_OF_BUG[bug] !== plan.drill) return false;
  if (plan.drill === undefined && !hasStoryOf(bug, plan)) return false;
  return TRIGGERS[bug]?.(plan) ?? true;
}

/** Whether `plan` tells the story that the name of `bug` begins with. */
function hasStoryOf(bug: string, plan: Plan): boolean {
  if (bug.startsWith('background: ') !== (plan.outage !== undefined)) return false;
  if (bug.startsWith('eras: ') !== plan.disasters.length > 0) return false;
  if (bug.startsWith('past: ') !== (plan.renewal !== undefined)) return false;
  const mishap = isMishap(plan.renewal) ? plan.renewal : undefined;
  if (/^past: ([^:]+):/.exec(bug)?.[1] !== mishap) return false;
  if (bug.startsWith('space: ') !== (plan.tight !== null)) return false;
  if (bug.startsWith('clones: ') !== (plan.clones !== undefined)) return false;
  if (bug === 'clones: a move never ends') return plan.clones?.includes('old directory') === true;
  if (bug.startsWith('clones: a second cluster')) return plan.clones?.includes('founder') === true;
  if (bug.startsWith('clones: separate') && !plan.hasArchive) return false;
  if (bug.startsWith('teams: ') !== (plan.teams !== undefined)) return false;
  if (/^teams: crowded, ([^:]+)/.exec(bug)?.[1] !== plan.crowding) return false;
  if (bug.startsWith('volume: ') !== (plan.volume !== undefined)) return false;
  if (bug.startsWith('volume: gate ') !== (plan.proxy === 'gate')) return false;
  if (bug.startsWith('volume: hold ') !== (plan.proxy === 'hold')) return false;
  if (bug.startsWith('volume: restore ') !== (plan.restores !== undefined)) return false;
  if (/^volume: restore .*archive/.test(bug) && !plan.hasArchive) return false;
  if (/^volume: .*WAL/.test(bug) && plan.volume?.journalModes.join() !== 'WAL') return false;
  if (bug.startsWith('lifecycle: ') !== (plan.hasOperator === true)) return false;
  if (bug.startsWith('disks: ') !== (plan.disks !== undefined)) return false;
  if (bug.startsWith('replica: ') && !hasReplicas(plan)) return false;
  const copies = bug.includes('side by side') ? 'all' : 'one';
  const hasCopies = plan.application === copies && plan.roles.length > 1 && !plan.isCalm;
  if (bug.startsWith('application: ') && !hasCopies) return false;
  return !bug.startsWith('archive:') || plan.hasArchive;
}

/** How many faults of these kinds last for seconds. */
function lasting({ faults }: Plan, kinds: readonly FaultKind[]): number {
  return faults.filter(({ kind, forMs }) => kinds.includes(kind) && forMs >= 3000).length;
}

/** Whether all nodes lose power some seconds after the replicas have rested for the first time. */
function crashesAfterSleep({ faults }: Plan): boolean {
  return faults.some(({ kind, atMs }) => kind === 'blackout' && atMs > 24_000 && atMs < 36_000);
}

/** Whether one node is away until all lose power, and nobody uses the databases afterwards. */
function endsInBlackout({ faults, workMs, roles }: Plan): boolean {
  const last = faults.find(({ kind, atMs, forMs }) => kind === 'blackout' && atMs + forMs > workMs);
  const isAway = ({ kind, atMs, forMs }: Fault): boolean =>
    last !== undefined &&
    ['kill', 'power', 'isolate'].includes(kind) &&
    atMs + 5000 < last.atMs &&
    last.atMs < atMs + forMs;
  return roles.length > 1 && faults.some(isAway);
}
