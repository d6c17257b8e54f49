import type { Scene } from './plans.ts';

/** The deliberate bugs that random faults seldom show, each with the scene that shows it. */
export const SCENE_OF_BUG: Readonly<Record<string, Scene>> = {
  'application: starts empty while a node is away': 'absent owner',
  'application: a deposed copy goes on': 'lost host',
  'application: nobody vacates a lost term': 'lost host',
  'application: reads before it has caught up': 'lagging successor',
  'application: fences only the database in use': 'late fence',
  'application: takes an unknown outcome for a rollback': 'unanswered commit',
  'application: a replica asks for the leadership': 'replica host',
  'script: its copy replaces a database that has changed': 'busy scripts',
  'catalog: reads all rows after each change': 'many databases',
};
