import { testRegressions } from './regressions.suite.ts';

testRegressions(new URL('regressions/', import.meta.url));
