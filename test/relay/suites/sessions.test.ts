// Tier: long

import { testRelayed } from './relayed-suite.ts';

testRelayed('compat/protobuf');
testRelayed('library/client');
testRelayed('library/foreign-keys');
testRelayed('library/hrana-clients');
testRelayed('library/hrana-stream');
testRelayed('library/same-as-connections');
