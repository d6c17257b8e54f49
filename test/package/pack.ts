// Packs and installs the tarball ahead of the tests that share it. Without this, the first of them
// does that, and has the CPU time of it.

import { Installed } from './installed.ts';

await using _installed = await Installed.from('tarball');
