// What the sidecars of a cluster agree on besides the schema, as names and values in the first
// shard.

import type { Change } from '../../../cluster/catalog/ask.ts';
import { LANE_ORDER } from '../rows/keys.ts';
import type { Revision } from '../schema/revision.ts';
import { type Choices, DEFAULT_CHOICES, EARLIER_CHOICES } from './choices.ts';
import { SCHEMA, SETTINGS } from './layout.ts';
import type { Store } from './store.ts';

const SET = `INSERT INTO ${SETTINGS} VALUES (?, ?)
    ON CONFLICT DO UPDATE SET value = excluded.value`;

/** A number that each node reports about itself. It never decreases. */
export type Report =
  /** The last schema revision for which the node has sent all rows that its migrations changed. */
  | 'settled'
  /** The time in milliseconds up to which the cluster has all writes of the node. */
  | 'sent'
  /** The time in milliseconds up to which the node has the writes of all members. */
  | 'seen'
  /** 1 once a node with a command has sent all that its file had before the first tenure. */
  | 'ready';

/** The settings of the cluster, as one node has last read them. */
export class Settings {
  readonly #store: Store;
  readonly #node: string;
  #values: ReadonlyMap<string, string> = new Map();

  constructor(store: Store, node: string) {
    this.#store = store;
    this.#node = node;
  }

  get choices(): Choices {
    const [keys, drops] = [this.#values.get('keys'), this.#values.get('drops')];
    return {
      keys: keys === 'blocks' ? keys : 'plain',
      drops: drops === 'replicate' ? drops : 'stop',
    };
  }

  /** This node's lane of keys; null if blocks are off, or all lanes are taken. */
  get lane(): number | null {
    if (this.choices.keys !== 'blocks') return null;
    return LANE_ORDER.find((lane) => this.#values.get(`lane ${lane}`) === this.#node) ?? null;
  }

  /** The time in milliseconds up to which the records of deleted rows may have been removed. */
  get pruned(): number {
    return Number(this.#values.get('pruned') ?? 0);
  }

  /** Returns what a node has reported; null if it never has. */
  reported(what: Report, node: string): number | null {
    const value = this.#values.get(`${what} ${node}`);
    return value === undefined ? null : Number(value);
  }

  /** Whether the cluster has all rows that the migration of a revision has changed. */
  isSettled({ by = '', number }: Revision): boolean {
    return (this.reported('settled', by) ?? 0) >= number;
  }

  /**
   * Registers this node, and stores the operator's choices. A cluster that has a schema but no
   * settings was created by release 0.2, and keeps its behavior.
   */
  async register(given: { readonly [Name in keyof Choices]: Choices[Name] | null }): Promise<void> {
    const initial = `INSERT OR IGNORE INTO ${SETTINGS}
      VALUES (?, iif(EXISTS (SELECT 1 FROM ${SCHEMA}), ?, ?))`;
    const changes = (['keys', 'drops'] as const).map((name): Change => {
      const value = given[name];
      if (value !== null) return [SET, name, value];
      return [initial, name, EARLIER_CHOICES[name], DEFAULT_CHOICES[name]];
    });
    await this.#store.commit(0, [[...changes, raise(`seen ${this.#node}`, 0)]]);
  }

  /** Reads the settings, and takes a lane if this node needs one. */
  async read(): Promise<void> {
    for (;;) {
      const [json] = await this.#store.read(0, [
        `SELECT json_group_object(name, value) FROM ${SETTINGS}`,
      ]);
      this.#values = new Map(Object.entries(JSON.parse(String(json)) as Record<string, string>));
      if (this.choices.keys !== 'blocks' || this.lane !== null) return;
      const members = new Set((await this.#store.members()).map(({ id }) => id));
      const ownerOf = (lane: number): string => this.#values.get(`lane ${lane}`) ?? '';
      // A node that has left may still write to its file, so its lane is taken last.
      const lane =
        LANE_ORDER.find((one) => ownerOf(one) === '') ??
        LANE_ORDER.find((one) => !members.has(ownerOf(one)));
      if (lane === undefined || !members.has(this.#node)) return;
      await this.#store.commit(0, [
        [[`${SET} WHERE value = ?`, `lane ${lane}`, this.#node, ownerOf(lane)]],
      ]);
    }
  }

  /** Stores numbers that this node reports, or the time up to which it is about to prune. */
  async report(numbers: Partial<Record<Report | 'pruned', number>>): Promise<void> {
    const changes = Object.entries(numbers).map(([what, value]) =>
      raise(what === 'pruned' ? what : `${what} ${this.#node}`, value),
    );
    await this.#store.commit(0, [changes]);
    await this.read();
  }
}

function raise(name: string, value: number): Change {
  const isHigher = 'CAST(excluded.value AS INTEGER) > CAST(value AS INTEGER)';
  return [`${SET} WHERE ${isHigher}`, name, String(Math.floor(value))];
}
