// graphile-worker: runs all its migrations, then jobs that a client and a trigger add.
'use strict';
const { Logger, makeWorkerUtils, runOnce } = require('graphile-worker');

const options = {
  connectionString: `postgres://postgres@127.0.0.1:${process.argv[2]}/postgres`,
  logger: new Logger(() => (level, message) => {
    if (level === 'error' && !message.includes('planned')) console.log(message);
  }),
};

async function main() {
  const utils = await makeWorkerUtils(options);
  const query = async (text) => (await utils.withPgClient((client) => client.query(text))).rows;
  await utils.migrate();
  for (let n = 0; n < 12; n++) await utils.addJob('note', { n }, n % 3 ? {} : { queueName: 'serial' });
  for (const n of [50, 51]) await utils.addJob('note', { n }, { jobKey: 'replaced', flags: ['a'] });
  await utils.addJob('note', { n: 60 }, { jobKey: 'removed' });
  await query("SELECT graphile_worker.remove_job('removed')");
  const failing = await utils.addJob('fail', {}, { maxAttempts: 1 });
  await query(`CREATE TABLE signups (n int);
    CREATE FUNCTION greet() RETURNS trigger LANGUAGE plpgsql AS $$
      BEGIN PERFORM graphile_worker.add_job('note', row_to_json(NEW), priority := 2); RETURN NEW; END $$;
    CREATE TRIGGER greet AFTER INSERT ON signups FOR EACH ROW EXECUTE FUNCTION greet();
    INSERT INTO signups VALUES (100), (101)`);
  const done = [];
  const taskList = { note: ({ n }) => { done.push(n); }, fail: () => { throw new Error('planned'); } };
  // A worker stops when it finds the serial queue taken, so a single one finishes the rest.
  for (const concurrency of [3, 1, 1, 1, 1]) await runOnce({ ...options, concurrency, taskList });
  console.log(done.sort((a, b) => a - b).join());
  console.log(await query('SELECT task_identifier, attempts, last_error FROM graphile_worker.jobs'));
  console.log((await utils.rescheduleJobs([failing.id], { priority: 5 })).map((job) => job.priority));
  console.log((await utils.permanentlyFailJobs([failing.id], 'given up')).map((job) => job.last_error));
  console.log((await utils.completeJobs([failing.id])).length);
  await utils.forceUnlockWorkers(['nobody']);
  await utils.cleanup({ tasks: ['GC_JOB_QUEUES', 'GC_TASK_IDENTIFIERS', 'DELETE_PERMAFAILED_JOBS'] });
  await query('DROP TABLE signups; DROP FUNCTION greet; DROP SCHEMA graphile_worker CASCADE');
  await utils.release();
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
