/**
 * Binds signed tokens to one database. Its *identity* is the id of the cluster and its lineage. A
 * load or a restore keeps that, and no other database ever has it.
 *
 * A token's requests go through a gate that sees only that database under the name. So a request
 * that is retried while the name moves cannot reach the successor.
 */

import { DatabaseGate, type Names, type Target } from '../../database/requests/database-gate.ts';
import type { Database } from '../../database/requests/database.ts';
import type { Named } from '../control/agent.ts';
import type { Parts } from '../control/parts.ts';
import type { TokenRegistry } from '../local/registry.ts';
import { cannotSign } from '../users/signed-tokens.ts';
import { refusal } from '../users/token-claims.ts';
import { checkTokenOptions } from '../users/token-options.ts';
import type { Users } from '../users/users.ts';

/** Finds databases by name, with their whole records. */
export interface RecordNames extends Names {
  target(name: string): Named | undefined;
  lookUp(name: string): Promise<Named>;
}

/** Issues tokens for one database, and finds the database of a token. */
export class DatabaseTokens implements TokenRegistry {
  readonly #names: RecordNames;
  readonly #users: Users;
  readonly #parts: () => Parts;
  /** Queued writes stay in order only while they get the same gate. */
  readonly #gates = new WeakMap<Target['held'], { name: string; gate: Database }>();

  constructor(names: RecordNames, users: Users, parts: () => Parts) {
    this.#names = names;
    this.#users = users;
    this.#parts = parts;
  }

  async issue(name: string, given: object): Promise<string> {
    const options = checkTokenOptions(given);
    const { signed } = this.#users;
    if (signed === null) throw cannotSign('this node has no key');
    const parts = this.#parts();
    // Not this node's own view, in which the name may still belong to a predecessor.
    const identity = identityOf(parts, await this.#names.lookUp(name));
    return signed.sign({ name, identity, ...options });
  }

  async find(name: string, identity: string): Promise<Database> {
    const names = this.#only(identity);
    const { held } = names.target(name) ?? (await names.lookUp(name));
    const known = this.#gates.get(held);
    if (known?.name === name) return known.gate;
    const gate = new DatabaseGate(name, names);
    this.#gates.set(held, { name, gate });
    return gate;
  }

  /** Returns the names as a token sees them. */
  #only(identity: string): Names {
    const [names, parts] = [this.#names, this.#parts()];
    return {
      ...names,
      target: (name) => {
        const named = names.target(name);
        return named && identityOf(parts, named) === identity ? named : undefined;
      },
      lookUp: async (name) => {
        const named = await names.lookUp(name);
        if (identityOf(parts, named) === identity) return named;
        throw refusal(`it was issued for another database named ${name}. Get a new one`);
      },
    };
  }
}

function identityOf({ node }: Parts, { record }: Named): string {
  return `${node.opened.host.cluster}/${record.lineage}`;
}
