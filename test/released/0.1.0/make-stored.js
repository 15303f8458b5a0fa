// Makes `stored.tar.gz`: what this release leaves on disk while tasks, sagas and agents wait.
// Usage: copy this folder to `test/released/0.1.0` of a built checkout of the release, run `node make-stored.js` there, and copy
// `stored.tar.gz` back. It uses the release's public interface alone: its commands and its packages. To keep the name of the
// machine out: sudo unshare --uts sh -c 'hostname host && node make-stored.js'
const { execFileSync, spawn } = require('node:child_process');
const { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { DatabaseSync } = require('node:sqlite');
const { setTimeout: delay } = require('node:timers/promises');
const { CadreClient, connect, readSagaFile } = require('cadre/client');
const { Replica } = require('cadre/knowledge');
const { Cassette, ScriptedModel, callAgent } = require('cadre/testing');
const { loadConfig } = require('cadre/worker');
const { answersOfClerk } = require('./clerk-script');

const CLI = join(__dirname, '..', '..', '..', 'dist', 'cli', 'main.js');
const CONFIG = join(__dirname, 'team', 'cadre.config.ts');

async function main() {
  const folder = mkdtempSync(join(tmpdir(), 'cadre-stored-'));
  const file = (name) => join(folder, name);
  mkdirSync(file('data'));
  writeFileSync(file('effects.log'), '');
  // Stacks would bring the paths of this machine into histories.
  writeFileSync(file('preload.js'), 'Error.stackTraceLimit = 0;');
  const model = await ScriptedModel.start(answersOfClerk);
  const environment = {
    PATH: process.env.PATH,
    HOME: process.env.HOME,
    NODE_OPTIONS: `--require ${file('preload.js')}`,
    CADRE_DATA: file('data'),
    EFFECTS: file('effects.log'),
    OPENAI_BASE_URL: model.url,
    OPENAI_API_KEY: 'any',
  };
  Object.assign(process.env, environment);
  const started = (args) => startCommand(args, { cwd: folder, env: environment });

  const server = await started(['server', '--port', '17999']);
  const { address } = server.value;
  environment.TEMPORAL_ADDRESS = address;
  const worker = await started(['worker', '--config', CONFIG, '--pool', 'main']);
  const client = await CadreClient.connect({ address, cadre: 'shop' });
  const temporal = await connect({ address, namespace: 'default', configured: true });

  const task = (id, agent, input, more = {}) =>
    client.start(
      { goal: id, plan: { steps: [{ id: 'do', agent, instruction: `do ${id}`, input }] }, ...more },
      { id },
    );
  await (await task('scouting', 'scout', { facts: ['the ferry runs', 'the depot is full'] })).result();
  await task('lamp', 'clerk', { complaint: 'The lamp of order A-17 has not come.' });
  await task('refund-42', 'refunds', { order: '42', amount: 40 }, { budget: { calls: 10, tokens: 1000 } });
  await client.start(
    {
      goal: 'print all letters',
      plan: {
        steps: [
          { id: 'gather', agent: 'archivist', instruction: 'gather them', input: { order: '42' } },
          { id: 'print', agent: 'printer', instruction: 'print them', input: { $output: 'gather' } },
        ],
      },
    },
    { id: 'letters-42' },
  );
  const saga = await readSagaFile(join(__dirname, 'team', 'order.yaml'));
  const parked = await client.startSaga(saga, { id: 'order-42' });
  await client.startSaga({ ...saga, lock: 'order-43' }, { id: 'order-43' });
  await temporal.workflow.start('trip', {
    taskQueue: 'shop',
    workflowId: 'trip-oslo',
    args: [{ city: 'Oslo' }],
  });

  const step = async (id, name, kind) => {
    await until(async () => {
      const { state } = await client.task(id).describe();
      return state.steps[name]?.kind === kind;
    }, `${id} ${name} ${kind}`);
  };
  await step('order-42', 'charge', 'awaitingApproval');
  const { hash } = await parked.question('charge');
  await parked.answer('charge', 'yes', { hash, note: 'the customer agreed' });
  await step('order-42', 'ship', 'parked');
  await step('order-43', 'charge', 'awaitingApproval');
  await until(async () => (await client.inbox()).length === 4, 'four in the inbox');
  await until(() => readFileSync(file('effects.log'), 'utf8').includes('gather 42'), 'the letters');
  await until(() => readFileSync(file('effects.log'), 'utf8').includes('book Oslo'), 'the room');
  await until(
    async () => (await client.task('letters-42').describe()).pending[0]?.step === 'print',
    'the press',
  );

  await client.operateBreaker('harbour/phone', 'isolate', 'the master is away');
  // Workers notice it within 6 s.
  await delay(7000);
  const call = await task('call', 'caller', {});
  await until(async () => {
    for await (const { type } of call.events()) if (type === 'stepRefused') return true;
    return false;
  }, 'the call waits');

  mkdirSync(file('files'));
  for (const id of ['scouting', 'order-42']) {
    const text = execFileSync(process.execPath, [CLI, 'export', id, '--cadre', 'shop'], { env: environment });
    writeFileSync(file(`files/${id}.json`), text);
  }
  const replica = Replica.create('laptop');
  replica.knowledge.set('facts').add('the north gate is closed');
  await client.exchange(replica);
  replica.knowledge.counter('sources').increment(3);
  writeFileSync(file('files/replica.json'), JSON.stringify(replica));
  const clerk = loadConfig(CONFIG).agents.find(({ name }) => name === 'clerk');
  const cassette = await Cassette.open(file('files/clerk.json'), { mode: 'record' });
  process.env.OPENAI_BASE_URL = cassette.openai;
  await callAgent(clerk, { complaint: 'It has not come.' }, { answers: { '2.refund': 'yes' } });
  await cassette.close();

  await until(async () => (await client.checkKnowledge()).agree, 'the replicas agree');
  await client.close();
  await temporal.connection.close();
  await worker.stop();
  await server.stop();
  await model.close();

  const database = new DatabaseSync(file('data/temporal.db'));
  database.exec('PRAGMA wal_checkpoint(TRUNCATE)');
  database.close();
  for (const name of ['server.log', 'server.log.1', 'server.json'])
    rmSync(file(`data/${name}`), { force: true });
  const archive = join(__dirname, 'stored.tar.gz');
  const owner = ['--owner=0', '--group=0', '--numeric-owner', '--sort=name', '--mtime=2026-01-01'];
  execFileSync('tar', [...owner, '-C', folder, '-cf', file('stored.tar'), 'data', 'files', 'effects.log']);
  rmSync(archive, { force: true });
  execFileSync('gzip', ['-9n', file('stored.tar')]);
  writeFileSync(archive, readFileSync(file('stored.tar.gz')));
  console.log(`${archive}; unpacked it is in ${folder}`);
}

/** Starts a command that serves until it is stopped; resolves once it has written its value. */
async function startCommand(args, options) {
  const child = spawn(process.execPath, [CLI, ...args, '--json'], options);
  let text = '';
  child.stdout.on('data', (chunk) => (text += chunk));
  child.stderr.pipe(process.stderr);
  const ended = new Promise((resolve) => child.once('close', resolve));
  await until(() => text.includes('\n') || child.exitCode !== null, args.join(' '));
  const stop = async () => {
    child.kill('SIGTERM');
    await ended;
  };
  return { value: JSON.parse(text.split('\n')[0]), stop };
}

async function until(holds, what) {
  for (const began = Date.now(); !(await holds()); await delay(50)) {
    if (Date.now() > began + 60_000) throw new Error(`Not within a minute: ${what}`);
  }
}

if (!existsSync(CLI)) throw new Error(`Build the release first: there is no ${CLI}`);
main().catch((error) => {
  console.error(error);
  process.exit(1);
});
