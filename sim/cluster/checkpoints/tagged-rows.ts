import type { Draw } from '../../common/random.ts';
import type { Running } from '../machine.ts';
import type { World } from '../world.ts';

/** Each row takes a page. A change leaves most of them alone, so its checkpoint uses a WAL. */
const ROWS = 160;
const CHANGED_ROWS = { min: 20, max: 36 };

const CREATE = `CREATE TABLE IF NOT EXISTS tagged AS
  WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ${ROWS})
  SELECT 0 AS tag, zeroblob(3000) AS filler FROM n`;

/** A table in which each change gives some adjacent rows a new tag. One change runs at a time. */
export class TaggedRows {
  readonly #world: World;
  readonly #draw: Draw;
  #lastTag = 0;
  /** The tags after the last acknowledged change, and after the last change that has begun. */
  #acknowledged: readonly number[] = Array.from({ length: ROWS }, () => 0);
  #begun: readonly number[] = this.#acknowledged;

  constructor(world: World) {
    this.#world = world;
    this.#draw = world.drawFor('tagged rows');
  }

  async create({ db }: Running): Promise<void> {
    await db.execute(CREATE);
  }

  async change({ db }: Running): Promise<void> {
    const count = this.#draw.between(CHANGED_ROWS.min, CHANGED_ROWS.max);
    const start = this.#draw.below(ROWS - count);
    const tag = ++this.#lastTag;
    const tags = [...this.#acknowledged].fill(tag, start, start + count);
    this.#begun = tags;
    const rows = `rowid > ${start} AND rowid <= ${start + count}`;
    await db.execute(`UPDATE tagged SET tag = ${tag} WHERE ${rows}`);
  }

  /** Call it when the answer to the last change has left its process. */
  acknowledge(): void {
    this.#acknowledged = this.#begun;
  }

  /** The table has each acknowledged change, and all or nothing of an unanswered one. */
  async check({ db }: Running): Promise<void> {
    const rows = await db.query<{ tag: number }>('SELECT tag FROM tagged ORDER BY rowid');
    const tags = rows.map(({ tag }) => tag);
    if (![this.#acknowledged.join(), this.#begun.join()].includes(tags.join()))
      this.#world.violate('bulk', `the tags are those of no commit: ${tags.join()}`);
    this.#acknowledged = tags;
    this.#begun = tags;
  }
}
