'use strict';

exports.up = (pgm) => {
  pgm.createType('size', ['small', 'large']);
  pgm.createTable('shops', {
    id: { type: 'integer', primaryKey: true, sequenceGenerated: { precedence: 'ALWAYS' } },
    name: { type: 'varchar(50)', notNull: true, unique: true },
    opened: { type: 'timestamp', notNull: true, default: pgm.func('current_timestamp') },
  }, { comment: 'where things are sold' });
  pgm.createTable('things', {
    id: 'id',
    shop: { type: 'integer', notNull: true, references: 'shops', onDelete: 'CASCADE' },
    size: { type: 'size', default: 'small' },
    price: { type: 'numeric(8,2)', check: 'price > 0' },
  });
  pgm.createIndex('things', ['shop', { name: 'price', sort: 'DESC' }], { where: 'price > 10' });
  pgm.createView('dear', {}, 'SELECT * FROM things WHERE price > 100');
};
