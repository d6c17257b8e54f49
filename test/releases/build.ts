// Builds the earlier releases that the tests of upgrades run. Without this, the first such test on
// a machine does that, and has the CPU time of it.

import { checkout } from '../../scripts/release/checkout.ts';
import { PREVIOUS, releaseOf } from './releases.ts';

const releases = [releaseOf('0.5'), releaseOf('0.6'), releaseOf('0.7'), PREVIOUS];
await Promise.all(releases.map(({ commit }) => checkout(commit)));
