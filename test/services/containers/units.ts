import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';

import type { EngineCluster } from './cluster.ts';
import { POCKETBASE, SHOP } from './images.ts';
import { runTrial } from './trial.ts';

/** Runs the trial with a unit of deploy/containers, and a copy of it for PocketBase. */
export async function runUnitTrial(
  cluster: EngineCluster,
  kind: 'compose' | 'podman',
): Promise<void> {
  const units = `shop-${kind} pocketbase-${kind}`;
  for (const host of cluster.hosts) {
    host.ship(`shop-${kind}.service`);
    host.ship('compose.yaml', '/srv/shop');
    for (const path of [`/etc/systemd/system/shop-${kind}.service`, '/srv/shop/compose.yaml'])
      host.write(forPocketBase(path), forPocketBase(readFileSync(host.pathOf(path), 'utf8')));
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

function forPocketBase(text: string): string {
  return text
    .replaceAll(SHOP.name, POCKETBASE.name)
    .replaceAll(String(SHOP.port), String(POCKETBASE.port))
    .replace(/^ +depends_on.*\n +worker:\n(?: {4}.*\n)+/m, '');
}
