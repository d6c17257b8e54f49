import { QuorliteError } from '../../base/pure/errors.ts';
import type { ClusterId } from '../../base/pure/ids.ts';
import { stderr, stdout } from '../../base/system/stdio.ts';
import {
  NO_PREFERENCE,
  type Preference,
  type RecoveryPlan,
} from '../../cluster/databases/recovery-plan.ts';
import { openSurvivor, type Survivor } from '../../cluster/databases/survivor.ts';
import { decideRecovery, livingCluster } from '../../node/recovery/decision.ts';
import { plannerFor, usePlan } from '../../node/recovery/plan.ts';
import { confirm } from '../confirm.ts';
import { withPassword } from '../connect.ts';
import { createLogger } from '../logger.ts';
import { isRootFor, runAsOwner } from '../machine/as-owner.ts';
import { type InstalledMachine, machineAt } from '../machine/installed.ts';
import { withMachineLogin } from '../machine/login.ts';
import type { AccessOptions } from '../options/access.ts';
import { type ArchiveCheck, checkArchive } from './archive-check.ts';
import type { RecoverOptions } from './options.ts';
import { askLogs, askOthers } from './others.ts';
import { keepOwner } from './owner.ts';
import { describe, type Found, nextSteps, toJson } from './report.ts';
import { isPending, serviceState, withNodeStopped } from './service.ts';

type Options = RecoverOptions & AccessOptions;

/**
 * `quorlite recover`: compares a node with the other survivors and the archive. If the user
 * confirms, it then makes that node the only member of a new cluster.
 */
export async function recover(given: RecoverOptions): Promise<number> {
  const machine = machineAt(given.data);
  if (machine === null) return await recoverStopped({ ...given, url: null }, null);
  const options = optionsOn(machine, given);
  const work = (): Promise<number> =>
    isRootFor(machine)
      ? runAsOwner(machine, process.argv.slice(2))
      : recoverStopped(options, machine);
  // A clone must get its own addresses before it starts.
  if (process.getuid?.() !== 0 || given.separate || serviceState() === null) return await work();
  await refuseIfWorking(options);
  return await withNodeStopped(machine.data, work);
}

function optionsOn({ variables, setting }: InstalledMachine, given: RecoverOptions): Options {
  // The archive's store reads its keys from the environment. Root's own must not mix with these.
  const isOfBucket = (name: string): boolean => name.startsWith('AWS_');
  if (Object.keys(variables).some(isOfBucket))
    for (const name of Object.keys(process.env).filter(isOfBucket))
      Reflect.deleteProperty(process.env, name);
  Object.assign(process.env, { ...variables, ...process.env });
  return withMachineLogin({
    ...given,
    url: null,
    archive: given.archive ?? setting('archive'),
    archiveKey: given.archiveKey ?? setting('archiveKey'),
  });
}

/** The command must not stop a node whose cluster works. */
async function refuseIfWorking(options: Options): Promise<void> {
  if (serviceState() !== 'running' || isPending(options.data)) return;
  const access = await withPassword(options);
  const own = await askLogs(access);
  if (own === null) return;
  const stop = 'To recover it anyway, run systemctl stop quorlite first';
  if (typeof own === 'string') throw refusal(`it runs, and cannot be asked (${own}). ${stop}`);
  if (own.config.voters.join() === own.id) throw refusal(`it needs no other node. ${stop}`);
  const living = livingCluster(own, await askOthers(own, access));
  if (living !== null) throw refusal(living);
}

async function recoverStopped(options: Options, machine: InstalledMachine | null): Promise<number> {
  const { data, json, yes, dryRun, separate } = options;
  const purpose = separate ? 'separate' : 'replace';
  using _owner = keepOwner(data);
  const survivor = await openSurvivor(data, createLogger({ level: 'warn', format: 'auto' }));
  try {
    const found = await examine(survivor, options, machine !== null);
    const { decision } = found;
    if (!json) stdout.write(describe(found, purpose));
    if (survivor.isClone && !separate) stderr.write(IS_CLONE);
    const onlyShows = dryRun || (json && !yes);
    if (decision.kind === 'refuse' && !onlyShows) throw refusal(decision.text);
    const isWanted = !onlyShows && (yes || (await confirm('Create the new cluster?')));
    if (decision.kind === 'recover') usePlan(survivor, found.planned, decision.archive);
    const cluster = isWanted ? await survivor.makeCluster(purpose) : null;
    const outcome = { cluster, purpose, machine } as const;
    if (json) stdout.writeJson(toJson(found, cluster));
    else stdout.write(nextSteps(found, outcome));
    return 0;
  } finally {
    await survivor.close();
  }
}

async function examine(survivor: Survivor, options: Options, isInstalled: boolean): Promise<Found> {
  const { prefer, acceptLoss: acceptsLoss } = options;
  const preference = prefer ?? NO_PREFERENCE;
  const planner = await plannerFor(survivor, { preference, acceptsLoss });
  if (options.separate) {
    const decision = { kind: 'recover', archive: 'given up' } as const;
    const planned = { ...planner.alone, plan: { ...planner.alone.plan, comparison: null } };
    return { ...survivor, others: [], archive: { kind: 'none' }, decision, planned };
  }
  const { own, isBareWitness } = survivor;
  const credentials = await withPassword(options);
  const [others, archive] = await Promise.all([
    askOthers(own, credentials),
    checkArchive(survivor, planner, options),
  ]);
  const planned = archive.kind === 'compared' ? archive.planned : planner.alone;
  checkNames(preference, planned.plan);
  const decision = decideRecovery({
    own,
    // The configuration of an installed witness lets it be nothing else.
    isBareWitness: isInstalled ? own.isWitness : isBareWitness,
    others,
    successor: survivor.successor ?? successorIn(archive),
    comparison: planned.plan.comparison,
    preference,
    isArchiveGrowing: archive.kind === 'compared' && archive.isGrowing,
    isArchiveUnreadable: isInstalled && options.archive !== null && archive.kind === 'unchecked',
    earlier: planned.survived?.archive ?? 'optional',
    acceptsLoss,
  });
  return { ...survivor, others, archive, decision, planned };
}

/** A misspelt name must not leave its choice to the general one. */
function checkNames({ byName }: Preference, { own, comparison }: RecoveryPlan): void {
  const known = new Set([...own, ...(comparison?.choices ?? [])].map(({ name }) => name));
  const [unknown] = byName.find(([name]) => !known.has(name)) ?? [];
  if (unknown !== undefined)
    throw refusal(
      `--prefer names ${JSON.stringify(unknown)}, but no volume or database has that name`,
    );
}

function successorIn(archive: ArchiveCheck): ClusterId | null {
  return 'successor' in archive ? (archive.successor ?? null) : null;
}

const IS_CLONE =
  'Warning: this directory is a clone. If its original still runs, use --separate. Otherwise the ' +
  'new cluster takes over the archive, the automatic backups and the sinks.\n';

function refusal(text: string): QuorliteError {
  return new QuorliteError('invalid-request', `Cannot recover this node: ${text}`);
}
