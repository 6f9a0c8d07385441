// Prisma's client with its pg adapter: nested writes, filters, aggregates, errors and transactions.
'use strict';
const { PrismaPg } = require('@prisma/adapter-pg');
const { PrismaClient } = require('@prisma/client');

const connectionString = `postgres://postgres@127.0.0.1:${process.argv[2]}/postgres`;
const db = new PrismaClient({ adapter: new PrismaPg({ connectionString }) });
const show = (value) => console.log(JSON.stringify(value));

async function main() {
  await db.$executeRaw`CREATE TYPE "Stage" AS ENUM ('DRAFT', 'PRINTED')`;
  await db.$executeRaw`CREATE TABLE "Author" (id serial PRIMARY KEY, name text NOT NULL UNIQUE)`;
  await db.$executeRaw`CREATE TABLE "Book" (id serial PRIMARY KEY, title text NOT NULL, price decimal(65, 30) NOT NULL,
    stage "Stage" NOT NULL, tags text[], facts jsonb, "authorId" int NOT NULL REFERENCES "Author" ON DELETE CASCADE)`;
  const orderBy = { id: 'asc' };
  const create = [1, 2, 3].map((n) => ({ title: `Tides ${n}`, price: n * 2.5, tags: ['sea', `t${n}`], facts: { n } }));
  show(await db.author.create({ data: { name: 'Ann', books: { create } }, include: { books: { orderBy } } }));
  show(await db.author.upsert({ where: { name: 'Bo' }, create: { name: 'Bo' }, update: { name: 'Bob' } }));
  show(await db.author.create({ data: { name: 'Ann' } }).catch((error) => error.code));
  show(await db.book.create({ data: { title: 'x', price: 1, authorId: 99 } }).catch((error) => error.code));
  show(await db.book.updateMany({ where: { facts: { path: ['n'], gt: 1 } }, data: { stage: 'PRINTED' } }));
  const where = { title: { contains: 'TIDES', mode: 'insensitive' }, tags: { has: 'sea' }, author: { name: 'Ann' } };
  show(await db.book.findMany({ where, orderBy, cursor: { id: 1 }, skip: 1, take: 1 }));
  show(await db.book.groupBy({ by: ['stage'], _avg: { price: true }, _count: true, orderBy: { stage: 'desc' } }));
  await db.$transaction(async (tx) => {
    await tx.author.delete({ where: { name: 'Ann' } });
    throw new Error(`${await tx.book.count()} books before the rollback`);
  }, { isolationLevel: 'Serializable', timeout: 60000 }).catch((error) => show(error.message));
  show(await db.author.findMany({ include: { _count: true }, orderBy }));
  await db.$executeRaw`DROP TABLE "Book", "Author"`;
  await db.$executeRaw`DROP TYPE "Stage"`;
}

main().finally(() => db.$disconnect());
