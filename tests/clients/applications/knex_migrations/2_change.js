'use strict';

exports.up = (knex) => knex.schema
  .alterTable('goals', (table) => {
    table.foreign('match_id').references('matches.id').onDelete('CASCADE').onUpdate('CASCADE');
    table.integer('second').defaultTo(0);
    table.dropPrimary();
    table.primary(['match_id', 'player_id', 'minute'], 'one_goal_a_minute');
  })
  .alterTable('players', (table) => {
    table.string('nick', 30).notNullable().alter();
    table.renameColumn('born', 'birthday');
    table.unique(['team_id', 'nick'], { indexName: 'nicks_in_a_team' });
    table.dropIndex('nick');
  })
  .renameTable('extras', 'remarks');

exports.down = (knex) => knex.schema
  .renameTable('remarks', 'extras')
  .alterTable('players', (table) => {
    table.index('nick');
    table.dropUnique(['team_id', 'nick'], 'nicks_in_a_team');
    table.renameColumn('birthday', 'born');
  })
  .alterTable('goals', (table) => {
    table.dropForeign('match_id');
    table.dropColumn('second');
  });
