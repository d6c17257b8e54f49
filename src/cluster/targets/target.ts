import type { SinkSettings } from '../../sqlite/request/sink-settings.ts';
import type { Parcel, Shape } from './envelopes.ts';

/** A destination for a database's row changes, such as an HTTP server or a file. */
export interface Target {
  /** What the receiver accepts. Default: whole batches of any size. */
  readonly shape?: Shape;
  /** Resolves when the receiver has accepted the whole parcel. */
  send(parcel: Parcel, signal: AbortSignal): Promise<void>;
  close(): Promise<void>;
}

/** Where the changes come from: the database's name and the node's data directory. */
export interface Place {
  readonly database: string;
  /** Differs between clusters, between databases, and between sinks that had the same name. */
  readonly sinkId: string;
  /** The node's data directory, used by file sinks. */
  readonly directory: string;
}

/** Opens the target for a sink's settings. */
export type OpenTarget = (sink: SinkSettings, place: Place) => Promise<Target>;

/** A receiver refused a parcel, and asked for a pause before the next attempt. */
export class BusyError extends Error {
  readonly pauseMs: number;

  constructor(message: string, pauseMs: number) {
    super(message);
    this.pauseMs = pauseMs;
  }
}
