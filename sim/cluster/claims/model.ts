/**
 * What the users of claims are promised:
 *
 * - A new claim gets an empty volume of its size, also if an earlier claim had its name. A clone
 *   gets the files of its source.
 * - A claim keeps its files until it is deleted: in a new Kubernetes, and after etcd went back.
 * - After the undo of a deletion, the next claim with that name gets the files.
 * - At rest, there is no volume and no PersistentVolume but those of claims and the retained ones.
 */

import type { NewObject } from '../../../src/volume/kubernetes/api/port.ts';
import { EMPTY_FOLDER } from '../../volume/folder.ts';
import { VolumeLife } from '../manage/model.ts';

/** A user's manifest, and the files that the user expects in its claim. */
export class ModelClaim {
  readonly key: { readonly namespace: string; readonly name: string };
  /** Each policy has a class of that name. */
  policy: 'Delete' | 'Retain' = 'Delete';
  mebibytes = 16;
  source: string | null = null;
  annotations: Readonly<Record<string, string>> = {};
  files: VolumeLife = new VolumeLife([EMPTY_FOLDER]);
  /** The volume that a pod has found. The claim must never get another. */
  volume: string | null = null;

  constructor(name: string) {
    this.key = { namespace: 'shop', name };
  }

  get manifest(): NewObject<'PersistentVolumeClaim'> {
    const { source, annotations } = this;
    return {
      metadata: { ...this.key, annotations },
      spec: {
        accessModes: ['ReadWriteOnce'],
        storageClassName: this.policy,
        resources: { requests: { storage: `${this.mebibytes}Mi` } },
        ...(source !== null && { dataSource: { kind: 'PersistentVolumeClaim', name: source } }),
      },
    };
  }

  /** Returns a clone of the present files. */
  clone(name: string): ModelClaim {
    const clone = new ModelClaim(name);
    clone.source = this.key.name;
    clone.mebibytes = this.mebibytes;
    clone.files = this.files.fork();
    return clone;
  }
}
