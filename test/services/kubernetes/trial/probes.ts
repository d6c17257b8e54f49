/** Runs probe.py on each machine. It is in no pod, so it keeps writing after a pod is killed. */

import fs from 'node:fs';
import { join } from 'node:path';

import type { ProbeWrite } from '../../containers/writers.ts';
import { eventually, type Kubernetes, MACHINES } from '../harness/kubernetes.ts';
import type { PodWorkload } from './workload.ts';

const PROBE = join(import.meta.dirname, '../../containers/probe.py');

/** Starts the probe where none runs, as after a boot. It ends with its machine. */
export async function startProbes(kube: Kubernetes): Promise<void> {
  const probe = `flock --nonblock /run/probe.lock /usr/bin/python3 '${PROBE}'`;
  for (const machine of MACHINES)
    await kube.on(machine, `setsid --fork ${probe} >>/var/log/probe.log 2>>/var/log/probe.errors`);
}

/** Waits for a new record in a workload's volume, so that no holder is missed, and returns all. */
export async function probeWritesTo(
  kube: Kubernetes,
  { claim }: PodWorkload,
): Promise<ProbeWrite[]> {
  const name = await kube.kubectl('get', 'pvc', claim, '-o', 'jsonpath={.spec.volumeName}');
  const nowMs = Date.now();
  return await eventually(`a probe's write to ${claim}`, () => {
    const writes = MACHINES.map((machine) => join(kube.folder, 'logs', machine, 'probe.log'))
      .flatMap((file) => fs.readFileSync(file, 'utf8').match(/.+\n/g) ?? [])
      .map((line) => JSON.parse(line) as ProbeWrite)
      .filter(({ volume }) => volume === name);
    return writes.some(({ beganMs }) => beganMs > nowMs) && writes;
  });
}
