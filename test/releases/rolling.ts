// Three nodes with an archive, each of which runs either an earlier release or today's build.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';

import { ROOT } from '../../scripts/root.ts';
import type { Summary } from '../../src/cli/cluster/summary.ts';
import { RELEASE_FORMAT } from '../../src/database/state/entry.ts';
import { until } from '../cluster/nodes.ts';
import { MAIN, runProgram } from '../cluster/program.ts';
import { FaultCluster, stableSpecs } from '../fault/cluster.ts';
import { send } from '../fault/sql.ts';
import type { Release } from './releases.ts';

/** The limit of one step. */
export const TIMEOUT_MS = 60_000;

/** Runs the Node program that the link in $0 points to, in place of the one in the arguments. */
const THROUGH_LINK = ['sh', '-c', 'node=$1; shift 2; exec "$node" "$0" "$@"'];

/** Starts the nodes with the release that is built in `old`. */
export function startRelease(old: string): Promise<FaultCluster> {
  return FaultCluster.start(async (directory) =>
    (await stableSpecs(directory)).map((spec) => {
      symlinkSync(join(old, 'dist/cli/main.js'), `${spec.directory}.js`);
      mkdirSync(join(directory, 'archive'), { recursive: true });
      const args = [...spec.args, '--archive', archiveIn(directory)];
      return { ...spec, args, prefix: [...THROUGH_LINK, `${spec.directory}.js`] };
    }),
  );
}

/** Returns the nodes on which today's `status` finds `release`, and those that it cannot check. */
export async function statusOf(
  cluster: FaultCluster,
  release: Release,
): Promise<Record<'running' | 'unchecked', Set<unknown>>> {
  const { nodes, problems } = await until('an available cluster', async () => {
    const { code, stdout } = await runProgram(['status', cluster.urls.join(), '--json']);
    return code === 0 ? (JSON.parse(stdout) as Summary) : null;
  });
  const running = nodes.filter(({ up, version }) => up && version === `${release.version}.0`);
  const unchecked = problems.filter(({ kind }) => kind === 'node-older');
  return {
    running: new Set(running.map(({ id }) => id)),
    unchecked: new Set(unchecked.map(({ node }) => node)),
  };
}

/** The old release's `status` finds all the metrics that it reads on today's nodes. */
export async function checkOldStatus(cluster: FaultCluster, old: string): Promise<void> {
  const words = [join(old, 'dist/cli/main.js'), 'status', cluster.urls.join()];
  const { stdout } = await promisify(execFile)(process.execPath, words);
  assert.match(stdout, /^The cluster is available: 3 of 3/);
  assert.doesNotMatch(stdout, /could not run|cannot ask/);
}

/** Stops a node, and starts today's code with the same command line. */
export async function upgrade(cluster: FaultCluster, at: number): Promise<void> {
  const node = cluster.node(at);
  await node.stop(TIMEOUT_MS);
  rmSync(`${node.spec.directory}.js`);
  symlinkSync(MAIN, `${node.spec.directory}.js`);
  await cluster.restart(at);
  const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  assert.equal(await versionOf(node.url), version);
}

/**
 * Returns a node to the old release. If the stored format has changed, it must stop with advice,
 * and the others go on. Otherwise it must work.
 */
export async function checkWayBack(cluster: FaultCluster, old: string): Promise<void> {
  const node = cluster.node(2);
  await node.stop(TIMEOUT_MS);
  rmSync(`${node.spec.directory}.js`);
  symlinkSync(join(old, 'dist/cli/main.js'), `${node.spec.directory}.js`);
  node.start();
  const before = await import(pathToFileURL(join(old, 'src/database/state/entry.ts')).href);
  if (before.RELEASE_FORMAT === RELEASE_FORMAT) {
    await cluster.ready(0, 1, 2);
    assert.equal((await runProgram(['verify', cluster.urls.join(), '--full'])).code, 0);
    return;
  }
  await until('the old release to exit', async () => cluster.exits[4] ?? null, TIMEOUT_MS);
  assert.match(JSON.stringify(cluster.lines.slice(-20)), /older quorlite .* Update the node/);
  await cluster.ready(0, 1);
}

/** Returns the URL of the archive of the cluster in `directory`. */
export function archiveIn(directory: string): string {
  return pathToFileURL(join(directory, 'archive')).href;
}

/** Returns the version that a node reports. */
export async function versionOf(url: string): Promise<unknown> {
  return JSON.parse(
    (await send(`${url}/status?key=build.quorlite_version`, null, TIMEOUT_MS)).text,
  );
}
