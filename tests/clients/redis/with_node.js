// BullMQ, Redlock, rate-limiter-flexible and rate-limit-redis.
const fs = require("fs");
const { setTimeout: pause } = require("timers/promises");
const { Queue, QueueEvents, Worker } = require("bullmq");
const Redis = require("ioredis");
const { RedisStore } = require("rate-limit-redis");
const { RateLimiterRedis } = require("rate-limiter-flexible");
const Redlock = require("redlock");

const HOUR = 3600 * 1000;
const nodes = process.env.PORTS.split(" ").map((port) => ({ host: "127.0.0.1", port: Number(port) }));
const record = (...words) => fs.appendFileSync(process.env.EVENTS, words.join(" ").replaceAll("\n", " ") + "\n");
let holders = 0;

const libraries = {
  bullmq(connection) {
    const queue = new Queue("jobs", { connection });
    const options = [{}, { delay: 10 }, { priority: 2 }, { attempts: 2 }];
    return async (name, number) => (await queue.add(name, { number }, options[number % options.length])).name;
  },
  redlock(connection) {
    const redlock = new Redlock([new Redis(connection)]);
    return async () => {
      const lock = await redlock.lock("node lock", HOUR);
      const count = ++holders;
      try {
        await lock.extend(HOUR);
      } finally {
        --holders;
        await lock.unlock().catch(() => lock.unlock());
      }
      return count;
    };
  },
  "rate-limiter-flexible"(connection) {
    const limiter = new RateLimiterRedis({ storeClient: new Redis(connection), points: 1e9, duration: 3600 });
    return async () => (await limiter.consume("user")).consumedPoints;
  },
  async "rate-limit-redis"(connection) {
    const client = new Redis(connection);
    const store = new RedisStore({ sendCommand: (...words) => client.call(...words) });
    await store.init({ windowMs: HOUR });
    return async () => (await store.increment("user")).totalHits;
  },
};

async function repeat(library, client) {
  const operation = await libraries[library](nodes[client]);
  for (let number = 0; !fs.existsSync(process.env.EVENTS + ".stop"); ++number) {
    await operation(`${client}.${number}`, number).then(
      (value) => record(library, "ok", client, value),
      (error) => record(library, /attempts to lock/.test(error) ? "busy" : "error", client, error),
    );
    await pause(library === "bullmq" ? 200 : 50); // limits the load
  }
}

async function work(job) {
  if (job.attemptsMade + 1 < job.opts.attempts) throw new Error("only the last attempt succeeds");
  return job.name;
}

// A job counts when its completion arrives through the stream of events.
new QueueEvents("jobs", { connection: nodes[0], lastEventId: "0" }).on("completed", (event) =>
  record("bullmq", "ran", "-", event.returnvalue),
);
for (const connection of nodes.slice(1)) new Worker("jobs", work, { connection });
for (const library in libraries) nodes.forEach((_, client) => repeat(library, client));
