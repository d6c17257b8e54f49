// Tier: service

// Runs the commands of docs/reference/kubernetes-manifest.md, except those for older clusters.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { driverReady } from './harness/driver.ts';
import { MANIFEST_PAGES } from './harness/guide-reader.ts';
import {
  archived,
  bootSpare,
  driverContainers,
  type GuideStory,
  loseDisks,
  openStory,
  runSteps,
  served,
  setUpPocketBase,
  SPARE,
  useSpare,
} from './harness/guide-story.ts';
import { eventually, Kubernetes } from './harness/kubernetes.ts';

test('a manifest protects PocketBase, and keeps its data through each change', async () => {
  await using kube = await Kubernetes.open();
  const story = await openStory(kube, MANIFEST_PAGES);
  const steps = [install, renew, reinstall, loseDisks, replaceMachine, restoreArchive];
  if (!(await runSteps(story, steps))) return;
  const firstLines = story.guide.unread.map((block) => block.split('\n')[0]);
  assert.deepEqual(firstLines, [
    'quorlite init --image example.com/quorlite:NEW',
    'quorlite init --protected-label',
    'quorlite init --helm --protected-label',
  ]);
});

async function install(story: GuideStory): Promise<void> {
  await story.guide.run('init --kubernetes');
  await setUpPocketBase(story);
}

async function renew({ kube, guide }: GuideStory): Promise<void> {
  const serial = (): Promise<string> =>
    guide.sh('openssl s_client -connect 10.77.0.1:4001 < /dev/null | openssl x509 -noout -serial');
  const containers = await driverContainers(kube);
  const before = await serial();
  await guide.run('--renew');
  await eventually('the new certificate', async () => (await serial()) !== before);
  assert.deepEqual(await driverContainers(kube), containers);
}

async function reinstall({ kube, guide }: GuideStory): Promise<void> {
  for (const verb of ['delete', 'apply'])
    await guide.sh(`kubectl ${verb} -f "$(ls -t $(find . -name quorlite.yaml) | head -1)"`);
  await driverReady(kube);
}

async function replaceMachine(story: GuideStory): Promise<void> {
  const { kube, guide } = story;
  await bootSpare(story);
  const before = await driverContainers(kube);
  await kube.control('wipe', 'm3');
  // A node can be removed only after it has lost its volumes.
  await served(story);
  assert.ok(!(await driverContainers(kube)).has(SPARE));
  await guide.run('--forget', { m4: SPARE });
  await useSpare(story, before);
}

async function restoreArchive(story: GuideStory): Promise<void> {
  await archived(story, 'before-loss');
  await story.kube.reset();
  await story.guide.run('--restore');
  await driverReady(story.kube);
}
