/**
 * Transfers in interactive transactions. Each writes balances that the client has computed from
 * its reads, so a lost update or half a transaction changes the total.
 */
import { must } from '../../../src/base/pure/assert.ts';
import type { Scene, Traffic } from '../scene.ts';
import { createDatabase, isRefusal } from './databases.ts';

const ACCOUNTS = [0, 1, 2, 3, 4];
const OPENING_CENTS = 1000;
const TELLERS = 2;

/** How many transfers were sent, and what the clients were told. */
interface Transfers {
  begun: number;
  acknowledged: number;
  refused: number;
}

/** Starts the workload. */
export async function bank(scene: Scene): Promise<Traffic> {
  const { testbed, findings, random } = scene;
  const total = findings.check('the bank has its total, and no negative balance');
  const counted = findings.check('the bank has each acknowledged transfer, and no refused one');
  await createDatabase(testbed.client, 'bank', [
    'CREATE TABLE account (id INTEGER PRIMARY KEY, cents INTEGER, debits INTEGER)',
    ...ACCOUNTS.map((id) => `INSERT INTO account VALUES (${id}, ${OPENING_CENTS}, 0)`),
  ]);
  const transfers: Transfers = { begun: 0, acknowledged: 0, refused: 0 };
  const audit = async (): Promise<void> => {
    const database = testbed.clientOf(random.pick(testbed.nodes)).database('bank');
    const least = transfers.acknowledged;
    const row = await database.get<{ cents: number; lowest: number; debits: number }>`
      SELECT sum(cents) AS cents, min(cents) AS lowest, sum(debits) AS debits FROM account`;
    const { cents, lowest, debits } = must(row, () => 'The sums have no row');
    const most = transfers.begun - transfers.refused;
    const isRight = cents === ACCOUNTS.length * OPENING_CENTS && lowest >= 0;
    total.judge(isRight, () => `the total is ${cents}, and the lowest balance ${lowest}`);
    counted.judge(
      least <= debits && debits <= most,
      () => `${debits} transfers, and not ${least} to ${most}`,
    );
  };
  const teller = { name: 'bank transfer', everyMs: 1000, step: () => transfer(scene, transfers) };
  return {
    loops: [
      ...Array.from({ length: TELLERS }, () => teller),
      { name: 'bank audit', everyMs: 1000, step: audit },
    ],
    finish: audit,
  };
}

async function transfer({ testbed, random }: Scene, transfers: Transfers): Promise<void> {
  const database = testbed.clientOf(random.pick(testbed.nodes)).database('bank');
  const [from, to] = random.shuffle(ACCOUNTS) as [number, number];
  transfers.begun++;
  try {
    await database.transaction(async (tx) => {
      const balanceOf = async (id: number): Promise<number> => {
        const row = await tx.get<{ cents: number }>`SELECT cents FROM account WHERE id = ${id}`;
        return must(row, () => `Account ${id} is missing`).cents;
      };
      const source = await balanceOf(from);
      const target = await balanceOf(to);
      const cents = random.below(source + 1);
      await tx.execute`UPDATE account SET cents = ${source - cents}, debits = debits + 1
        WHERE id = ${from}`;
      await tx.execute`UPDATE account SET cents = ${target + cents} WHERE id = ${to}`;
    });
    transfers.acknowledged++;
  } catch (error) {
    if (isRefusal(error)) transfers.refused++;
    throw error;
  }
}
