/** The team of the board's tests. The input of each agent and task names the function of the test that it runs. */
import { once } from 'node:events';
import { z } from 'zod';
import { type AgentContext, ApplicationFailure, defineTask, defineTeam, modelAgent } from '../../../src';
import type { WithBoard } from '../../../src/activities/board/board';
import type { AnyAgent } from '../../../src/activities/define-agent';
import type { RunContext } from '../../../src/activities/run/run-context';
import { step } from '../../../src/activities/tasks/step';
import { type Script, ScriptedModel, type ScriptedReply } from '../../../src/testing/scripted-model';
import { agent } from '../../support/agents';

export type Context = AgentContext & WithBoard;
export type Act = (context: Context, agent: string) => unknown;
export type Run = (context: RunContext) => unknown;

const functions = new Map<string, unknown>();

function register(work: unknown): string {
  const key = `function-${functions.size}`;
  functions.set(key, work);
  return key;
}

/** Each returns the input with which an agent, a task or a model runs `work`. Do not call them in code that runs again. */
export const acting = (work: Act): string => register(work);
export const running = (work: Run): string => register(work);
export const replying = (work: Script): string => register(work);

function find(input: unknown): unknown {
  const [key = ''] = /function-\d+/.exec(JSON.stringify(input)) ?? [];
  return functions.get(key);
}

export async function readValues({ board }: Pick<Context, 'board'>): Promise<unknown[]> {
  return (await board.read()).map(({ value }) => value);
}

export function fail(): never {
  throw ApplicationFailure.nonRetryable('It has failed for good');
}

export async function hang({ signal }: Context): Promise<never> {
  if (!signal.aborted) await once(signal, 'abort');
  throw signal.reason;
}

/** Returns the input of an agent that posts `note`, and then runs `end`. */
export function posting(note: unknown, end: Act = () => null): string {
  return acting(async (context, name) => {
    await context.board.post(note);
    return end(context, name);
  });
}

export const READ = acting(readValues);

function coder(name: string, options: Parameters<typeof agent>[2] = {}): AnyAgent {
  return agent(name, (input, context) => (find(input) as Act)(context, name), options);
}

export const QUICK_RETRY = { retry: { initialInterval: 1 } };
export const worker = coder('worker', { trusted: true });
export const colleague = coder('colleague');
export const local = coder('local', { policy: { local: true } });
export const undoable = coder('undoable', { compensate: () => undefined });
/** `second` replaces `first`. */
export const first = coder('first', { skills: ['desk'] });
const second = coder('second', { skills: ['desk'] });
/** One outage opens its breaker, and `colleague` takes over. A server has this outage only once. */
export const fragile = coder('fragile', {
  policy: {
    ...QUICK_RETRY,
    breaker: { window: { calls: 2 }, minimumCalls: 1 },
    onOpen: { fallback: 'colleague' },
  },
});

const model = ScriptedModel.imitate('openai/gpt-6-luna', (request) =>
  (find(request.messages) as Script)(request),
);

const input = z.object({ key: z.string() });
const tools = {
  run: {
    description: 'Runs a function of the test',
    input,
    effect: 'read',
    trusted: true,
    run: ({ key }: { key: string }, context: Context) => (find(key) as Act)(context, 'tool'),
  },
};

export function use(name: string, given: unknown): ScriptedReply {
  return { kind: 'answer', toolCalls: [{ name, input: given }] };
}

/** Returns the input of a model that gives these replies, and then repeats its last message. */
export function saying(...replies: readonly ScriptedReply[]): string {
  return replying(({ turn, messages }) => replies[turn - 1] ?? messages.at(-1)?.text ?? '');
}

function speaker(name: string, options: object = {}): AnyAgent {
  const instructions = `You are ${name}.`;
  return modelAgent({ name, description: name, model, instructions, tools, ...options } as never);
}

export const desk = speaker('desk', { handoffs: ['office'] });
const office = speaker('office');
export const lead = speaker('lead', { agents: [{ agent: speaker('clerk'), background: true }] });
/** `heir` replaces `founder`. */
export const founder = speaker('founder', { skills: ['lead'], agents: [worker] });
const heir = speaker('heir', { skills: ['lead'], agents: [worker] });
export const listener = speaker('listener', { board: true });
/** Its instructions and its prompt have the notes. Its prompt function posts first. */
export const briefed = speaker('briefed', {
  instructions: async (_key: string, context: Context) => `Known: ${String(await readValues(context))}`,
  async prompt(key: string, context: Context) {
    await context.board.post('briefed');
    return `${key} Notes: ${String(await readValues(context))}`;
  },
});

export const main = defineTask({
  name: 'main',
  description: 'Runs a function of the test',
  input: z.string(),
  run: async (key, context) => (await (find(key) as Run)(context)) ?? null,
});

const planned = defineTask({
  name: 'planned',
  description: 'Runs a function of the test, and reads afterwards',
  input: z.string(),
  plan: (key) => step(colleague, READ, { needs: [step(worker, key)] }),
});

const CODERS = [worker, colleague, local, undoable, first, second, fragile];

export const TEAM = defineTeam({
  agents: [...CODERS, desk, office, lead, founder, heir, listener, briefed],
  tasks: [main, planned],
});
