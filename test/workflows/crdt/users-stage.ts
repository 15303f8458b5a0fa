// Set-up of `users.system.test.ts` and `users.long.test.ts`.
import { z } from 'zod';
import { type AgentContext, ApplicationFailure, defineTask, modelAgent } from '../../../src';
import { modelOfFile } from '../../models/scripted';
import { agent } from '../../support/agents';
import { storedText } from '../../support/encryption';
import { type Move, playing } from '../../support/folders';
import { Gates } from '../../support/gates';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

const model = modelOfFile();
export const gates = new Gates();
const none = { description: 'Works', input: z.object({}) };
const chat = modelAgent({
  name: 'chat',
  description: 'Chats',
  model: 'openai/gpt-6-luna',
  instructions: 'chat',
  memory: { per: 'user' },
  tools: {
    browse: { ...none, effect: 'read', run: () => 'a page' },
    pay: { ...none, run: () => 'paid' },
    fail: { ...none, effect: 'read', run: () => Promise.reject(ApplicationFailure.nonRetryable('broken')) },
  },
});

const acts: ((context: AgentContext) => unknown)[] = [];
export const act = (made: (context: AgentContext) => unknown): number => acts.push(made) - 1;
const play = (input: unknown, context: AgentContext) => acts[input as number]?.(context);
export const [player, second] = [agent('player', play), agent('second', play)];
const [plain, sharing] = [false, true].map((sharesKnowledge) =>
  defineTask({
    name: sharesKnowledge ? 'sharing' : 'plain',
    description: 'Runs its steps in order',
    input: z.object({ steps: z.array(z.number()) }),
    sharesKnowledge,
    async run({ steps }, { call }) {
      let last: unknown;
      for (const [at, one] of steps.entries()) last = await call(at % 2 === 0 ? player : second, one);
      return last;
    },
  }),
);

export let cadre: ServerCadre;

export const use = (name: string, input = {}) => ({ name, input });
export const remember = (fact: string) => use('remember', { fact });
export const userOf = (user: string, tenant?: string) => cadre.client.knowledge.per('user', user, { tenant });
export const valuesOf = async (user: string, tenant?: string) =>
  Object.fromEntries((await userOf(user, tenant).read()).crdts.map(({ name, value }) => [name, value]));
export const savedText = (): string =>
  storedText(`${Reflect.get(cadre.client.artifacts, 'folder')}/knowledge`);
export const lastRequest = () => model.calls.at(-1)?.request;
export const start = (task: string, user: string, steps: number[], options = {}) =>
  cadre.client.start(task, { steps }, { context: { user } as never, ...options });
export const waitAt = (gate: string) => act(() => (gates.open(`at ${gate}`), gates.pass(gate)));
export const count = act(({ knowledge }) => knowledge.per('user').counter('n').increment());

let threads = 0;
export function send(user: string, moves: Move[], tenant?: string) {
  model.becomes(playing({ chat: moves }));
  const options = { agent: 'chat', context: { user } as never, ...(tenant && { tenant }) };
  return cadre.client.thread(`chat ${(threads += 1)}`, options).send('Hello');
}
export const say = async (...given: Parameters<typeof send>) => (await send(...given)).result();

/** Starts a server and a worker for the tests of a file. */
export function useTeam(): void {
  beforeAll(async () => {
    const settings = [
      { key: 'limit.historyCount.suggestContinueAsNew', value: 150, why: 'short tasks continue as new' },
    ];
    cadre = await startServerCadre([chat, player, second], { tasks: [plain, sharing] as never, settings });
  });
  afterAll(() => (gates.openAll(), cadre.close()));
  afterEach(() => jest.restoreAllMocks());
}
