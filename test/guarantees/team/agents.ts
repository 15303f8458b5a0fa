/** The agents of all scenarios. Each effect is a request to the test's service, which decides the reply. */
import { randomUUID } from 'node:crypto';
import { generateText, stepCountIs } from 'ai';
import {
  type AgentContext,
  type AgentDefinition,
  type AnyAgent,
  type DailyBudget,
  type ModelTool,
  defineAgent,
  mappedRows,
  modelAgent,
  readRows,
} from 'cadre';
import { z } from 'zod';
import type { Job, RowOutcome, StepInput } from './job';
import { knowledgeAgents } from './knowledge-agents';
import { send } from './send';
import { workspaceAgents } from './workspace-agents';
import { MODEL_POLICY } from './model-policy';

const input = z.object({ cell: z.string(), id: z.string(), previous: z.unknown() });
const retry = { maximumAttempts: 3, initialInterval: 10 };

type Definition = AgentDefinition<StepInput, unknown>;

/** Makes an agent. By default it sends `STEP act`, and appends the step's id to the previous output. */
function agent(name: string, more: Partial<Definition> = {}): AnyAgent {
  return defineAgent<StepInput, unknown>({
    name,
    description: name,
    input,
    output: z.unknown(),
    policy: { retry },
    async act(step, context) {
      await send(step, 'act', context);
      return [step.previous ?? [], step.id].flat();
    },
    ...more,
  });
}

const undoable: Partial<Definition> = {
  compensation: { retry },
  compensate: async (undo, context) => void (await send(undo.input, 'undo', context)),
};

/** Makes a model agent. The scripted model calls its tool and then answers, so a step makes two calls. */
function writer(
  name: string,
  more: {
    readonly budget?: DailyBudget;
    readonly agents?: readonly { readonly agent: AnyAgent; readonly allowWritesAfterUntrusted: true }[];
    readonly instructions?: string;
  } = {},
  tool: Pick<
    ModelTool<Pick<StepInput, 'cell' | 'id'>>,
    'approval' | 'compensate' | 'allowWritesAfterUntrusted'
  > = {},
): AnyAgent {
  return modelAgent({
    name,
    description: name,
    model: 'openai/scripted',
    instructions: 'Look it up, then answer.',
    input,
    maxOutputTokens: 10_000,
    policy: { ...MODEL_POLICY, retry },
    tools: {
      lookup: {
        description: 'Looks it up',
        input: input.omit({ previous: true }),
        effect: 'read',
        ...tool,
        run: (step, context) => send(step, 'tool', context),
      },
    },
    ...more,
  });
}

/** Returns the agents with a breaker or a daily budget. Their state outlasts a task, so paths cannot share them. */
function agentsOfPath(path: string): AnyAgent[] {
  const breaker = { minimumCalls: 2, window: { calls: 2 }, cooldown: '10 minutes' } as const;
  const patient = { initialInterval: 200, maximumAttempts: 10 };
  return [
    agent(`guarded-${path}`, { policy: { retry: patient, breaker, onOpen: { fallback: 'substitute' } } }),
    writer(`capped-${path}`, { budget: { calls: 3 } }),
  ];
}

/** Calls the steps of a job one after another. Returns the last output. */
export async function callSteps(
  { cell, steps }: Job,
  { call }: Pick<AgentContext, 'call'>,
): Promise<unknown> {
  let previous: unknown = null;
  for (const { agent: name, ...options } of steps)
    previous = await call(agentNamed(name), { cell, id: options.id, previous }, options);
  return previous;
}

export function agentNamed(name: string): AnyAgent {
  return agents.find((one) => one.name === name) as AnyAgent;
}

const booker = agent('booker', undoable);

export const agents: readonly AnyAgent[] = [
  agent('plain'),
  booker,
  agent('exclusive', { ...undoable, throttle: { key: ({ tenant }) => `exclusive-${tenant}`, atOnce: 1 } }),
  agent('paced', { throttle: { key: ({ tenant }) => `paced-${tenant}`, perSecond: 2 } }),
  agent('specialist', { skills: ['repair'] }),
  agent('substitute', {
    skills: ['repair'],
    act: (step, context) => send(step, 'substitute', context).then(() => 'substituted'),
  }),
  agent('payer', {
    async act(step, context) {
      await context.once('charge', () => send(step, 'charge', context));
      await send(step, 'receipt', context);
      return 'paid';
    },
  }),
  agent('importer', {
    async act(step, context) {
      for (let page = Number(context.lastCheckpoint ?? 1); page <= 3; page += 1) {
        await send(step, `page ${page}`, context);
        context.checkpoint(page + 1);
      }
      return 'imported';
    },
  }),
  agent('asker', {
    async act(step, context) {
      await context.once('offer', () => send(step, 'offer', context));
      const { answer } = await context.ask({ name: step.id, question: 'Which city?' });
      await send(step, `chose ${answer}`, context);
      return answer;
    },
  }),
  agent('learner', {
    ...undoable,
    async act({ cell }, { knowledge }) {
      const known = await knowledge.counter(cell).value();
      knowledge.counter(cell).increment(1);
      return known;
    },
  }),
  agent('foreigner', {
    // Runs its own tool loop and catches every error, as other frameworks do.
    async act({ cell, id }, { model, tool }) {
      const execute = tool('lookup', (step: Pick<StepInput, 'cell' | 'id'>, context) =>
        send(step, 'tool', context),
      );
      const answer = await generateText({
        model: model('openai/scripted'),
        prompt: JSON.stringify({ cell, id }),
        tools: { lookup: { inputSchema: input.omit({ previous: true }), execute } },
        stopWhen: stepCountIs(2),
      }).catch(() => ({ text: 'gave up' }));
      return answer.text;
    },
  }),
  writer('writer'),
  writer('cautious', {}, { approval: true }),
  writer(
    'reserver',
    {},
    {
      allowWritesAfterUntrusted: true,
      compensate: async (undo, context) => void (await send(undo.input, 'undo', context)),
    },
  ),
  // Each process has other instructions, so each restart is a deployment.
  writer('released', { instructions: `Look it up, then answer. Release ${randomUUID()}` }),
  writer('supervisor', { agents: [{ agent: booker, allowWritesAfterUntrusted: true }] }),
  defineAgent({
    name: 'lead',
    description: 'Delegates each step',
    input: z.custom<Job>(),
    output: z.unknown(),
    act: callSteps,
  }),
  defineAgent({
    name: 'listener',
    description: 'Delegates each step in a message',
    input: z.string(),
    output: z.unknown(),
    act: (text, context) => callSteps(JSON.parse(text) as Job, context),
  }),
  defineAgent({
    name: 'reader',
    description: 'Returns the outcomes of a map',
    input: mappedRows(),
    output: z.unknown(),
    async act(rows, { artifacts }) {
      const outcomes: RowOutcome[] = [];
      for await (const page of readRows(artifacts, rows))
        for (const row of page)
          outcomes.push(row.kind === 'completed' ? { result: row.output } : { failed: row.failure.type });
      return outcomes;
    },
  }),
  ...workspaceAgents,
  ...knowledgeAgents,
  // The variable is not set for `callTask`, which runs in the test's process.
  ...(process.env['TEAM_PATHS'] ?? 'call').split(',').flatMap(agentsOfPath),
];
