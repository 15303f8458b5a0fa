// Measures the cost of an AWS Lambda function: the start until the worker polls, and a task of one step.
const { execFile } = require('node:child_process');
const { writeFileSync } = require('node:fs');
const { join } = require('node:path');
const { promisify } = require('node:util');
const { createJiti } = require('jiti');
const { DefaultLogger, bundleWorkflowCode } = require('@temporalio/worker');
const { LambdaEmulator } = require('../dist/testing');
const { CadreClient } = require('../dist/client');
const { openArtifacts } = require('../dist/storage/open-artifacts');
const { printTable, summary } = require('./measure');
const { withServer } = require('./stack');

const CLI = join(__dirname, '..', 'dist', 'cli', 'main.js');
const FUNCTIONS = join(__dirname, 'functions');
const BUILD_ID = 'bench';
const run = promisify(execFile);

/**
 * Builds the handlers and returns them by name. Their folders are outside of the repository, so that they
 * cannot load anything from it.
 */
async function handlersIn(folder) {
  const built = join(folder, 'built');
  const arch = process.arch === 'arm64' ? 'arm64' : 'x64';
  const source = join(FUNCTIONS, 'cadre.js');
  await run(process.execPath, [CLI, 'build', 'lambda', source, '--out', built, '--arch', arch]);
  return {
    'Cadre, not bundled': source,
    'Cadre, as built': join(built, 'index.js'),
    'plain SDK, not bundled': join(FUNCTIONS, 'plain.js'),
  };
}

async function plainWorkflows(folder) {
  const workflowsPath = join(FUNCTIONS, 'workflows.js');
  const { code } = await bundleWorkflowCode({ workflowsPath, logger: new DefaultLogger('ERROR') });
  const file = join(folder, 'plain-workflows.js');
  writeFileSync(file, code);
  return file;
}

const isPlain = (name) => name.startsWith('plain');

/** Measures all handlers in each round, so that other work on the machine affects them equally. */
async function starts(handlers, environment, rounds) {
  const measured = new Map(Object.keys(handlers).map((name) => [name, []]));
  for (let round = 0; round <= rounds; round += 1) {
    for (const [name, file] of Object.entries(handlers)) {
      const args = [join(FUNCTIONS, 'probe.js'), file, isPlain(name) ? '2500' : '60000'];
      const { stdout } = await run(process.execPath, args, { env: { ...environment, IDLE: '200' } });
      // Ignore the first round, which loads the files into the disk cache.
      if (round > 0) measured.get(name).push(JSON.parse(stdout));
    }
  }
  return measured;
}

function reportStarts(measured) {
  const head = [
    'until the first poll',
    'runs',
    'cold: CPU p50 ms',
    'max',
    'wall p50 ms',
    'warm: CPU p50 ms',
    'wall p50 ms',
    'peak MiB',
  ];
  const rows = [head];
  const results = [];
  for (const [name, runs] of measured) {
    const cold = runs.map(({ invocations }) => invocations[0]);
    const warm = runs.flatMap(({ invocations }) => invocations.slice(1));
    const cpu = summary(cold.map((one) => one.cpu));
    const result = {
      name,
      runs: runs.length,
      coldCpu: cpu.p50,
      coldCpuMax: cpu.max,
      coldWall: summary(cold.map(({ wall }) => wall)).p50,
      warmCpu: summary(warm.map((one) => one.cpu)).p50,
      warmWall: summary(warm.map(({ wall }) => wall)).p50,
      memory: Math.max(...runs.map(({ memory }) => memory)),
    };
    results.push(result);
    rows.push(Object.values(result).map((value) => (typeof value === 'number' ? Math.round(value) : value)));
  }
  printTable(rows);
  return results;
}

/**
 * Makes a function the current version. Temporal gives tasks only to that version, and it must have polled
 * before.
 */
async function makeCurrent(functions, temporal) {
  const emulator = await LambdaEmulator.start({ functions });
  await emulator.invoke('it');
  await emulator.stop();
  const { namespace } = temporal.options;
  await temporal.workflowService.setWorkerDeploymentCurrentVersion({
    namespace,
    deploymentName: 'cadre',
    buildId: BUILD_ID,
    identity: temporal.options.identity,
    ignoreMissingTaskQueues: true,
    allowNoPollers: true,
  });
}

/**
 * Returns the GB-seconds that AWS would bill for one task. The function is invoked when the task starts, and
 * again for a second task.
 */
async function bills(handlers, { temporal, environment, timeout }) {
  const rows = [
    ['one task, 1,024 MB', 'time limit s', 'cold GB-s', 'warm GB-s', 'result after s: cold', 'warm'],
  ];
  const results = [];
  const client = new CadreClient(temporal, { artifacts: openArtifacts(environment) });
  const tasks = {
    'Cadre, as built': async () => (await client.start('one-step', {})).result(),
    'plain SDK, not bundled': () =>
      temporal.workflow.execute('task', {
        taskQueue: 'plain',
        workflowId: `plain-${Date.now()}`,
        args: ['x'],
      }),
  };
  for (const [name, task] of Object.entries(tasks)) {
    const functions = {
      it: { handler: handlers[name], timeout, environment },
    };
    if (!isPlain(name)) await makeCurrent(functions, temporal);
    const emulator = await LambdaEmulator.start({ functions });
    const took = [];
    for (let invocation = 0; invocation < 2; invocation += 1) {
      const began = performance.now();
      await Promise.all([
        emulator.invoke('it'),
        task().then(() => took.push((performance.now() - began) / 1000)),
      ]);
    }
    const [cold, warm] = emulator.invocations.map(({ gbSeconds }) => gbSeconds);
    await emulator.stop();
    results.push({ name, timeout, cold, warm, took });
    rows.push([name, timeout, ...[cold, warm, ...took].map((value) => value.toFixed(1))]);
  }
  printTable(rows);
  return results;
}

/** Starts the S3 server of the tests, where the functions store their artifacts. */
function startS3() {
  return createJiti(__filename, { fsCache: false })('../test/support/s3-server.ts').S3Server.start();
}

module.exports = {
  run: ({ quick }) =>
    withServer({}, async ({ address, temporal, folder }) => {
      const handlers = await handlersIn(folder);
      const s3 = await startS3();
      const environment = {
        ...s3.environment(),
        HOME: folder,
        PATH: process.env.PATH,
        TEMPORAL_WORKER_BUILD_ID: BUILD_ID,
        TEMPORAL_ADDRESS: address,
        WORKFLOWS: await plainWorkflows(folder),
      };
      const measured = reportStarts(await starts(handlers, environment, quick ? 3 : 10));
      const timeout = quick ? 15 : 60;
      const billed = await bills(handlers, { temporal, environment, timeout });
      await s3.close();
      return { starts: measured, bills: billed };
    }),
};
