import type { DiskAccount } from '../../base/disk/account.ts';
import type { Caller } from '../../base/pure/caller.ts';
import type { Clock, Dating } from '../../base/pure/clock.ts';
import type { QuorliteError } from '../../base/pure/errors.ts';
import type { Logger } from '../../base/pure/logger.ts';
import type { SqlRules } from '../../sqlite/execute/rules.ts';
import type { PageFrames } from '../../sqlite/pages/frames.ts';
import type { MainFile } from '../../sqlite/pages/main-file.ts';
import type { PageVersions } from '../../sqlite/pages/versions.ts';
import type { DatabaseLimits } from '../../sqlite/request/database-settings.ts';
import type { RequestKey } from '../../sqlite/request/request-key.ts';
import type { Recorder } from '../history/recorder.ts';
import type { LongWork } from '../state/long-work.ts';
import type { RunSource } from '../state/sequence.ts';
import type { SharedSqlite } from '../state/shared-sqlite.ts';
import type { FullDiskParts } from './full-disk.ts';
import type { LargeWrites } from './room-check.ts';

/** Options of `DatabaseMachine`. */
export interface DatabaseMachineOptions {
  /** The database file, which must already be open. `DatabaseMachine.close` closes it. */
  readonly main: MainFile;
  readonly clock: Clock & Partial<Dating>;
  readonly logger: Logger;
  readonly sqlite: SharedSqlite;
  /** A temporary file for page versions that do not fit in memory. */
  readonly spillPath: string;
  /** The memory limit for cached and changed database pages. */
  readonly memoryBytes: number;
  readonly frames?: PageFrames;
  readonly spillBytesMax: number;
  /** Time limit of one write request; other writes wait while it runs. */
  readonly writeTimeoutMs: number;
  /** Returns the limits in force, given those in the database's header. */
  readonly limits: (stored: DatabaseLimits | null) => DatabaseLimits;
  /** Default: `QUIET_RULES`. */
  readonly rules?: SqlRules | undefined;
  /** See `LocalSqliteOptions`. Default: false. */
  readonly isInternal?: boolean | undefined;
  /** Returns the free disk space. Default: there is always enough. */
  readonly freeBytes?: () => number;
  /** Returns how much of that a new transaction may take. Default: all that it needs. */
  readonly roomBytes?: () => number;
  /** The account of a serving node. Default: a full disk is fatal while entries are applied. */
  readonly account?: DiskAccount | undefined;
  /** Whether the node is the only member of its cluster. Default: it is not. */
  readonly isAlone?: (() => boolean) | undefined;
  /** Default: the disk is never full. */
  readonly reserve?: FullDiskParts['reserve'] | undefined;
  readonly makeLongWork: (versions: PageVersions) => LongWork;
  /** Default: the database begins no runs. */
  readonly runSource?: RunSource | undefined;
  /** Default: the database has no history. */
  readonly makeRecorder?: ((main: MainFile) => Recorder | null) | undefined;
  /** See `MainFile.admitChange`. */
  readonly admitChange?: MainFile['admitChange'] | undefined;
  /** Called when a snapshot has replaced the database. */
  readonly onSnapshot?: (() => void) | undefined;
  /** Called when a read of `main.db` has failed. */
  readonly onDamagedPage?: (() => void) | undefined;
  /** Returns why a request with these uses of blobs cannot run yet, or null. */
  readonly refusalOfBlobs?: ((field: Uint8Array) => QuorliteError | null) | undefined;
  /** Default: the other nodes have room for any transaction. */
  readonly largeWrites?: LargeWrites | undefined;
  /** See `KeptChangesOptions`. */
  readonly handOverChanges?: (() => void) | undefined;
}

/** Options for executing one command. */
export interface ExecutionOptions {
  /** Whether the command may leave a transaction open. */
  readonly mayStayOpen: boolean;
  /** The idempotency key. If null, every retry is executed again. */
  readonly key: RequestKey | null;
  /** The client. If it disconnects before the response, its open transaction is rolled back. */
  readonly caller?: Caller | undefined;
  /** See `Header.epoch`. Default: 0. */
  readonly epoch?: number | undefined;
}
