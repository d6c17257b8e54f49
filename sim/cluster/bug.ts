/** A replacement of text that occurs once in a file under `src`. */
export type Edit = readonly [file: string, right: string, wrong: string];

/** A deliberate bug, which shows that a story would find a real one. */
export interface Bug {
  /** The name of the story that finds it, or the path of a unit test that does. */
  readonly story: string;
  /** The seed that finds it, if 1 does not. Instead of a later seed, write a script. */
  readonly seed?: 2 | 3;
  readonly edits: readonly Edit[];
}
