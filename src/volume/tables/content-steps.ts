import type { InodeNumber, MetadataChange } from '../core/protocol.ts';

/** Writes to one file that follow each other, from `start` up to `stop`. */
export interface WriteRun {
  readonly kind: 'write';
  readonly ino: InodeNumber;
  readonly start: number;
  stop: number;
  readonly pieces: Uint8Array[];
  /** `synced`: a call has waited right after one of the writes. `moved`: no call has made them. */
  manner: 'plain' | 'synced' | 'moved';
}

/** The blocks of a cut that `isDeferred` are deleted in later transactions. */
export type CutStep = Extract<MetadataChange, { kind: 'cut' }> & { readonly isDeferred: boolean };

/** A change of a file's bytes. */
export type ContentStep = WriteRun | CutStep;

/** Returns the changes of which a step was made. */
export function changesIn(step: ContentStep): MetadataChange[] {
  if (step.kind === 'cut') return [step];
  const writes: MetadataChange[] = [];
  let position = step.start;
  for (const data of step.pieces) {
    writes.push({ kind: 'write', ino: step.ino, position, data });
    position += data.length;
  }
  return writes;
}
