// Prisma: creates its schema from a contract, then runs nested writes, filters, aggregates, errors and transactions.
'use strict';
const { mkdtempDisposableSync } = require('fs');
const { tmpdir } = require('os');
const { join } = require('path');

const { createPostgresControlClient } = require('@prisma/orm-postgres/control');
const { default: postgres, BigNumber } = require('@prisma/orm-postgres/runtime');
const { contractFromJson } = require('@prisma/orm-postgres/static');

const contract = require('../../../build/prisma/contract.json'); // see prisma/install.sh
const url = `postgres://postgres@127.0.0.1:${process.argv[2]}/postgres`;
const db = postgres({ contract: contractFromJson(contract), url });
const { Author, Book } = db.orm.public;
const execute = (text) => db.execute(db.raw.sql(text).affectedCount().build());
const show = (value) => console.log(JSON.stringify(value));
const byId = (row) => row.id.asc();

function sqlState(error) {
  if (!error.sqlState) throw error;
  return [error.sqlState, error.constraint];
}

async function createSchema() {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'prisma'));
  const control = createPostgresControlClient({ connection: url });
  const invocation = { cwd: directory.path, dbGiven: true };
  const result = await control.dbInit({ invocation, contract, mode: 'apply', migrationsDir: directory.path });
  if (!result.ok) throw new Error(JSON.stringify(result.failure));
  show(result.value.plan.operations.map(({ label }) => label));
  show((await control.schemaVerify({ contract, strict: true })).summary);
  await control.close();
}

async function main() {
  await createSchema();
  const tides = [1, 2, 3].map((n) => (
    { title: `Tides ${n}`, price: new BigNumber(n * 2.5), tags: ['sea', `t${n}`], facts: { n } }));
  show(await Author.include('books', (books) => books.orderBy(byId))
    .create({ name: 'Ann', books: (books) => books.create(tides) }));
  show(await Author.upsert({ conflictOn: ['name'], create: { name: 'Bo' }, update: { name: 'Bob' } }));
  show(await Author.create({ name: 'Ann' }).catch(sqlState));
  show(await Book.create({ ...tides[0], authorId: 99 }).catch(sqlState));
  show(await Book.where((book, { fns }) => fns.raw`${book.facts} #> '{n}' > '1'`.returns('pg/bool@1'))
    .updateAndCount({ stage: 'PRINTED' }));
  show(await Book.where((book) => book.title.ilike('%TIDES%')).where((book) => book.author.some({ name: 'Ann' }))
    .where((book, { fns }) => fns.raw`${book.tags} @> ARRAY['sea']`.returns('pg/bool@1'))
    .orderBy(byId).cursor({ id: 1 }).limit(1).all());
  show(await Book.groupBy('stage').orderBy((book) => book.stage.desc())
    .aggregate((books) => ({ price: books.avg('price'), count: books.count() })));
  await db.transaction(async (tx) => {
    await tx.orm.public.Author.where({ name: 'Ann' }).deleteFirst();
    const { count } = await tx.orm.public.Book.aggregate((books) => ({ count: books.count() }));
    throw new Error(`${count} books before the rollback`);
  }, { isolationLevel: 'Serializable' }).catch((error) => show(error.message));
  show(await Author.include('books', (books) => books.count()).orderBy(byId).all());
  await execute`DROP TABLE "Book", "Author"`;
  await execute`DROP TYPE "Stage"`;
  await execute`DROP SCHEMA prisma CASCADE`;
}

main().finally(() => db.close());
