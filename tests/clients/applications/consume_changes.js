// Prints the ID of each inserted row. The library confirms each message by default. Arguments: port, slot,
// and the number of rows.
const { LogicalReplicationService, PgoutputPlugin } = require("pg-logical-replication");

const [port, slot, rows] = process.argv.slice(2);
let left = Number(rows);
const service = new LogicalReplicationService({ host: "127.0.0.1", port, user: "postgres", database: "postgres" });
service.on("data", (_, message) => {
  if (message.tag !== "insert") return;
  console.log(`${message.new.id}`);
  if (--left === 0) process.exit();
});
service.subscribe(new PgoutputPlugin({ protoVersion: 1, publicationNames: ["p"] }), slot);
