/** Gathers the facts about claims: cheaply from caches, and exactly before a step. */

import type { Scope } from '../../../base/system/scope.ts';
import type { VolumeManagement } from '../../service/manage/management.ts';
import {
  keyText,
  type ObjectKey,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type StorageClass,
} from '../api/objects.ts';
import type { KubernetesApi, ObjectCache } from '../api/port.ts';
import { type ClaimFacts, claimFactsIn, sourceKeyOf } from './facts.ts';
import { isOfDriver } from './persistent-volume.ts';

interface FactSources {
  readonly api: KubernetesApi;
  readonly management: VolumeManagement;
}

/** Watches claims, PersistentVolumes and classes until its scope stops. */
export class StorageWatches {
  readonly scope: Scope;
  readonly claims: ObjectCache<PersistentVolumeClaim>;
  readonly #persistentVolumes: ObjectCache<PersistentVolume>;
  readonly #classes: ObjectCache<StorageClass>;
  readonly #sources: FactSources;

  constructor(sources: FactSources, scope: Scope, onChange: () => void) {
    const { api } = sources;
    this.scope = scope;
    this.#sources = sources;
    this.claims = api.watch('PersistentVolumeClaim', scope, { onChange });
    this.#persistentVolumes = api.watch('PersistentVolume', scope, { onChange, keeps: isOfDriver });
    this.#classes = api.watch('StorageClass', scope, { onChange });
  }

  /** A cache that is not synced, if there is one. */
  get unsynced(): ObjectCache<unknown> | undefined {
    return [this.claims, this.#persistentVolumes, this.#classes].find(({ isSynced }) => !isSynced);
  }

  /** Returns facts that may be old, and of different moments. */
  cached(): ClaimFacts[] {
    return claimFactsIn({
      ...this.#sources.management.inventory(),
      dropped: this.#sources.management.listDropped(),
      claims: this.claims.list(),
      persistentVolumes: this.#persistentVolumes.list(),
      classes: this.#classes.list(),
    });
  }

  /**
   * Reads the facts of one claim again. The catalog comes last: a volume exists before its
   * PersistentVolume, and is dropped or loses its stored claim before that goes.
   */
  async reread({ key, claim, pairs }: ClaimFacts): Promise<ClaimFacts | null> {
    const { api, management } = this.#sources;
    const names = pairs.flatMap(
      ({ persistent, volume }) =>
        persistent?.metadata.name ?? volume?.claim?.persistentVolume ?? [],
    );
    const persistentVolumes = await withNewest(
      this.#persistentVolumes,
      names.map((name) => ({ name })),
      (one) => api.get('PersistentVolume', one),
    );
    const claims = await withNewest(
      this.claims,
      [key, claim && sourceKeyOf(claim)].filter((one) => one !== null),
      (one) => api.get('PersistentVolumeClaim', one),
    );
    const all = claimFactsIn({
      ...(await management.currentInventory()),
      dropped: management.listDropped(),
      claims,
      persistentVolumes: persistentVolumes.filter(isOfDriver),
      classes: this.#classes.list(),
    });
    return all.find((facts) => (facts.key && keyText(facts.key)) === (key && keyText(key))) ?? null;
  }
}

/** Returns the objects of a cache, but those with these keys as the server has them. */
async function withNewest<T extends { readonly metadata: ObjectKey }>(
  cache: ObjectCache<T>,
  keys: readonly ObjectKey[],
  read: (key: ObjectKey) => Promise<T | null>,
): Promise<T[]> {
  const objects = new Map(cache.list().map((object) => [keyText(object.metadata), object]));
  for (const key of keys) {
    const newest = await read(key);
    if (newest === null) objects.delete(keyText(key));
    else objects.set(keyText(key), newest);
  }
  return [...objects.values()];
}
