import { abortable } from '../../../base/system/abortable.ts';
import type { Application } from '../../../cluster/application/application.ts';
import type { Supervision } from '../../../cluster/application/supervisor.ts';
import type { AssembledNode } from '../../../node/assemble.ts';
import type { NodeSettings } from '../../../node/node-settings.ts';
import type { FolderWatch } from '../../run/volume/folder-watch.ts';
import { runNode } from '../serve/serve.ts';
import type { RunOptions } from './options.ts';
import { openProxy, withProxy } from './proxy.ts';
import { limitsOf, passSignals } from './supervised.ts';

/** How the copies are started: with the drivers, or on volumes. */
export interface CopySteps extends Pick<Supervision, 'begin' | 'start'> {
  readonly folders: FolderWatch;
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

/** Runs a node, and `use` once it is a member. Resolves with the exit code when both have ended. */
export async function runApplication(
  options: RunOptions,
  settings: NodeSettings,
  use: (node: ApplicationNode) => Promise<number>,
): Promise<number> {
  let current: CopySteps | null = null;
  passSignals((name) => current?.signal(name));
  const accompany = async (node: AssembledNode, signal: AbortSignal): Promise<number> => {
    const { application } = node;
    const entered = await abortable(() => application.share(), signal).catch(() => null);
    if (entered === null) return 0;
    await using _proxy = await openProxy(entered.proxy, options, { ...settings, signal });
    const supervise = (steps: CopySteps): Promise<number> => {
      current = steps;
      const supervision: Supervision = {
        ...steps,
        // Also with the drivers: the application must not start if its files are in a volume.
        check: () => steps.folders.reporting(() => entered.volumes.check()),
        runsEverywhere: options.active === 'all',
        ...limitsOf(options),
      };
      return application.supervise(supervision, signal);
    };
    return await use({ ...entered, application, signal, supervise });
  };
  return await runNode(await withProxy(options, settings), () => {}, accompany);
}
