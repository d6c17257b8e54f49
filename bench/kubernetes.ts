// node bench/kubernetes.ts [--rounds 5] [--without-seconds 420]
// Measures how long applications on Kubernetes take no write after their machine dies, beside the
// time after `kubectl delete pod`. It needs what test/services/kubernetes/README.md lists.

import assert from 'node:assert/strict';
import { tmpdir } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';

import { must } from '../src/base/pure/assert.ts';
import { FAILOVER_ANNOTATION } from '../src/volume/kubernetes/names.ts';
import { GITEA, POCKETBASE } from '../test/services/containers/images.ts';
import { driverReady, ensureDriver, leaderOf } from '../test/services/kubernetes/harness/driver.ts';
import { Kubernetes, MACHINES } from '../test/services/kubernetes/harness/kubernetes.ts';
import { PodWorkload } from '../test/services/kubernetes/trial/workload.ts';
import { describeMachine, formatMachine } from './machine.ts';
import { median } from './statistics.ts';

const CLIENT = {
  storageClass: 'quorlite',
  actions: ['row'],
  pace: { pauseMs: 200, patienceMs: 100 },
};

/** The time for which the cluster rests before each event. */
const REST_MS = 10_000;

const EVENTS = {
  'pod deleted by hand': deletePods,
  'dead machine': () => crash('follower'),
  "dead machine with quorlite's leader": () => crash('leader'),
};

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '5' },
    'without-seconds': { type: 'string', default: '420' },
  },
});
const rounds = Number(values.rounds);
const withoutMsMax = 1000 * Number(values['without-seconds']);
if (!(rounds >= 1 && withoutMsMax >= 0))
  throw new Error('--rounds must be at least 1, and --without-seconds at least 0');

console.log(formatMachine(describeMachine(tmpdir())));
await using kube = await Kubernetes.open();
await ensureDriver(kube);
using pocketbase = await PodWorkload.start(kube, {
  ...CLIENT,
  application: POCKETBASE,
  kind: 'Deployment',
});
using gitea = await PodWorkload.start(kube, { ...CLIENT, application: GITEA, kind: 'StatefulSet' });
const workloads = [pocketbase, gitea];

const samples: { event: string; outagesMs: readonly number[] }[] = [];
for (let round = 1; round <= rounds; round++) {
  for (const [event, measure] of Object.entries(EVENTS)) {
    const outagesMs = await measure();
    samples.push({ event, outagesMs });
    console.log(`round ${round}, ${event}: ${outagesMs.map(secondsOf).join(' s, ')} s`);
  }
}

console.log('\n| no write for: median (range) | PocketBase, Deployment | Gitea, StatefulSet |');
console.log('| --- | --- | --- |');
for (const [event, own] of Map.groupBy(samples, (sample) => sample.event)) {
  const cells = workloads.map((_, at) =>
    summaryOf(own.map(({ outagesMs }) => Number(outagesMs[at]))),
  );
  console.log(`| ${event} | ${cells.join(' | ')} |`);
}
if (withoutMsMax > 0) {
  const cells = await crashWithoutFailover();
  console.log(`| dead machine, without failover (once) | ${cells.join(' | ')} |`);
}

for (const { name, load } of workloads) {
  const actions = load.since(0);
  assert.deepEqual(await load.missing(actions), []);
  console.log(`${name} has all ${actions.length} acknowledged rows`);
}

async function deletePods(): Promise<number[]> {
  await gatherOn('follower');
  return await outagesAfter(() => kube.kubectl('delete', 'pods', '--all'));
}

async function crash(role: 'leader' | 'follower'): Promise<number[]> {
  const machine = await gatherOn(role);
  const outagesMs = await outagesAfter(() => kube.control('crash', machine));
  await revive(machine);
  return outagesMs;
}

/** With the annotation, quorlite leaves the pods to Kubernetes. */
async function crashWithoutFailover(): Promise<string[]> {
  const machine = await gatherOn('follower');
  await kube.kubectl('annotate', 'pods', '--all', `${FAILOVER_ANNOTATION}=false`);
  const beganMs = Date.now();
  await kube.control('crash', machine);
  const deadMs = Date.now();
  await delay(withoutMsMax);
  const cells = workloads.map(({ load }) =>
    load.since(deadMs).length === 0
      ? `over ${withoutMsMax / 1000} s`
      : `${secondsOf(load.outageMsSince(beganMs))} s`,
  );
  await revive(machine);
  return cells;
}

/** Moves both pods to one machine whose node has this role, and returns that machine. */
async function gatherOn(role: 'leader' | 'follower'): Promise<string> {
  const leader = await leaderOf(kube);
  const follower = [await gitea.machine(), ...MACHINES].find((one) => one !== leader);
  const machine = role === 'leader' ? leader : must(follower, () => 'No node follows');
  for (const workload of workloads) await workload.moveTo(machine);
  await delay(REST_MS);
  return (await leaderOf(kube)) === leader ? machine : await gatherOn(role);
}

/** `event` must resolve only when the old pods have ended. */
async function outagesAfter(event: () => Promise<unknown>): Promise<number[]> {
  const beganMs = Date.now();
  await event();
  await Promise.all(workloads.map(({ load }) => load.progress()));
  return workloads.map(({ load }) => load.outageMsSince(beganMs));
}

async function revive(machine: string): Promise<void> {
  await kube.control('boot', machine);
  await driverReady(kube);
  await Promise.all(workloads.map(({ load }) => load.progress()));
}

function summaryOf(timesMs: readonly number[]): string {
  const range = `${secondsOf(Math.min(...timesMs))} to ${secondsOf(Math.max(...timesMs))}`;
  return `${secondsOf(Number(median(timesMs)))} s (${range})`;
}

function secondsOf(timeMs: number): string {
  return (timeMs / 1000).toFixed(1);
}
