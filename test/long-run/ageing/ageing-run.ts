/** `npm run long-run -- --ageing`. See test/long-run/README.md. */
import { loadavg } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';

import { DELAY_OPTIONS, openDirectory, Testbed } from '../../../bench/volume/testbed/testbed.ts';
import { must } from '../../../src/base/pure/assert.ts';
import type { AgeingOptions } from '../options.ts';
import { buildPackage } from '../programs.ts';
import { AgeingCluster } from './cluster.ts';
import { AgeingMachine } from './machine.ts';
import { CONTROL_PLAN, MACHINE_IDS, offsetMsOf, sampleSecondsOf, stepsOf } from './plan.ts';
import { type Readings, Recording } from './recording.ts';
import { WriterProcess } from './writer-process.ts';

/** Runs this program again in namespaces, and there ages a cluster. It only records. */
export async function ageCluster(options: AgeingOptions): Promise<void> {
  const { 'round-trip': roundTrip, sync } = DELAY_OPTIONS;
  const testbed = Testbed.enter({ 'round-trip': roundTrip.default, sync: sync.default });
  await using stack = new AsyncDisposableStack();
  const recording = new Recording(options.out);
  const packageRoot = options.packageRoot ?? (await buildPackage(openDirectory(stack)));
  const places = await testbed.connect(stack);
  // The control starts before the machines, so that it belongs to none.
  const control = await startControl(stack, recording);
  const hosts = places.map(({ host }) => host);
  const machines = MACHINE_IDS.map((id, at) => {
    const place = must(places[at], () => `The testbed has no machine for ${id}`);
    return new AgeingMachine({ id, place, hosts, packageRoot, recording });
  });
  for (const machine of machines) stack.defer(() => machine.kill());
  const cluster = new AgeingCluster(machines, recording);
  stack.defer(() => cluster.stopApplications());
  await cluster.start();

  const { durationMs } = options;
  const repeat = async (
    what: string,
    everyMs: number,
    work: () => Promise<void>,
  ): Promise<void> => {
    while (recording.elapsedMs < durationMs) {
      await recording.attempt(what, work);
      await pause(everyMs + 1 - (recording.elapsedMs % everyMs));
    }
  };
  const durationS = durationMs / 1000;
  recording.note({ kind: 'begin', durationS });
  await Promise.all([
    followSchedule(cluster, recording, durationMs),
    repeat('the control', CONTROL_PLAN.everyMs, control),
    repeat('a sample', sampleSecondsOf(durationS) * 1000, () => takeSample(machines, recording)),
  ]);
  await cluster.finish();
  recording.note({ kind: 'end' });
}

/** Returns a function that commits once in a plain folder. */
async function startControl(
  stack: AsyncDisposableStack,
  recording: Recording,
): Promise<() => Promise<void>> {
  const folder = openDirectory(stack);
  const writer = stack.use(new WriterProcess([]));
  await writer.call('open', folder, CONTROL_PLAN);
  let number = 0;
  return async () => {
    recording.addLatency(CONTROL_PLAN.name, await writer.call('write', folder, ++number));
  };
}

async function followSchedule(
  cluster: AgeingCluster,
  recording: Recording,
  durationMs: number,
): Promise<void> {
  const quarterMs = durationMs / 4;
  for (let quarter = 0; quarter < 4 && recording.elapsedMs < durationMs; quarter++) {
    for (const [minute, step] of stepsOf(quarter)) {
      const dueMs = quarter * quarterMs + offsetMsOf({ minute, quarterMs });
      await pause(Math.max(0, dueMs - recording.elapsedMs));
      const text = Object.values(step).join(' ');
      recording.note({ kind: 'step', text });
      await recording.attempt(text, () => cluster.perform(step));
    }
  }
}

async function takeSample(all: readonly AgeingMachine[], recording: Recording): Promise<void> {
  const machines: Record<string, Readings> = {};
  for (const machine of all) {
    machine.supervise();
    const readings = await machine.measure();
    if (readings !== null) machines[machine.id] = readings;
  }
  recording.addSample({ load: Number(loadavg()[0]), machines });
}
