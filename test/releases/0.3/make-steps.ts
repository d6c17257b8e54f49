// Steps that several makers take.

import assert from 'node:assert/strict';

import type { Site } from '../site.ts';
import * as setup from './setup.ts';

/** Creates a database with every type of value, on several pages. */
export async function create(site: Site, name: string, settings = {}): Promise<setup.State> {
  await site.json(1, `PUT /databases/${name}`, settings);
  return setup.commit(
    site,
    name,
    `${name} is created`,
    'CREATE TABLE item (id INTEGER PRIMARY KEY, value, parent REFERENCES item)',
    `INSERT INTO item (value) VALUES (NULL), (-9223372036854775808), (0.5), ('Bodø 🦆'), (x'00ff'),
     (printf('%.9000c', 'x')), (random())`,
    'PRAGMA user_version = 7',
  );
}

/** Waits until the archive has the present content of all databases. */
export async function archived(site: Site): Promise<void> {
  for (const [name, content] of Object.entries(await setup.contentsOf(site))) {
    await site.eventually(async () =>
      assert.equal(await setup.archivedContent(site, name), content),
    );
  }
}

/** Returns the time and the index of each state. */
export function momentsOf(name: string, ...states: readonly setup.State[]): setup.Moments {
  return states.flatMap(({ time, index, content }) => [
    [name, time, content],
    [name, String(index), content],
  ]);
}

/** Returns only their times. An index always means the newest database with that name. */
export function timesOf(name: string, ...states: readonly setup.State[]): setup.Moments {
  return states.map(({ time, content }) => [name, time, content]);
}
