import type { ClusterId } from '../../base/pure/ids.ts';
import type { DatabaseRegistry } from '../local/registry.ts';
import type { ObjectStore } from '../objects/object-store.ts';
import { prefixed } from './object-name.ts';
import type { BackupPlan } from './plan.ts';
import { readRecord } from './record.ts';

/** The records of this many of the oldest databases show whose destination it is. */
const SAMPLED_MAX = 20;

/** Keeps a cluster that was made of a clone away from the backups of its original. */
export class OriginGuard {
  readonly #store: Pick<ObjectStore, 'get' | 'has'>;
  readonly #plan: BackupPlan;
  readonly #databases: DatabaseRegistry;
  #origins: readonly ClusterId[] | null = null;
  #isSampled = false;

  constructor(
    store: Pick<ObjectStore, 'get' | 'has'>,
    plan: BackupPlan,
    databases: DatabaseRegistry,
  ) {
    this.#store = store;
    this.#plan = plan;
    this.#databases = databases;
  }

  /** Call it before storing the backup `name`. @throws if the destination is the original's */
  async check(name: string): Promise<void> {
    const origins = this.#origins ?? (await this.#databases.origin()).clusters;
    this.#origins = origins;
    if (origins.length === 0) return;
    for (const object of [name, ...this.#sample()]) {
      const record = await readRecord(this.#store, object);
      if (record === null || record === 'malformed') continue;
      if (!origins.some((cluster) => record.source.startsWith(cluster))) continue;
      throw new Error(
        'the destination has the backups of the cluster from which this one was separated. ' +
          'Give this cluster a destination of its own',
      );
    }
    this.#isSampled = true;
  }

  /** A database that only this cluster has must not be stored among the original's either. */
  #sample(): readonly string[] {
    if (this.#isSampled || this.#plan.databases === null) return [];
    const oldest = this.#databases.known().toSorted((left, right) => left.id - right.id);
    return oldest.slice(0, SAMPLED_MAX).map(({ name }) => prefixed(this.#plan.name, name));
  }
}
