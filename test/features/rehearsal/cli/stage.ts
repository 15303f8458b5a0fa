// A real server with chats that a stopped worker has recorded, for `cadre rehearse`.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { CadreClient, type Rehearsal } from '../../../../src/client';
import { listRuns } from '../../../../src/client/workflow-runs';
import { FileArtifactStore } from '../../../../src/storage/artifact-store';
import { type Script, ScriptedModel } from '../../../../src/testing/scripted-model';
import { Cli, type CliProcess, ROOT, until } from '../../../support/cli';
import { type DevServer, startDevServer } from '../../../support/dev-server';
import { withBase64 } from '../../../support/encryption';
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

export const folder = new TemporaryFolder();
export const artifacts = join(folder.path, 'data', 'artifacts');
let server: DevServer;
export let model: ScriptedModel;
export let cli: Cli;
export let client: CadreClient;
export let environment: Record<string, string>;
export const hooks: { beforeAnswer?: (order: string) => Promise<unknown> | undefined } = {};

const script: Script = async ({ system, messages }) => {
  const order = /order-\w+/.exec(JSON.stringify(messages))?.[0] ?? '';
  await hooks.beforeAnswer?.(order);
  if (system.includes('Grade.'))
    return { kind: 'answer', output: { score: 0, reason: `\u001b[8mrude to ${order}` } };
  if (system.includes('Broken') && order === 'order-b')
    return { kind: 'error', status: 400, message: `bad ${order}` };
  const dollars = system.includes('Generous') ? 400 : 40;
  if (messages.at(-1)?.role === 'tool') return { kind: 'answer', text: `${dollars} for ${order}` };
  return { kind: 'answer', toolCalls: [{ name: 'refund', input: { order, dollars } }] };
};

export async function recordChats(team: CadreClient, names: readonly string[]): Promise<void> {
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

export const start = (line: string, more = {}): CliProcess =>
  cli.start(['rehearse', '--json', ...line.split(' ')], more);

export async function readReport({
  ended,
}: CliProcess): Promise<Rehearsal & { code: number | null; text: string }> {
  const { code, stdout, stderr } = await ended;
  if (!stdout.includes('"passed"')) throw new Error(stdout + stderr);
  return { ...(JSON.parse(stdout) as Rehearsal), code, text: stderr };
}

export const rehearse = (line: string, more = {}): ReturnType<typeof readReport> =>
  readReport(start(line, more));
export const readEffects = (): string => readFileSync(join(folder.path, 'ran'), 'utf8');

export async function readHistories(id: string): Promise<string> {
  await until(async () => (await listRuns(client.temporal, id, 'ExecutionStatus = "Running"')).length === 0);
  const runs = await listRuns(client.temporal, id);
  const histories = runs.map((run) => client.temporal.workflow.getHandle(run.id, run.runId).fetchHistory());
  return withBase64(JSON.stringify(await Promise.all(histories)));
}

/** Starts the server for the tests of a file, and resets the state between them. */
export function useRecordedChats(): void {
  beforeAll(async () => {
    const settings = [
      { key: 'history.transferProcessorEnsureCloseBeforeDelete', value: false, why: 'speed' },
    ];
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
    hooks.beforeAnswer = () => undefined;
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
}
