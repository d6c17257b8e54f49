/**
 * Docker gives a restart policy up when one start fails, as it does while the node or its majority
 * is away. So the node repeats such starts. Docker keeps the error with the container, and the node
 * needs no record of its own.
 */

import { messageOf } from '../../../base/pure/errors.ts';
import { problemsOf } from '../../../base/pure/problems/list.ts';
import type { ProblemReport } from '../../../base/pure/problems/problem.ts';
import { isExternal, isOperational } from '../../../base/system/failures.ts';
import type { Scope } from '../../../base/system/scope.ts';
import type { DockerApi, DockerContainer } from './docker-api.ts';

/** What `FailedStarts` works with. */
export interface FailedStartPorts {
  readonly scope: Scope;
  readonly docker: Pick<DockerApi, keyof DockerApi>;
  /** Rejects unless a majority answers. */
  readonly findVolume: (volume: string) => Promise<unknown>;
}

/** The pause before each search. The later ones find the starts that were still failing. */
const SEARCH_PAUSES_MS = [100, 2000, 4000, 8000, 16_000, 32_000, 64_000];

/** After those, the searches go on at this interval while a container is reported. */
const REPORTED_PAUSE_MS = 30_000;

const CLUSTER_PAUSES = { pauseMs: 250, pauseMsMax: 2000 };

/** How often a container is started in vain before it is left alone. */
const ATTEMPTS_MAX = 3;

const POLICIES: ReadonlySet<string> = new Set(['always', 'unless-stopped', 'on-failure']);

/** Docker names the call that has failed, or says that it has not found the plugin. */
const PLUGIN_FAILURE = /VolumeDriver\.|Plugin\.Activate|volume plugin/;

/** The application has moved, or was removed. It must not come back by itself some day. */
const FINAL_REFUSAL = /is in use on node|there is no volume/;

/** Starts the containers whose restart has failed for want of the plugin. */
export class FailedStarts {
  readonly #ports: FailedStartPorts;
  /** The attempts for each exited container since it has run last. */
  readonly #attempts = new Map<string, { readonly startedAt: string; readonly count: number }>();
  /** The containers that the last search has found stopped in spite of an attempt. */
  #stopped: readonly ProblemReport[] = [];
  /** The present series of searches. */
  #series: Scope | null = null;
  #search: Promise<unknown> = Promise.resolve();

  constructor(ports: FailedStartPorts) {
    this.#ports = ports;
    ports.scope.onStop(problemsOf(ports.scope.logger).watch(() => this.#stopped));
  }

  /** Begins the searches anew. Call it when the plugin listens, and when a `Mount` has failed. */
  look(): void {
    const { scope } = this.#ports;
    this.#series?.stop();
    this.#series = scope.child();
    scope.spawn(this.#searchRepeatedly(this.#series));
  }

  async #searchRepeatedly(series: Scope): Promise<void> {
    await this.#search;
    for (const pauseMs of this.#pauses()) {
      await series.sleep(pauseMs);
      if (series.isStopped) return;
      this.#search = this.#startAll().catch((error: unknown) => {
        series.expect(error, isExternal);
        if (series.isStopped || pauseMs !== SEARCH_PAUSES_MS.at(-1)) return;
        const text = 'Cannot ask Docker which containers wait for this node. See: docker ps -a';
        series.logger.warn?.(text, { reason: messageOf(error) });
      });
      await this.#search;
    }
  }

  *#pauses(): Generator<number> {
    yield* SEARCH_PAUSES_MS;
    while (this.#stopped.length > 0) yield REPORTED_PAUSE_MS;
  }

  async #startAll(): Promise<void> {
    const { docker, scope, findVolume } = this.#ports;
    const exited = await docker.listExited();
    for (const id of this.#attempts.keys()) if (!exited.has(id)) this.#attempts.delete(id);
    for (const volume of new Set(exited.values()))
      await scope.insist(CLUSTER_PAUSES, isOperational, () => findVolume(volume));
    const containers: DockerContainer[] = [];
    for (const id of exited.keys()) containers.push(await docker.inspect(id));
    this.#stopped = containers.flatMap((container) => this.#problemOf(container) ?? []);
    await Promise.all(containers.filter(awaitsPlugin).map((container) => this.#start(container)));
  }

  #problemOf({ Id, Name, State }: DockerContainer): ProblemReport | null {
    const hasFailed = this.#attempts.get(Id)?.startedAt === State.StartedAt;
    if (!hasFailed || FINAL_REFUSAL.test(State.Error)) return null;
    const subject = Name.slice(1);
    const message = `Cannot restart the container ${subject}: ${State.Error}`;
    return { kind: 'container-stopped', subject, message };
  }

  async #start({ Id, Name, State }: DockerContainer): Promise<void> {
    const { docker, scope } = this.#ports;
    const earlier = this.#attempts.get(Id);
    const count = earlier?.startedAt === State.StartedAt ? earlier.count : 0;
    if (count === ATTEMPTS_MAX) return;
    this.#attempts.set(Id, { startedAt: State.StartedAt, count: count + 1 });
    const container = Name.slice(1);
    try {
      await docker.start(Id);
      scope.logger.info?.('Started a container that Docker could not restart', { container });
    } catch (error) {
      if (scope.isStopped) return;
      const text = 'An attempt to restart a container has failed';
      scope.logger.warn?.(text, { container, reason: messageOf(error) });
    }
  }
}

/** A container that was stopped, or has ended for good, has no error. */
function awaitsPlugin({ State, HostConfig }: DockerContainer): boolean {
  if (State.Status !== 'exited' || !POLICIES.has(HostConfig.RestartPolicy.Name)) return false;
  return PLUGIN_FAILURE.test(State.Error) && !FINAL_REFUSAL.test(State.Error);
}
