/** Cadre from `dist`: a Temporal server, `cadre worker` with its default settings, and the client. */
const { spawn } = require('node:child_process');
const { once } = require('node:events');
const { join } = require('node:path');
const { CadreClient } = require('../../../dist/client');
const { startDurableServer } = require('../children');
const { drive } = require('../driver');

const CLI = join(__dirname, '..', '..', '..', 'dist', 'cli', 'main.js');
/** A limit that no list reaches. */
const BUDGET = { tokens: 2_000_000_000 };

drive(async ({ folder, variant }) => {
  const server = await startDurableServer({ folder, variant });
  Object.assign(process.env, { TEMPORAL_ADDRESS: server.address, CADRE_DATA: folder });
  const worker = spawn(process.execPath, [CLI, 'worker', '--config', join(__dirname, 'cadre.config.js')], {
    cwd: folder,
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  const ended = once(worker, 'exit');
  const client = await CadreClient.connect({ cadre: 'bench' });
  const task = (name) => async (id, input) => (await client.start(name, input, { id })).result();
  const batch = async ({ model, ...options }) => {
    const outputs = [];
    for await (const result of await client.batch({ task: model, ...options }))
      outputs[result.row - 1] = result.kind === 'completed' ? result.output : result.failure;
    return outputs;
  };
  const ready = await Promise.race([task('one')('ready', 'ready'), ended]);
  if (ready !== 'ready') throw new Error('The worker has ended');
  return {
    versions: `Temporal server ${server.version}`,
    tasks: { one: task('one'), three: task('three'), local: task('local') },
    lists: { batch, budget: (list) => batch({ ...list, budget: BUDGET }) },
    async stop() {
      worker.kill();
      await Promise.all([ended, client.close()]);
      await server.stop();
    },
  };
});
