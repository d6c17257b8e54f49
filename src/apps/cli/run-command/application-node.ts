import { abortable } from '../../../base/system/abortable.ts';
import type { Application } from '../../../cluster/application/application.ts';
import type { Copy, Supervision } from '../../../cluster/application/supervisor.ts';
import type { Term } from '../../../cluster/control/term.ts';
import type { AssembledNode } from '../../../node/assemble.ts';
import type { NodeSettings } from '../../../node/node-settings.ts';
import { listenForBalancers } from '../../../server/admin/active-listener.ts';
import { probeHealth } from '../../run/health-probe.ts';
import { checkInstalled, type InstalledCommand, readVersion } from '../../run/inspection.ts';
import { type JobHost, serveJobs } from '../../run/jobs/job-server.ts';
import type { FolderWatch } from '../../run/volume/folder-watch.ts';
import { runNode } from '../serve/serve.ts';
import type { RunOptions } from './options.ts';
import { openProxy, withProxy } from './proxy.ts';
import { limitsOf, passSignals, refusal } from './supervised.ts';

/** How the copies are started: with the drivers, or on volumes. */
export interface CopySteps extends Pick<Supervision, 'begin'> {
  readonly start: (term: Term, words: readonly string[]) => Promise<Copy>;
  readonly folders: FolderWatch;
  readonly jobs: JobHost['jobs'];
  /** Passes a signal on to the copy, if one runs. */
  readonly signal: (name: NodeJS.Signals) => void;
}

/** A node that has become a member, and can run the application. */
export interface ApplicationNode extends Awaited<ReturnType<Application['share']>> {
  readonly application: Application;
  /** Aborted when the node is to stop. */
  readonly signal: AbortSignal;
  /** Runs a copy whenever it is this node's turn. Resolves with the exit code. */
  readonly supervise: (steps: CopySteps) => Promise<number>;
}

/** What `quorlite run` was asked to run. */
export interface ApplicationPlan extends InstalledCommand {
  readonly options: RunOptions;
  readonly settings: NodeSettings;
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
  const { options, settings, words } = plan;
  if (options.appVersion !== null && options.appVersionFile !== null)
    throw refusal('give --app-version or --app-version-file, but not both');
  let started: AssembledNode | null = null;
  const isActive = (): boolean => started?.application.isActive === true;
  using _balancers =
    options.activeListen === null ? null : await listenForBalancers(options.activeListen, isActive);
  let current: CopySteps | null = null;
  passSignals((name) => current?.signal(name));
  const accompany = async (node: AssembledNode, signal: AbortSignal): Promise<number> => {
    const { application } = node;
    using _jobs = await serveJobs({
      id: node.id,
      directory: settings.directory,
      runsEverywhere: options.active === 'all',
      logger: settings.logger,
      activeNode: () => application.activeNode,
      jobs: () => current?.jobs() ?? null,
    });
    const entered = await abortable(() => application.share(), signal).catch(() => null);
    if (entered === null) return 0;
    await using _proxy = await openProxy(entered.proxy, options, { ...settings, signal });
    const supervise = (steps: CopySteps): Promise<number> => {
      current = steps;
      const supervision: Supervision = {
        ...steps,
        ...checksOf(plan),
        start: (term) => steps.start(term, words),
        idle: (term) => steps.start(term, IDLE_COMMAND),
        trouble: () => steps.folders.trouble,
        excluded: options.exclude,
        // Also with the drivers: the application must not start if its files are in a volume.
        check: () => steps.folders.reporting(() => entered.volumes.check()),
        runsEverywhere: options.active === 'all',
        ...limitsOf(options),
      };
      return application.supervise(supervision, signal);
    };
    return await use({ ...entered, application, signal, supervise });
  };
  return await runNode(await withProxy(options, settings), (node) => (started = node), accompany);
}

function checksOf(plan: ApplicationPlan): Pick<Supervision, 'inspect' | 'health'> {
  const { appVersion, appVersionFile, health, healthTimeout, startTimeout } = plan.options;
  const inspect = async (): Promise<string | null> => {
    await checkInstalled(plan);
    return appVersionFile === null ? appVersion : await readVersion(appVersionFile);
  };
  if (health === null) return { inspect };
  const proxied = plan.options.proxyProtocol ? plan.options.proxy.map(({ target }) => target) : [];
  const probe = (signal: AbortSignal): Promise<void> =>
    probeHealth(new URL(health), signal, proxied);
  return { inspect, health: { probe, startMs: startTimeout, timeoutMs: healthTimeout } };
}
