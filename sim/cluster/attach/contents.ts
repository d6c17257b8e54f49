import { must } from '../../../src/base/pure/assert.ts';
import type { GroupId } from '../../../src/base/pure/ids.ts';
import type { Folder } from '../../volume/folder.ts';
import { VolumeModel } from '../../volume/model.ts';

/** The folders that a volume may have had until this is disposed. */
export interface Observed extends Disposable {
  readonly folders: ReadonlySet<Folder>;
}

type OnFolder = (tenure: number, folder: Folder, isCertain: boolean) => void;

/**
 * The files that one volume may have. A creation, a restore and an undo each give its folder a new
 * group, whose first holder must find what the operator has asked for.
 */
export class VolumeContents {
  readonly #models = new Map<GroupId, VolumeModel>();
  readonly #observed = new Set<Set<Folder>>();
  /** What the next group may begin with. */
  #expected: ReadonlySet<Folder> = new Set();
  /** The folders since the last promise of the latest tenure. */
  #latest = { tenure: 0, folders: new Set<Folder>() };

  /** Call it before such a request. A holder must have read the result of the one before. */
  expect(folders: ReadonlySet<Folder>): void {
    this.#expected = folders;
  }

  /** After a recovery, also a group that goes on may have gone back to one of `folders`. */
  expectRecovered(folders: ReadonlySet<Folder>): void {
    this.#models.clear();
    this.expect(folders);
  }

  observe(): Observed {
    const folders = new Set(this.#latest.folders);
    this.#observed.add(folders);
    return { folders, [Symbol.dispose]: () => this.#observed.delete(folders) };
  }

  modelOf(group: GroupId): VolumeModel {
    const model = this.#models.get(group) ?? new ObservedModel([...this.#expected], this.#onFolder);
    this.#models.set(group, model);
    return model;
  }

  readonly #onFolder: OnFolder = (tenure, folder, isCertain) => {
    if (tenure < this.#latest.tenure) return;
    if (isCertain) this.#latest = { tenure, folders: new Set() };
    for (const folders of [this.#latest.folders, ...this.#observed]) folders.add(folder);
  };
}

class ObservedModel extends VolumeModel {
  readonly #onFolder: OnFolder;

  constructor(first: readonly Folder[], onFolder: OnFolder) {
    super(must(first[0], () => 'Nobody has asked for this volume'));
    this.#onFolder = onFolder;
    for (const folder of first) super.onCall(0, folder);
  }

  override onFound(tenure: number, found: Folder): string | null {
    this.#onFolder(tenure, found, true);
    return super.onFound(tenure, found);
  }

  override onCall(tenure: number, folder: Folder): void {
    this.#onFolder(tenure, folder, false);
    super.onCall(tenure, folder);
  }

  override onPromise(tenure: number, folder: Folder): string | null {
    this.#onFolder(tenure, folder, true);
    return super.onPromise(tenure, folder);
  }
}
