import type { OwnFunction } from '../wasm/own-functions.ts';
import { readVector, type StoredType, vectorText, writeVector } from './format.ts';

/** libSQL's functions that convert a vector. */
export const CONVERSIONS: readonly OwnFunction[] = [
  conversion('vector', 'float32'),
  conversion('vector32', 'float32'),
  conversion('vector64', 'float64'),
  conversion('vector8', 'float8'),
  conversion('vector1bit', '1bit'),
  {
    name: 'vector_extract',
    arity: 1,
    call: ([value = null], { charge }) => vectorText(readVector(value), charge),
  },
];

function conversion(name: string, type: StoredType): OwnFunction {
  return {
    name,
    arity: 1,
    call: ([value = null]) => {
      const vector = readVector(value, type === 'float64' ? type : 'float32');
      // Quantizing again could change the bytes.
      return vector.type === 'float8' && type === 'float8' ? value : writeVector(vector, type);
    },
  };
}
