/**
 * The team of the lives, with default settings. A message has its name, the user's words and the model's actions, such as
 * `7-2 private-7-words book think pay`. The model and the tools copy the words to every place that stores data.
 */
import { randomUUID } from 'node:crypto';
import { type ToolContext, defineAgent, defineTask, defineTeam, modelAgent } from 'cadre';
import { type Script, ScriptedModel } from 'cadre/testing';
import { z } from 'zod';
import type { Report } from './world';

/** Resolves when the world lets the caller continue. */
async function report(body: Report, signal: AbortSignal | null = null): Promise<string> {
  const url = process.env['WORLD_URL'] ?? '';
  return (await fetch(url, { method: 'POST', body: JSON.stringify(body), signal })).text();
}

const script: Script = async ({ messages, maxOutputTokens }) => {
  const at = messages.findLastIndex(({ role }) => role === 'user');
  const [name = '', words = '', ...actions] = messages[at]?.text.split('\n').at(-1)?.split(' ') ?? [];
  if (!/^\d+-\d+$/.test(name)) {
    const [, life] = /private-(\d+)-words/.exec(JSON.stringify(messages)) ?? [];
    if (life !== undefined) await report({ type: 'notice', name: life });
    return 'The job has ended.';
  }
  await report({ type: 'prompt', name, texts: messages.map(({ text }) => text) });
  const results = messages.slice(at).filter(({ role }) => role === 'tool');
  const action = results.some(({ text }) => text.includes('Call no more tools'))
    ? undefined
    : actions[results.length];
  // Some answers need a higher limit, and must replace their first version.
  if (action === undefined && name.endsWith('3') && maxOutputTokens === 32_000)
    return { kind: 'answer', text: `A cut-off answer about ${words}`, finish: 'length' };
  if (action === undefined) return `The answer to ${name} about ${words}.`;
  return {
    kind: 'answer',
    text: `I will ${action}.`,
    // The default ids start again in each worker process.
    toolCalls: [{ id: randomUUID(), name: action, input: { name, call: randomUUID(), words } }],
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
const archivist = modelAgent({
  name: 'archivist',
  description: 'For tests',
  instructions: 'Remember.',
  input,
  trusted: true,
  model: ScriptedModel.imitate('openai/gpt-6-luna', async ({ messages }) => {
    const names = [...(messages[0]?.text ?? '').matchAll(/"name":"(\d+-\d+)"/g)].map(([, name = '']) => name);
    await report({ type: 'recall', name: names.at(-1) ?? '', earlier: names.slice(0, -1) });
    return 'Noted.';
  }),
});
const desk = modelAgent({
  name: 'desk',
  description: 'For tests',
  instructions: 'Help.',
  model: ScriptedModel.imitate('openai/gpt-6-luna', script),
  agents: [
    { agent: archivist, remembers: true },
    { agent: research, background: true },
    { agent: expedition, background: true },
  ],
  tools: {
    book: write,
    pay: { ...write, approval: true },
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

export default defineTeam({
  cadre: 'cadre',
  agents: [desk, digger, outfitter],
  tasks: [research, expedition],
});
