// Tier: long
// Guards data: another program takes the room of a commit that is under way.

/** `SEED=7` draws other mishaps. */

import { type Draw, Randomness, STREAM } from '../../sim/common/random.ts';
import { repetitions } from '../soak.ts';
import { BulkWriter, type Route } from './bulk-writer.ts';
import { ALL, HOLDER, MIB, SMALL, SmallSite } from './small-site.ts';
import { step, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'sqlite3 -version');

const ROUNDS = repetitions({ usual: 2, soak: 50 });

/** What happens during one commit. */
interface Mishap {
  readonly commitMib: number;
  /** The other program acts when the files of `watched` have grown by this much. */
  readonly afterMib: number;
  readonly watched: number;
  readonly victims: readonly number[];
  readonly leftMib: number;
  /** The nodes that are then killed, and start again on their full disks. */
  readonly restarted: readonly number[];
}

/** All disks fill when a follower has stored more of the commit than its memory holds. */
const MIDWAY: Mishap = {
  commitMib: 40,
  afterMib: 24,
  watched: SMALL,
  victims: ALL,
  leftMib: 0,
  restarted: [HOLDER],
};

test('no node exits when all disks fill during a commit on a volume', async () => {
  await using site = await SmallSite.start({ third: 'voter' });
  const writers = {
    volume: await BulkWriter.start(site, 'volume'),
    sql: await BulkWriter.start(site, 'sql'),
  };
  await survive(site, writers.volume, MIDWAY);

  const draw = new Randomness(Number(process.env['SEED'] ?? 1)).stream(STREAM.plan, 0);
  for (let round = 0; round < ROUNDS; round++) {
    const route: Route = round % 2 === 0 ? 'sql' : 'volume';
    const mishap = drawMishap(draw);
    await step(`round ${round}, ${route}, ${JSON.stringify(mishap)}`, async () => {
      if (route === 'sql') await writers.sql.lead();
      await survive(site, writers[route], mishap);
    });
  }
});

test('no voter and no witness exits when all disks fill during a request', async () => {
  await using site = await SmallSite.start({ third: 'witness' });
  await survive(site, await BulkWriter.start(site, 'sql'), MIDWAY);
});

function drawMishap(draw: Draw): Mishap {
  const commitMib = draw.pick([3, 10, 24]);
  const victims = draw.shuffle(ALL).slice(0, draw.between(1, 4));
  return {
    commitMib,
    afterMib: draw.below(commitMib),
    watched: draw.pick(ALL),
    victims,
    leftMib: draw.pick([0, 0, 2, 20, 34, 50, 70, 100]),
    restarted: victims.filter(() => draw.percent(40)),
  };
}

/** The commit may succeed, wait or fail. When the room is back, all nodes agree with its answer. */
async function survive(site: SmallSite, writer: BulkWriter, mishap: Mishap): Promise<void> {
  const committing = writer.commit(mishap.commitMib);
  await site.awaitGrowth(mishap.watched, mishap.afterMib * MIB, committing);
  for (const at of mishap.victims) site.leaveFree(at, mishap.leftMib * MIB);
  await site.awaitRest();
  for (const at of mishap.restarted) await site.restart(at);
  await site.awaitRest();
  for (const at of site.hosts)
    await site.poll(`an honest report on m${at}`, {
      ask: async () => (await writer.isOn(at)) || (await writer.isCounted(at)) === false,
      fits: (isHonest) => isHonest,
    });

  site.freeAll();
  await committing;
  await site.poll('a commit', { ask: () => writer.commit(1), fits: (told) => told === 'done' });
  for (const at of site.hosts) await writer.awaitCopy(at);
  await site.awaitHealth();
}
