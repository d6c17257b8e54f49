import type { ArchiveOptions } from '../archive/options.ts';
import type { AccessOptions } from '../options/access.ts';
import type { Format } from '../output.ts';

/** Options of `quorlite volume create`. */
export type VolumeCreateOptions = AccessOptions & { readonly from: string | null };

/** Options of `quorlite volume list`. */
export type VolumeListOptions = AccessOptions & Format & { readonly dropped: boolean };

/** Options of `quorlite volume set`. */
export type VolumeSetOptions = AccessOptions & {
  readonly mode: 'attach' | 'run' | null;
  readonly forgetClaim: boolean;
};

/** Options of `quorlite volume fork`. */
export type VolumeForkOptions = AccessOptions & { readonly at: string | null };

/** Options of `quorlite volume drop`. */
export type VolumeDropOptions = AccessOptions & { readonly force: boolean };

/** Options of `quorlite volume erase`. */
export interface VolumeEraseOptions extends AccessOptions {
  readonly id: number | null;
  readonly yes: boolean;
}

/** Options of `quorlite volume accept`. */
export type VolumeAcceptOptions = AccessOptions & { readonly yes: boolean };

/** Options of `quorlite volume undrop`. */
export interface VolumeUndropOptions extends AccessOptions {
  readonly id: number | null;
  readonly as: string | null;
}

/** Options of `quorlite volume ls`, `diff` and `cat`. */
export interface BrowseOptions extends AccessOptions {
  readonly volume: string | null;
  readonly at: string | null;
}

/** Options of `quorlite volume export`. */
export interface ExportOptions extends AccessOptions, ArchiveOptions {
  readonly volume: string | null;
  readonly at: string | null;
  readonly path: string | null;
  readonly from: string | null;
  readonly allowEarlier: boolean;
}

/** Options of `quorlite volume restore`. */
export interface VolumeRestoreOptions extends AccessOptions {
  readonly volume: readonly string[] | null;
  readonly at: string | null;
  readonly undo: boolean;
  readonly force: boolean;
}

/** Options of `quorlite volume status`. */
export interface VolumeStatusOptions extends AccessOptions, Format {
  readonly volume: readonly string[] | null;
}

/** Options of `quorlite volume compact`. */
export interface VolumeCompactOptions extends AccessOptions {
  readonly volume: readonly string[] | null;
}
