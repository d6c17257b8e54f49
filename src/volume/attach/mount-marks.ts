import { extendMark } from '../../process/mark.ts';

/** Backups mount ever new names, and a node has only 100,000 marks for its mounts. */
const VOLUMES_MAX = 1000;

/** The latest mark of each volume. A sweep can outlast its mount, so no new mount gets these. */
export class MountMarks {
  /** The oldest comes first. */
  readonly #marks = new Map<string, string>();
  readonly #isMounted: (volume: string) => boolean;

  constructor(isMounted: (volume: string) => boolean) {
    this.#isMounted = isMounted;
  }

  get taken(): string[] {
    return [...this.#marks.values()];
  }

  /** Returns the mark for a new mount of `volumes`. */
  draw(prefix: string, volumes: readonly string[]): string {
    const mark = extendMark(prefix, 'mount', this.taken);
    for (const volume of volumes) this.note(volume, mark);
    return mark;
  }

  /** Above the limit, it forgets the oldest volume that is not mounted. */
  note(volume: string, mark: string): void {
    this.#marks.delete(volume);
    this.#marks.set(volume, mark);
    if (this.#marks.size <= VOLUMES_MAX) return;
    const oldest = this.#marks.keys().find((name) => !this.#isMounted(name));
    if (oldest !== undefined) this.#marks.delete(oldest);
  }
}
