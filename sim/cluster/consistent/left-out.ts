/** No command turns a volume that a recovery has left out into one that can be mounted. */

import { ABSORBED_MS } from '../../../src/base/pure/readings.ts';
import { timeText } from '../../../src/database/history/moment.ts';
import type { Volumes } from '../../../src/volume/service/volumes.ts';
import { DATA } from '../machine.ts';
import { recover } from '../recover.ts';
import { LEFT_OUT, textOf } from '../recovery/model.ts';
import { readFiles } from '../recovery/subjects.ts';
import { missFileCommits } from './gates.ts';
import type { LagScene } from './lags.ts';

/** Each command leaves its result under the name that it returns. */
type Command = (volumes: Volumes, given: { at: string; copy: string }) => Promise<string>;

/** The history trusts a state of a file once it is older than clocks can differ. */
const SETTLED_MS = ABSORBED_MS + 10_000;

const COMMANDS: Readonly<Record<string, Command>> = {
  mount: () => Promise.resolve('shop'),
  'fork the present': async ({ management }, { copy }) => {
    await management.fork({ volume: 'shop', copy, settings: {}, moment: { kind: 'now' } });
    return copy;
  },
  'fork a recent time': async ({ management }, { at, copy }) => {
    const moment = { kind: 'time', at } as const;
    await management.fork({ volume: 'shop', copy, settings: {}, moment });
    return copy;
  },
  'restore a recent time': async ({ restores }, { at }) => {
    await restores.restore({ token: at, volumes: ['shop'], at, isForced: false });
    return 'shop';
  },
};

const WHILE_DROPPED: Readonly<Record<string, Command>> = {
  'fork the dropped volume': async ({ management }, { copy }) => {
    const moment = { kind: 'drop', id: null } as const;
    await management.fork({ volume: 'shop', copy, settings: {}, moment });
    return copy;
  },
};

/** The node has new SQLite files and old metadata, and no pin, as under release 0.7. */
export async function useLeftOutVolume(lags: LagScene): Promise<void> {
  const { scene, laggard } = lags;
  await recoverWithoutPin(lags);
  await expectNoMixture(lags, COMMANDS);
  await scene.ask(laggard, 'drop', ({ management }) => management.drop('shop', false));
  await expectNoMixture(lags, WHILE_DROPPED);
  const undone = await scene.ask(laggard, 'undo the drop', ({ management }) =>
    management.undrop({ volume: 'shop', id: null }),
  );
  if (undone.kind !== 'done') scene.world.violate('undo', 'the left-out files are gone');
  await expectNoMixture(lags, COMMANDS);
}

async function expectNoMixture(
  { scene, laggard, subjects }: LagScene,
  commands: typeof COMMANDS,
): Promise<void> {
  const { world } = scene;
  await world.sleep(SETTLED_MS);
  const at = timeText(world.clock.calendar() - 1000);
  for (const [what, command] of Object.entries(commands)) {
    const copy = `copy-${scene.draw.below(1_000_000)}`;
    const answer = await scene.ask(laggard, what, async (volumes) =>
      readFiles(volumes, await command(volumes, { at, copy })),
    );
    const found = answer.kind === 'done' ? answer.value : LEFT_OUT;
    if (found === LEFT_OUT) world.count('consistent: refusals of a left-out volume');
    else if (!subjects.model.hasHad('shop', found))
      world.violate('restored', `"${what}" gives files that never existed: ${textOf(found)}`);
  }
}

async function recoverWithoutPin(lags: LagScene): Promise<void> {
  const { scene, laggard } = lags;
  const { cluster, world } = scene;
  const fileGroups = lags.groupsOf('files');
  using _metadata = lags.starve('metadata');
  await missFileCommits(lags);
  world.isWorking = false;
  world.hasLostEntries = true;
  laggard.crash('power');
  for (const folder of [`${DATA}/pinned`, `${DATA}/history`]) {
    const isOfFile = new RegExp(`^${folder}/(${fileGroups.join('|')})\\b`);
    for (const path of laggard.disk.files().filter((one) => isOfFile.test(one)))
      laggard.disk.unlink(path, world.now);
    laggard.disk.keepNames(folder, world.now);
  }
  await recover(cluster, laggard);
}
