// Type tests. `npm run typecheck` checks this file; it never runs.
import { z } from 'zod';
import {
  type VoteOutcome,
  defineAgent,
  defineTask,
  isCadreError,
  type CadreError,
  type FailureInfo,
  modelAgent,
  type MappedRows,
  mappedRows,
} from '../../../src';
import type { CadreClient } from '../../../src/client';
import { callTask } from '../../../src/testing';

/** False if `Actual` is `any`. */
type Same<Actual, Expected> = 0 extends 1 & Actual
  ? false
  : [Actual, Expected] extends [Expected, Actual]
    ? true
    : false;
declare function typeOf<Actual>(value: Actual): { is<Expected>(same: Same<Actual, Expected>): void };

const common = { name: 'any', description: 'For tests' };
const prompted = { ...common, instructions: 'Answer.' };
const counter = defineAgent({
  ...common,
  input: z.object({ text: z.string(), unit: z.enum(['word', 'line']).default('word') }),
  output: z.object({ count: z.number() }),
  act: () => ({ count: 1 }),
});
const writer = modelAgent({
  ...prompted,
  input: z.object({ topic: z.string(), tone: z.string().default('calm') }),
});
const critic = modelAgent({
  ...prompted,
  input: z.object({ text: z.string() }),
  output: z.object({ ok: z.boolean() }),
});

const article = defineTask({
  ...common,
  name: 'article',
  input: z.object({ topic: z.string(), words: z.number().default(100) }),
  async run(input, { call }) {
    typeOf(input).is<{ topic: string; words: number }>(true);
    const text = await call(writer, { topic: input.topic });
    const both = await Promise.all([call(counter, { text }), call(critic, { text })]);
    typeOf(both).is<[{ count: number }, { ok: boolean }]>(true);
    return both[1].ok ? { text } : null;
  },
});

export const calls = defineTask({
  ...common,
  input: z.boolean(),
  async run(urgent, { call }) {
    const input = { text: '' };
    typeOf(await call(urgent ? counter : critic, input)).is<{ count: number } | { ok: boolean }>(true);
    // @ts-expect-error -- The input must suit both agents.
    await call(urgent ? counter : writer, input);
    // @ts-expect-error -- A text is a string.
    await call(counter, { text: 1 });
    // @ts-expect-error -- The topic is missing.
    await call(writer, {});
    // @ts-expect-error -- There is no such field.
    await call(counter, { text: '', units: 'word' });
    // @ts-expect-error -- The inner call is not awaited.
    await call(counter, { text: call(writer, { topic: '' }) });
    // @ts-expect-error -- A name is no agent.
    await call('counter', input);
    // @ts-expect-error -- Calls have no `needs`.
    await call(counter, input, { needs: [] });
    // @ts-expect-error -- Only a vote has a quorum.
    await call(counter, input, { quorum: 'majority' });

    const either = modelAgent({ ...prompted, input: z.union([z.string(), z.object({ text: z.string() })]) });
    await call(either, 'text');
    typeOf(await call([counter, critic, either], input, { quorum: 'unanimous' })).is<VoteOutcome>(true);
    // @ts-expect-error -- The input must suit all voters.
    await call([counter, writer], input);
    // @ts-expect-error -- There is no such quorum.
    await call([counter, critic], input, { quorum: 'most' });
    // @ts-expect-error -- A vote has no approval.
    await call([counter, critic], input, { approval: true });
  },
});

export const dates = defineTask({
  ...common,
  input: z.null(),
  async run(_input, { call }) {
    const id = z.string().brand<'Id'>();
    const calendar = modelAgent({
      ...prompted,
      output: z.object({
        id,
        days: z.array(z.coerce.date()),
        end: z.coerce.date().optional(),
        more: z.unknown(),
      }),
    });
    const found = await call(calendar, '');
    typeOf(found.days).is<string[]>(true);
    typeOf(found.end).is<string | undefined>(true);
    typeOf(found.id).is<z.output<typeof id>>(true);
    typeOf(found.more).is<unknown>(true);
    // An output of the type `any` stays `any`.
    Math.abs(await call(modelAgent({ ...prompted, output: z.any() }), ''));
    typeOf(await call(modelAgent({ ...prompted, output: z.json() }), '')).is<z.core.util.JSONType>(true);
  },
});

export const scheduled = defineTask({
  ...common,
  input: z.object({ topic: z.string() }),
  // @ts-expect-error -- The error is reported here, and not at `run`.
  schedule: { cron: '@daily', input: { topic: 1 } },
  run: ({ topic }, { call }) => call(writer, { topic }),
});

export const waits = defineTask({
  ...common,
  input: z.null(),
  async run(_input, { ask, receive, sleep }) {
    typeOf(await receive('bid')).is<unknown>(true);
    typeOf(await receive('bid', { schema: z.string().transform(Number) })).is<number>(true);
    typeOf((await ask('Why?')).answer).is<string>(true);
    // @ts-expect-error -- Data without a schema is unknown.
    Math.abs(await receive('bid'));
    // @ts-expect-error -- The option is `within`.
    await receive('bid', { timeout: 1 });
    // @ts-expect-error -- This is no duration.
    await sleep('soon');
    // @ts-expect-error -- The question is missing.
    await ask({ options: ['yes', 'no'] });
  },
});

export const delegation = defineAgent({
  ...common,
  input: z.null(),
  output: z.null(),
  async act(_input, { call }) {
    const triage = modelAgent({ ...prompted, handoffs: [counter, critic] });
    typeOf(await call(triage, '')).is<string | { count: number } | { ok: boolean }>(true);
    const lead = modelAgent({ ...prompted, agents: [counter, { agent: critic, onFailure: 'return' }] });
    typeOf(await call(lead, '')).is<string>(true);
    typeOf(await call(modelAgent({ ...prompted, handoffs: ['critic'] }), '')).is<unknown>(true);
    // @ts-expect-error -- Only a handoff can be a name.
    modelAgent({ ...prompted, agents: ['critic'] });
    // @ts-expect-error -- There is no such value.
    modelAgent({ ...prompted, agents: [{ agent: critic, onFailure: 'ignore' }] });
    return null;
  },
});

export async function starts(client: CadreClient): Promise<void> {
  const task = await client.start<typeof article>('article', { topic: '' });
  typeOf(await task.result()).is<{ text: string } | null>(true);
  typeOf(await callTask<typeof article>('article', { topic: '' })).is<{ text: string } | null>(true);
  // @ts-expect-error -- The task has another name.
  await client.start<typeof article>('essay', { topic: '' });
  // @ts-expect-error -- The topic is missing.
  await client.start<typeof article>('article', { words: 1 });
}

const measure = defineTask({
  ...common,
  input: z.object({ text: z.string(), unit: z.enum(['word', 'line']).default('word') }),
  run: async (input, { call }) => ({ ...(await call(counter, input)), at: new Date(0) }),
});

export const callsTask = defineTask({
  ...common,
  input: z.object({}),
  async run(_input, { call }) {
    typeOf(await call(measure, { text: 'a' })).is<{ count: number; at: string }>(true);
    // @ts-expect-error -- the input lacks `text`.
    await call(measure, {});
    // @ts-expect-error -- a task takes no approval.
    await call(measure, { text: 'a' }, { approval: true });
  },
});

export const withTask = modelAgent({
  ...prompted,
  agents: [measure, { agent: measure, onFailure: 'return' }],
});

defineTask({
  ...common,
  input: z.object({}),
  async run(_input, { call, map }) {
    const counts = defineTask({
      ...common,
      input: z.string(),
      run: (text, row) => row.call(counter, { text }),
    });
    const { rows, failed } = await map(counts, ['one two'], { atOnce: 2 });
    typeOf(rows).is<MappedRows<{ count: number }>>(true);
    typeOf(failed).is<number>(true);
    const input = z.object({ rows: mappedRows<{ count: number }>() });
    await call(defineAgent({ ...common, input, output: z.null(), act: () => null }), { rows });
    // @ts-expect-error -- the task takes texts.
    await map(counts, [1]);
    // @ts-expect-error -- an agent is no task.
    await map(counter, [{ text: 'one' }]);
  },
});

export function readCaught(error: unknown): void {
  if (!isCadreError(error)) return;
  if (error.type === 'StepFailed') typeOf(error.details.failed.failure).is<FailureInfo>(true);
  else typeOf(error.details).is<unknown>(true);
}

export function readDeclared(value: CadreError | string): void {
  if (!isCadreError(value)) typeOf(value).is<string>(true);
}
