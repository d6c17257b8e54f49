import { probeHealth, socketPathsOf, targetsOf } from '../../application/launch/health-probe.ts';
import {
  checkInstalled,
  checkPermitted,
  type InstalledCommand,
  readVersion,
} from '../../application/launch/inspection.ts';
import { Instances } from '../../application/launch/instances.ts';
import { type JobHost, serveJobs } from '../../application/launch/jobs/job-server.ts';
import { PortWatch } from '../../application/launch/port-watch.ts';
import { type Profile, readProfile } from '../../application/launch/profile/profile.ts';
import { removeDeadSocket } from '../../application/proxy/targets.ts';
import type { Application } from '../../application/supervisor/application.ts';
import type { ApplicationInstance, Supervision } from '../../application/supervisor/supervisor.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import { abortable } from '../../base/system/abortable.ts';
import type { Tenure } from '../../cluster/control/tenure.ts';
import type { AssembledNode } from '../../node/assemble.ts';
import type { NodeSettings } from '../../node/node-settings.ts';
import type { UnixAccount } from '../../process/account.ts';
import type { Invocation } from '../../process/command.ts';
import { markPrefixOf } from '../../process/mark.ts';
import { listenForBalancers } from '../../server/admin/active-listener.ts';
import type { FolderWatch } from '../../volume/mount/folder-watch.ts';
import type { GivenVolume } from '../../volume/mount/volume-options.ts';
import { ownFilesOf } from '../options/own-files.ts';
import { runNode } from '../serve/serve.ts';
import { EXPOSED_REMEDY, exposedPaths } from './exposed-paths.ts';
import { type RunOptions, runOptions } from './options.ts';
import { openProxy, type TargetGuard, withProxy } from './proxy.ts';
import { sharedOptionsOf } from './shared-options.ts';
import { limitsOf, passSignals, refusal } from './supervised.ts';

/** How the instances are started: with the drivers, or on volumes. */
export interface InstanceSteps extends Pick<Supervision, 'begin' | 'rehearse' | 'warnings'> {
  readonly start: (
    tenure: Tenure,
    invocation: Invocation,
    profile: Profile | null,
  ) => Promise<ApplicationInstance>;
  readonly folders: FolderWatch;
  readonly jobs: JobHost['jobs'];
}

/** A node that has become a member, and can run the application. */
export interface ApplicationNode extends Awaited<ReturnType<Application['share']>> {
  readonly instances: Instances;
  /** Aborted when the node is to stop. */
  readonly signal: AbortSignal;
  /** Runs an instance whenever it is this node's turn. Resolves with the exit code. */
  readonly supervise: (steps: InstanceSteps) => Promise<number>;
}

/** What `quorlite run` was asked to run. */
export interface ApplicationPlan extends InstalledCommand {
  readonly volumes: readonly GivenVolume[];
  readonly account: UnixAccount | null;
  readonly options: RunOptions;
  readonly settings: NodeSettings;
}

/** What a node knows of the processes on its machine. */
interface LocalProcesses {
  readonly instances: Instances;
  readonly ports: PortWatch;
}

/** Runs in place of a stopped application, so that its data is open as for any other command. */
const IDLE_COMMAND = [
  '/bin/sh',
  '-c',
  "trap '' HUP QUIT USR1 USR2; PATH=/usr/bin:/bin:$PATH; exec sleep 2147483647",
];

/** Runs a node, and `use` once it is a member. Resolves with the exit code when both have ended. */
export async function runApplication(
  plan: ApplicationPlan,
  use: (node: ApplicationNode) => Promise<number>,
): Promise<number> {
  const { account, options, settings } = plan;
  for (const text of exposedPaths(account, ownFilesOf(runOptions, options), plan.volumes))
    problemsOf(settings.logger).raise({
      kind: 'run-setup',
      subject: text,
      message: text,
      remedy: EXPOSED_REMEDY,
    });
  let started: AssembledNode | null = null;
  const isActive = (): boolean => started?.application.isActive === true;
  using _balancers =
    options.activeListen === null ? null : await listenForBalancers(options.activeListen, isActive);
  let current: InstanceSteps | null = null;
  let local: LocalProcesses | null = null;
  // Most programs die of SIGHUP. Without a profile, they get it as in earlier releases.
  const reload = options.reloadSignal ?? ((account ?? options.appEnv) === null ? 'SIGHUP' : 'none');
  passSignals(reload, (name) => local?.instances.running?.signal(name));
  const checkTarget = async (): Promise<void> => {
    // A program that uses the bare folder may have begun to listen since the last inspection.
    if (current?.folders.hasStrays === true) await local?.ports.lookUnlessOwn();
    const obstacle = local?.ports.obstacle ?? null;
    if (obstacle !== null) throw refusal(obstacle);
  };
  const guard = { checkTarget, user: account };
  const accompany = async (node: AssembledNode, signal: AbortSignal): Promise<number> => {
    const { application } = node;
    using _jobs = await serveJobs({
      id: node.id,
      directory: settings.directory,
      runsEverywhere: options.active === 'all',
      account,
      hostname: options.hostname,
      isStopped: () => application.isStopped,
      logger: settings.logger,
      activeNode: () => application.activeNode,
      jobs: () => current?.jobs() ?? null,
    });
    const prefix = markPrefixOf(settings.directory);
    const instances = await Instances.open(prefix, plan.volumes, settings.logger);
    const folders = plan.volumes.map(({ path }) => path);
    const sharesMachine = (): boolean => application.sharesMachine;
    const ports = new PortWatch({ targets: targetsOf(options), folders, instances, sharesMachine });
    local = { instances, ports };
    const entered = await abortable(() => application.share(), signal).catch(() => null);
    if (entered === null) return 0;
    await using _proxy = await openProxy(entered.proxy, options, { ...settings, signal });
    const supervise = (steps: InstanceSteps): Promise<number> => {
      current = steps;
      const parts = { instances, ports, guard, volumes: entered.volumes };
      return application.supervise(supervisionOf(plan, steps, parts), signal);
    };
    return await use({ ...entered, instances, signal, supervise });
  };
  return await runNode(
    await withProxy(options, settings, guard),
    (node) => (started = node),
    accompany,
  );
}

function supervisionOf(
  plan: ApplicationPlan,
  steps: InstanceSteps,
  parts: LocalProcesses & Pick<ApplicationNode, 'volumes'> & { readonly guard: TargetGuard },
): Supervision {
  const { account, options, words } = plan;
  const { instances, ports, guard, volumes } = parts;
  // The supervisor starts an instance only right after a good inspection.
  let profile: Profile | null = null;
  return {
    ...steps,
    async inspect() {
      profile = await readProfile(account, options.appEnv);
      return await inspect({ ...plan, profile }, { instances, ports });
    },
    ...healthOf(options, guard),
    warnings: () => [...ports.warnings, ...(steps.warnings?.() ?? [])],
    shared: sharedOptionsOf(options, plan.volumes, account),
    async rehearse() {
      await steps.rehearse?.();
      await checkPermitted({ ...plan, profile });
    },
    async start(tenure) {
      for (const socket of socketPathsOf(options)) await removeDeadSocket(socket);
      return await steps.start(tenure, { words, stopSignal: options.stopSignal }, profile);
    },
    idle: (tenure) => steps.start(tenure, { words: IDLE_COMMAND, stopSignal: null }, profile),
    trouble: () => steps.folders.trouble,
    excluded: options.exclude,
    caches: options.cache,
    // Also with the drivers: the application must not start if its files are in a volume.
    check: () => steps.folders.reporting(() => volumes.check()),
    runsEverywhere: options.active === 'all',
    ...limitsOf(options),
  };
}

async function inspect(
  plan: ApplicationPlan,
  { instances, ports }: LocalProcesses,
): Promise<string | null> {
  const { appVersion, appVersionFile } = plan.options;
  await checkInstalled(plan);
  await ports.look();
  const obstacle = (await instances.findObstacle()) ?? ports.obstacle;
  if (obstacle !== null) throw refusal(obstacle);
  return appVersionFile === null ? appVersion : await readVersion(appVersionFile);
}

function healthOf(
  options: RunOptions,
  { checkTarget, user }: TargetGuard,
): Pick<Supervision, 'health'> {
  const { health, healthTimeout, startTimeout } = options;
  if (health === null) return {};
  const proxied = options.proxyProtocol ? options.proxy.map(({ target }) => target) : [];
  const probe = async (signal: AbortSignal): Promise<void> => {
    await probeHealth(new URL(health), signal, { proxied, user });
    await checkTarget();
  };
  return { health: { probe, startMs: startTimeout, timeoutMs: healthTimeout } };
}
