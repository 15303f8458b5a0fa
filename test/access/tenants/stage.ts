// The team of the table in `two-tenants.system.test.ts`, on a real server.
import { z } from 'zod';
import { type AgentContext, defineTask, modelAgent } from '../../../src';
import { modelOfFile } from '../../models/scripted';
import { agent } from '../../support/agents';
import { Gates } from '../../support/gates';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

/** One thing that Cadre stores or shares. Both tenants use equal names for users, threads and queues. */
export interface TenantRow {
  readonly what: string;
  /** Leaves {@link SECRET} in the data of `tenant`. `name` is unique to the row, and equal for both tenants. */
  write(tenant: string, name: string): Promise<unknown>;
  /** Returns what `tenant` finds. */
  read(tenant: string, name: string): Promise<unknown>;
  /** The message with which another tenant's `read` fails. Default: it succeeds. */
  readonly refusal?: string;
  /** The text that only the writer's `read` returns. Default {@link SECRET}. */
  readonly trace?: string;
}

export const SECRET = 'initech';
/** The tenants of the row with this name may make one model call per day. */
export const LIMITED = 'the-daily-budget';
export const gates = new Gates();
export let cadre: ServerCadre;

const model = modelOfFile();
const desk = modelAgent({
  name: 'desk',
  description: 'Repeats its prompt',
  model: 'openai/gpt-6-luna',
  instructions: 'Help.',
  memory: { per: 'user' },
});
const steps: ((context: AgentContext) => unknown)[] = [];
const player = agent('player', (input, context) => steps[input as number]?.(context));
const play = defineTask({
  name: 'play',
  description: 'Runs one step',
  input: z.object({ step: z.number() }),
  run: ({ step }, { call }) => call(player, step),
});
const queued = defineTask({
  name: 'queued',
  description: 'Runs one step in a queue',
  input: z.object({ step: z.number() }),
  queue: () => 'orders',
  run: ({ step }, { call }) => call(player, step),
});

/** Returns the input of the tasks `play` and `queued` that runs `act` as an agent. */
export function makeStep(act: (context: AgentContext) => unknown): { step: number } {
  return { step: steps.push(act) - 1 };
}

/** Runs `act` as the only step of a task, for the user `ada`. */
export async function runStep(tenant: string, act: (context: AgentContext) => unknown): Promise<unknown> {
  const context = { user: 'ada' } as never;
  return (await cadre.client.start('play', makeStep(act), { tenant, context })).result();
}

/** Opens a thread of the user `ada`. Its agent answers with all that its model has received. */
export function openThread(id: string, tenant?: string, owner = 'ada') {
  const context = { user: 'ada' } as never;
  return cadre.client.thread(id, { agent: 'desk', owner, context, ...(tenant && { tenant }) });
}

export async function say(id: string, tenant: string | undefined, text: string): Promise<string> {
  return (await openThread(id, tenant).send(text)).result();
}

/** Starts a server and a worker for the tests of a file. */
export function useTeam(): void {
  beforeAll(async () => {
    model.becomes(({ system, messages }) => [system, ...messages.map(({ text }) => text)].join('\n'));
    cadre = await startServerCadre([desk, player], {
      tasks: [play, queued],
      tenantBudget: (tenant) => (tenant.endsWith(LIMITED) ? { calls: 1 } : undefined),
    });
  });
  afterAll(() => (gates.openAll(), cadre.close()));
}
