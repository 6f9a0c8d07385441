// pg-boss, which can keep a queue in its own partition: creates queues, works on jobs, maintains them, and drops one.
'use strict';
const { PgBoss } = require('pg-boss');

async function main() {
  const connectionString = `postgres://postgres@127.0.0.1:${process.argv[2]}/postgres`;
  const boss = new PgBoss({ connectionString, supervise: false, schedule: false });
  boss.on('error', (error) => console.log(error.message));
  await boss.start();
  await boss.createQueue('dead');
  await boss.createQueue('mail', { retryLimit: 1, deadLetter: 'dead' });
  await boss.createQueue('once', { policy: 'short', partition: true });
  for (let n = 0; n < 20; n++) await boss.send('mail', { n }, { priority: n % 3 });
  const seen = [];
  await Promise.all([1, 2, 3].map(async () => {
    for (let job; (job = (await boss.fetch('mail'))[0]);) {
      seen.push(job.data.n);
      await (job.data.n === 7 ? boss.fail('mail', job.id) : boss.complete('mail', job.id));
    }
  }));
  console.log(seen.sort((a, b) => a - b).join());
  console.log((await boss.fetch('dead')).map((job) => job.data));
  for (let n = 0; n < 2; n++) console.log(await boss.send('once', {}) !== null);
  await boss.subscribe('signup', 'mail');
  await boss.publish('signup', { who: 'Ada' });
  console.log(await new Promise((resolve) => boss.work('mail', async ([job]) => resolve(job.data))));
  await boss.offWork('mail');
  await boss.supervise();
  const { queuedCount, activeCount, totalCount } = await boss.getQueue('mail');
  console.log(queuedCount, activeCount, totalCount);
  console.log(await boss.detectSchemaDrift());
  await boss.deleteAllJobs('once');
  await boss.deleteQueue('once');
  await boss.getDb().executeSql('DROP SCHEMA pgboss CASCADE');
}

main().then(() => process.exit(0), (error) => {
  console.error(error);
  process.exit(1);
});
