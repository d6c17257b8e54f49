import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';

import { ROOT } from '../../../scripts/root.ts';
import { activePortOf, type EngineCluster } from './cluster.ts';
import { POCKETBASE, SHOP } from './images.ts';
import type { EngineMachine } from './machine.ts';
import { runTrial } from './trial.ts';

/** Runs the trial with a unit of deploy/containers, and a copy of it for PocketBase. */
export async function runUnitTrial(
  cluster: EngineCluster,
  kind: 'compose' | 'podman',
): Promise<void> {
  const units = `shop-${kind} pocketbase-${kind}`;
  for (const host of cluster.hosts) {
    const read = (path: string): string => readFileSync(host.pathOf(path), 'utf8');
    for (const path of writeShopFiles(host, kind))
      host.write(forPocketBase(path), forPocketBase(read(path)));
    await host.sh(`systemctl enable --now ${units}`);
  }
  await runTrial(cluster, {
    move: `systemctl restart ${units}`,
    drain: `systemctl stop ${units}; systemctl show -p Result,ExecMainStatus ${units} >> /stops`,
    resume: `systemctl start ${units}`,
    ready: `! systemctl is-active ${units} | grep -vx active`,
  });
  for (const host of cluster.hosts)
    assert.doesNotMatch(await host.sh('touch /stops; cat /stops'), /Result=(?!success)/);
}

/** Gives a machine the unit that `root` ships and the shop's project, and returns their paths. */
export function writeShopFiles(
  host: EngineMachine,
  kind: 'compose' | 'podman',
  root: string = ROOT,
): string[] {
  const unit = `/etc/systemd/system/shop-${kind}.service`;
  host.copy(`${root}/deploy/containers/shop-${kind}.service`, unit);
  host.write(unit, withOneVolume(readFileSync(host.pathOf(unit), 'utf8')));
  host.copy(`${import.meta.dirname}/worker-project.yaml`, '/srv/shop/compose.yaml');
  host.write('/srv/shop/VERSION', '1\n');
  return [unit, '/srv/shop/compose.yaml', '/srv/shop/VERSION'];
}

/** Fits the unit for Compose to worker-project.yaml. */
function withOneVolume(unit: string): string {
  return unit
    .replaceAll(/.*(?:shop-db|shop-redis|:8001).*\n/g, '')
    .replaceAll('shop-files', 'shop');
}

function forPocketBase(text: string): string {
  return text
    .replaceAll(SHOP.name, POCKETBASE.name)
    .replaceAll(String(SHOP.port), String(POCKETBASE.port))
    .replace(String(activePortOf(SHOP)), String(activePortOf(POCKETBASE)))
    .replace(SHOP.health, POCKETBASE.health)
    .replace(/^ +depends_on.*\n +worker:\n(?: {4}.*\n)+/m, '');
}
