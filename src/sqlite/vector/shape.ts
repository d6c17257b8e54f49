/** The declared types of columns that hold vectors. */

import { foldName } from '../../base/pure/text.ts';
import { DIMENSIONS_MAX, type StoredType } from './format.ts';

/** The vectors that a column holds. */
export interface Shape {
  readonly type: StoredType;
  readonly dimensions: number;
}

const COLUMN_TYPES: Readonly<Record<string, StoredType>> = {
  '32': 'float32',
  '64': 'float64',
  '8': 'float8',
  '1bit': '1bit',
};

/** Parses a declared type such as `F32_BLOB(384)`. Returns null for any other type. */
export function shapeIn(declared: string): Shape | null {
  const [, long, short, count] =
    /^(?:float(\w+)|f(\w+)_blob)\s*\(\s*(\d+)\s*\)$/.exec(foldName(declared)) ?? [];
  const type = Object.entries(COLUMN_TYPES).find(([name]) => name === (long ?? short))?.[1];
  const dimensions = Number(count);
  const isValid = type !== undefined && dimensions >= 1 && dimensions <= DIMENSIONS_MAX;
  return isValid ? { type, dimensions } : null;
}
