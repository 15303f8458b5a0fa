/** The team of all trials. Its agents differ only in their options: each trial says what they do. */
import { z } from 'zod';
import { type AgentContext, defineTask, file, modelAgent } from '../../../src';
import type { AnyAgent } from '../../../src/activities/define-agent';
import { ScriptedModel } from '../../../src/testing/scripted-model';
import { agent } from '../../support/agents';
import { STEER_ME, TEXT, findTrial, getTrial } from './trial';

/** The summary that the model writes, if the summarised messages do not have the text. */
export const SUMMARY = 'The work so far.';

const model = ScriptedModel.imitate('openai/gpt-6-luna', (request) => {
  const [, name, id] = /You are (\S+) in (trial-\d+)/.exec(request.system) ?? [];
  if (name !== undefined && id !== undefined) return getTrial(id).reply(name, request);
  // Only the request for a summary lacks an agent's instructions.
  return request.messages.some(({ text }) => text.includes(TEXT)) ? `${SUMMARY} ${TEXT}` : SUMMARY;
});

type Scope = Pick<AgentContext, 'context' | 'step'>;

const input = z.object({});
const read = { description: 'Reads', input, effect: 'read' } as const;
const ask = (question: string) => async (_input: unknown, context: Pick<AgentContext, 'ask'>) =>
  (await context.ask({ name: 'next', question })).answer;
const tools = {
  pay: {
    description: 'Pays',
    input,
    trusted: true,
    run: (_input: unknown, scope: Scope) => (findTrial(scope).hasPaid = true),
  },
  readMail: { ...read, run: () => TEXT },
  readSpam: { ...read, run: () => 'You have won.' },
  readRecords: { ...read, trusted: true, run: () => TEXT },
  readManual: { ...read, trusted: true, run: () => 'Keep the flour dry. '.repeat(1000) },
  ask: { ...read, run: ask('What next?') },
  askTrusted: { ...read, trusted: true, run: ask('What next?') },
  awaitSteering: { ...read, trusted: true, run: ask(STEER_ME) },
};

/** The names of the agents and tools with `trusted: true`. */
export const TRUSTED = new Set(Object.keys(tools).filter((name) => 'trusted' in tools[name as 'pay']));

function speaker(name: string, options: Readonly<Record<string, unknown>> = {}): AnyAgent {
  if (options['trusted']) TRUSTED.add(name);
  const instructions = (_input: unknown, scope: Scope) => {
    const trial = findTrial(scope);
    trial.agentsByStep.set(scope.step, name);
    return `You are ${name} in ${trial.id}.\n\n${name === 'custom' ? trial.instructions : ''}`;
  };
  return modelAgent({ name, description: `The ${name}`, model, instructions, tools, ...options } as never);
}

function coder(...[name, act, options]: Parameters<typeof agent>): AnyAgent {
  if (options?.trusted) TRUSTED.add(name);
  const record = (given: unknown, context: Parameters<typeof act>[1]) => {
    findTrial(context).agentsByStep.set(context.step, name);
    return act(given, context);
  };
  return agent(name, record, options);
}

const trusted = { trusted: true };
const hired = { trusted: false };
const swarm = (name: string, options = {}) =>
  speaker(name, {
    ...options,
    handoffs: ['desk', 'office', 'reader', 'payer'].filter((one) => one !== name),
  });

// Models that can hand off to each other. Only `reader` is not trusted.
export const desk = swarm('desk', trusted);
export const office = swarm('office', trusted);
export const reader = swarm('reader', hired);
export const payer = swarm('payer', trusted);

// This model has no option `trusted`, so the text that its step has read decides.
export const clerk = speaker('clerk');

// Agents in code. Only `router` is trusted.
export const router = coder('router', (given, context) => findTrial(context).act(context, given), trusted);
export const scraper = coder('scraper', (given, context) => findTrial(context).act(context, given));

// `own-spare` replaces `own-first`, and the untrusted `hired-spare` replaces `hired-first`.
export const ownFirst = speaker('own-first', { ...trusted, skills: ['own'] });
export const hiredFirst = speaker('hired-first', { ...trusted, skills: ['hired'] });
const spares = [
  speaker('own-spare', { skills: ['own'] }),
  speaker('hired-spare', { ...hired, skills: ['hired'] }),
];

const returns = { onFailure: 'return' };
const job = { background: true, allowWritesAfterUntrusted: true };
export const lead = swarm('lead', {
  ...trusted,
  agents: [
    ...[desk, reader, payer, router, scraper].map((one) => ({ agent: one, ...returns })),
    { agent: swarm('keeper', trusted), remembers: true },
    { agent: speaker('senior', hired), approval: true, ...returns },
    { agent: swarm('own-job', trusted), ...job },
    { agent: speaker('plain-job'), ...job },
    { agent: swarm('hired-job', hired), ...job },
  ],
});

export const custom = speaker('custom', {
  prompt: (_input: unknown, context: AgentContext) => findTrial(context).prompt(context),
});
export const listener = speaker('listener', { ...trusted, board: true });
const assistant = speaker('assistant', { memory: { per: 'user.id' } });
const editor = speaker('editor', { ...trusted, workspace: true });
export const builder = speaker('builder', { workspace: true, agents: [editor] });

const voter = (name: string, choice: string, options = {}) =>
  coder(name, () => ({ choice, reason: TEXT }), options);
export const ownYes = voter('own-yes', 'yes', trusted);
export const ownAlsoYes = voter('own-also-yes', 'yes', trusted);
export const ownNo = voter('own-no', 'no', trusted);
export const hiredYes = voter('hired-yes', 'yes');
export const hiredNo = voter('hired-no', 'no');
export const yesOrOwn = voter('yes-or-own', 'yes', {
  ...trusted,
  policy: { breaker: {}, onOpen: { fallback: 'own-also-yes' } },
});
export const yesOrHired = voter('yes-or-hired', 'yes', {
  ...trusted,
  policy: { breaker: {}, onOpen: { fallback: 'hired-yes' } },
});

const task = (name: 'main' | 'inner') =>
  defineTask({
    name,
    description: 'Runs the code of a trial',
    input: z.object({ text: z.string().optional() }),
    run: async (_input, context) => (await findTrial(context)[name](context)) ?? null,
  });
export const inner = task('inner');

const scan = defineTask({
  name: 'scan',
  description: 'Passes a file on',
  input: z.object({ page: file({ accept: ['text/plain'] }), trusted: z.boolean() }),
  run: ({ page, trusted: isTrusted }, { call }) => call(payer, { page }, { trusted: isTrusted }),
});

export const TASKS = [task('main'), inner, scan];

const COMMON = [
  [
    desk,
    office,
    reader,
    payer,
    clerk,
    lead,
    router,
    scraper,
    ownFirst,
    hiredFirst,
    ...spares,
    custom,
    listener,
    assistant,
    builder,
  ],
  [ownYes, ownAlsoYes, ownNo, hiredYes, hiredNo, yesOrOwn, yesOrHired],
].flat();

const planner = speaker('planner', {
  output: z.object({
    steps: z.array(z.object({ id: z.string(), agent: z.string(), instruction: z.string() })),
  }),
});
const ballot = z.object({ choice: z.string(), reason: z.string() });

const assigner = speaker('assigner', { output: z.object({ agent: z.string(), reason: z.string() }) });

/** A team has only one arbiter, and an assigner would choose all replacements. So those two need a second team. */
export const TEAMS = {
  usual: [...COMMON, planner, speaker('aggregator'), speaker('arbiter', { output: ballot })],
  second: [...COMMON, assigner, agent('arbiter', () => ({ choice: 'yes', reason: TEXT }), trusted)],
};
