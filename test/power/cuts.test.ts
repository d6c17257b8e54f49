// Tier: long

// A sample of what run.ts does for a release.

import assert from 'node:assert/strict';

import { isolatedTest, run } from '../fault/isolated.ts';
import { type FileSystemName, POWER_NEEDS } from './machine.ts';
import { CONTROL, type PowerStory, STORIES } from './stories.ts';
import { type CutOutcome, tryCuts } from './trial.ts';

const SAMPLE: Readonly<Record<string, FileSystemName>> = {
  writes: 'ext4',
  collection: 'ext4',
  excluded: 'xfs',
  'move-in': 'xfs',
  restore: 'ext4',
};

for (const [name, fileSystem] of Object.entries(SAMPLE))
  powerTest(`power cuts on ${fileSystem} lose nothing in the story ${name}`, async () => {
    const outcomes = await twoCuts(STORIES[name] ?? assert.fail(name), fileSystem);
    for (const { kind, details } of outcomes) assert.equal(kind, 'whole', details);
    assert.equal(outcomes[0]?.cut.event, name === 'collection' ? 'deletion' : 'sync');
  });

powerTest('a power cut loses acknowledged steps of a node whose syncs do nothing', async () => {
  const [, atEnd] = await twoCuts(CONTROL, 'ext4');
  assert.equal(atEnd?.kind, 'lost', atEnd?.details);
});

function twoCuts(story: PowerStory, fileSystem: FileSystemName): Promise<CutOutcome[]> {
  run('ip', 'link', 'set', 'lo', 'up');
  return Array.fromAsync(tryCuts(story, fileSystem, 2));
}

function powerTest(name: string, scenario: () => Promise<void>): void {
  isolatedTest({
    file: import.meta.filename,
    name,
    own: 'processes',
    needs: POWER_NEEDS,
    scenario,
  });
}
