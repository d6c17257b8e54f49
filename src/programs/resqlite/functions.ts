import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';

import { equalBytes, NO_BYTES } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { CommandContext } from '../../replication/standalone/index.ts';
import { refused } from '../../sqlite/functions/check.ts';
import { loadFunctions } from '../../sqlite/functions/load.ts';
import type { SqlFunction } from '../../sqlite/wasm/sql-functions.ts';
import { StatementMachine } from './statement-machine.ts';

const FINGERPRINT_BYTES = 8;

/**
 * A `StatementMachine` with user-defined SQL functions, which each node loads from a local file.
 * The leader puts a hash of its file in each log entry that contains SQL. A node stops if its own
 * file has a different hash, because its data could otherwise diverge from the leader's.
 */
export class MachineWithFunctions extends StatementMachine {
  readonly #fingerprint: Uint8Array;

  /**
   * Creates the state machine. `file` is the module that defines the SQL functions, or null.
   * @throws {QuorliteError} `configuration` if the module cannot be loaded or a function is invalid
   */
  static async load(file: string | null): Promise<MachineWithFunctions> {
    if (file === null) return new MachineWithFunctions([], NO_BYTES);
    const functions = await loadFunctions(pathToFileURL(file).href, (all) => {
      const unsafe = all.find(({ isDeterministic }) => !isDeterministic);
      if (unsafe)
        throw refused(unsafe.name, 'needs `deterministic: true`, because every node runs it');
      // Register the functions now, so that an invalid one fails at startup, not at the first
      // command.
      new StatementMachine(all).query('');
    });
    return new MachineWithFunctions(functions, readFileSync(file));
  }

  constructor(functions: readonly SqlFunction[], source: Uint8Array) {
    super(functions);
    this.#fingerprint = createHash('sha256').update(source).digest().subarray(0, FINGERPRINT_BYTES);
  }

  /**
   * Encodes SQL text as a command for the log. The command starts with a hash of the file that
   * defines the user's SQL functions.
   */
  commandOf(sql: string): Uint8Array {
    return Buffer.concat([this.#fingerprint, Buffer.from(sql)]);
  }

  override apply(command: Uint8Array, context: CommandContext): Uint8Array {
    if (!equalBytes(command.subarray(0, FINGERPRINT_BYTES), this.#fingerprint)) {
      const reason =
        'the leader that wrote the entry had different SQL functions from this node. Start all ' +
        'nodes with the same -functions file';
      throw new QuorliteError('configuration', `Cannot apply entry ${context.index}: ${reason}`);
    }
    return super.apply(command.subarray(FINGERPRINT_BYTES), context);
  }
}
