import { spawnSync } from 'node:child_process';
import { mkdir } from 'node:fs/promises';
import path from 'node:path';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import type { Cluster } from './cluster.ts';
import type { Network } from './network.ts';
import { problemOf, Program } from './program.ts';

const HOST = '127.0.0.1';

/** The settings of an rqlite cluster. */
export interface RqliteSettings {
  readonly name: string;
  readonly nodes: number;
  readonly directory: string;
  /** Path of rqlited. */
  readonly binary: string;
  /** What the nodes reach each other through. Default: nothing. */
  readonly network?: Network | undefined;
}

/** Versions before this one may treat the read level `linearizable` as `weak`. */
const MAJOR_VERSION_MIN = 9;

/**
 * Returns the name and version of an rqlited program, such as `rqlite 10.2.7`.
 *
 * @throws {Error} if `binary` is not a current rqlited
 */
export function nameOfRqlite(binary: string): string {
  const { error, output } = spawnSync(binary, ['-version'], { encoding: 'utf8', timeout: 60_000 });
  const version =
    error === undefined ? /^rqlited v?([\d.]+)/.exec(output.join(''))?.[1] : undefined;
  if (version !== undefined && Number.parseInt(version, 10) >= MAJOR_VERSION_MIN)
    return `rqlite ${version}`;
  const reason =
    error?.message ?? (version === undefined ? 'it is not rqlited' : `its version is ${version}`);
  throw new Error(
    `Cannot use --rqlited ${binary}: ${reason}. ` +
      `Give the path of the rqlited program of rqlite ${MAJOR_VERSION_MIN} or newer`,
  );
}

/** Starts nodes with rqlite's own defaults. */
export async function startRqlite(settings: RqliteSettings): Promise<Cluster> {
  const { name, directory, binary } = settings;
  await mkdir(directory, { recursive: true });
  const ports = await findFreePorts(2 * settings.nodes);
  const advertised = (await settings.network?.advertise(ports)) ?? ports;
  const join = advertised.filter((_, i) => i % 2 === 1).map((port) => `${HOST}:${port}`);
  const nodes = join.map((raft, i) => {
    const target = { host: HOST, port: ports[2 * i] ?? 0 };
    const http = `${target.host}:${target.port}`;
    const peer = ['-raft-addr', `${HOST}:${ports[2 * i + 1] ?? 0}`, '-raft-adv-addr', raft];
    const addresses = ['-http-addr', http, ...peer, '-join', join.join(',')];
    const cluster = ['-node-id', `n${i + 1}`, '-bootstrap-expect', String(join.length)];
    const data = path.join(directory, `n${i + 1}`);
    return { target, program: new Program(binary, [...cluster, ...addresses, data]) };
  });
  const programs = nodes.map(({ program }) => program);
  const start = (): void => {
    for (const program of programs) program.start();
  };
  start();
  return {
    name,
    get problem() {
      return problemOf(name, programs);
    },
    get nodes() {
      return nodes
        .filter(({ program }) => program.running)
        .map(({ target, program }) => ({ target, pid: program.pid }));
    },
    kill: async ({ pid }) => programs.find((program) => program.pid === pid)?.end('SIGKILL'),
    revive: async () => start(),
    async [Symbol.asyncDispose]() {
      await Promise.all(programs.map(async (program) => program.end('SIGTERM')));
    },
  };
}
