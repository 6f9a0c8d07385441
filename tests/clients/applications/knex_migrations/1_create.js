'use strict';

exports.up = async (knex) => {
  await knex.schema.createTable('teams', (table) => {
    table.increments('id');
    table.string('name', 40).notNullable().unique();
    table.integer('points').notNullable().defaultTo(0);
  });
  await knex.schema.createTable('players', (table) => {
    table.bigIncrements('id');
    table.integer('team_id').notNullable().references('id').inTable('teams');
    table.string('nick').notNullable().index();
    table.date('born');
  });
  await knex.schema.createTable('matches', (table) => {
    table.increments();
    table.integer('home').references('teams.id');
    table.integer('guest').references('teams.id');
    table.date('played_on');
    table.check('?? <> ??', ['home', 'guest'], 'not_against_itself');
  });
  await knex.schema.createTable('goals', (table) => {
    table.integer('match_id').notNullable();
    table.bigInteger('player_id').notNullable().references('players.id').onDelete('CASCADE');
    table.integer('minute');
    table.primary(['match_id', 'player_id', 'minute']);
  });
  await knex.schema.createTable('jobs', (table) => {
    table.increments();
    table.text('what');
    table.enum('state', ['ready', 'running', 'done']).notNullable().defaultTo('ready');
    table.index(['state', 'id'], 'next_job');
  });
  await knex.schema.createTable('extras', (table) => {
    table.uuid('id').primary();
    table.specificType('words', 'text[]');
  });
};

exports.down = async (knex) => {
  for (const table of ['extras', 'jobs', 'goals', 'matches', 'players', 'teams']) await knex.schema.dropTable(table);
};
