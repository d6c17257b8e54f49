/** The stories of nodes that share their disks with other programs. */

import { drawQuiet, voters } from '../draw-plan.ts';
import { Faults } from '../faults.ts';
import { type Story, variant } from '../story.ts';
import { setUp } from '../work.ts';
import { LINE_BYTES, LineScene } from './scene.ts';
import {
  copyAcrossLine,
  dropLastCopy,
  dropWithoutLine,
  dropForks,
  eraseWhileAway,
  failUndrop,
  giveWayInOrder,
  workBelowLine,
} from './scripts.ts';

/** Each follows a script. */
export const KEEP_FREE_STORIES: readonly Story[] = [
  storyOf('keep-free/order', giveWayInOrder),
  storyOf('keep-free/below', workBelowLine),
  storyOf('keep-free/undrop', failUndrop),
  storyOf('keep-free/forks', dropForks),
  variant(storyOf('keep-free', dropLastCopy), 'keep-free/last-copy', {
    historyBytesMax: 3_000_000,
  }),
  variant(storyOf('keep-free', dropWithoutLine), 'keep-free/none', { keepFreeBytes: 0 }),
  storyOf('keep-free/copy', copyAcrossLine),
  storyOf('keep-free/erase', eraseWhileAway),
];

function storyOf(name: string, tell: (scene: LineScene) => Promise<void>): Story {
  const script: Story['script'] = async (cluster, states) => {
    await setUp(cluster);
    await tell(new LineScene(cluster, states, new Faults(cluster)));
  };
  return variant({ plan: drawQuiet, script }, name, {
    roles: voters(3),
    volume: { journalModes: [], handlesFiles: false },
    isScripted: true,
    skipsViews: true,
    trailingBytes: 0,
    keepFreeBytes: LINE_BYTES,
  });
}
