// quorlite/transport/suite: the conformance suite, run on a transport.

import { loadTransport } from 'quorlite/transport';
import { describeTransport, loopbackArena } from 'quorlite/transport/suite';

const makeTcp = await loadTransport('tcp');
describeTransport('tcp', () => loopbackArena(makeTcp));
