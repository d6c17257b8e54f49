/** How a node uses a file, which decides where the file may be. */
export type OwnFileUse =
  /** The node trusts the file. It belongs in no volume, and the application must not change it. */
  | 'trusted'
  /** The node trusts the file too, but has finished with it before any volume is mounted. */
  | 'before-mounts'
  /** The application provides the file. It belongs in none of that application's volumes. */
  | 'from-application';

/** A file, folder or socket that a node itself opens. */
export interface OwnFile {
  /** An absolute path, which need not exist. */
  readonly path: string;
  /** Where the path comes from, such as `--jwt-key`. */
  readonly source: string;
  /** What a message calls the file, such as `the key of tokens (--jwt-key)`. */
  readonly what: string;
  readonly use: OwnFileUse;
}
