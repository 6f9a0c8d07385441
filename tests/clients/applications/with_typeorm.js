// TypeORM: six tables made from entities, compared with them again, used through repositories, taken back.
'use strict';
const { DataSource, EntitySchema, IsNull, MoreThan } = require('typeorm');

const show = (...values) => console.log(...values.map((value) => JSON.stringify(value)));
const id = { type: 'int', primary: true, generated: true };
const entity = (name, columns, more = {}) => new EntitySchema(
  { name, tableName: name.toLowerCase(), columns, ...more });

const Artist = entity('Artist', { id, name: { type: 'varchar', length: 80, unique: true } }, {
  relations: { albums: { type: 'one-to-many', target: 'Album', inverseSide: 'artist' } },
});
const Album = entity('Album', {
  id: { type: 'bigint', primary: true, generated: 'identity' },
  title: { type: 'text' },
  year: { type: 'smallint', nullable: true },
  price: { type: 'numeric', precision: 8, scale: 2, default: 9.99 },
}, {
  relations: {
    artist: {
      type: 'many-to-one', target: 'Artist', joinColumn: true, nullable: false, onDelete: 'CASCADE', inverseSide: 'albums',
    },
    genres: { type: 'many-to-many', target: 'Genre', joinTable: true },
  },
  indices: [
    { name: 'albums_by_year', columns: ['year', 'title'] }, { name: 'cheap', columns: ['price'], where: 'price < 5' },
  ],
  checks: [{ name: 'since_1900', expression: '"year" >= 1900' }],
});
const Genre = entity('Genre', { id, name: { type: 'varchar' } }, { uniques: [{ name: 'one_genre', columns: ['name'] }] });
const Listener = entity('Listener', {
  id: { type: 'uuid', primary: true, generated: 'uuid' },
  nick: { type: 'varchar', length: 20 },
  since: { type: 'timestamptz', createDate: true },
});
const Play = entity('Play', { id, seconds: { type: 'int', default: 0 } }, {
  relations: {
    album: { type: 'many-to-one', target: 'Album', joinColumn: true },
    listener: { type: 'many-to-one', target: 'Listener', joinColumn: true, onDelete: 'SET NULL' },
  },
});

const database = new DataSource({
  type: 'postgres', host: '127.0.0.1', port: Number(process.argv[2]), username: 'postgres', database: 'postgres',
  entities: [Artist, Album, Genre, Listener, Play], installExtensions: false, uuidExtension: 'pgcrypto',
});

async function refused(query) {
  try {
    await query();
    show('accepted');
  } catch (error) {
    const { code, constraint, table, column, detail } = error.driverError ?? error;
    show({ code, constraint, table, column, detail });
  }
}

const withoutConstraintHash = (sql) => sql.replace(/"(PK|FK|UQ|REL|IDX|CHK)_[0-9a-f]+"/g, '"$1"');

async function main() {
  await database.initialize();
  const wanted = await database.driver.createSchemaBuilder().log();
  show(wanted.upQueries.map(({ query }) => withoutConstraintHash(query)));
  await database.synchronize();
  show('still to change:', (await database.driver.createSchemaBuilder().log()).upQueries.map(({ query }) => query));

  const artists = database.getRepository('Artist');
  const albums = database.getRepository('Album');
  const genres = await database.getRepository('Genre').save([{ name: 'jazz' }, { name: 'folk' }]);
  const nina = await artists.save({ name: 'Nina' });
  const saved = await albums.save([1964, 1968, null].map((year, n) => (
    { title: `album ${n}`, year, artist: nina, genres: genres.slice(n % 2) })));
  show(saved.map((album) => [album.id, album.price]));
  const listener = await database.getRepository('Listener').save({ nick: 'ear' });
  await database.getRepository('Play').insert(saved.map((album, n) => ({ album, listener, seconds: 60 * n })));
  show(await artists.find({
    relations: { albums: { genres: true } }, order: { albums: { id: 'ASC', genres: { id: 'ASC' } } },
  }));
  show(await albums.findAndCount({
    where: [{ year: MoreThan(1965) }, { year: IsNull() }], order: { id: 'DESC' }, take: 1,
  }));
  show(await albums.createQueryBuilder('album').leftJoin('album.genres', 'genre').select('genre.name', 'genre')
    .addSelect('COUNT(*)', 'albums').groupBy('genre.name').orderBy('genre.name').getRawMany());
  await artists.upsert([{ name: 'Nina' }, { name: 'Odetta' }], ['name']);
  show(await artists.find({ order: { id: 'ASC' } }));
  await database.transaction(async (manager) => {
    const album = await manager.findOne('Album', { where: { id: saved[0].id }, lock: { mode: 'pessimistic_write' } });
    album.price = 4.5;
    await manager.save('Album', album);
  });
  show((await albums.findOneBy({ title: 'album 0' })).price);
  await refused(() => artists.insert({ name: 'Nina' }));
  await refused(() => albums.insert({ title: 'lost', artist: { id: 99 } }));
  await refused(() => albums.insert({ title: 'old', year: 1800, artist: nina }));
  await refused(() => albums.insert({ title: 'nobody' }));
  await refused(() => albums.delete(saved[0].id));
  await database.getRepository('Listener').delete(listener.id);
  show(await database.getRepository('Play').countBy({ listener: IsNull() }));

  const runner = database.createQueryRunner();
  await runner.renameColumn('album', 'title', 'name');
  const { columns } = await runner.getTable('album');
  show(columns.map((column) => [column.name, column.type, column.isNullable, column.default]));
  await runner.release();
  await database.dropDatabase();
  show(await database.query('SELECT count(*) FROM information_schema.tables WHERE table_schema = \'public\''));
}

main().finally(() => database.isInitialized && database.destroy()).catch((error) => {
  console.error(error);
  process.exitCode = 1;
});
