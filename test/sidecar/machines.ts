import { dirname, join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { isDeepStrictEqual } from 'node:util';

import type { NodeSpec } from '../../src/cli/processes.ts';
import type { SidecarStatus } from '../../src/programs/sidecar/status.ts';
import { until } from '../cluster/nodes.ts';
import { poll } from '../cluster/poll.ts';
import { FaultCluster, loopbackSpecs, STABLE_LEADER } from '../fault/cluster.ts';
import { contentOf, rowsOf } from './content.ts';

/** The timeout for conditions that involve several processes on a busy machine. */
export const TIMEOUT_MS = 120_000;

/** The end of a sidecar's command line, for a test that writes in place of the application. */
export const IDLE_COMMAND: readonly string[] = ['--', 'sleep', '3600'];

/** Opens a file as an application does. */
export function openApp(path: string): DatabaseSync {
  const app = new DatabaseSync(path, { timeout: 30_000 });
  app.exec('PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL');
  return app;
}

/** Waits until a query returns `expected`. Query errors are ignored while waiting. */
export async function shows(app: DatabaseSync, sql: string, expected: string): Promise<void> {
  const look = (): true | null => {
    try {
      return String(rowsOf(app, sql)) === expected || null;
    } catch {
      return null;
    }
  };
  await until(`${sql} to return ${expected}`, look, TIMEOUT_MS);
}

/** Returns the path of the application's database file on a node. */
export function fileOf({ id, directory }: NodeSpec): string {
  return join(dirname(directory), `${id}.db`);
}

/** Waits until the status of the sidecar at `url` satisfies `holds`. */
export function statusWhen(
  url: string,
  holds: (status: SidecarStatus) => boolean,
): Promise<SidecarStatus> {
  const look = async (): Promise<SidecarStatus | null> => {
    const status = (await (await fetch(`${url}/status?key=sidecar`)).json()) as SidecarStatus;
    return holds(status) ? status : null;
  };
  return poll(String(holds), look, TIMEOUT_MS);
}

/** Waits until one node, other than those in `except`, runs the command. Returns its index. */
export function activeOf(cluster: FaultCluster, ...except: readonly number[]): Promise<number> {
  const look = async (): Promise<number | null> => {
    for (const at of cluster.others(...except)) {
      const response = await fetch(`${cluster.url(at)}/active`).catch(() => null);
      await response?.text().catch(() => '');
      if (response?.ok === true) return at;
    }
    return null;
  };
  return poll('an active node', look, TIMEOUT_MS);
}

/** Three sidecar processes, and an application connection to each one's file. */
export class Machines implements AsyncDisposable {
  readonly cluster: FaultCluster;
  readonly apps: readonly [DatabaseSync, DatabaseSync, DatabaseSync];

  constructor(cluster: FaultCluster) {
    const open = (at: number): DatabaseSync => openApp(fileOf(cluster.node(at).spec));
    this.cluster = cluster;
    this.apps = [open(0), open(1), open(2)];
  }

  /**
   * Starts sidecars on empty files, then creates `schema` in the first file. With a `command` after
   * `--`, it creates it in the active file.
   */
  static async start(
    schema: string,
    args: readonly string[] = STABLE_LEADER,
    command: readonly string[] = [],
  ): Promise<Machines> {
    const cluster = await FaultCluster.start(async (directory) =>
      (await loopbackSpecs(directory, args)).map((spec) => ({
        ...spec,
        command: 'sidecar',
        args: [...spec.args, '--db', fileOf(spec), ...command],
      })),
    );
    await using undo = new AsyncDisposableStack();
    const machines = undo.use(new Machines(cluster));
    const at = command.length === 0 ? 0 : await activeOf(cluster);
    machines.apps[at]?.exec(`BEGIN IMMEDIATE; ${schema}; COMMIT`);
    await machines.converged();
    undo.move();
    return machines;
  }

  /**
   * Waits until every sidecar has sent all its changes and all database files have the same
   * content.
   */
  async converged(): Promise<void> {
    const look = async (): Promise<true | null> => {
      for (const url of this.cluster.urls)
        await statusWhen(
          url,
          (now) => now.state === 'replicating' && now.pending_rows === 0 && now.tables.length > 0,
        );
      const [first, ...others] = this.apps.map(contentOf);
      return others.every((other) => isDeepStrictEqual(other, first)) || null;
    };
    await poll('equal files', look, TIMEOUT_MS);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const app of this.apps) app.close();
    await this.cluster[Symbol.asyncDispose]();
  }
}
