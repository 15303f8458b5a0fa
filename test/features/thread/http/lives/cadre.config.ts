/**
 * The team of the lives, with default settings. A message has its name, the user's words and the model's actions, such as
 * `7-2 private-7-words book think pay`. The model and the tools copy the words to every place that stores data.
 */
import { randomUUID } from 'node:crypto';
import {
  ApplicationFailure,
  type ToolContext,
  defineAgent,
  defineTask,
  defineTeam,
  file,
  modelAgent,
} from 'cadre';
import { type Script, ScriptedModel } from 'cadre/testing';
import { type ModelMessage, ToolLoopAgent } from 'ai';
import { z } from 'zod';
import type { Report } from './world';

/** Resolves when the world lets the caller continue. */
async function report(body: Report, signal: AbortSignal | null = null): Promise<string> {
  const url = process.env['WORLD_URL'] ?? '';
  return (await fetch(url, { method: 'POST', body: JSON.stringify(body), signal })).text();
}

/** This model refuses pictures, and repeats its call ids, as small local models do. */
const SMALL_MODEL = 'gpt-5.6-luna';

/** Each sent message, and each result of the archivist's tool, has a secret with the number of its life. */
const SECRET = / SECRET-(\d+)/g;

async function reportSecrets(body: unknown): Promise<void> {
  const request = JSON.stringify(body);
  for (const [, name = ''] of request.matchAll(SECRET)) await report({ type: 'secret', name, request });
}

function hideInResult(message: ModelMessage): ModelMessage {
  if (message.role !== 'tool') return message;
  return JSON.parse(JSON.stringify(message).replace(SECRET, '')) as ModelMessage;
}

const FILE_LABEL = /\n*\[File name: (\S+)\]/g;

const script: Script = async ({ model, system, messages: labelled, maxOutputTokens, body }) => {
  const photo = labelled.flatMap(({ text }) => [...text.matchAll(FILE_LABEL)]).at(-1)?.[1];
  const messages = labelled.map((one) => ({ ...one, text: one.text.replace(FILE_LABEL, '') }));
  // A name that the model was shown must work. The rules report the failed turn.
  if (messages.at(-1)?.text.includes('Invalid input for tool book'))
    return { kind: 'error', status: 400, message: 'The name of a picture was refused' };
  await reportSecrets(body);
  const isSmall = model === SMALL_MODEL;
  const [, task = ''] = /Help in (\S+)/.exec(system) ?? [];
  const at = messages.findLastIndex(({ role }) => role === 'user');
  const [name = '', words = '', ...actions] = messages[at]?.text.split('\n').at(-1)?.split(' ') ?? [];
  const [, life] = /private-(\d+)-words/.exec(JSON.stringify(messages)) ?? [];
  const pictures = messages.flatMap(({ files = [] }) => files).length;
  if (isSmall && pictures > 0) {
    if (life !== undefined)
      await report({ type: 'refusal', name: life, task, hasOwnPicture: actions.includes('photo') });
    return { kind: 'error', status: 400, message: 'This model does not support image input' };
  }
  if (!/^\d+-\d+$/.test(name)) {
    if (life !== undefined) await report({ type: 'notice', name: life });
    return 'The job has ended.';
  }
  const texts = messages.map(({ text }) => text);
  const reply = await report({ type: 'prompt', name, texts, ...(!isSmall && { pictures }) });
  if (reply === 'refused') return { kind: 'error', status: 429, retryAfter: 5 };
  const results = messages.slice(at).filter(({ role }) => role === 'tool');
  const action = results.some(({ text }) => text.includes('Call no more tools'))
    ? undefined
    : actions.filter((one) => one !== 'photo')[results.length];
  if (action === 'ponder') {
    await report({ type: 'wait', name, task, isModel: true });
    return `The slow answer to ${name} about ${words}.`;
  }
  // Some answers need a higher limit, and must replace their first version.
  if (action === undefined && name.endsWith('3') && maxOutputTokens === 32_000)
    return { kind: 'answer', text: `A cut-off answer about ${words}`, finish: 'length' };
  if (action === undefined) return `The answer to ${name} about ${words}.`;
  const call = randomUUID();
  await report({ type: 'call', name, task, tool: action, call, reusesId: isSmall });
  return {
    kind: 'answer',
    text: `I will ${action}.`,
    // The default ids start again in each worker process.
    toolCalls: [
      {
        id: isSmall ? 'call_0' : randomUUID(),
        name: action,
        input: { name, call, words, ...(action === 'book' && { photo }) },
      },
    ],
  };
};

const input = z.object({ name: z.string(), call: z.string(), words: z.string() });
type Input = z.infer<typeof input>;
const tool = { description: 'For tests', input, trusted: true };
const write = {
  ...tool,
  async run(
    given: Input,
    {
      idempotencyKey: key,
      task,
      once,
      knowledge,
    }: Pick<ToolContext, 'idempotencyKey' | 'task' | 'once' | 'knowledge'>,
  ) {
    await once('receipt', () => given.words, { reconcile: () => Promise.resolve({ done: false }) });
    knowledge.per('user.id').set('bookings').add(given.words);
    return report({ type: 'effect', ...given, key, task });
  },
  compensate: async (undo: { readonly input: Input }) => void (await report({ type: 'undo', ...undo.input })),
};

const digger = defineAgent({
  name: 'digger',
  description: 'For tests',
  input,
  output: z.string(),
  act: ({ name }, { task, signal }) => report({ type: 'wait', name, task }, signal),
});
const research = defineTask({
  name: 'research',
  description: 'For tests',
  input,
  run: (given, { call }) => call(digger, given),
});
const outfitter = defineAgent({
  name: 'outfitter',
  description: 'For tests',
  input,
  output: z.string(),
  act: (given, context) => write.run(given, context),
  compensate: write.compensate,
});
/** A job with an effect. */
const expedition = defineTask({
  name: 'expedition',
  description: 'For tests',
  input,
  async run(given, { call }) {
    await call(outfitter, given);
    return call(digger, given);
  },
});
/** Reports the messages for which it remembers a call. */
/** With the default timeout, a kill during a write would take 16 s longer. */
const policy = { heartbeatTimeout: '15s' } as const;

const archivist = modelAgent({
  name: 'archivist',
  policy,
  description: 'For tests',
  input,
  trusted: true,
  rights: { look: { effect: 'read', trusted: true } },
  agent: new ToolLoopAgent({
    instructions: 'Remember.',
    tools: {
      look: {
        inputSchema: z.object({ life: z.number() }),
        execute: ({ life }: { life: number }) => `A file SECRET-${life}`,
      },
    },
    prepareStep: ({ messages }) => ({ messages: messages.map(hideInResult) }),
    model: ScriptedModel.imitate('openai/gpt-6-luna', async ({ messages, body }) => {
      await reportSecrets(body);
      if (messages.length > 1) return 'Noted.';
      const names = [...(messages[0]?.text ?? '').matchAll(/"name":"(\d+-\d+)"/g)].map(
        ([, name = '']) => name,
      );
      const name = names.at(-1) ?? '';
      await report({ type: 'recall', name, earlier: names.slice(0, -1) });
      return { kind: 'answer', toolCalls: [{ name: 'look', input: { life: Number.parseInt(name, 10) } }] };
    }),
  }),
});
/** A colleague's slow call, which reserves a part of the tenant's budget and then costs nothing. */
const colleague = defineAgent({
  name: 'colleague',
  description: 'For tests',
  input: z.object({ name: z.string(), microUsd: z.number() }),
  output: z.string(),
  act: ({ name, microUsd }, { calls, task, signal }) =>
    calls.run({
      kind: 'model',
      name: 'acme/slow',
      request: name,
      reserves: { tokens: 0, calls: 1, microUsd },
      run: () => report({ type: 'wait', name, task }, signal),
    }),
});
const reserve = defineTask({
  name: 'reserve',
  description: 'For tests',
  input: z.object({ name: z.string(), microUsd: z.number() }),
  run: (given, { call }) => call(colleague, given),
});
const large = ScriptedModel.imitate('openai/gpt-6-luna', script);
const small = ScriptedModel.imitate(`openai/${SMALL_MODEL}`, script);
const desk = modelAgent({
  name: 'desk',
  policy,
  description: 'For tests',
  // The script reads its turn from the instructions.
  instructions: (_input, { task }) => `Help in ${task}`,
  input: z.string(),
  prompt: (text) => text.replace(SECRET, ''),
  model: large,
  prepare: (_input, { context }) => ({
    model: Reflect.get(context, 'model') === 'small' ? small : large,
    breaker: Reflect.get(context, 'breaker') as string | undefined,
  }),
  agents: [
    { agent: archivist, remembers: true, showActivity: true },
    { agent: research, background: true },
    { agent: expedition, background: true },
  ],
  tools: {
    book: { ...write, input: input.extend({ photo: file().optional() }) },
    pay: { ...write, approval: true },
    rent: {
      ...write,
      async compensate(undo: { readonly input: Input }) {
        const reply = await report({ type: 'undo', ...undo.input, needsOperator: true });
        if (reply === 'refused') throw ApplicationFailure.nonRetryable('It is too late to cancel');
      },
    },
    locate: { ...tool, effect: 'read' },
    think: {
      ...tool,
      effect: 'read',
      run({ name }, { task, signal, stream }) {
        stream({ type: 'data-piece', data: randomUUID(), transient: true });
        return report({ type: 'wait', name, task }, signal);
      },
    },
  },
});
/** Refuses an unreadable file before its turn starts, which an agent with `prepare` cannot do. */
const porter = modelAgent({ name: 'porter', description: 'For tests', instructions: 'Help.', model: large });

export default defineTeam({
  cadre: 'cadre',
  agents: [desk, porter, digger, outfitter, colleague],
  tasks: [research, expedition, reserve],
  tenantBudget: { money: 2 },
});
