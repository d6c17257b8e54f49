// Databases whose indexes release 0.3 built with its own `soundex`, or damaged in ALTER COLUMN.

import { join } from 'node:path';

export const COMMIT = 'a0cd063abcaeb6df9d7ccef8a772eddebb9eaf6f';

/** A data directory, its archive and a backup of each database, as `make.ts` wrote them. */
export const PACK: string = join(import.meta.dirname, 'data.br');

/** The codes of Müller and Núñez are M460 and N200 in release 0.3, and M246 and N222 in SQLite. */
const PEOPLE = `CREATE TABLE person (id INTEGER PRIMARY KEY, name TEXT, note,
    code AS (soundex(name)) STORED, later AS ("SOUNDEX" (name)));
  CREATE INDEX by_sound ON person (soundex(name)); CREATE INDEX by_code ON person (code);
  CREATE INDEX by_later ON person (later);
  CREATE INDEX millers ON person (id) WHERE soundex(name) = 'M460';
  CREATE TABLE log (id); CREATE TRIGGER noted AFTER UPDATE ON person
    BEGIN INSERT INTO log VALUES (new.id); END;
  INSERT INTO person (name) VALUES ('Müller'), ('Núñez'), ('Miller')`;

const ITEMS = (
  index: string,
): string => `CREATE TABLE item (id INTEGER PRIMARY KEY, qty TEXT, note);
  CREATE ${index} by_qty ON item (qty); CREATE INDEX texts ON item (id) WHERE typeof(qty) = 'text';
  INSERT INTO item VALUES (1, '5', 'a'), (2, '05', 'b');
  ALTER TABLE item ALTER COLUMN qty TO qty integer`;

/** The statements for each database. */
export const DATABASES: Readonly<Record<string, string>> = {
  main: PEOPLE,
  asleep: PEOPLE,
  clash: `CREATE TABLE person (name); CREATE UNIQUE INDEX by_sound ON person (soundex(name));
    INSERT INTO person VALUES ('Müller'), ('Mclr')`,
  altered: `${ITEMS('INDEX')}; UPDATE item SET note = 'z' WHERE id = 1`,
  doubled: `${ITEMS('UNIQUE INDEX')}; UPDATE item SET note = 'z'`,
};
