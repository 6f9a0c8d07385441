// pg-boss 9, which keeps all queues in one table: installs its schema, then sends, retries, completes and archives jobs.
'use strict';
const PgBoss = require('pg-boss-9');
const { Client } = require('pg');

const connectionString = `postgres://postgres@127.0.0.1:${process.argv[2]}/postgres`;

async function main() {
  const boss = new PgBoss({ connectionString, noSupervisor: true, noScheduling: true });
  boss.on('error', (error) => console.log(error.message));
  await boss.start();
  for (let n = 0; n < 20; n++) await boss.send('mail', { n }, { priority: n % 3 });
  const done = [];
  await Promise.all([1, 2, 3].map(async () => {
    for (let job; (job = await boss.fetch('mail'));) {
      done.push(job.data.n);
      await boss.complete(job.id, { sent: true });
    }
  }));
  console.log(done.sort((a, b) => a - b).join());
  for (let n = 0; n < 2; n++) console.log(await boss.send('once', {}, { singletonKey: 'k' }) !== null);
  await boss.insert([{ name: 'flaky', retryLimit: 1, onComplete: true }]);
  for (let job; (job = await boss.fetch('flaky'));) {
    await boss.fail(job.id, { why: 'no' });
    console.log((await boss.getJobById(job.id)).state);
  }
  await boss.subscribe('signup', 'welcome');
  await boss.publish('signup', { who: 'Ada' });
  console.log(await new Promise((resolve) => boss.work('welcome', (job) => resolve(job.data))));
  await boss.expire();
  await boss.archive();
  await boss.purge();
  console.log((await boss.countStates()).queues.mail);
  await new Promise((resolve) => boss.once('stopped', resolve).stop({ destroy: true }));
  const client = new Client({ connectionString });
  await client.connect();
  await client.query('DROP SCHEMA pgboss CASCADE; DROP EXTENSION IF EXISTS pgcrypto');
}

main().then(() => process.exit(0), (error) => {
  console.error(error);
  process.exit(1);
});
