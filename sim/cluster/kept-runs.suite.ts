/** Runs a story twice, and prints whether the first run is still in memory. */

import { setImmediate as nextTurn } from 'node:timers/promises';

import { collectGarbage } from '../../src/base/system/garbage.ts';
import { run } from './run.ts';
import { storyNamed } from './stories/all.ts';
import { planOf, type Story } from './story.ts';

const story = storyNamed('blobs/pushes');
const worlds: WeakRef<object>[] = [];
const watched: Story = {
  ...story,
  script: (cluster, states) => {
    worlds.push(new WeakRef(cluster.world));
    return story.script(cluster, states);
  },
};
// Libraries have buffers that keep parts of the last run.
for (const seed of [1, 2]) await run(watched, planOf(story, seed));
await nextTurn();
collectGarbage('regular');
console.log(worlds[0]?.deref() === undefined ? 'freed' : 'kept');
