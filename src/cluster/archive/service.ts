/** The archive as a part of a node. This module is loaded only if the node has such an option. */

import { QuorliteError } from '../../base/pure/errors.ts';
import { within } from '../../base/system/waiting.ts';
import { LATEST, parseMoment } from '../../database/history/moment.ts';
import type { ClusterParts } from '../databases/cluster-parts.ts';
import type { RepairArchive } from '../local/node-options.ts';
import { Archiver, type ArchiveStatus } from './archiver.ts';
import { NOTICE_TIMES, type NoticeTimes } from './branches/notice.ts';
import { type Access, parseKeys } from './encrypted-store.ts';
import { type Compress, compress } from './objects.ts';
import { TakeoverWait } from './older/takeover-wait.ts';
import { openStore } from './open-store.ts';
import { repairArchiveOf } from './repair-archive.ts';
import { ClusterRestore, type VolumeRestoreSteps } from './restore-cluster.ts';
import { SetBackWatch } from './set-back.ts';
import type { OpenStore } from './store.ts';
import { TakeoverWatch } from './takeover-watch.ts';

/** How long a node that stops may take to upload its last entries. */
const LAST_UPLOAD_MS = 3000;

const RETENTION_MS = 7 * 86_400_000;

/** The writer checks the archive this often, and more often if its retention is short. */
const CHECK_MS = 60_000;

/** How much the writer reads after each check. A bucket may charge for requests and for bytes. */
const SHARE_BYTES = { directory: 16_777_216, bucket: 1_048_576 };

/** The options of a node that concern archives. */
export interface ArchiveSettings {
  /** The URL of the archive to write. */
  readonly archive?: string | null;
  /** The keys of both archives, separated by commas. */
  readonly archiveKey?: string | null;
  /** Default: 7 days. */
  readonly archiveRetentionMs?: number;
  /** The URL of the archive from which a new cluster is restored. */
  readonly restoreFrom?: string | null;
  /** The time to which it is restored, in RFC 3339. Default: its last state. */
  readonly restoreAt?: string | null;
  /** Whether to take what is left if the archive is damaged, or lacks a part of that time. */
  readonly restoreEarlier?: boolean;
  /** Whether an archive without content is an error, even if it is also the one to write. */
  readonly restoreRequired?: boolean;
  readonly historyBytesMax?: number | null;
  readonly autoRestore?: string | null;
}

/** What an archive needs of the outside. The simulator supplies its own. */
export interface ArchivePorts {
  readonly openStore: OpenStore;
  readonly compress: Compress;
  readonly checkMs: number;
  readonly shareBytes: typeof SHARE_BYTES;
  readonly notice: NoticeTimes;
}

const SYSTEM_PORTS: ArchivePorts = {
  openStore,
  compress,
  checkMs: CHECK_MS,
  shareBytes: SHARE_BYTES,
  notice: NOTICE_TIMES,
};

interface Running {
  readonly parts: ClusterParts;
  readonly ended: Promise<void>;
}

/** Restores a new cluster, and then keeps its archive. */
export class ArchiveService {
  /** Whether the databases must not be used until `start` has resolved. */
  readonly mayRestore: boolean;
  /** The archive that the node writes, if any. */
  readonly access: Access | null;
  readonly #archiver: Archiver | null;
  readonly #takeover: TakeoverWait;
  /** Resolves with whether the cluster has been restored in this call. */
  readonly #restore: (parts: ClusterParts, volumes: VolumeRestoreSteps) => Promise<boolean>;
  readonly #stopping = new AbortController();
  readonly #requests = new AbortController();
  #running: Running | null = null;

  /** @throws {QuorliteError} `configuration` */
  constructor(settings: ArchiveSettings, ports: ArchivePorts = SYSTEM_PORTS) {
    const { archive = null, restoreFrom = null, restoreAt = null } = settings;
    const { archiveRetentionMs: retentionMs = RETENTION_MS } = settings;
    const [keys, { signal }] = [parseKeys(settings.archiveKey ?? null), this.#requests];
    const moment = restoreAt === null ? LATEST : parseMoment(restoreAt);
    if (restoreAt !== null && restoreFrom === null)
      refuse('restore to a time without an archive to restore from');
    if (moment.index < Infinity) refuse('restore a cluster to a log index. Give a time');
    if (archive !== null && settings.historyBytesMax === 0)
      refuse('write an archive without history, from which it is fed. Allow some disk space');
    if (restoreFrom !== null && (settings.autoRestore ?? null) !== null)
      refuse('restore from both an archive and a backup. Give one of them');
    if (!(retentionMs >= 1000)) refuse('keep an archive for less than a second');
    const source = restoreFrom === null ? null : ports.openStore(restoreFrom, signal);
    const store = archive === null ? null : ports.openStore(archive, signal);
    const checkMs = Math.min(ports.checkMs, retentionMs / 8);
    const shareBytes = ports.shareBytes[store?.place.startsWith('file:') ? 'directory' : 'bucket'];
    const options = { keys, retentionMs, checkMs, shareBytes, compress: ports.compress };
    const { notice } = ports;
    this.#takeover = new TakeoverWait(notice);
    this.access = store === null || archive === null ? null : { store, keys, url: archive };
    const takeover = this.#takeover;
    this.#archiver = this.access && new Archiver({ ...options, ...this.access, notice, takeover });
    this.mayRestore = source !== null;
    const isContinued = source?.place === store?.place;
    // The first cluster with such a command line finds no archive.
    const mayBeEmpty = isContinued && restoreAt === null;
    this.#restore = async (parts, volumes) => {
      if (source === null || restoreFrom === null) return false;
      const restore = new ClusterRestore(parts, {
        access: { store: source, keys, url: restoreFrom },
        moment,
        isContinued,
        mayBeEmpty,
        isRequired: settings.restoreRequired === true,
        allowsEarlier: settings.restoreEarlier === true,
        volumes,
      });
      await restore.run();
      return restore.hasRestored;
    };
  }

  /** Null if the node only restores. */
  get status(): ArchiveStatus | null {
    return this.#archiver?.status ?? null;
  }

  /** The archive as a source of repairs, or null if the node writes none. */
  get repairArchive(): RepairArchive | null {
    return this.access && repairArchiveOf(this.access);
  }

  /** Call it when the node is a member. @throws {QuorliteError} if the restore has failed */
  async start(parts: ClusterParts, volumes: VolumeRestoreSteps): Promise<void> {
    const setBack = this.access && new SetBackWatch(parts, this.access.store.place);
    if (setBack !== null) parts.scope.spawn(setBack.run(parts.catalog, this.mayRestore));
    const hasRestored = await this.#restore(parts, volumes).catch((error: unknown) => {
      if (!this.#stopping.signal.aborted) throw error;
      return false;
    });
    if (this.#stopping.signal.aborted || this.#archiver === null) return;
    if (this.access === null || setBack === null) return;
    const takeovers = new TakeoverWatch(parts, this.access);
    this.#takeover.report(parts);
    parts.scope.spawn(takeovers.run(parts.catalog));
    const { scheduler, catalog, losses } = parts;
    const given = { scheduler, catalog, losses, setBack, takeovers };
    const ended = this.#archiver.run(given, this.#stopping.signal);
    this.#running = { parts, ended };
    // Reads wait too, because the operator takes a node that answers for a finished restore.
    if (hasRestored) await setBack.awaitBranch();
  }

  /** Uploads the last entries if that is quick, and ends all requests. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    if (this.#running !== null) await this.#awaitLastUpload(this.#running);
    this.#requests.abort();
  }

  /** A takeover that waits is waited for, because a short-lived node may have the only disk. */
  async #awaitLastUpload({ parts: { clock, logger }, ended }: Running): Promise<void> {
    await within(clock, LAST_UPLOAD_MS, ended);
    const leftMs = (this.#takeover.endsAt ?? -Infinity) + LAST_UPLOAD_MS - clock.now();
    if (leftMs <= 0) return;
    logger.warn?.('The stop waits until the archive is taken over', {
      atMostMs: Math.ceil(leftMs),
    });
    await within(clock, leftMs, ended);
  }
}

function refuse(text: string): never {
  throw new QuorliteError('configuration', `Cannot ${text}`);
}
