// postgres.js: tagged queries, its own types, streams of COPY, cursors, savepoints, notifications.
'use strict';
const { Readable } = require('stream');
const { pipeline } = require('stream/promises');

const { default: postgres } = require('postgres');

const options = {
  host: '127.0.0.1', port: Number(process.argv[2]), username: 'postgres', database: 'postgres', max: 3,
  onnotice: ({ severity, code, message }) => show({ severity, code, message }),
  types: { bigint: postgres.BigInt },
};
const sql = postgres(options);

const asText = (_, value) => (typeof value === 'bigint' ? `${value}n` : value);
const show = (...values) => console.log(...values.map((value) => JSON.stringify(value, asText)));

async function refused(query) {
  try {
    await query;
    show('accepted');
  } catch (error) {
    const { code, message, detail, constraint_name: constraint, table_name: table, position } = error;
    show({ code, message, detail, constraint, table, position });
  }
}

async function types() {
  const values = {
    small: 7, large: 9007199254740993n, exact: '12.340', double: 0.1, yes: true, words: 'naïve ☃',
    bytes: Buffer.from([0, 255]), at: new Date(Date.UTC(2024, 1, 29, 12, 30, 0, 5)), day: '2024-02-29', list: [1, 2, 3],
    names: ['a "b"', null, 'c,d'],
    doc: { a: [1, null, { b: 'x' }] }, id: 'a81bc81b-dead-4e5d-abff-90865d1e13b1',
  };
  await sql`CREATE TABLE kinds (small int2, large int8, exact numeric(10, 3), double float8, yes bool, words text,
    bytes bytea, at timestamptz, day date, list int4[], names text[], doc jsonb, id uuid)`;
  const [row] = await sql`INSERT INTO kinds ${sql(values)} RETURNING *`;
  show(row);
  show(await sql`SELECT words, list FROM kinds WHERE doc @> ${sql.json({ a: [1] })} AND id = ${values.id}
    AND small = ANY(${[6, 7]}) AND bytes = ${values.bytes}`);
  const statement = await sql`SELECT ${1}::int8 + large, ${'x'} || words, ${[1.5]}::numeric[] FROM kinds`.describe();
  show(statement.types, statement.columns.map(({ name, type }) => [name, type]));
  show(await sql`SELECT ${null}::text IS NULL AS nothing, ${'1 day 02:03'}::interval AS span`);
  show((await sql`SELECT * FROM kinds`.raw())[0].map(String));
  show(await sql`SELECT 1 AS a, 2 AS a, 3`.values());
  show(await sql`SELECT 1 AS one; SELECT 2 AS two`.simple());
}

async function rows() {
  await sql`CREATE TABLE jobs (id int PRIMARY KEY GENERATED ALWAYS AS IDENTITY, what text UNIQUE NOT NULL,
    weight int CHECK (weight < 1000))`;
  await sql`CREATE TABLE IF NOT EXISTS jobs (id int)`;
  const written = await sql`INSERT INTO jobs ${sql([...'abcdef'].map((what, weight) => ({ what, weight })))}`;
  show(written.count, written.command);
  show(await sql`UPDATE jobs SET ${sql({ weight: 50 })} WHERE what IN ${sql(['a', 'b'])}
    RETURNING ${sql(['id', 'weight'])}`);
  show(await sql`UPDATE jobs SET weight = news.weight::int
    FROM (VALUES ${sql([['c', 60], ['d', 70]])}) AS news (what, weight)
    WHERE jobs.what = news.what RETURNING jobs.*`);
  const heavy = sql`WHERE weight > ${10}`;
  show(await sql`SELECT what FROM ${sql('jobs')} ${heavy} ORDER BY ${sql('weight')}, id`);
  for await (const some of sql`SELECT id FROM jobs ORDER BY id`.cursor(4)) show(some.map(({ id }) => id));
  await sql`SELECT what FROM jobs ORDER BY id DESC LIMIT 2`.forEach(({ what }) => show(what));
  show(await Promise.all([1, 2, 3, 4, 5].map((id) => sql`SELECT what FROM jobs WHERE id = ${id}`)));
}

async function transactions() {
  show(await sql.begin('ISOLATION LEVEL SERIALIZABLE', async (tx) => {
    await tx`DELETE FROM jobs WHERE what = 'a'`;
    await tx.savepoint(async (inner) => {
      await inner`DELETE FROM jobs`;
      throw new Error('taken back');
    }).catch(({ message }) => show(message));
    return Promise.all([tx`SELECT count(*) FROM jobs`, tx`SHOW transaction_isolation`]);
  }));
  await refused(sql.begin((tx) => [tx`DELETE FROM jobs`, tx`SELECT 1 / ${0}::int`]));
  await refused(sql.begin('READ ONLY', (tx) => tx`DELETE FROM jobs`));
  show(await sql`SELECT count(*) FROM jobs`);
  const own = await sql.reserve();
  await own`SET application_name = 'mine'`;
  show(await own`SHOW application_name`);
  own.release();
}

async function errors() {
  await refused(sql`INSERT INTO jobs ${sql({ what: 'b' })}`);
  await refused(sql`INSERT INTO jobs ${sql({ what: 'x', weight: 5000 })}`);
  await refused(sql`INSERT INTO jobs ${sql({ weight: 1 })}`);
  await refused(sql`SELECT wat FROM jobs`);
  await refused(sql`SELECT ${'x'}::int`);
  await refused(sql`SELEC ${1}`);
  await refused(sql.unsafe('SELECT $1::int; SELECT 2', [1]));
  const slow = sql`SELECT pg_sleep(30)`;
  const ended = refused(slow);
  while (!(await sql`SELECT 1 FROM pg_stat_activity WHERE state = 'active' AND query = 'SELECT pg_sleep(30)'`).count);
  slow.cancel();
  await ended;
}

async function streams() {
  const into = await sql`COPY jobs (id, what, weight) FROM STDIN`.writable();
  await pipeline(Readable.from(['7\tg\t\\N\n8\t', 'h\t8\n']), into);
  let text = '';
  const from = await sql`COPY (SELECT * FROM jobs ORDER BY id) TO STDOUT (FORMAT csv)`.readable();
  for await (const chunk of from) text += chunk;
  show(text);
}

async function news() {
  let heard;
  const first = new Promise((resolve) => { heard = resolve; });
  const { unlisten } = await sql.listen('news', heard);
  await sql.notify('news', 'hello');
  show(await first);
  await unlisten();
}

async function main() {
  for (const part of [types, rows, transactions, errors, streams, news]) {
    show(part.name);
    await part();
  }
  await sql`DROP TABLE kinds, jobs`;
}

main().catch((error) => {
  console.error(error);
  process.exitCode = 1;
}).finally(() => sql.end());
