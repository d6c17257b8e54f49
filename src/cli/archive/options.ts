/** Options of the commands that read an archive. */
export interface ArchiveOptions {
  readonly archiveKey: string | null;
}

/** Options of `quorlite restore`. */
export interface RestoreOptions extends ArchiveOptions {
  readonly from: string | null;
  readonly db: string;
  readonly at: string | null;
  readonly allowEarlier: boolean;
}
