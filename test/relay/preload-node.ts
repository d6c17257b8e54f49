// `preload.ts` loads this into the processes of nodes.

import { redirectNodes } from './redirect.ts';

redirectNodes((line) => process.stderr.write(`${line}\n`));
