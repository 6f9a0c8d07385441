// Drizzle: its own migrations, queries and relations, over node-postgres and over postgres.js.
'use strict';
const { join } = require('path');

const { relations, sql, eq, and, gt, desc, count, sum, inArray } = require('drizzle-orm');
const pg = require('drizzle-orm/pg-core');

const show = (...values) => console.log(...values.map((value) => JSON.stringify(value)));

const mood = pg.pgEnum('mood', ['calm', 'wild']);
const authors = pg.pgTable('authors', {
  id: pg.serial().primaryKey(),
  name: pg.varchar({ length: 80 }).notNull().unique(),
  mood: mood().notNull().default('calm'),
  tags: pg.text().array().notNull().default(sql`'{}'::text[]`),
  since: pg.timestamp({ withTimezone: true }).notNull().defaultNow(),
});
const books = pg.pgTable('books', {
  id: pg.bigint({ mode: 'bigint' }).primaryKey().generatedAlwaysAsIdentity(),
  author: pg.integer().notNull().references(() => authors.id, { onDelete: 'cascade' }),
  title: pg.text().notNull(),
  price: pg.numeric({ precision: 8, scale: 2 }).notNull(),
  about: pg.jsonb(),
  day: pg.date(),
}, (table) => [
  pg.index('books_by_author').on(table.author, table.price.desc()),
  pg.check('has_price', sql`${table.price} >= 0`),
]);
const schema = {
  authors,
  books,
  authorRelations: relations(authors, ({ many }) => ({ books: many(books) })),
  bookRelations: relations(books, ({ one }) => (
    { writer: one(authors, { fields: [books.author], references: [authors.id] }) })),
};

async function refused(query) {
  try {
    await query;
    show('accepted');
  } catch (error) {
    const { code, constraint, constraint_name: name, detail } = error.cause ?? error;
    show({ code, constraint: constraint ?? name, detail });
  }
}

async function use(db, migrate) {
  const migrations = { migrationsFolder: join(__dirname, 'drizzle_migrations') };
  await migrate(db, migrations);
  await migrate(db, migrations);

  const people = await db.insert(authors).values([
    { name: 'Ada', tags: ['a,b', 'c "d"'] }, { name: 'Bob', mood: 'wild', since: new Date(0) },
  ]).returning({ id: authors.id, mood: authors.mood, tags: authors.tags });
  show(people);
  await db.insert(books).values([1, 2, 3, 4].map((n) => (
    {
      author: people[n % 2].id, title: `book ${n}`, price: `${n}.50`, about: { pages: 100 * n }, day: `2024-02-2${n}`,
    })));
  const found = await db.select().from(books).where(and(gt(books.price, '1'), inArray(books.author, [1, 2])))
    .orderBy(desc(books.price)).limit(2);
  show(found.map((book) => ({ ...book, id: String(book.id) })));
  show(await db.select({ name: authors.name, books: count(), total: sum(books.price) }).from(authors)
    .leftJoin(books, eq(books.author, authors.id)).groupBy(authors.name).orderBy(authors.name));
  show(await db.query.authors.findMany({
    columns: { name: true }, orderBy: authors.id,
    with: { books: { columns: { title: true, about: true, day: true }, orderBy: books.title, limit: 1 } },
  }));
  show(await db.query.books.findFirst({
    columns: { title: true, price: true }, where: eq(books.title, 'book 3'),
    with: { writer: { columns: { name: true, since: true } } },
  }));
  const dear = db.$with('dear').as(db.select({ author: books.author }).from(books).where(gt(books.price, '3')));
  show(await db.with(dear).select({ name: authors.name }).from(authors).innerJoin(dear, eq(dear.author, authors.id))
    .orderBy(authors.name));
  const byName = db.select({ id: authors.id }).from(authors).where(eq(authors.name, sql.placeholder('name')))
    .prepare('by_name');
  show(await byName.execute({ name: 'Bob' }), await byName.execute({ name: 'nobody' }));
  show(await db.insert(authors).values({ name: 'Ada', mood: 'wild' })
    .onConflictDoUpdate({ target: authors.name, set: { mood: sql`excluded.mood` } })
    .returning({ id: authors.id, mood: authors.mood }));

  await db.transaction(async (tx) => {
    await tx.update(books).set({ price: sql`${books.price} * 2` }).where(eq(books.author, 1));
    await tx.transaction(async (inner) => {
      await inner.delete(books);
      inner.rollback();
    }).catch(({ message }) => show(message));
  }, { isolationLevel: 'repeatable read' });
  show(await db.select({ total: sum(books.price) }).from(books), await db.$count(books, gt(books.price, '5')));
  await refused(db.insert(authors).values({ name: 'Bob' }));
  await refused(db.insert(books).values({ author: 9, title: 'lost', price: '1' }));
  await refused(db.insert(books).values({ author: 1, title: 'free', price: '-1' }));
  await refused(db.insert(authors).values({ name: 'C', mood: 'odd' }));
  await db.delete(authors).where(eq(authors.id, 1));
  show(await db.$count(books));
  await db.execute(sql`DROP TABLE books, authors; DROP TYPE mood; DROP SCHEMA drizzle CASCADE`);
}

async function main() {
  const place = { host: '127.0.0.1', port: Number(process.argv[2]), user: 'postgres', database: 'postgres' };
  const pool = new (require('pg').Pool)(place);
  await use(require('drizzle-orm/node-postgres').drizzle(pool, { schema }),
    require('drizzle-orm/node-postgres/migrator').migrate).finally(() => pool.end());
  const { default: postgres } = require('postgres');
  const client = postgres({ ...place, onnotice: ({ code, message }) => show({ code, message }) });
  await use(require('drizzle-orm/postgres-js').drizzle(client, { schema }),
    require('drizzle-orm/postgres-js/migrator').migrate).finally(() => client.end());
}

main().catch((error) => {
  console.error(error);
  process.exitCode = 1;
});
