import zlib from 'node:zlib';

import { ArchiveService, type ArchiveSettings } from '../../src/cluster/archive/service.ts';
import type { Store } from '../../src/cluster/archive/store.ts';
import type { Lifetime } from '../lifetime.ts';
import type { Draw } from '../random.ts';
import type { World } from './world.ts';

/**
 * The store of a run's archive. While faults last, it is down at times, and a request may fail
 * before or after its effect. A failed upload may also arrive seconds later.
 */
export class Bucket {
  /** The archive options of the nodes. Some runs have no archive. */
  readonly settings: ArchiveSettings;
  /** How many requests the nodes have sent. */
  requests = 0;
  readonly #world: World;
  readonly #draw: Draw;
  readonly #objects = new Map<string, Uint8Array>();
  #downUntil = 0;

  constructor(world: World) {
    const draw = world.drawFor('bucket');
    [this.#world, this.#draw] = [world, draw];
    const archiveKey = draw.percent(50) ? 'k'.repeat(32) : null;
    const retention = draw.percent(30) ? { archiveRetentionMs: 30_000 } : {};
    this.settings = world.plan.hasArchive ? { archive: 'sim:', archiveKey, ...retention } : {};
  }

  /** Returns the archive service of a process. */
  serviceFor(lifetime: Lifetime, settings: ArchiveSettings): ArchiveService {
    const compress = (bytes: Uint8Array) => Promise.resolve(zlib.zstdCompressSync(bytes));
    return new ArchiveService(settings, { openStore: () => this.storeFor(lifetime), compress });
  }

  /** Without a process, the store answers at once and never fails. */
  storeFor(lifetime: Lifetime | null): Store {
    const objects = this.#objects;
    const ask = <T>(effect: () => T): Promise<T> =>
      lifetime === null ? Promise.resolve(effect()) : this.#ask(lifetime, effect);
    return {
      place: 'sim:',
      get: (name, { offset, bytes } = { offset: 0, bytes: Infinity }) =>
        ask(() => objects.get(name)?.slice(offset, offset + bytes) ?? null),
      create: (name, bytes) =>
        ask(() => !objects.has(name) && objects.set(name, new Uint8Array(bytes)).has(name)),
      list: (folder, { after = '', before = '~' } = {}) =>
        ask(() =>
          [...objects.keys()]
            .filter((name) => name.startsWith(folder) && name > after && name < before)
            .sort(),
        ),
      remove: (name) =>
        ask(() => {
          if (objects.delete(name)) this.#world.count('archive objects deleted');
        }),
    };
  }

  #ask<T>(lifetime: Lifetime, effect: () => T): Promise<T> {
    const [world, draw] = [this.#world, this.#draw];
    this.requests++;
    return new Promise((resolve, reject) => {
      world.events.at(lifetime.time + draw.exponential(20), lifetime, () => {
        if (world.isWorking && draw.below(300) === 0)
          this.#downUntil = world.now + draw.pick([1000, 15_000]);
        if (!world.isWorking || (world.now >= this.#downUntil && draw.percent(97)))
          return resolve(effect());
        if (draw.percent(40)) world.clock.after(draw.pick([0, 3000]), effect);
        world.count('archive requests failed');
        reject(new Error('the bucket failed'));
      });
    });
  }
}
