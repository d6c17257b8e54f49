import assert from 'node:assert/strict';

import { silentLogger } from '../../src/base/pure/logger.ts';
import { problemsOf, withProblems } from '../../src/base/pure/problems/list.ts';
import { SYSTEM_CLOCK } from '../../src/base/system/system.ts';
import { until } from '../cluster/nodes.ts';
import { LibraryCluster } from '../library/nodes.ts';
import type { Visitor } from './visitor.ts';

const LOSS = 'The database <b>shop</b> went back by 12 s';

/** Raises a problem and two losses on one node, and handles them in the console of another. */
export async function dismissLoss(user: Visitor): Promise<void> {
  await using cluster = await LibraryCluster.start(3);
  const logger = withProblems(silentLogger, SYSTEM_CLOCK);
  const list = problemsOf(logger);
  await cluster.node(2).close();
  cluster.nodes[2] = await cluster.open(2, { logger });
  list.raise({ kind: 'several-secrets' });
  list.raise({ kind: 'recovery-loss', subject: 'shop', message: LOSS });
  list.raise({ kind: 'recovery-loss', subject: 'wiki', message: 'The volume wiki is incomplete' });
  const stored = (): string[] => list.current().flatMap(({ id, subject }) => (id ? subject : []));
  await until('both losses', () => stored().length === 2 || null);

  await user.page.goto(`http://${cluster.urls[0]}/console/`);
  const items = user.page.locator('.card > .findings li');
  const problem = items.filter({ hasText: 'n3: The node accepts several cluster secrets' });
  const loss = items.filter({ hasText: LOSS });
  await problem.waitFor();
  assert.equal(await problem.getByRole('button').count(), 0);
  assert.match(await loss.innerText(), /seen by n3 at \d{4}-/);
  await user.shoot('problems');

  await user.press('Dismiss', loss);
  await user.shoot('dismiss');
  await user.press('Dismiss', user.page.getByRole('dialog'));
  await loss.waitFor({ state: 'detached' });
  assert.deepEqual(stored(), ['wiki']);
  list.clear({ kind: 'several-secrets' });
  await problem.waitFor({ state: 'detached' });
  await user.page.goto('about:blank');
}
