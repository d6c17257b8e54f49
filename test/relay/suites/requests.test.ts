// Tier: long

import { testRelayed } from './relayed-suite.ts';

testRelayed('cluster/http');
testRelayed('cluster/idempotency');
testRelayed('cluster/load', { 'a script reaches the change stream': 'it makes n1 the leader' });
testRelayed('grpc/cluster');
testRelayed('grpc/gate');
