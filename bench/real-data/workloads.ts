/** The statements that run on the shop. Their final result does not depend on their order. */
import { type Draw, PRODUCTS, type Shop, textOf } from './shop.ts';

type Statement = readonly [sql: string, ...parameters: (string | number)[]];

/** One request of rqlite's API. */
export interface SqlRequest {
  readonly path: string;
  readonly statements: readonly Statement[];
}

/** A row of the report. Several requests are shared by eight clients, after a warm-up. */
export interface ShopWorkload {
  readonly name: string;
  readonly requests: number;
  readonly next: (shop: Shop, draw: Draw) => SqlRequest;
}

const JOIN = `SELECT c.region, count(*), sum(s.amount) FROM customers c
  JOIN sales s ON s.customer = c.id WHERE c.id BETWEEN ? AND ? GROUP BY 1 ORDER BY 1`;
const SALES_OF_CUSTOMER = 'SELECT * FROM sales WHERE customer = ?';

/** The rows in the order in which they run. */
export const SHOP_WORKLOADS: readonly ShopWorkload[] = [
  {
    name: 'scan',
    requests: 1,
    next: () => query("SELECT count(*) FROM sales WHERE note LIKE '%abc%'"),
  },
  {
    name: 'group',
    requests: 1,
    next: () => query('SELECT day, count(*), sum(amount) FROM sales GROUP BY day ORDER BY day'),
  },
  { name: 'large-join', requests: 1, next: (shop) => query(JOIN, 1, shop.customers / 5) },
  {
    name: 'create-index',
    requests: 1,
    next: () => execute(['CREATE INDEX sales_by_day ON sales(day)']),
  },
  {
    name: 'update-tenth',
    requests: 1,
    next: () => execute(['UPDATE sales SET amount = amount + 1 WHERE id % 10 = 0']),
  },
  {
    name: 'read-key',
    requests: 8000,
    next: (shop, draw) => query('SELECT * FROM sales WHERE id = ?', draw(shop.sales)),
  },
  {
    name: 'read-30',
    requests: 2400,
    next: (shop, draw) => query(SALES_OF_CUSTOMER, draw(shop.customers)),
  },
  { name: 'small-join', requests: 640, next: report },
  {
    name: 'update-30',
    requests: 640,
    next: (shop, draw) =>
      execute(['UPDATE sales SET amount = amount + 1 WHERE customer = ?', draw(shop.customers)]),
  },
  {
    name: 'insert-32k',
    requests: 640,
    next: (_, draw) => execute(['INSERT INTO documents(body) VALUES(?)', textOf(32_000, draw)]),
  },
  { name: 'mix', requests: 2000, next: mix },
];

/** Sums up all that the workloads change. Every system must give the same answer. */
export const TOTALS: SqlRequest = query(
  `SELECT count(*), sum(amount), (SELECT sum(balance) FROM customers),
    (SELECT sum(stock) FROM products), (SELECT sum(amount) FROM payments),
    (SELECT sum(length(body)) FROM documents) FROM sales`,
);

/** Orders and payments have the shares that TPC-C gives them. The rest only reads. */
function mix(shop: Shop, draw: Draw): SqlRequest {
  const percent = draw(100);
  if (percent <= 45) return order(shop, draw);
  if (percent <= 88) return payment(shop, draw);
  if (percent <= 94) return query(SALES_OF_CUSTOMER, draw(shop.customers));
  return report(shop, draw);
}

function order(shop: Shop, draw: Draw): SqlRequest {
  const customer = draw(shop.customers);
  const products = Array.from({ length: 4 + draw(11) }, () => draw(PRODUCTS));
  const sell = 'INSERT INTO sales SELECT NULL, ?, id, 366, price, ? FROM products WHERE id = ?';
  const lines = products.flatMap((product): Statement[] => [
    ['UPDATE products SET stock = stock - 1 WHERE id = ?', product],
    [sell, customer, textOf(145, draw), product],
  ]);
  return execute(...lines);
}

function payment(shop: Shop, draw: Draw): SqlRequest {
  const customer = draw(shop.customers);
  const amount = draw(5000);
  return execute(
    ['UPDATE customers SET balance = balance + ? WHERE id = ?', amount, customer],
    ['INSERT INTO payments VALUES(NULL, ?, ?, ?)', customer, amount, textOf(24, draw)],
  );
}

function report(shop: Shop, draw: Draw): SqlRequest {
  const first = draw(shop.customers - 9);
  return query(JOIN, first, first + 9);
}

function query(...statement: Statement): SqlRequest {
  return { path: '/db/query?db_timeout=10m&timeout=10m', statements: [statement] };
}

function execute(...statements: Statement[]): SqlRequest {
  return { path: '/db/execute?transaction&db_timeout=10m&timeout=10m', statements };
}
