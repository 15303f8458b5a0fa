// `cadre rehearse` against a real server, on chats that a stopped worker has recorded.
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { CadreClient, type Rehearsal } from '../../../../src/client';
import { livePollers } from '../../../../src/client/deployment/queue';
import { listRuns } from '../../../../src/client/workflow-runs';
import { readRehearsal } from '../../../../src/features/rehearsal/client/read-rehearsal';
import { FileArtifactStore } from '../../../../src/storage/artifact-store';
import { type Script, ScriptedModel } from '../../../../src/testing/scripted-model';
import { Cli, type CliProcess, ROOT, until } from '../../../support/cli';
import { type DevServer, startDevServer } from '../../../support/dev-server';
import { NEW_KEY, storedText, withBase64 } from '../../../support/encryption';
import { longTest } from '../../../support/long';
import { describeSharedStores, startDatabase } from '../../../support/shared-stores';
import { TemporaryFolder } from '../../../support/temporary-folder';

const CONFIG = `const { appendFileSync, readFileSync } = require('node:fs');
  const { defineAgent, defineTask, defineTeam, modelAgent } = require(${JSON.stringify(join(ROOT, 'dist'))});
  const { z } = require('zod');
  const note = (name) => () => { appendFileSync('ran', name + ' '); return 'ok'; };
  const model = 'openai/gpt-6-luna';
  const support = modelAgent({ name: 'support', description: 'Helps', model,
    instructions: () => readFileSync('prompt', 'utf8') + ' It is ' + new Date().toISOString() + ' or ' + Date.now(),
    tools: { refund: { description: 'Refunds', input: z.object({ order: z.string(), dollars: z.number() }),
      effect: 'write', allowWritesAfterUntrusted: true, run: note('refund'), compensate: note('compensate') } } });
  const grader = modelAgent({ name: 'grader', description: 'Grades', model, instructions: 'Grade.',
    output: z.object({ reason: z.string(), score: z.number() }) });
  const payer = defineAgent({ name: 'payer', description: 'Pays', input: z.unknown(), output: z.unknown(),
    act: (_, { once }) => once('pay', note('pay')) });
  const help = defineTask({ name: 'help', description: 'Helps', input: z.object({ text: z.string() }),
    run: ({ text }, { call }) => call(support, text) });
  module.exports = defineTeam({ agents: [support, grader, payer], tasks: [help], onEnd: note('onEnd'),
    ...(process.env.SPENT && { budget: { calls: 1 } }) });`;

const folder = new TemporaryFolder();
const artifacts = join(folder.path, 'data', 'artifacts');
let server: DevServer;
let model: ScriptedModel;
let cli: Cli;
let client: CadreClient;
let environment: Record<string, string>;
let beforeAnswer: (order: string) => Promise<unknown> | undefined;

const script: Script = async ({ system, messages }) => {
  const order = /order-\w+/.exec(JSON.stringify(messages))?.[0] ?? '';
  await beforeAnswer?.(order);
  if (system.includes('Grade.'))
    return { kind: 'answer', output: { score: 0, reason: `\u001b[8mrude to ${order}` } };
  if (system.includes('Broken') && order === 'order-b')
    return { kind: 'error', status: 400, message: `bad ${order}` };
  const dollars = system.includes('Generous') ? 400 : 40;
  if (messages.at(-1)?.role === 'tool') return { kind: 'answer', text: `${dollars} for ${order}` };
  return { kind: 'answer', toolCalls: [{ name: 'refund', input: { order, dollars } }] };
};

beforeAll(async () => {
  const settings = [{ key: 'history.transferProcessorEnsureCloseBeforeDelete', value: false, why: 'speed' }];
  [server, model] = await Promise.all([startDevServer({ settings }), ScriptedModel.start(script)]);
  environment = { TEMPORAL_ADDRESS: server.address, OPENAI_BASE_URL: model.url, OPENAI_API_KEY: 'any' };
  cli = new Cli(folder, environment);
  folder.install('zod');
  folder.write('cadre.config.cjs', CONFIG);
  client = await CadreClient.connect({
    address: server.address,
    artifacts: new FileArtifactStore(artifacts),
  });
  await recordChats(client, ['a', 'b', 'c']);
});
beforeEach(() => {
  beforeAnswer = () => undefined;
  folder.write('prompt', 'Generous.');
  folder.write('ran', '');
  model.calls.length = 0;
});
afterAll(async () => {
  await cli.stop();
  await Promise.all([client.close(), model.close()]);
  await server.stop();
  folder.remove();
});

async function recordChats(team: CadreClient, names: readonly string[]): Promise<void> {
  folder.write('prompt', 'Careful.');
  const worker = await cli.worker('--cadre', team.cadre);
  for (const name of names)
    await (await team.thread(name, { agent: 'support' }).send(`order-${name}`)).result();
  await until(
    async () =>
      (await listRuns(team.temporal, team.cadre, 'WorkflowType = "task" AND ExecutionStatus = "Completed"'))
        .length === names.length,
  );
  worker.kill('SIGTERM');
  await worker.ended;
  folder.write('prompt', 'Generous.');
}

const start = (line: string, more = {}): CliProcess =>
  cli.start(['rehearse', '--json', ...line.split(' ')], more);

async function readReport({ ended }: CliProcess): Promise<Rehearsal & { code: number | null; text: string }> {
  const { code, stdout, stderr } = await ended;
  if (!stdout.includes('"passed"')) throw new Error(stdout + stderr);
  return { ...(JSON.parse(stdout) as Rehearsal), code, text: stderr };
}

const rehearse = (line: string, more = {}): ReturnType<typeof readReport> => readReport(start(line, more));
const readEffects = (): string => readFileSync(join(folder.path, 'ran'), 'utf8');

async function readHistories(id: string): Promise<string> {
  await until(async () => (await listRuns(client.temporal, id, 'ExecutionStatus = "Running"')).length === 0);
  const runs = await listRuns(client.temporal, id);
  const histories = runs.map((run) => client.temporal.workflow.getHandle(run.id, run.runId).fetchHistory());
  return withBase64(JSON.stringify(await Promise.all(histories)));
}

test('a rehearsal reports different writes, and uses nothing of the team', async () => {
  let pollers: unknown;
  beforeAnswer = async () => (pollers = await livePollers(client.temporal, 'cadre'));
  const production = { SPENT: '1', TEMPORAL_DEPLOYMENT_NAME: 'shop', TEMPORAL_WORKER_BUILD_ID: '1' };
  const { total } = await client.cost();
  const { code, text, ...report } = await rehearse(
    '--agent support --since 1d --budget money=5 --baseline --max-changed 2',
    production,
  );
  expect(text).toMatch(
    /openai \(127.*12 calls.*\$[^]*3 steps, 6 model calls.*\n {2}3 steps would write differently\n +3 {2}refund: dollars 40 → 400 +turn-/,
  );
  expect(report).toMatchObject({
    compared: 6,
    unscored: 3,
    baseline: { compared: 6, changed: 0 },
    problems: ['3 steps would change, and the maximum is 2'],
  });
  expect([code, readEffects(), pollers, (await client.cost()).total]).toEqual([1, '', [], total]);
  expect(await readHistories(report.id)).not.toContain('order-');
  expect(await readRehearsal(client, report.id)).toEqual(report);
});

test('a spent budget fails the gate, stays spent, and continues with a larger one', async () => {
  const line = '--since 2d --max-changed 9 --budget calls=';
  const first = await rehearse(`${line}2`);
  expect(first).toMatchObject({ code: 1, compared: 2, pending: 4, stopped: { type: 'BudgetReached' } });
  expect(await rehearse(`${line}3`)).toMatchObject({ code: 1, id: first.id, compared: 3 });
  expect(await rehearse(`${line}6`)).toMatchObject({ code: 0, compared: 6, usage: [{ calls: 6 }] });
  expect(model.calls).toHaveLength(6);
});

longTest('a killed rehearsal repeats only the call that was open', async () => {
  const line = '--since 3d --at-once 1 --budget money=5';
  const killed = start(line);
  beforeAnswer = async () => model.calls.length === 3 && (killed.kill('SIGKILL'), killed.ended);
  await killed.ended;
  const report = await rehearse(line);
  expect([report, model.calls.length]).toMatchObject([{ code: 0, compared: 6 }, 7]);
  expect(await readHistories(report.id)).not.toContain('order-');
});

longTest('Ctrl-C gives a partial report, whose answers another prompt does not reuse', async () => {
  const line = '--since 4d --at-once 1 --budget money=5';
  const stopped = start(line);
  beforeAnswer = async () =>
    model.calls.length === 1 && (stopped.kill('SIGINT'), until(() => stopped.stderr.includes('Stopping')));
  const first = await readReport(stopped);
  expect(first).toMatchObject({ code: 130, passed: false, compared: 1, changed: 1 });
  expect(await readHistories(first.id)).not.toContain('order-');
  expect(await rehearse(`${line},calls=2`)).toMatchObject({ id: first.id, compared: 2, failed: [] });
  expect(await readHistories(first.id)).not.toContain('order-');
  folder.write('prompt', 'Careful.');
  expect(await rehearse(line)).toMatchObject({ code: 0, compared: 6, changed: 0 });
});

longTest('failed calls do not pass, and their messages stay out of the batch', async () => {
  folder.write('prompt', 'Broken.');
  const report = await rehearse('--since 5d --budget money=5');
  expect(report).toMatchObject({
    code: 1,
    compared: 4,
    failed: [{ summary: expect.stringContaining('bad order-b') }],
  });
  expect(storedText(join(artifacts, 'batches'))).not.toContain('order-b');
});

test('a judge cannot have an effect', async () => {
  const report = await rehearse('--since 6d --budget money=5 --judge payer');
  expect([report.code, report.failed[0]?.summary, readEffects()]).toEqual([
    1,
    expect.stringContaining('cannot have effects'),
    '',
  ]);
});

test('a thread that is erased during or after a rehearsal leaves no word, and prune removes the rest', async () => {
  const team = new CadreClient(client.temporal, { cadre: 'erased', artifacts: client.artifacts });
  await recordChats(team, ['during', 'after']);
  let erasure: Promise<unknown> | undefined;
  beforeAnswer = (order) => (order === 'order-during' ? (erasure ??= team.delete('during')) : undefined);
  const report = await rehearse('--cadre erased --since 1d --budget money=5 --judge grader --max-changed 9');
  expect(report).toMatchObject({
    code: 1,
    compared: 2,
    texts: { steps: 1 },
    notRehearsed: [{ reason: 'dataMissing' }],
  });
  expect(report.text).toContain('The judge grader (openai/gpt-6-luna) will get');
  expect(report.text).toContain('rude to order-after');
  expect(report.text).not.toContain('\u001b');
  await team.delete('after');
  const left = [
    storedText(artifacts),
    await readHistories(report.id),
    JSON.stringify(await readRehearsal(team, report.id)),
  ];
  expect(left.join().match(/order-(during|after)/g)).toBeNull();
  expect(await team.prune({ olderThan: 0, remove: true })).toMatchObject({
    deletions: [{ id: report.id }],
    failed: [],
    refused: [],
  });
  expect(storedText(artifacts).includes(report.id)).toBe(false);
});

longTest('the client rehearses one call, and refuses or fails what it cannot compare', async () => {
  const [turn] = await listRuns(client.temporal, 'cadre', 'WorkflowType = "task"');
  const budget = { money: 1 };
  const cases = [
    { budget, only: { id: turn?.id, step: 'answer', call: 1 }, instructions: 'Careful.' },
    { budget, agent: 'grader', maxChanged: 0 },
    { budget },
    { since: '1d' },
    { budget, since: '1d', scorer: { judge: 'support' } },
    { budget, since: '1d', model: 'openai/unheard-of' },
  ];
  const program = `require(${JSON.stringify(join(ROOT, 'dist', 'client'))}).CadreClient.connect().then(async (client) => {
    const results = [], team = require('./cadre.config.cjs');
    for (const one of ${JSON.stringify(cases)}) results.push(await client.rehearse({ team, ...one }).catch(String));
    console.log(JSON.stringify(results));
    await client.close();
  })`;
  const env = { ...environment, CADRE_DATA: join(folder.path, 'data') };
  const { stdout } = await promisify(execFile)(process.execPath, [folder.write('program.cjs', program)], {
    cwd: folder.path,
    env,
  });
  expect(JSON.parse(stdout)).toMatchObject([
    { passed: true, answers: { rehearsed: { toolCalls: [{ input: { dollars: 40 } }] } } },
    { passed: false, calls: 0 },
    ...['a selection', 'needs a budget', 'runs no tools', 'no price'].map((text): unknown =>
      expect.stringContaining(text),
    ),
  ]);
  expect(model.calls).toHaveLength(1);
});

describeSharedStores((startStore) => {
  // CI runs it on PostgreSQL only.
  const it = startStore === startDatabase ? test : longTest;
  it('the rows of an encrypted batch are rehearsed, and no answer is readable', async () => {
    const store = await startStore();
    try {
      const more = { ...store.environment, CADRE_ENCRYPTION_KEYS: NEW_KEY };
      const name = `rows-${Date.now()}`;
      folder.write('prompt', 'Careful.');
      folder.write('rows.csv', 'text\norder-secret1\norder-secret2\n');
      await cli.start(['batch', 'rows.csv', '--task', 'help', '--cadre', name, '--id', name], more).ended;
      folder.write('prompt', 'Generous.');
      expect(await rehearse(`${name} --cadre ${name} --budget money=5`, more)).toMatchObject({
        code: 0,
        compared: 4,
        changed: 2,
      });
      expect((await store.readText()).includes('order-secret')).toBe(false);
    } finally {
      await store.close();
    }
  });
});
