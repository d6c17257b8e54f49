/**
 * Loads a file into a database. A script that adds to a database normally runs on its leader, as
 * one transaction. A transaction must fit in memory, so a large script runs on a copy instead. The
 * copy takes the database's place only if nobody has written to that meanwhile.
 */

import { fileBytes } from '../../base/disk/free-space.ts';
import { WaitingCaller } from '../../base/pure/caller.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Pieces } from '../../base/system/input.ts';
import { runOnLeader, type ScriptEnd } from '../../database/load/script-parts.ts';
import { Upload } from '../../database/load/upload.ts';
import type { Database } from '../../database/requests/database.ts';
import { noData } from '../../database/requests/no-data.ts';
import { newMark } from '../../database/state/import.ts';
import type { WriteCopy } from '../../replication/host/groups/found-on-copy.ts';
import { NEW_SETTINGS } from '../../sqlite/request/database-settings.ts';
import type { ScriptOutcome } from '../../sqlite/request/script-part.ts';
import type { SessionState } from '../../sqlite/request/session-state.ts';
import { checkName } from '../catalog/names.ts';
import type { DatabaseRecord } from '../catalog/records.ts';
import { keepMetadata } from '../catalog/volume-rules.ts';
import { STEP_MS } from '../control/parts.ts';
import { after, type LoadParts } from '../history/publish.ts';
import { warningsOf } from '../history/undos.ts';
import { INDEX_GAP } from '../local/log-indexes.ts';
import type { DatabaseRegistry, LoadOptions } from '../local/registry.ts';
import { requireRoomForCopy } from '../local/reserve-room.ts';
import type { Management } from './member.ts';

/** A script of this size runs on a copy even if the database is larger. */
const ALWAYS_COPY_BYTES = 268_435_456;

/** Creates or replaces a database from a file. */
export async function loadDatabase(
  management: Management,
  [name, pieces, options = {}]: Parameters<DatabaseRegistry['load']>,
): ReturnType<DatabaseRegistry['load']> {
  checkName(name);
  using load = new Load(management.withData(), name, options);
  await load.receive(pieces).catch(asFailure);
  const { made, warnings } = await load.replace().catch(asFailure);
  return { ...management.describe(name, made), ...(warnings.length === 0 ? {} : { warnings }) };
}

/** Runs a script on a database. A SQLite file replaces the database instead. */
export async function addToDatabase(
  management: Management,
  [name, pieces, options]: Parameters<DatabaseRegistry['add']>,
): ReturnType<DatabaseRegistry['add']> {
  using load = new Load(management.entered(), name, options);
  if (!(await load.receive(pieces).catch(asFailure)))
    return { script: null, warnings: (await load.replace().catch(asFailure)).warnings };
  const gate = management.gateOf(name);
  const { outcome: script, state } = await load.add(gate, options.timeoutMs, options.session);
  return { script, session: state, warnings: 'warnings' in script ? script.warnings : [] };
}

function asFailure(error: unknown): never {
  throw QuorliteError.from(error, 'disk');
}

/** Ends the operation for a script that has failed on its copy, or must run on the leader. */
class Unused extends Error {}

/** One load into the database `name`. */
class Load implements Disposable {
  readonly #parts: LoadParts;
  readonly #name: string;
  readonly #options: LoadOptions;
  readonly #caller = new WaitingCaller();
  readonly #upload: Upload;

  constructor(parts: LoadParts, name: string, options: LoadOptions) {
    [this.#parts, this.#name, this.#options] = [parts, name, options];
    options.caller?.onDisconnect(() => this.#caller.leave());
    this.#upload = new Upload(parts.node.uploads, {
      maxBytes: parts.agent.named.get(name)?.record.settings.maxBytes ?? 0,
      convertsFts: options.convertsFts === true,
      caller: this.#caller,
    });
  }

  /** Receives the file, and returns whether it is a script. */
  async receive(pieces: Pieces): Promise<boolean> {
    await this.#upload.receive(pieces);
    return this.#upload.isScript;
  }

  /** Creates or replaces the database. */
  async replace(): Promise<{ made: DatabaseRecord | null; warnings: readonly string[] }> {
    const { agent, clock, node, operations, undos } = this.#parts;
    const [name, force] = [this.#name, this.#options.isForced === true];
    if (node.isWitness) throw noData(null);
    const warnings = await this.#upload.stage();
    using room = operations.rooms.open();
    let ofUndo: readonly string[] = [];
    const made = await operations.run([name], force, async () => {
      const named = this.#options.mustExist === true ? operations.get(name) : agent.named.get(name);
      const old = named?.record ?? null;
      if (old !== null && !force) keepMetadata(old, 'load');
      const isForced = named !== undefined && (await operations.mustForce(named, force));
      const state = await after(this.#parts, named, isForced);
      const bytes = fileBytes(node.uploads.disk, this.#upload.result);
      ofUndo = old === null ? [] : warningsOf(name, await undos.reserve(old, 'load', bytes));
      const write: WriteCopy = async (path) => {
        await this.#upload.publish(path, newMark(clock, state));
        return state.index;
      };
      const { copies = node.defaultCopies } = this.#options;
      const patch = old === null ? { ...NEW_SETTINGS, ...(copies > 0 && { copies }) } : {};
      const copy = { like: old?.id ?? null, patch, write, bytes, room, caller: this.#caller };
      return { kind: 'load', old, name, isForced, copy };
    });
    return { made, warnings: [...warnings, ...ofUndo] };
  }

  /** Runs the script on `database`, which is the gate of the name. */
  async add(database: Database, timeoutMs: number, state?: SessionState): Promise<ScriptEnd> {
    // Only the leader has the temporary objects of a session.
    const isCopied = state === undefined && (await this.#wantsCopy());
    const copied = isCopied ? await this.#addToCopy() : null;
    if (copied !== null) return { outcome: copied };
    const convertsFts = this.#options.convertsFts === true;
    const options = { convertsFts, timeoutMs, caller: this.#caller, state };
    const end = await runOnLeader(database, this.#upload.parts(), options);
    const { outcome } = end;
    if (!('error' in outcome) || !outcome.error.endsWith('into smaller requests')) return end;
    const how = state === undefined ? 'Load it' : 'Load it without temporary objects,';
    const remedy = `${how} while no client writes and "changes" is off, or split it`;
    const error = `the script changes too much for one transaction. ${remedy}`;
    return { ...end, outcome: { error } };
  }

  [Symbol.dispose](): void {
    this.#upload[Symbol.dispose]();
  }

  async #wantsCopy(): Promise<boolean> {
    const { node, operations } = this.#parts;
    const { bytes } = this.#upload;
    if (bytes < node.thresholds.copiedScriptBytes || node.isWitness || node.keepsChanges)
      return false;
    const { held, record } = operations.get(this.#name);
    // A copy would end the streams of the database, and its sinks would miss the script.
    if (record.header.limits.changes) return false;
    // Its leader refuses the script, with the reason.
    if (record.header.isOfVolume) return false;
    try {
      node.checkMayFound(record.settings.protocol === 'chain');
      await held.use((database) => database.caughtUp(STEP_MS));
    } catch (error) {
      if (error instanceof QuorliteError) return false;
      throw error;
    }
    return bytes >= Math.min(held.status().databaseBytes, ALWAYS_COPY_BYTES);
  }

  /** Returns null if another client has written. */
  async #addToCopy(): Promise<ScriptOutcome | null> {
    const { node, operations } = this.#parts;
    const name = this.#name;
    let outcome = null as ScriptOutcome | null;
    const { held, record: old, epoch } = operations.get(name);
    using room = operations.rooms.open();
    // The database stays in memory, because it knows its last write only since it woke up.
    await held.use(async (database) => {
      let [index, pragmas] = [0, 0];
      const write: WriteCopy = async (path) => {
        requireRoomForCopy(node.opened, database.status().databaseBytes);
        const staged = await this.#upload.stageOn((to) => database.copy(to, epoch, INDEX_GAP));
        [outcome, index, pragmas] = [staged.outcome, staged.mark.index - INDEX_GAP, staged.pragmas];
        if ('error' in outcome) throw new Unused();
        await confirm();
        await this.#upload.publish(path, staged.mark);
        return staged.mark.index;
      };
      const confirm = async (): Promise<void> => {
        await database.caughtUp(STEP_MS);
        if (database.lastWrite <= index && database.pragmas === pragmas) return;
        outcome = null;
        throw new Unused();
      };
      const extraBytes = this.#upload.bytes;
      const size = { bytes: database.status().databaseBytes + extraBytes, extraBytes };
      const copy = { like: old.id, patch: {}, write, ...size, room, confirm, caller: this.#caller };
      const plan = () => {
        if (operations.get(name).record.id !== old.id) throw new Unused();
        return { kind: 'load', old, name, isForced: false, copy } as const;
      };
      await operations.run([name], false, plan).catch((error: unknown) => {
        if (!(error instanceof Unused)) throw error;
      });
    });
    return outcome;
  }
}
