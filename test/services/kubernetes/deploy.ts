// KUBE_DIR=FOLDER node test/services/kubernetes/deploy.ts [--reset]: installs this checkout's
// driver in the running test cluster, or upgrades to it. With --reset, Kubernetes is emptied first.

import { parseArgs } from 'node:util';

import { applyDriver, driverReady, importDriverImage } from './harness/driver.ts';
import { Kubernetes } from './harness/kubernetes.ts';

const { values } = parseArgs({ options: { reset: { type: 'boolean', default: false } } });
if (process.env.KUBE_DIR === undefined) throw new Error('Set KUBE_DIR to a running cluster');

await using kube = await Kubernetes.open();
const image = await importDriverImage(kube);
if (values.reset) await kube.reset();
await applyDriver(kube, image);
process.stdout.write(`Applied ${image} after ${Math.round(process.uptime())} s\n`);
await driverReady(kube);
process.stdout.write(`Ready after ${Math.round(process.uptime())} s\n`);
