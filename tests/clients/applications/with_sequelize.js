// Sequelize: six tables made by sync, changed by its query interface, used through models, taken back.
'use strict';
const { DataTypes, Op, Sequelize } = require('sequelize');

const sequelize = new Sequelize('postgres', 'postgres', '', {
  host: '127.0.0.1', port: process.argv[2], dialect: 'postgres', logging: false,
});
const show = (...values) => console.log(...values.map((value) => JSON.stringify(value)));

const House = sequelize.define('house', {
  street: { type: DataTypes.STRING, allowNull: false }, number: DataTypes.INTEGER,
}, { timestamps: false, indexes: [{ unique: true, fields: ['street', 'number'] }] });
const Room = sequelize.define('room', {
  name: { type: DataTypes.STRING(40), defaultValue: 'room' },
  area: { type: DataTypes.DECIMAL(6, 2), validate: { min: 0 } },
  outlook: { type: DataTypes.ENUM('street', 'garden'), defaultValue: 'street' },
}, { timestamps: false, indexes: [{ fields: [{ name: 'area', order: 'DESC' }], where: { name: 'room' } }] });
const Guest = sequelize.define('guest', { email: { type: DataTypes.STRING, unique: true }, vip: DataTypes.BOOLEAN }, {
  paranoid: true, underscored: true,
});
const Stay = sequelize.define('stay', { nights: { type: DataTypes.INTEGER, allowNull: false } }, { timestamps: false });
const Thing = sequelize.define('thing', { code: { type: DataTypes.UUID, primaryKey: true }, label: DataTypes.TEXT }, {
  timestamps: false,
});
House.hasMany(Room, { foreignKey: { allowNull: false }, onDelete: 'CASCADE' });
Room.belongsTo(House);
Guest.belongsToMany(Room, { through: Stay });
Room.belongsToMany(Guest, { through: Stay });
Room.belongsToMany(Thing, { through: 'equipment', timestamps: false });
Thing.belongsToMany(Room, { through: 'equipment', timestamps: false });

async function refused(query) {
  try {
    await query();
    show('accepted');
  } catch ({ name, parent, fields, table, index }) {
    show({ name, code: parent?.code, detail: parent?.detail, fields, table, index });
  }
}

async function look(queries) {
  for (const table of (await queries.showAllTables()).map((each) => each.tableName || each).sort()) {
    show(table, await queries.describeTable(table));
    const indexes = await queries.showIndex(table);
    show(indexes.map(({ name, unique, primary, fields, definition }) => ({ name, unique, primary, fields, definition }))
      .sort((a, b) => (a.name < b.name ? -1 : 1)));
    const keys = await queries.getForeignKeyReferencesForTable(table);
    show(keys.map((key) => [key.constraintName, key.columnName, key.referencedTableName, key.referencedColumnName])
      .sort());
  }
}

async function main() {
  await sequelize.sync();
  await sequelize.sync({ alter: true });
  const queries = sequelize.getQueryInterface();
  await queries.addColumn('houses', 'floors', { type: DataTypes.SMALLINT, allowNull: false, defaultValue: 2 });
  await queries.changeColumn('houses', 'floors', { type: DataTypes.INTEGER, allowNull: true });
  await queries.renameColumn('houses', 'floors', 'storeys');
  await queries.addIndex('houses', ['storeys'], { name: 'high_houses' });
  await queries.addConstraint('houses', {
    type: 'check', fields: ['storeys'], name: 'low', where: { storeys: { [Op.lt]: 9 } },
  });

  const house = await House.create({ street: 'High Street', number: 7 });
  const rooms = await Room.bulkCreate([1, 2, 3].map((n) => ({ houseId: house.id, name: `r${n}`, area: 10.5 * n })));
  const guests = await Guest.bulkCreate(
    ['a', 'b'].map((name) => ({ email: `${name}@example.org`, vip: name === 'a' })));
  await guests[0].addRoom(rooms[0], { through: { nights: 3 } });
  await guests[1].addRooms(rooms, { through: { nights: 1 } });
  await rooms[0].createThing({ code: '00000000-0000-4000-8000-000000000001', label: 'lamp' });
  show(await Room.findAll({
    include: [{ model: Guest, attributes: ['email'] }, Thing], order: [['id', 'ASC'], [Guest, 'id', 'ASC']],
  }));
  show(await Stay.sum('nights'), await Room.count({ where: { area: { [Op.between]: [10, 22] } } }));
  show(await Room.findAndCountAll({ where: { name: { [Op.like]: 'r%' } }, order: [['area', 'DESC']], limit: 1 }));
  show((await Guest.findOrCreate({ where: { email: 'b@example.org' } }))[1],
    (await Guest.upsert({ email: 'b@example.org', vip: true }))[0].vip);
  await guests[0].destroy();
  show(await Guest.count(), await Guest.count({ paranoid: false }));
  await sequelize.transaction(async (transaction) => {
    const room = await Room.findByPk(rooms[1].id, { transaction, lock: transaction.LOCK.UPDATE });
    await room.increment('area', { by: 1, transaction });
    show((await room.reload({ transaction })).area);
  });
  await refused(() => House.create({ street: 'High Street', number: 7 }));
  await refused(() => Guest.create({ email: 'a@example.org' }));
  await refused(() => Room.create({ houseId: 99 }));
  await refused(() => Room.create({ name: 'nowhere' }));
  await refused(() => sequelize.query('UPDATE houses SET storeys = 10'));
  await house.destroy();
  show(await Room.count(), await Stay.count());
  await look(queries);
  await sequelize.drop({});
  await queries.dropAllEnums();
  show(await queries.showAllTables());
}

main().finally(() => sequelize.close()).catch((error) => {
  console.error(error);
  process.exitCode = 1;
});
