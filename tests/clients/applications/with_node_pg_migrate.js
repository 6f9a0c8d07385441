// node-pg-migrate: migrations there and back, and what they leave behind.
'use strict';
const { join } = require('path');

const { runner } = require('node-pg-migrate');
const { Client } = require('pg');

const show = (...values) => console.log(...values.map((value) => JSON.stringify(value)));

async function main() {
  const client = new Client({ host: '127.0.0.1', port: process.argv[2], user: 'postgres', database: 'postgres' });
  await client.connect();
  const move = async (direction, count) => show((await runner({
    dbClient: client, dir: join(__dirname, 'pg_migrate'), migrationsTable: 'pgmigrations', direction, count,
    log: () => {},
  })).map(({ name }) => name));
  const look = async () => {
    show((await client.query(`SELECT table_name, column_name, data_type, is_nullable, column_default
      FROM information_schema.columns WHERE table_schema = 'public'
      ORDER BY 1, ordinal_position`)).rows.map(Object.values));
    show((await client.query(`SELECT conname, pg_get_constraintdef(oid) FROM pg_constraint
      WHERE connamespace = 'public'::regnamespace ORDER BY 1`)).rows.map(Object.values));
  };
  try {
    await move('up', 1);
    await look();
    await move('up');
    await look();
    await client.query("INSERT INTO shops (name) VALUES ('Corner')");
    show((await client.query("INSERT INTO things (shop, size) SELECT id, 'huge' FROM shops RETURNING *")).rows);
    await move('down', 1);
    await look();
    await move('up');
    await client.query('DROP VIEW dear; DROP TABLE things, shops, pgmigrations; DROP TYPE size; DROP SEQUENCE numbers');
  } finally {
    await client.end();
  }
}

main().catch((error) => {
  console.error(error);
  process.exitCode = 1;
});
