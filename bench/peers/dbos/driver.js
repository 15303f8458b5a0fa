/** DBOS Transact on PostgreSQL, as a library in the client's process. See ../README.md. */
const { DBOS } = require('@dbos-inc/dbos-sdk');
const { drive } = require('../driver');
const { versionOf } = require('../programs');
const { inLanes, mapConcurrently } = require('../work');
const { startPostgres } = require('./postgres');
const workflows = require('./workflows');

// DBOS uses a deprecated feature of pg, which would print a warning.
process.noDeprecation = true;

const start = (name, options, input) => DBOS.startWorkflow(workflows[name], options)(input);
const run = async (name, workflowID, input) => (await start(name, { workflowID }, input)).getResult();

/** Enqueues one workflow per row. Both polling intervals are shorter than their default of 1 s. */
async function queue({ id, model, rows, atOnce }) {
  const queueName = `queue-${atOnce}`;
  await DBOS.registerQueue(queueName, { workerConcurrency: atOnce, minPollingIntervalMs: 50 });
  const handles = await mapConcurrently(rows, 10, (row, at) =>
    start('sequence', { workflowID: `${id}-${at}`, queueName }, { model, rows: [row] }),
  );
  return (await mapConcurrently(handles, 10, (handle) => handle.getResult({ pollingIntervalMs: 50 }))).flat();
}

drive(async ({ folder }) => {
  const postgres = await startPostgres(folder);
  DBOS.setConfig({ name: 'bench', systemDatabaseUrl: postgres.url('bench'), logLevel: 'error' });
  await DBOS.launch();
  const { server_version: version, ...durability } = postgres.settings;
  if (durability.fsync !== 'on' || durability.synchronous_commit !== 'on')
    throw new Error(`PostgreSQL does not sync its commits: ${JSON.stringify(durability)}`);
  return {
    versions: `DBOS ${versionOf('dbos', '@dbos-inc/dbos-sdk')} on PostgreSQL ${version.split(' ')[0]}`,
    tasks: { one: (id, input) => run('one', id, input), three: (id, input) => run('three', id, input) },
    lists: {
      lanes: ({ id, model, rows, atOnce }) =>
        inLanes(rows, atOnce, (part, lane) => run('sequence', `${id}-${lane}`, { model, rows: part })),
      waves: ({ id, ...list }) => run('waves', id, list),
      queue,
    },
    async stop() {
      await DBOS.shutdown({ workflowCompletionTimeoutMS: 0 });
      await postgres.stop();
    },
  };
});
