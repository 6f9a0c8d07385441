// ioredis and node-redis, unchanged, against the port for Redis clients, with RESP2 and RESP3: PORT [cluster].
'use strict';
const assert = require('assert');

const Redis = require('ioredis');
const redis = require('redis');

const port = Number(process.argv[2]);
const isCluster = process.argv[3] === 'cluster';

async function withIoredis(protocol) {
  const node = { host: '127.0.0.1', port };
  const client = isCluster ? new Redis.Cluster([node], { redisOptions: { protocol } })
    : new Redis({ ...node, protocol });
  await client.del('{io}n');
  assert.equal(await client.set('io', 'x', 'EX', 100), 'OK');
  assert.equal(await client.get('io'), 'x');
  assert.equal(await client.incrby('{io}n', 5), 5);
  assert.deepEqual(await client.hgetall('public.users:2'), { id: '2', name: 'bob' });
  assert.deepEqual(await client.multi().set('{io}n', 1).incr('{io}n').get('{io}n').exec(), [[null, 'OK'], [null, 2], [null, '2']]);
  const keys = Array.from({ length: 50 }, (_, i) => `io${i}`);
  await Promise.all(keys.map((key, i) => client.set(key, i)));
  assert.deepEqual(await Promise.all(keys.map((key) => client.get(key))), keys.map((_, i) => String(i)));
  await assert.rejects(client.get('public.nothing:1'), /42P01/);
  await client.quit();
}

async function withNodeRedis(RESP) {
  const url = `redis://127.0.0.1:${port}`;
  const client = isCluster ? redis.createCluster({ rootNodes: [{ url }], RESP })
    : redis.createClient({ url, name: 'node', RESP });
  await client.connect();
  assert.equal(await client.set('node', 'x', { expiration: { type: 'PX', value: 100000 } }), 'OK');
  assert.equal(await client.get('node'), 'x');
  assert.deepEqual({ ...await client.hGetAll('public.users:2') }, { id: '2', name: 'bob' });
  assert.deepEqual(await client.multi().set('{node}n', 1).incr('{node}n').exec(), ['OK', 2]);
  const keys = Array.from({ length: 50 }, (_, i) => `node${i}`);
  await Promise.all(keys.map((key, i) => client.set(key, i)));
  assert.deepEqual(await Promise.all(keys.map((key) => client.get(key))), keys.map((_, i) => String(i)));
  if (!isCluster) {
    const found = [];
    for await (const page of client.scanIterator({ MATCH: 'node*' })) found.push(...page);
    assert.ok(keys.every((key) => found.includes(key)));
  }
  await client.quit();
}

async function main() {
  for (const protocol of [2, 3]) {
    await withIoredis(protocol);
    await withNodeRedis(protocol);
  }
  console.log('ok');
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
