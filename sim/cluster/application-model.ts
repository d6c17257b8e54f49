/**
 * What `quorlite run` promises an application. Each of its commits appends one row to one of its
 * databases, and so does each write of an outside client.
 *
 * - An acknowledged row is there once, a refused one is not, and nothing reads a row that goes.
 * - A read has every row that its own instance has committed. If all instances run, it has every
 *   row.
 * - Once an instance has read, no earlier instance commits: not in that database, and not in
 *   another.
 */

/** What the writer of a row has been told. */
export type Told = 'done' | 'refused' | 'unknown';

interface Write {
  readonly database: string;
  /** The tenure of its instance; 0 for an outside client, and if all instances run. */
  readonly tenure: number;
  /** The highest tenure that had read when the write began. */
  readonly newestReader: number;
  told: Told;
}

/** The history of one run. A row is the number of its write. */
export class ApplicationModel {
  readonly #writes: Write[] = [];
  readonly #reads: { database: string; tenure: number; rows: readonly number[] }[] = [];
  #newestReader = 0;

  /** Returns the row of a write that begins now. */
  begin(database: string, tenure: number): number {
    const newestReader = this.#newestReader;
    return this.#writes.push({ database, tenure, newestReader, told: 'unknown' }) - 1;
  }

  end(row: number, told: Told): void {
    (this.#writes[row] as Write).told = told;
  }

  /**
   * Notes that an operator was told of a stop in `tenure`. That counts like a read of that tenure.
   */
  endInstancesBefore(tenure: number): void {
    this.#newestReader = Math.max(this.#newestReader, tenure);
  }

  /** Returns the rows that a read of the instance `tenure` must have if it begins now. */
  owed(database: string, tenure: number): readonly number[] {
    const isOwed = (write: Write): boolean =>
      write.database === database &&
      write.told === 'done' &&
      (tenure === 0 || (write.tenure > 0 && write.tenure <= tenure));
    return [...this.#writes.keys()].filter((row) => isOwed(this.#writes[row] as Write));
  }

  /** Notes a read, and returns what is wrong with it, or null. */
  read(
    { database, tenure }: { readonly database: string; readonly tenure: number },
    rows: readonly number[],
    owed: readonly number[],
  ): string | null {
    this.#reads.push({ database, tenure, rows });
    this.#newestReader = Math.max(this.#newestReader, tenure);
    const missing = owed.find((row) => !rows.includes(row));
    return missing === undefined
      ? null
      : `copy ${tenure} did not read row ${missing} of ${database}`;
  }

  /** Returns what is wrong with the rows that `database` has in the end, or null. */
  judge(database: string, rows: readonly number[]): string | null {
    for (const [row, { told, tenure, newestReader, ...write }] of this.#writes.entries()) {
      if (write.database !== database) continue;
      const count = rows.filter((one) => one === row).length;
      if (count > 1 || (told === 'done' && count === 0) || (told === 'refused' && count === 1))
        return `${database} has row ${row} (${told}) ${count} times`;
      if (count === 1 && tenure > 0 && tenure < newestReader)
        return `copy ${tenure} committed row ${row} after copy ${newestReader} had read`;
    }
    for (const read of this.#reads.filter((one) => one.database === database)) {
      if (read.rows.some((row, at) => rows[at] !== row))
        return `copy ${read.tenure} read ${read.rows.join()}, but ${database} has ${rows.join()}`;
      const late = rows.slice(read.rows.length).find((row) => this.#isBefore(row, read.tenure));
      if (late !== undefined)
        return `row ${late} of an earlier copy came after copy ${read.tenure}`;
    }
    return null;
  }

  #isBefore(row: number, tenure: number): boolean {
    const write = this.#writes[row];
    return write !== undefined && write.tenure > 0 && write.tenure < tenure;
  }
}
