/** The objects of an archive. They are written once, and never change. */
export interface Store {
  /** The URL of the archive, for messages. */
  readonly place: string;
  /** Returns an object, or what it has of a range; null if it is missing. */
  get(name: string, range?: Range): Promise<Uint8Array | null>;
  /** Stores an object, unless one has this name. Returns whether it did. */
  create(name: string, bytes: Uint8Array): Promise<boolean>;
  /** Returns the names in a folder such as `log/` that lie between two names, in order. */
  list(folder: string, between?: Between): Promise<string[]>;
  /** Removes an object, if it exists. */
  remove(name: string): Promise<void>;
}

/** A part of an object. */
export interface Range {
  readonly offset: number;
  readonly bytes: number;
}

/** Bounds that the names exclude. */
export interface Between {
  readonly after?: string;
  readonly before?: string;
}

/** Opens the archive at a URL, without any request. `signal` ends all requests. */
export type OpenStore = (url: string, signal: AbortSignal) => Store;
