import zlib from 'node:zlib';

import { must } from '../../src/base/pure/assert.ts';
import { equalBytes } from '../../src/base/pure/bytes.ts';
import type { ArchiveStatus } from '../../src/cluster/archive/archiver.ts';
import { accessToBranch, folderOfBranch } from '../../src/cluster/archive/branches/folders.ts';
import type { NoticeTimes } from '../../src/cluster/archive/branches/notice.ts';
import { type BranchId, ROOT } from '../../src/cluster/archive/branches/records.ts';
import { type Access, EncryptedStore } from '../../src/cluster/archive/encrypted-store.ts';
import { Reader } from '../../src/cluster/archive/reader.ts';
import { ArchiveService, type ArchiveSettings } from '../../src/cluster/archive/service.ts';
import type { ArchiveStore } from '../../src/cluster/archive/store.ts';
import type { Creation } from '../../src/cluster/objects/object-store.ts';
import type { Lifetime } from '../common/lifetime.ts';
import type { Draw } from '../common/random.ts';
import type { World } from './world.ts';

const DEPOSED_MS = 7000;

/** One in this many requests is never answered. */
const HANG_ODDS = 500;

/** The mean time between two losses of objects. */
const LOSS_MS = 15_000;

/** The pause between two checks of the archive by its writer. */
export const CHECK_MS = 4000;

/** How often the owner looks for the notice of a takeover, and how long a successor waits. */
export const NOTICE_TIMES = { lookMs: 1000, waitMs: 4000 } as const;

/** Two reads of a damaged object may be the first ones of two readers, which need so long. */
const CONFIRM_MS = 300;

/** How many names a page of a listing has. */
const PAGE_NAMES = 50;

/** What can happen to an object. */
export const OBJECT_DAMAGES = ['lose', 'cut', 'flip'] as const;

/** Where objects are damaged at random, a pass without faults takes at most this long. */
export const PASS_MS = 30_000;

/** The only objects that change. An idle writer uploads them too. */
const CHANGING = /^probe\/(progress|spare|takeover)/;

/** The folder of a branch, at the start of a name. */
const FOLDER = /^branch\/([\da-f]+)\//;

const KEYS = ['k'.repeat(32), 'n'.repeat(32)];

/**
 * The store of a run's archive. While faults last, it is down at times, and a request may fail
 * before or after its effect, take seconds, or never be answered. A failed upload may also arrive
 * much later. The plan says whether the store also damages objects, lists them in any order, or
 * lacks conditional uploads. Each process has the two keys in an order of its own, so a new writer
 * may change the key.
 *
 * Methods that take or give the names of objects mean those within the branch that has begun last.
 */
export class Bucket {
  /** For the processes that start from now on. */
  notice: NoticeTimes = NOTICE_TIMES;
  /** The archive options of the nodes. Some runs have no archive. */
  readonly settings: ArchiveSettings;
  /** The branch that has got its first log object last. */
  branch: BranchId = ROOT;
  /** How many uploads the nodes have begun. One that hung may arrive much later. */
  uploads = 0;
  /** How many of the uploads were summaries. */
  summaries = 0;
  /** How many gaps they have reported. */
  gaps = 0;
  /** When each object was lost, cut or flipped that ever was. */
  readonly lost: Map<string, number> = new Map();
  /** How much longer the upload of an object takes while faults last. */
  delayOf: (name: string) => number = () => 0;
  /** How much longer the upload of a blob's range takes, also without faults. */
  blobDelayMs = 0;
  /** The name of each range of a blob that has arrived, with repetitions. */
  readonly blobUploads: string[] = [];
  /** Whether all uploads fail. */
  isReadOnly = false;
  /** Whether all requests of the nodes fail. */
  isDown = false;
  /** The numbers of the machines whose requests fail. */
  readonly cutOff: Set<number> = new Set();
  /** Stands between the bucket and each process that starts now. */
  wrap: (store: ArchiveStore) => ArchiveStore = (store) => store;
  /** How much a process that starts now reads after each check. */
  shareBytes: number;
  /** How often the nodes have read each object whole since it was last damaged. */
  readonly #reads = new Map<string, number>();
  /** When each object was read for the second time. */
  readonly #foundAt = new Map<string, number>();
  #faultsEndedAt = Infinity;
  readonly #world: World;
  readonly #draw: Draw;
  readonly #objects = new Map<string, Uint8Array>();
  readonly #services = new Map<Lifetime, ArchiveService>();
  readonly #slowPercent: number;
  readonly #workingPercent: number;
  #downUntil = 0;

  constructor(world: World) {
    const draw = world.drawFor('bucket');
    [this.#world, this.#draw] = [world, draw];
    this.#slowPercent = draw.pick([0, 2, 20]);
    const archiveKey = draw.percent(50) ? KEYS.join() : null;
    const drawnMs = draw.percent(40) ? draw.pick([10_000, 30_000]) : null;
    const archiveRetentionMs = world.plan.retentionMs ?? drawnMs;
    const retention = archiveRetentionMs === null ? {} : { archiveRetentionMs };
    this.shareBytes = world.plan.bucket.losesObjects ? 8_388_608 : 65_536;
    this.#workingPercent = draw.pick([97, 85]);
    this.settings = world.plan.hasArchive ? { archive: 'sim:', archiveKey, ...retention } : {};
  }

  /** Damages objects from time to time, if the plan says so, until the faults end. */
  async loseObjects(): Promise<void> {
    const world = this.#world;
    const draw = world.drawFor('losses');
    while (world.plan.hasArchive && world.plan.bucket.losesObjects) {
      const lossAt = world.now + draw.exponential(LOSS_MS);
      while (world.isWorking && world.now < lossAt) await world.sleep(500);
      if (!world.isWorking) break;
      const folder = draw.pick(['', '', 'base/', 'base/', 'log/', 'index/', 'keys/', 'blob/']);
      const names = this.names.filter((name) => name.startsWith(folder));
      const count = draw.between(1, 4);
      const some = [
        names.slice(0, count),
        names.slice(-count),
        draw.shuffle(names).slice(0, count),
      ];
      const damage = draw.pick(['lose', ...OBJECT_DAMAGES] as const);
      // With a flipped id or key, the errors of readers would not name the damaged object.
      for (const name of draw.pick([names, ...some]))
        this.damage(name, damage === 'flip' && name.startsWith('keys/') ? 'cut' : damage);
    }
    this.#faultsEndedAt = world.now;
  }

  lose(name: string): void {
    this.damage(name, 'lose');
  }

  damage(name: string, damage: (typeof OBJECT_DAMAGES)[number]): void {
    const world = this.#world;
    const path = folderOfBranch(this.branch) + name;
    const bytes = must(this.#objects.get(path), () => `The bucket lacks ${name}`);
    world.note('bucket', `${damage} ${name}`);
    world.count(`archive objects: ${damage} in ${name.slice(0, name.indexOf('/'))}`);
    this.lost.set(name, world.now);
    this.#reads.set(name, 0);
    if (damage === 'lose' || bytes.length === 0) return void this.#objects.delete(path);
    const at = this.#draw.below(bytes.length);
    const flipped = Number(bytes[at]) ^ (1 << this.#draw.below(8));
    this.#objects.set(path, damage === 'cut' ? bytes.slice(0, at) : bytes.with(at, flipped));
  }

  /** Whether a node has read a damaged object whole, and had time to confirm the damage. */
  isFound(name: string): boolean {
    const isOver = this.#world.now > (this.#foundAt.get(name) ?? Infinity) + CONFIRM_MS;
    return (this.#reads.get(name) ?? 0) >= 2 && isOver;
  }

  /** Whether an error is about an altered object. Faults can delay the pass that finds it. */
  mayAwaitPass(message: string): boolean {
    const isDelayed = this.#world.now < this.#faultsEndedAt + PASS_MS;
    return isDelayed && message.includes('truncated or altered');
  }

  /** Returns a function that gives another bucket the objects which this one has now. */
  copier(): (other: Bucket) => void {
    const objects = new Map(this.#objects);
    const { branch } = this;
    return (other) => {
      other.branch = branch;
      for (const [name, bytes] of objects) other.#objects.set(name, bytes);
    };
  }

  /** Returns the archive service of a process. */
  serviceFor(lifetime: Lifetime, settings: ArchiveSettings): ArchiveService {
    const compress = (bytes: Uint8Array) => Promise.resolve(zlib.zstdCompressSync(bytes));
    const archiveKey = settings.archiveKey && this.#draw.shuffle(KEYS).join();
    const shareBytes = { bucket: this.shareBytes, directory: this.shareBytes };
    const openStore = (): ArchiveStore => this.wrap(this.#storeFor(lifetime));
    const ports = { openStore, compress, checkMs: CHECK_MS, shareBytes, notice: this.notice };
    const service = new ArchiveService({ ...settings, archiveKey: archiveKey ?? null }, ports);
    this.#services.set(lifetime, service);
    return service;
  }

  /** Whether the archive has no log object yet. */
  get isEmpty(): boolean {
    return !this.names.some((name) => name.startsWith('log/'));
  }

  get names(): string[] {
    const folder = folderOfBranch(this.branch);
    const isOwn = (path: string): boolean => path === folder + nameIn(path);
    const own = this.paths.filter((path) => isOwn(path) && !path.startsWith('branches/'));
    return own.map(nameIn);
  }

  /** The names of all objects, with the folders of their branches. */
  get paths(): string[] {
    return [...this.#objects.keys()];
  }

  onLossReported(text: string): void {
    this.#world.count('archive losses reported');
    if (this.lost.size === 0) this.#world.violate('archive', `nothing was lost, but: ${text}`);
  }

  /** When the last of some objects was lost, or -Infinity. */
  lastLossAt(counts: (name: string) => boolean = () => true): number {
    return Math.max(...[...this.lost].flatMap(([name, atMs]) => (counts(name) ? atMs : [])));
  }

  /** Whether a loss is the cause of an error of a reader. */
  explains(message: string): boolean {
    const [, name = ''] = /the object (\S+) is (?:missing|truncated)/.exec(message) ?? [];
    // Without its summary or its keys, the rest of the log can seem to have holes, or be foreign.
    const isHeadLost = this.lastLossAt(isOfLog) > -Infinity;
    const isOfHead = /keys\/|no archive|(log|index)\/\d+ is|two writers/.test(message);
    const isExplained = this.lost.has(name) || (isHeadLost && isOfHead);
    if (isExplained) this.#world.count('archive reads refused for a loss');
    return isExplained;
  }

  /** What the running processes say that claim to write the archive. */
  get writers(): ArchiveStatus[] {
    return [...this.#services].flatMap(([{ alive, time }, { status }]) =>
      alive && time <= this.#world.now && status?.isWriter === true ? status : [],
    );
  }

  /** Opens one branch from outside, without its spares. No time passes while it is read. */
  async read(branch: BranchId = this.branch): Promise<Reader> {
    return await Reader.open(await EncryptedStore.open(accessToBranch(this.access, branch)));
  }

  /** The bucket as seen from outside. */
  get access(): Access {
    return { store: this.#storeFor(null), keys: this.settings.archiveKey ? KEYS : [] };
  }

  /** Without a process, the store answers at once and never fails. */
  #storeFor(lifetime: Lifetime | null): ArchiveStore {
    const objects = this.#objects;
    const ask = <T>(effect: () => T, isLarge = false): Promise<T> =>
      lifetime === null ? Promise.resolve(effect()) : this.#ask(lifetime, effect, isLarge);
    const upload = async <T>(path: string, effect: () => T): Promise<T> => {
      const name = nameIn(path);
      const delayMs = this.#world.isWorking ? this.delayOf(name) : 0;
      if (lifetime !== null && name.startsWith('blob/'))
        await this.#wait(lifetime, this.blobDelayMs);
      if (this.isReadOnly) throw new Error('the bucket is read-only');
      this.#countUpload(name);
      if (lifetime !== null && delayMs > 0) await this.#wait(lifetime, delayMs);
      return ask(effect, name.startsWith('base/'));
    };
    // A new writer lists the keys before it reads the log. A writer's check does not.
    let isOpening = false;
    const list = async (path: string, after: string): Promise<string[]> => {
      const folder = nameIn(path);
      const mayDepose = isOpening && folder === 'log/' && after !== '';
      if (folder === 'keys/' || folder === 'log/') isOpening = folder === 'keys/' && after === '';
      if (lifetime !== null && mayDepose) await this.#depose(lifetime);
      const isListed = (name: string): boolean => name.startsWith(path) && name > after;
      return ask(() => this.#inOrder(this.paths.filter(isListed)));
    };
    return {
      place: 'sim:',
      has: (name) => ask(() => objects.has(name)),
      get: (name, { offset, bytes } = { offset: 0, bytes: Infinity }) =>
        ask(() => {
          if (lifetime !== null && bytes === Infinity && objects.has(name))
            this.#countRead(nameIn(name));
          return objects.get(name)?.slice(offset, offset + bytes) ?? null;
        }),
      put: async (name, content) => {
        const bytes = await content.read({ offset: 0, bytes: content.bytes });
        await upload(name, () => this.#put(name, bytes));
      },
      create: (name, bytes) => upload(name, () => this.#create(name, bytes)),
      async *list(folder, after = '', onSize) {
        const names = await list(folder, after);
        for (const name of names) onSize?.(name, objects.get(name)?.length ?? 0);
        for (let at = 0; at < names.length; at += PAGE_NAMES)
          yield names.slice(at, at + PAGE_NAMES);
      },
      remove: (name) =>
        ask(() => {
          if (objects.delete(name)) this.#world.count('archive objects deleted');
        }),
    };
  }

  #countRead(name: string): void {
    const reads = (this.#reads.get(name) ?? 0) + 1;
    this.#reads.set(name, reads);
    if (reads === 2) this.#foundAt.set(name, this.#world.now);
  }

  #countUpload(name: string): void {
    if (CHANGING.test(name)) return;
    this.uploads++;
    if (name.startsWith('index/')) this.summaries++;
  }

  #create(name: string, bytes: Uint8Array): Creation {
    const { conditions } = this.#world.plan.bucket;
    if (conditions !== 'obeys') this.#world.count(`archive store ${conditions} a condition`);
    if (conditions === 'rejects') return 'unsupported';
    if (conditions === 'obeys' && this.#objects.has(name)) return 'exists';
    this.#put(name, bytes);
    return 'created';
  }

  #put(path: string, bytes: Uint8Array): void {
    const name = nameIn(path);
    const branch = FOLDER.exec(path)?.[1] ?? ROOT;
    const isLog = (one: string): boolean => /^(log|index)\//.test(nameIn(one));
    const isOfBranch = (one: string): boolean => (FOLDER.exec(one)?.[1] ?? ROOT) === branch;
    const mayBegin = isLog(path) && branch !== this.branch;
    if (mayBegin && !this.paths.some((one) => isOfBranch(one) && isLog(one))) this.branch = branch;
    const old = this.#objects.get(path);
    // A summary or a range that is uploaded again says the same, but has another nonce.
    const isRepeated =
      name.startsWith('index/') || (name.startsWith('blob/') && old?.length === bytes.length);
    if (name.startsWith('blob/')) this.blobUploads.push(name);
    const isRepair = this.lost.has(name) && /^(blob|keys|probe)\//.test(name);
    const mayChange = isRepeated || isRepair || CHANGING.test(name);
    if (old !== undefined && !equalBytes(old, bytes) && !mayChange)
      this.#world.violate('archive', `${path} was overwritten`);
    this.#objects.set(path, new Uint8Array(bytes));
  }

  #inOrder(names: string[]): string[] {
    if (this.#world.plan.bucket.isSorted) return names.sort();
    this.#world.count('archive listings out of order');
    return this.#draw.shuffle(names);
  }

  /** A new writer may lose its leadership, and reads the archive when another one has written. */
  async #depose(lifetime: Lifetime): Promise<void> {
    const [world, id] = [this.#world, `n${lifetime.node}`];
    const mayFail = this.#failsAtRandom && world.now > 2000 && !world.plan.isCalm;
    if (!mayFail || !this.#draw.percent(15)) return;
    world.deaf.add(id);
    world.clock.after(DEPOSED_MS + 2000, () => world.deaf.delete(id));
    world.count('archive writers deposed');
    await this.#wait(lifetime, DEPOSED_MS);
  }

  #wait(lifetime: Lifetime, ms: number): Promise<void> {
    return new Promise((resolve) => this.#world.events.at(lifetime.time + ms, lifetime, resolve));
  }

  /** In a scripted story, only the script makes faults. */
  get #failsAtRandom(): boolean {
    return this.#world.isWorking && !this.#world.plan.isScripted;
  }

  #ask<T>(lifetime: Lifetime, effect: () => T, isLarge: boolean): Promise<T> {
    const [world, draw] = [this.#world, this.#draw];
    return new Promise((resolve, reject) => {
      const isSlow = this.#failsAtRandom && draw.percent(isLarge ? 40 : this.#slowPercent);
      const meanMs = isSlow ? 4000 : 20;
      world.events.at(lifetime.time + draw.exponential(meanMs), lifetime, () => {
        if (this.isDown || this.cutOff.has(lifetime.node))
          return reject(new Error('the bucket is down'));
        if (this.#failsAtRandom && draw.below(300) === 0)
          this.#downUntil = world.now + draw.pick([1000, 15_000]);
        if (this.#failsAtRandom && draw.below(HANG_ODDS) === 0) {
          world.clock.after(draw.pick([0, 40_000]), effect);
          return world.count('archive requests hung');
        }
        if (
          !this.#failsAtRandom ||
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

/** Whether an object belongs to neither a base nor a blob. */
export function isOfLog(name: string): boolean {
  return !name.startsWith('base/') && !name.startsWith('blob/');
}

/** Returns the name of an object within its branch. */
function nameIn(path: string): string {
  return path.replace(FOLDER, '');
}
