// Knex: six tables by its migrations, used through its query builder, taken back.
'use strict';
const { join } = require('path');

const knex = require('knex')({
  client: 'pg',
  connection: { host: '127.0.0.1', port: process.argv[2], user: 'postgres', database: 'postgres' },
  pool: { min: 0, max: 4 },
});

const show = (...values) => console.log(...values.map((value) => JSON.stringify(value)));

async function refused(query) {
  try {
    await query;
    show('accepted');
  } catch ({ code, constraint, table, column, detail }) {
    show({ code, constraint, table, column, detail });
  }
}

async function main() {
  const migrations = { directory: join(__dirname, 'knex_migrations') };
  const [batch, files] = await knex.migrate.latest(migrations);
  show(batch, files);
  show(await knex.migrate.currentVersion(migrations));

  const teams = await knex('teams').insert([{ name: 'north' }, { name: 'south' }], ['id', 'name']);
  show(teams);
  const players = await knex('players').insert(
    Array.from({ length: 6 }, (_, n) => (
      { team_id: teams[n % 2].id, nick: `p${n}`, birthday: `199${n}-01-0${n + 1}` }))).returning('id');
  show(players);
  await knex('matches').insert([{ home: 1, guest: 2, played_on: '2024-02-29' }, { home: 2, guest: 1 }]);
  await knex.transaction(async (trx) => {
    await trx('goals').insert(players.map(({ id }, n) => ({ match_id: 1 + (n % 2), player_id: id, minute: 10 * n })));
    await trx('teams').where({ id: 1 }).increment('points', 3);
  });
  show(await knex('goals').join('players', 'players.id', 'goals.player_id').groupBy('team_id').orderBy('team_id')
    .select('team_id').count('* as goals').max('minute as last'));
  show(await knex('players').where('nick', 'like', 'p%').andWhere('id', '>', 2).orderBy('nick', 'desc').limit(2)
    .select('id', 'nick'));
  show(await knex('teams').insert({ name: 'north', points: 9 }).onConflict('name').merge(['points'])
    .returning(['id', 'points']));
  show(await knex('teams').insert({ name: 'north' }).onConflict('name').ignore().returning('id'));
  show(await knex('jobs').insert([{ what: 'a' }, { what: 'b' }, { what: 'c' }]).returning('state'));
  const take = (trx) => trx('jobs').where({ state: 'ready' }).orderBy('id').limit(1).forUpdate().skipLocked()
    .select('id');
  await knex.transaction(async (one) => {
    const first = await take(one);
    await knex.transaction(async (two) => show(first, await take(two)));
  });
  await refused(knex('teams').insert({ name: 'south' }));
  await refused(knex('players').insert({ team_id: 77, nick: 'q' }));
  await refused(knex('matches').insert({ home: 1, guest: 1 }));
  await refused(knex('jobs').insert({ what: 'd', state: 'odd' }));
  await refused(knex('players').insert({ team_id: 1 }));
  await refused(knex('teams').where({ id: 1 }).del());
  show(await knex('players').where({ id: 1 }).del(), await knex('goals').count());
  show(await knex('players').columnInfo());
  show(await knex.schema.hasTable('goals'), await knex.schema.hasColumn('goals', 'second'));

  show(await knex.migrate.rollback(migrations, true));
  show(await knex.schema.hasTable('teams'));
  await knex.schema.dropTable('knex_migrations').dropTable('knex_migrations_lock');
}

main().finally(() => knex.destroy()).catch((error) => {
  console.error(error);
  process.exitCode = 1;
});
