import type { SinkSettings } from '../../sqlite/request/sink-settings.ts';
import type { Encoded } from './envelopes.ts';

/** A destination for a database's row changes, such as an HTTP server or a file. */
export interface Target {
  /** Resolves when the receiver has accepted the whole batch. */
  send(batch: Encoded, signal: AbortSignal): Promise<void>;
  close(): Promise<void>;
}

/** Where the changes come from: the database's name and the node's data directory. */
export interface Place {
  readonly database: string;
  /** Identifies the sink in the cluster. It changes when the database is recreated. */
  readonly sinkId: string;
  /** The node's data directory, used by file sinks. */
  readonly directory: string;
}

/** Opens the target for a sink's settings. */
export type OpenTarget = (sink: SinkSettings, place: Place) => Promise<Target>;
