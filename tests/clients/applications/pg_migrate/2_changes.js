'use strict';

exports.up = (pgm) => {
  pgm.addColumns('shops', { tags: { type: 'text[]', notNull: true, default: '{}' } });
  pgm.renameColumn('things', 'price', 'cost');
  pgm.alterColumn('things', 'cost', { notNull: true, default: 1 });
  pgm.addTypeValue('size', 'huge', { after: 'large', ifNotExists: true });
  pgm.addConstraint('things', 'one_a_size', { unique: ['shop', 'size'] });
  pgm.createSequence('numbers', { start: 100 });
};

exports.down = (pgm) => {
  pgm.dropSequence('numbers');
  pgm.dropConstraint('things', 'one_a_size');
  pgm.alterColumn('things', 'cost', { allowNull: true, default: null });
  pgm.renameColumn('things', 'cost', 'price');
  pgm.dropColumns('shops', ['tags']);
};
