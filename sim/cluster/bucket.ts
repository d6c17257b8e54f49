import zlib from 'node:zlib';

import type { ArchiveStatus } from '../../src/cluster/archive/archiver.ts';
import type { Reader } from '../../src/cluster/archive/reader.ts';
import { openArchive } from '../../src/cluster/archive/restore.ts';
import { ArchiveService, type ArchiveSettings } from '../../src/cluster/archive/service.ts';
import type { Store } from '../../src/cluster/archive/store.ts';
import type { Lifetime } from '../common/lifetime.ts';
import type { Draw } from '../common/random.ts';
import type { World } from './world.ts';

const DEPOSED_MS = 7000;

const KEYS = ['k'.repeat(32), 'n'.repeat(32)];

/**
 * The store of a run's archive. While faults last, it is down at times, and a request may fail
 * before or after its effect, or take seconds. A failed upload may also arrive seconds later. Each
 * process has the two keys in an order of its own, so a new writer may change the key.
 */
export class Bucket {
  /** The archive options of the nodes. Some runs have no archive. */
  readonly settings: ArchiveSettings;
  /** How many requests the nodes have sent. */
  requests = 0;
  /** How many gaps they have reported. */
  gaps = 0;
  readonly #world: World;
  readonly #draw: Draw;
  readonly #objects = new Map<string, Uint8Array>();
  readonly #services = new Map<Lifetime | null, ArchiveService>();
  readonly #slowPercent: number;
  readonly #workingPercent: number;
  #downUntil = 0;

  constructor(world: World) {
    const draw = world.drawFor('bucket');
    [this.#world, this.#draw] = [world, draw];
    this.#slowPercent = draw.pick([0, 2, 20]);
    const archiveKey = draw.percent(50) ? KEYS.join() : null;
    const retention = draw.percent(40) ? { archiveRetentionMs: draw.pick([10_000, 30_000]) } : {};
    this.#workingPercent = draw.pick([97, 85]);
    this.settings = world.plan.hasArchive ? { archive: 'sim:', archiveKey, ...retention } : {};
  }

  /** Returns the archive service of a process. */
  serviceFor(lifetime: Lifetime, settings: ArchiveSettings): ArchiveService {
    const compress = (bytes: Uint8Array) => Promise.resolve(zlib.zstdCompressSync(bytes));
    const archiveKey = settings.archiveKey && this.#draw.shuffle(KEYS).join();
    const ports = { openStore: () => this.#storeFor(lifetime), compress };
    const service = new ArchiveService({ ...settings, archiveKey: archiveKey ?? null }, ports);
    this.#services.set(lifetime, service);
    return service;
  }

  /** Whether the archive has no log object yet. */
  get isEmpty(): boolean {
    return !this.names.some((name) => name.startsWith('log/'));
  }

  get names(): string[] {
    return [...this.#objects.keys()];
  }

  /** Returns what a process says about the archive. */
  statusOf(lifetime: Lifetime | null): ArchiveStatus | null {
    return this.#services.get(lifetime)?.status ?? null;
  }

  /** Opens the archive from outside. No time passes while it is read. */
  read(): Promise<Reader> {
    return openArchive({ store: this.#storeFor(null), keys: this.settings.archiveKey ? KEYS : [] });
  }

  /** Without a process, the store answers at once and never fails. */
  #storeFor(lifetime: Lifetime | null): Store {
    const objects = this.#objects;
    const ask = <T>(effect: () => T, isLarge = false): Promise<T> =>
      lifetime === null ? Promise.resolve(effect()) : this.#ask(lifetime, effect, isLarge);
    return {
      place: 'sim:',
      get: (name, { offset, bytes } = { offset: 0, bytes: Infinity }) =>
        ask(() => objects.get(name)?.slice(offset, offset + bytes) ?? null),
      create: (name, bytes) =>
        ask(
          () => !objects.has(name) && objects.set(name, new Uint8Array(bytes)).has(name),
          name.startsWith('base/'),
        ),
      list: async (folder, { after = '', before = '~' } = {}) => {
        if (lifetime !== null && folder === 'index/' && before === '~')
          await this.#depose(lifetime);
        return ask(() =>
          [...objects.keys()]
            .filter((name) => name.startsWith(folder) && name > after && name < before)
            .sort(),
        );
      },
      remove: (name) =>
        ask(() => {
          if (objects.delete(name)) this.#world.count('archive objects deleted');
        }),
    };
  }

  /** A new writer may lose its leadership, and reads the archive when another one has written. */
  async #depose(lifetime: Lifetime): Promise<void> {
    const [world, id] = [this.#world, `n${lifetime.node}`];
    const mayFail = world.isWorking && world.now > 2000 && !world.plan.isCalm;
    if (!mayFail || !this.#draw.percent(15)) return;
    world.deaf.add(id);
    world.clock.after(DEPOSED_MS + 2000, () => world.deaf.delete(id));
    world.count('archive writers deposed');
    await new Promise<void>((resolve) =>
      world.events.at(lifetime.time + DEPOSED_MS, lifetime, resolve),
    );
  }

  #ask<T>(lifetime: Lifetime, effect: () => T, isLarge: boolean): Promise<T> {
    const [world, draw] = [this.#world, this.#draw];
    this.requests++;
    return new Promise((resolve, reject) => {
      const isSlow = world.isWorking && draw.percent(isLarge ? 40 : this.#slowPercent);
      const meanMs = isSlow ? 4000 : 20;
      world.events.at(lifetime.time + draw.exponential(meanMs), lifetime, () => {
        if (world.isWorking && draw.below(300) === 0)
          this.#downUntil = world.now + draw.pick([1000, 15_000]);
        if (
          !world.isWorking ||
          (world.now >= this.#downUntil && draw.percent(this.#workingPercent))
        )
          return resolve(effect());
        if (draw.percent(40)) world.clock.after(draw.pick([0, 3000]), effect);
        world.count('archive requests failed');
        reject(new Error('the bucket failed'));
      });
    });
  }
}
