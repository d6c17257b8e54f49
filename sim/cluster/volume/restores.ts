import { MemoryDisk } from '../../../src/base/disk/memory-disk.ts';
import { messageOf, QuorliteError } from '../../../src/base/pure/errors.ts';
import type { ArchiveSource } from '../../../src/cluster/archive/restore.ts';
import { metadataDatabaseOf } from '../../../src/cluster/catalog/names.ts';
import { CatalogTable } from '../../../src/cluster/catalog/table.ts';
import { finish } from '../../../src/cluster/catalog/transitions.ts';
import { LATEST, timeText } from '../../../src/database/history/moment.ts';
import { PageFile } from '../../../src/database/history/page-file.ts';
import type { BrowseRequest, VolumeBrowser } from '../../../src/volume/browse/browser.ts';
import { momentFromArchive } from '../../../src/volume/past/from-archive.ts';
import { piecesOfMoment } from '../../../src/volume/past/snapshot-bytes.ts';
import type { BlobReader } from '../../../src/volume/tables/extent-contents.ts';
import type { Draw } from '../../common/random.ts';
import type { Cluster } from '../cluster.ts';
import { intercept } from '../intercept.ts';
import type { Running } from '../machine.ts';
import { allChanges, asListed, browsedFolder, judgeChanges } from './browsed.ts';
import { exportedFolder } from './exported.ts';
import { VOLUME } from './folders.ts';
import { PastModel, type Window } from './past-model.ts';

const CLIENT = 'operator';

/** How long a restore may take under faults, and a start of the application after it. */
const SOON_MS = 200_000;

/** After these faults, every node may lack some history or room, or a time may be in doubt. */
const LOSSES = /^(?:full-disk|disk-error|bad-|remove|clock)/;

/** Returns a row if an operation brings back the database of a deleted file. */
const REVIVAL = 'SELECT 1 FROM operations WHERE token = ? AND old IS NULL';

/** An operator who exports and restores earlier moments of the volume, and undoes that. */
export class VolumeOperator {
  readonly model: PastModel;
  readonly #cluster: Cluster;
  readonly #draw: Draw;
  #requests = 0;
  #hasRestored = false;

  constructor(cluster: Cluster) {
    const { world } = cluster;
    this.model = new PastModel(() => world.clock.calendar());
    this.#cluster = cluster;
    this.#draw = world.drawFor(CLIENT);
  }

  async run(): Promise<void> {
    const { world, machines } = this.#cluster;
    const draw = this.#draw;
    for (const [at, { clock }] of machines.entries())
      clock.calendarAheadMs = ((at % 3) - 1) * this.#skewMs;
    using _delays = this.#delayEnds();
    const others = [this.#moveLeaders(), this.#followArchive(() => world.isWorking)];
    while (world.isWorking) {
      await world.sleep(draw.below(400));
      const { times } = this.model;
      // The first times may be before the move in, and the last ones in the future, on some clock.
      const usable = times.filter(
        (ms) => ms > Number(times[0]) + this.#skewMs && ms < world.clock.calendar() - 50,
      );
      if (usable.length === 0) continue;
      const timeMs = draw.pick(usable) + draw.pick([-1, 1, 3, 20]);
      if (draw.percent(12))
        await this.restore(this.#hasRestored && draw.percent(40) ? null : timeMs);
      else if (world.plan.hasArchive && draw.percent(20)) await this.#exportArchive(timeMs);
      else if (draw.percent(20)) await this.browse(timeMs);
      else await this.#export(timeMs);
    }
    await Promise.all(others);
  }

  /** The archive gives one moment also while it has only a part of what `write` does. */
  async check(write: () => Promise<void>): Promise<void> {
    const { world, machines } = this.#cluster;
    for (const { clock } of machines) clock.calendarAheadMs = 0;
    for (const back of [2, 5, 20, 100]) {
      const timeMs = this.model.times.at(-back);
      if (timeMs !== undefined) await this.compare(timeMs);
    }
    if (!world.plan.hasArchive) return;
    await this.awaitArchive();
    const untilMs = world.now + 3000;
    await Promise.all([write(), this.#followArchive(() => world.now < untilMs)]);
    await this.awaitArchive();
  }

  /** The archive of an idle volume comes to have its last state. */
  async awaitArchive(): Promise<void> {
    const { world } = this.#cluster;
    const window = { fromMs: Infinity, toMs: Infinity };
    const lack = async (): Promise<string | null> => {
      await world.sleep(2000);
      return await this.#readArchive(Infinity).then(
        (pieces) => this.model.check(window, exportedFolder(pieces)),
        messageOf,
      );
    };
    this.#violate('the last state of the archive', await world.eventually(SOON_MS, lack));
  }

  /** Fails the transactions that end operations for a while, so that a switch stays half done. */
  #delayEnds(): Disposable {
    const ending = finish('', [])[0]?.[0];
    const { world } = this.#cluster;
    const draw = this.#draw;
    const dueAt = new Map<string, number>();
    const isDue = async (table: CatalogTable, token: string): Promise<boolean> => {
      // The seal of a replaced database holds a copy up. A revived one is just missing.
      const isRevival = (await table.select(REVIVAL, token)).length > 0;
      const atMs =
        dueAt.get(token) ?? world.now + draw.pick(isRevival ? [1000, 2000] : [0, 0, 500]);
      dueAt.set(token, atMs);
      return world.now >= atMs;
    };
    return intercept(CatalogTable.prototype, 'change', (change) => {
      return async function (this: CatalogTable, changes, timeoutMs) {
        const [sql, token] = changes[0] ?? [];
        if (sql === ending && !(await isDue(this, String(token))))
          throw new QuorliteError('timeout', 'the catalog has not answered');
        return await change.call(this, changes, timeoutMs);
      };
    });
  }

  /** Lets another clock stamp the folder's transactions than the commits beside them. */
  async #moveLeaders(): Promise<void> {
    const cluster = this.#cluster;
    const run = async ({ node }: Running): Promise<unknown> =>
      (await node.databases.find(metadataDatabaseOf(VOLUME))).transferLeadership(null, 1000);
    while (cluster.world.isWorking && this.#skewMs > 0) {
      await cluster.world.sleep(this.#draw.below(200));
      await cluster.ask(cluster.any(this.#draw), { client: CLIENT, what: 'transfer', run });
    }
  }

  /** Reads the archive after about each of its log objects. */
  async #followArchive(goesOn: () => boolean): Promise<void> {
    const { world } = this.#cluster;
    while (goesOn() && world.plan.hasArchive) {
      await world.sleep(900);
      if (this.model.times.length > 0) await this.#exportArchive(Infinity);
    }
  }

  get #skewMs(): number {
    return this.#cluster.world.plan.restores?.skewMs ?? 0;
  }

  #windowOf(timeMs: number): Window {
    if (this.#cluster.world.clocks.anyIsWrong(0)) return { fromMs: 0, toMs: Infinity };
    return { fromMs: timeMs - this.#skewMs, toMs: timeMs + this.#skewMs };
  }

  /** Null undoes the last restore. */
  async restore(timeMs: number | null): Promise<void> {
    const cluster = this.#cluster;
    const { world } = cluster;
    const { model } = this;
    const at = timeMs === null ? null : timeText(timeMs);
    const request = {
      token: `restore-${this.#requests++}`,
      volumes: [VOLUME],
      at,
      isForced: false,
    };
    const what = at === null ? 'undo the restore' : `restore to ${at}`;
    const run = async ({ node }: Running): Promise<unknown> =>
      (await node.application.share()).volumes.restores.restore(request);
    model.expected = timeMs === null ? 'undo' : this.#windowOf(timeMs);
    const end = async (): Promise<string | null> => {
      const answer = await cluster.ask(cluster.any(this.#draw), { client: CLIENT, what, run });
      world.count(`volume ${at === null ? 'undo' : 'restore'} ${answer.kind}`);
      this.#hasRestored ||= answer.kind === 'done';
      if (answer.kind !== 'refused') return answer.kind === 'done' ? null : 'it has no outcome';
      if (!answer.message.includes('Nothing has changed')) return answer.message;
      if (model.expected === null) this.#violate(what, 'it was refused, and has taken effect');
      if (!world.plan.faults.some(({ kind }) => LOSSES.test(kind)))
        this.#violate(what, answer.message);
      model.expected = null;
      return null;
    };
    this.#violate(what, await world.eventually(SOON_MS, end));
    const unfound = (): string | null => (model.expected === null ? null : 'no copy has found it');
    this.#violate(what, await world.eventually(SOON_MS, unfound));
  }

  async #export(timeMs: number): Promise<void> {
    const cluster = this.#cluster;
    const request = {
      volume: VOLUME,
      at: timeText(timeMs),
      only: [],
      signal: new AbortController().signal,
    };
    const what = `export ${request.at}`;
    let pieces: Uint8Array[] = [];
    const run = async ({ node }: Running): Promise<void> =>
      (await node.application.share()).volumes.snapshots.withPast(request, async (given) => {
        pieces = await collect(given);
      });
    const { kind } = await cluster.ask(cluster.any(this.#draw), { client: CLIENT, what, run });
    cluster.world.count(`volume export ${kind}`);
    if (kind === 'done')
      this.#violate(what, this.model.check(this.#windowOf(timeMs), exportedFolder(pieces)));
  }

  /** Returns false if the node refuses. */
  async browse(timeMs: number): Promise<boolean> {
    const at = timeText(timeMs);
    const found = await this.#withBrowser('browse', at, browsedFolder);
    if (found !== null)
      this.#violate(`browse ${at}`, this.model.check(this.#windowOf(timeMs), found, asListed));
    return found !== null;
  }

  /** The application must be idle. */
  async compare(timeMs: number): Promise<void> {
    const at = timeText(timeMs);
    const found = await this.#withBrowser('diff', at, async (browser, request) => ({
      before: await browsedFolder(browser, request),
      now: await browsedFolder(browser, { ...request, at: null }),
      changes: await allChanges(browser, request),
    }));
    if (found === null) return;
    const { before, now, changes } = found;
    const violation =
      this.model.check(this.#windowOf(timeMs), before, asListed) ??
      this.model.check({ fromMs: Infinity, toMs: Infinity }, now, asListed) ??
      judgeChanges(changes, before, now);
    this.#violate(`diff ${at}`, violation);
  }

  /** Returns null if the node refuses. */
  async #withBrowser<T>(
    verb: string,
    at: string,
    use: (browser: VolumeBrowser, request: BrowseRequest & { at: string }) => Promise<T>,
  ): Promise<T | null> {
    const cluster = this.#cluster;
    const request = { volume: VOLUME, at, path: '', signal: new AbortController().signal };
    const run = async ({ node }: Running): Promise<T> =>
      use((await node.application.share()).volumes.browser, request);
    const what = `${verb} ${at}`;
    const answer = await cluster.ask(cluster.any(this.#draw), { client: CLIENT, what, run });
    cluster.world.count(`volume ${verb} ${answer.kind}`);
    return answer.kind === 'done' ? answer.value : null;
  }

  /** The archive may be behind by any time, but must give one moment. */
  async #exportArchive(timeMs: number): Promise<void> {
    const pieces = await this.#readArchive(timeMs).catch((error: unknown) => {
      if (error instanceof QuorliteError) return null;
      throw error;
    });
    this.#cluster.world.count(
      `volume export of the archive ${pieces === null ? 'refused' : 'done'}`,
    );
    const window = { ...this.#windowOf(timeMs), fromMs: 0 };
    if (pieces !== null)
      this.#violate(
        `export ${timeMs} of the archive`,
        this.model.check(window, exportedFolder(pieces)),
      );
  }

  async #readArchive(clockMs: number): Promise<Uint8Array[]> {
    const { world, bucket } = this.#cluster;
    const source = await archiveOf(this.#cluster);
    using moment = await momentFromArchive(source, {
      volume: VOLUME,
      moment: { ...LATEST, clockMs },
      only: [],
    });
    if (moment.warning !== null) world.count('volume export of the archive is earlier');
    const read: BlobReader['read'] = (ref, from, into) =>
      moment.blobs.read(ref, from, into).catch((error: unknown) => {
        // A loss ends the export. After any other failure, the export lacks a file, and so fails.
        const isLost = bucket.lastLossAt((name) => name.includes(ref.id)) > -Infinity;
        throw isLost ? new QuorliteError('disk', messageOf(error)) : error;
      });
    const rebuild: typeof moment.rebuild = (file) =>
      moment.rebuild(file).catch((error: unknown) => {
        throw bucket.explains(messageOf(error))
          ? new QuorliteError('disk', messageOf(error))
          : error;
      });
    return await collect(piecesOfMoment({ ...moment, rebuild, blobs: { read } }));
  }

  #violate(what: string, violation: string | null): void {
    this.#cluster.world.violate('volume', violation && `${what}: ${violation}`);
  }
}

/** Opens the archive, to rebuild its states in memory. */
export async function archiveOf({ bucket }: Cluster): Promise<ArchiveSource> {
  return { reader: await bucket.read(), makePages: () => new PageFile(new MemoryDisk(), '/pages') };
}

/** Reads all pieces of an export. */
export async function collect(pieces: AsyncIterable<Uint8Array>): Promise<Uint8Array[]> {
  const all: Uint8Array[] = [];
  for await (const piece of pieces) all.push(piece);
  return all;
}
