/** A team for the tests of telemetry, and helpers that read what its workers report. */
import { ROOT_CONTEXT, context, trace } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import { randomBytes } from 'node:crypto';
import { ScriptedModel } from '../../../src/testing';
import { type CliProcess, until } from '../../support/cli';
import type { TemporaryFolder } from '../../support/temporary-folder';

/** Text in inputs, prompts, answers and errors. */
export const SECRET = 'a-secret-of-the-customer';
export const MODEL = 'gpt-4o-mini';

const TEAM = `
const { defineAgent, defineTask, defineTeam, modelAgent } = require('cadre');
const { CadreClient } = require('cadre/client');
const { z } = require('zod');
const patient = { heartbeatTimeout: '2 minutes' };
const once = { retry: { maximumAttempts: 1 } };
const agent = (name, act, more) => defineAgent({ name, description: name, input: z.any(), output: z.any(), act, ...more, policy: { ...patient, ...more?.policy } });
const task = (name, run) => defineTask({ name, description: name, input: z.any(), run });

const echo = agent('echo', async (input, { log }) => (log.warn('Echoing', { input }), input));
const book = agent('book', async () => 'booked', { compensate: async () => undefined });
const stuck = agent('stuck', async () => 'booked', {
  compensate: async () => { throw new Error('No way back'); },
  compensation: once,
});
const broken = agent('broken', async (input) => { throw new RangeError('Cannot use ' + input); }, { policy: once });
const down = agent('down', async () => { throw new Error('Down'); }, {
  policy: { ...once, onOpen: 'fail', breaker: { key: 'provider', minimumCalls: 1, window: { calls: 1 }, cooldown: '1 hour', cooldownMax: '1 hour' } },
});
const asks = agent('asks', (_input, { ask }) => ask({ name: 'go', question: 'Continue?' }));
const starter = agent('starter', async (input, { parent, task }) => {
  const client = await CadreClient.connect();
  const plan = { steps: [{ id: 'inner', agent: 'echo', instruction: 'echo', input }] };
  try {
    return await (await client.start({ goal: 'child', plan, parent }, { id: task + '-child' })).result();
  } finally {
    await client.close();
  }
});
const helper = modelAgent({
  name: 'helper',
  description: 'helps',
  model: 'openai/${MODEL}',
  instructions: 'Help.',
  policy: { ...patient, retry: { initialInterval: 10 } },
  tools: { lookup: { description: 'looks up', input: z.object({ text: z.string() }), effect: 'read', run: async ({ text }) => text } },
});
module.exports = defineTeam({
  leadership: 'server',
  agents: [echo, book, stuck, broken, down, asks, starter, helper],
  tasks: [
    task('support', (input, { call }) => call(helper, String(input.text))),
    task('greet', (input, { call }) => call(echo, input)),
    task('confirm', (input, { call }) => call(asks, input)),
    task('trap', async (input, { call }) => (await call(stuck, input), call(broken, input))),
  ],
});
`;

export function writeTeam(folder: TemporaryFolder): void {
  folder.install('zod');
  writeConfig(folder, '');
}

/** `fields`: source code of further fields. */
export function writeConfig(folder: TemporaryFolder, fields: string): void {
  folder.write('cadre.config.js', TEAM.replace('defineTeam({', `$&${fields}`));
}

/** Starts a model that calls the tool, then answers. After a prompt with `flaky`, the first answer fails. */
export function startModel(): Promise<ScriptedModel> {
  const failed = new Set<string>();
  return ScriptedModel.start(
    ({ messages }) => {
      const usage = { inputTokens: 1000, cachedTokens: 200, outputTokens: 100 };
      if (messages.at(-1)?.role !== 'tool')
        return { kind: 'answer', toolCalls: [{ name: 'lookup', input: { text: SECRET } }], usage };
      const prompt = messages[0]?.text ?? '';
      if (!prompt.includes('flaky') || failed.has(prompt))
        return { kind: 'answer', text: `Found ${SECRET}`, usage };
      failed.add(prompt);
      return { kind: 'error', status: 500, message: `Cannot answer ${SECRET}` };
    },
    { strict: true },
  );
}

export function modelEnvironment({ url }: ScriptedModel): Record<string, string> {
  return { OPENAI_API_KEY: 'key', OPENAI_BASE_URL: url };
}

context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());

/** Runs `work` in a span of a new trace, as an application would. Returns the id of the trace. */
export async function inCallerSpan(work: () => Promise<unknown>, traceFlags = 1): Promise<string> {
  const span = {
    traceId: randomBytes(16).toString('hex'),
    spanId: randomBytes(8).toString('hex'),
    traceFlags,
  };
  await context.with(trace.setSpanContext(ROOT_CONTEXT, span), work);
  return span.traceId;
}

/** Returns the address of a worker that runs with `--metrics`. */
export async function metricsUrl(worker: CliProcess): Promise<string> {
  await worker.says(/worker ready/);
  return `http://127.0.0.1:${/on port (\d+)/.exec(await worker.says(/on port \d+/))?.[1]}`;
}

/** Returns the sum of all samples of a metric that have `labels`. */
export async function metric(
  url: string,
  name: string,
  labels: Record<string, string> = {},
): Promise<number> {
  const wanted = Object.entries(labels).map(([label, value]) => `${label}="${value}"`);
  let text = '';
  // On a busy machine, the exporter may miss its time limit.
  await until(async () => {
    const response = await fetch(`${url}/metrics`);
    text = await response.text();
    return response.ok;
  });
  return text
    .split('\n')
    .filter((line) => line.startsWith(`${name}{`) && wanted.every((label) => line.includes(label)))
    .reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
}
