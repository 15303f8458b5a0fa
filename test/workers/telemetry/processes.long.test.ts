// Telemetry across worker processes, and in processes with other settings.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Worker } from '@temporalio/worker';
import type { CadreClient } from '../../../src/assembly/cadre-client';
import type { ScriptedModel } from '../../../src/testing';
import { PREBUILT_BUNDLE } from '../../../src/workers/build-id';
import { installRuntime } from '../../../src/workers/runtime';
import { step } from '../../support/agents';
import { type CliProcess, ROOT, until } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';
import { OtlpReceiver } from '../../support/otlp-receiver';
import {
  SECRET,
  inCallerSpan,
  metric,
  metricsUrl,
  modelEnvironment,
  startModel,
  writeConfig,
  writeTeam,
} from './team';

const WORKFLOWS = `
const { continueAsNew, executeChild } = require('@temporalio/workflow');
exports.twice = async (left) => {
  await executeChild('task', { args: [{ goal: 'child', plan: { steps: [{ id: 'a', agent: 'echo', instruction: 'a', input: 1 }] } }] });
  if (left > 0) await continueAsNew(left - 1);
};`;

/** An application with its own provider and its own worker. */
const APPLICATION = `
const from = (name) => require(require.resolve(name, { paths: [${JSON.stringify(ROOT)}] }));
const { trace } = from('@opentelemetry/api');
const { TracerProvider, BatchSpanProcessor } = from('@opentelemetry/sdk-trace');
const { OTLPTraceExporter } = from('@opentelemetry/exporter-trace-otlp-http');
const { NativeConnection } = from('@temporalio/worker');
const { CadreWorker, installTelemetry, openArtifacts } = require('cadre/worker');
const { agents, tasks } = require('./cadre.config');
const exporter = new OTLPTraceExporter({ url: process.env.OWN_URL });
trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors: [new BatchSpanProcessor({ exporter, scheduledDelayMillis: 3600000 })] }));
(async () => {
  if (process.env.INSTALLS) await installTelemetry();
  const connection = await NativeConnection.connect({ address: process.env.TEMPORAL_ADDRESS });
  const worker = await CadreWorker.create({ connection, agents, tasks, artifacts: openArtifacts(), leadership: 'server', metrics: '127.0.0.1:0' });
  process.once('SIGTERM', () => worker.shutdown());
  console.log('worker ready on port ' + worker.metricsPort + '.');
  await worker.run();
  process.exit(0);
})();`;

let stage: CliStage;
let client: CadreClient;
let receiver: OtlpReceiver;
let model: ScriptedModel;

beforeEach(async () => {
  [stage, receiver, model] = await Promise.all([
    CliStage.start({ onDisk: true }),
    OtlpReceiver.start(),
    startModel(),
  ]);
  writeTeam(stage.folder);
  client = await stage.client();
});

afterEach(async () => {
  await stage.close();
  await Promise.all([receiver.close(), model.close()]);
});

function exporting(): Record<string, string> {
  return { OTEL_EXPORTER_OTLP_ENDPOINT: receiver.url, OTEL_BSP_SCHEDULE_DELAY: '20' };
}

async function startWorker(more: Record<string, string>, ...args: string[]): Promise<CliProcess> {
  const worker = stage.start(['worker', ...args], { ...modelEnvironment(model), ...more });
  await worker.says(/worker ready/);
  return worker;
}

async function stop(...workers: CliProcess[]): Promise<void> {
  for (const worker of workers) worker.kill('SIGTERM');
  await Promise.all(workers.map(({ ended }) => ended));
}

async function answer(): Promise<void> {
  await until(async () => (await client.inbox()).length > 0);
  for (const { task, step: id } of await client.inbox()) {
    const { hash } = await client.task(task).question(id);
    await client.task(task).answer(id, 'yes', { hash });
  }
}

test('a task that outlives its worker has one trace and one span, also after a query replays it', async () => {
  const first = await startWorker({ ...exporting(), OTEL_SERVICE_NAME: 'first' });
  const task = await client.start('confirm', {});
  await until(async () => receiver.spans.length > 0 && (await client.inbox()).length > 0);
  first.kill('SIGKILL');
  const second = await startWorker({ ...exporting(), OTEL_SERVICE_NAME: 'second' });
  await answer();
  await task.result();
  await stop(second);
  const third = await startWorker(exporting(), '--metrics', '127.0.0.1:0');
  await client.temporal.workflow.getHandle(task.id).query('state');
  expect(await metric(await metricsUrl(third), 'cadre_tasks_total')).toBe(0);
  await stop(third);
  const { traceId } = await receiver.taskSpan(task.id);
  const agent = 'invoke_workflow confirm > invoke_agent asks';
  expect(receiver.paths(traceId)).toEqual(['invoke_workflow confirm', agent, agent]);
  expect(receiver.spans.filter(({ name }) => name === 'invoke_workflow confirm')).toHaveLength(1);
  const attempts = receiver.spans.filter(({ name }) => name === 'invoke_agent asks');
  expect(attempts.map(({ service, attributes }) => [service, attributes['cadre.outcome']])).toEqual([
    ['first', 'waiting'],
    ['second', 'completed'],
  ]);

  installRuntime('ERROR');
  const history = await client.temporal.workflow.getHandle(task.id).fetchHistory();
  await Worker.runReplayHistory({ workflowBundle: { codePath: PREBUILT_BUNDLE } }, history, task.id);
}, 300_000);

test('a task that began without telemetry continues with it, and no module of it was loaded before', async () => {
  const list = stage.folder.write(
    'list.js',
    "process.on('exit', () => require('fs').writeFileSync('modules', Object.keys(require.cache).join('\\n')));",
  );
  const plain = await startWorker({ NODE_OPTIONS: `--require ${list}` });
  const task = await client.start('confirm', {});
  await until(async () => (await client.inbox()).length > 0);
  await stop(plain);
  const modules = readFileSync(join(stage.folder.path, 'modules'), 'utf8');
  expect(modules).toContain('@temporalio');
  expect(modules.split('\n').filter((path) => path.includes('@opentelemetry'))).toEqual([]);
  const traced = await startWorker(exporting());
  await answer();
  await task.result();
  await stop(traced);
  const { traceId } = await receiver.taskSpan(task.id);
  expect(receiver.paths(traceId)).toContain('invoke_workflow confirm > invoke_agent asks');
}, 300_000);

test('a row that continues as a task stays in the trace of its batch, and its failed compensation counts once', async () => {
  const worker = await startWorker(exporting(), '--metrics', '127.0.0.1:0');
  const traceId = await inCallerSpan(() => client.batch({ task: 'confirm', rows: [{ n: 1 }], id: 'rows' }));
  await answer();
  await receiver.taskSpan('rows');
  const levels = Array.from({ length: 3 }, () => 'invoke_workflow [a-z]+').join(' > ');
  await until(() =>
    receiver.paths(traceId).some((path) => new RegExp(`^\\? > ${levels} > invoke_agent asks$`).test(path)),
  );
  const url = await metricsUrl(worker);
  expect(await metric(url, 'cadre_tasks_total', { outcome: 'completed' })).toBe(2);
  await client.batch({ task: 'trap', rows: [{ n: 1 }] });
  await until(async () => (await client.inbox()).length > 0);
  expect(await metric(url, 'cadre_compensations_failed_total')).toBe(1);
}, 300_000);

test('a workflow that continues as new has one span, above its children on another worker', async () => {
  stage.folder.write(
    'workflows.js',
    WORKFLOWS.replace('@temporalio/workflow', require.resolve('@temporalio/workflow')),
  );
  stage.folder.write(
    'cadre.config.js',
    readFileSync(join(stage.folder.path, 'cadre.config.js'), 'utf8').replace(
      'leadership:',
      "workflows: './workflows.js', leadership:",
    ),
  );
  const workers = await Promise.all([
    startWorker(exporting(), '--role', 'workflows'),
    startWorker(exporting(), '--role', 'agents', '--role', 'leader'),
  ]);
  await client.temporal.workflow.execute('twice', { workflowId: 'twice', taskQueue: 'cadre', args: [1] });
  await stop(...workers);
  const paths = receiver.paths((await receiver.taskSpan('twice')).traceId);
  const agent = 'invoke_workflow twice > invoke_workflow task > invoke_agent echo';
  expect(paths.filter((path) => /(twice|echo)$/.test(path))).toEqual(['invoke_workflow twice', agent, agent]);
}, 300_000);

test('spans have content on request, and a ratio keeps or drops whole traces', async () => {
  const worker = await startWorker({
    ...exporting(),
    OTEL_EXPORTER_OTLP_PROTOCOL: 'http/json',
    OTEL_INSTRUMENTATION_GENAI_CAPTURE_MESSAGE_CONTENT: 'true',
    OTEL_TRACES_SAMPLER: 'parentbased_traceidratio',
    OTEL_TRACES_SAMPLER_ARG: '0.5',
  });
  await inCallerSpan(async () => {
    await (await client.start('support', { text: SECRET })).result();
    const failing = await client.start({
      goal: 'fail',
      plan: { steps: [step('a', 'broken', { input: SECRET })] },
    });
    await expect(failing.result()).rejects.toThrow(SECRET);
  });
  await Promise.all(Array.from({ length: 40 }, async () => (await client.start('greet', {})).result()));
  await stop(worker);
  for (const name of ['input.messages', 'output.messages', 'tool.call.arguments', 'tool.call.result'])
    expect(receiver.spans.map(({ attributes }) => attributes[`gen_ai.${name}`]).join()).toContain(SECRET);
  expect(receiver.spans.find(({ name }) => name === 'invoke_agent broken')?.status.message).toContain(SECRET);
  const traces = new Set(
    receiver.spans.filter(({ name }) => /(greet|echo)$/.test(name)).map(({ traceId }) => traceId),
  );
  expect(traces.size).toBeGreaterThan(0);
  expect(traces.size).toBeLessThan(40);
  for (const id of traces)
    expect(receiver.paths(id)).toEqual([
      'invoke_workflow greet',
      'invoke_workflow greet > invoke_agent echo',
    ]);
}, 300_000);

test.each([true, false])(
  'with a key (%s), logs at the lowest level have no inputs',
  async (hasKey) => {
    const keys = hasKey ? { CADRE_ENCRYPTION_KEYS: `one:${Buffer.alloc(32, 1).toString('base64')}` } : {};
    const worker = await startWorker({ ...keys, LOG_LEVEL: 'trace', LOG_FORMAT: 'json' });
    for (const args of [
      ['support', '--input', JSON.stringify({ text: `flaky ${SECRET}` })],
      ['greet', '--input', `"${SECRET}"`],
    ])
      expect(await stage.run(['run', ...args, '--id', args[0] ?? ''], keys)).toMatchObject({ code: 0 });
    await stop(worker);
    expect(worker.stderr).toContain('"Activity failed"');
    expect(worker.stderr.includes(SECRET)).toBe(!hasKey);
  },
  300_000,
);

test.each([
  ['keys', `encryptionKeys: async () => 'one:${Buffer.alloc(32, 1).toString('base64')}'`],
  [
    'a codec',
    'dataConverter: { payloadCodecs: [{ encode: async (all) => all, decode: async (all) => all }] }',
  ],
])(
  'with %s and an interceptor in the configuration, logs hide content and a task has one trace',
  async (_, field) => {
    const interceptor = `() => ({ inbound: { execute: (input, next) => (console.log('intercepted'), next(input)) } })`;
    writeConfig(stage.folder, `${field}, interceptors: { activity: [${interceptor}] },`);
    const worker = await startWorker(exporting());
    const args = ['run', 'greet', '--input', `"${SECRET}"`, '--id', 'greet'];
    expect(await stage.run(args)).toMatchObject({ code: 0 });
    await stop(worker);
    expect(worker.stdout).toContain('intercepted');
    expect(worker.stderr).toMatch(/Echoing.*"input":"\[hidden\]"/);
    expect(worker.stderr + receiver.text).not.toContain(SECRET);
    const { traceId } = await receiver.taskSpan('greet');
    expect(receiver.paths(traceId)).toContain('invoke_workflow greet > invoke_agent echo');
  },
  300_000,
);

test("an application's provider gets the spans, and its worker serves metrics after installTelemetry", async () => {
  const file = stage.folder.write('application.js', APPLICATION);
  const own = { OWN_URL: `${receiver.url}/v1/traces` };
  const refused = await stage.spawn(process.execPath, [file], own).ended;
  expect(refused.stderr).toContain('Call `await installTelemetry()`');
  const application = stage.spawn(process.execPath, [file], { ...own, INSTALLS: '1' });
  const url = await metricsUrl(application);
  const task = await client.start('greet', {});
  await task.result();
  expect(await metric(url, 'cadre_tasks_total', { outcome: 'completed' })).toBe(1);
  await stop(application);
  const { traceId } = await receiver.taskSpan(task.id);
  expect(receiver.paths(traceId)).toEqual([
    'invoke_workflow greet',
    'invoke_workflow greet > invoke_agent echo',
  ]);
}, 300_000);

test('a taken port is refused, a refused export is reported, and a worker without its server is not ready', async () => {
  const worker = await startWorker(
    { ...exporting(), OTEL_EXPORTER_OTLP_ENDPOINT: `${receiver.url}/wrong` },
    '--metrics',
    '127.0.0.1:0',
  );
  const url = await metricsUrl(worker);
  const second = await stage.start(
    ['worker', '--metrics', url.replace('http://', '')],
    modelEnvironment(model),
  ).ended;
  expect(second.stdout + second.stderr).toContain('Cannot serve metrics on port');
  expect(second.code).toBe(2);
  await (await client.start('greet', {})).result();
  await worker.says(/Spans were lost/);
  const status = async (path: string): Promise<number> => (await fetch(url + path)).status;
  stage.server.kill();
  await until(async () => (await status('/readyz')) === 503);
  expect(await status('/healthz')).toBe(200);
  await stage.startServerAgain();
  await until(async () => (await status('/readyz')) === 200);
}, 300_000);
