// A chat's next turns after a write whose outcome is unknown. The bank's first reply to `slow` never arrives.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { z } from 'zod';
import { type Sandbox, type ToolContext, defineAgent, defineTeam } from '../../../src';
import { justBash } from '../../../src/models/workspace/sandboxes/just-bash';
import { bank, bankTools, useBank } from '../../models/gate/bank';
import { type Move, makeAgent, useMoves } from '../../models/rules/travel';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

const model = useMoves();
useBank();

let onHang = (): void => undefined;
async function payAndHang(
  { to }: { readonly to: string },
  { idempotencyKey, signal }: Pick<ToolContext, 'idempotencyKey' | 'signal'>,
): Promise<string> {
  bank.payments.set(idempotencyKey, to);
  if (bank.requests.push(idempotencyKey) > 1) return 'paid';
  onHang();
  return new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason as Error)));
}

const common = { description: 'Pays', input: z.object({ to: z.string() }), trusted: true };
const askFirst = (_: unknown, { ask }: Pick<ToolContext, 'ask'>): Promise<unknown> =>
  ask({ name: 'sure', question: 'Sure?' });
const tools = {
  ...bankTools,
  slow: { ...common, run: payAndHang },
  slowOptional: { ...common, run: payAndHang, onFailure: 'return' },
  approved: { ...bankTools.own, approval: true },
  asking: { ...common, run: askFirst },
};
const code = { ...common, output: z.string() };
const agents = [
  makeAgent('clerk', { tools, agents: [] }),
  defineAgent({ ...code, name: 'slow-coder', act: payAndHang }),
  defineAgent({ ...code, name: 'asking-coder', act: askFirst }),
  { agent: defineAgent({ ...code, name: 'approved-coder', act: () => 'paid' }), approval: true },
];
const sandbox: Sandbox = async (options) => {
  const session = await justBash(options);
  session.run = ({ signal }) => (onHang(), once(signal, 'abort').then(() => 1));
  return session;
};
const lead = makeAgent('lead', { tools, agents, workspace: { sandbox, network: true } });

let cadre: ServerCadre;
beforeAll(async () => {
  cadre = await startServerCadre(defineTeam({ agents: [lead] }).agents);
});
afterAll(() => cadre.close());

/** The moves of a turn, and the user's replies to its questions. The user also stops a write that hangs. */
type Turn = readonly [moves: Move[], ...replies: ('yes' | 'no' | 'stop' | 'regenerate')[]];

/** Returns the questions of each turn. A question without a reply gets a no. */
async function chat(...turns: Turn[]): Promise<object[][]> {
  const thread = cadre.client.thread(randomUUID(), { agent: 'lead' });
  const asked: object[][] = [];
  for (const [index, [moves, ...given]] of turns.entries()) {
    model.script({ lead: [...moves], clerk: ['other'] });
    const hanging = new Promise<void>((resolve) => (onHang = resolve));
    const replies = given.filter((reply) => reply !== 'regenerate');
    const replaces = given.includes('regenerate') ? { replaces: `m${index - 1}` } : {};
    const turn = await thread.send('Pay.', { id: `m${index}`, ...replaces });
    void hanging.then(() => turn.cancel());
    const questions: object[] = [];
    for await (const event of turn.events({ follow: true })) {
      if (event.type !== 'questionAsked' && event.type !== 'approvalRequested') continue;
      questions.push(event);
      const reply = replies.shift() ?? 'no';
      await (reply === 'stop' ? turn.cancel() : turn.answer(event.step, reply, { hash: event.hash }));
    }
    asked.push(questions);
  }
  return asked;
}

const countQuestions = async (...turns: Turn[]): Promise<number[]> =>
  (await chat(...turns)).map(({ length }) => length);

describe('after a stop during a write', () => {
  test('an equal call asks, shows that write, and keeps its key after a yes', async () => {
    const about = { value: { unanswered: [{ tool: 'slow', input: '{"input":"Rome","to":"Rome"}' }] } };
    expect(await chat([['slow']], [['slow'], 'yes'])).toMatchObject([[], [{ about }]]);
    expect([bank.requests.length, bank.payments.size]).toEqual([2, 1]);
  });

  test.each([
    ['slow', 'other'],
    ['slow-coder', 'slow-coder'],
    ['slowOptional', 'slowOptional:Oslo'],
  ])('of %s, a call of %s asks', async (first, second) => {
    expect([await countQuestions([[first]], [[second]]), bank.payments.size]).toEqual([[0, 1], 1]);
  });

  test('to the workspace, another tool runs', async () => {
    const command: Move = { kind: 'answer', toolCalls: [{ name: 'bash', input: { command: 'ls' } }] };
    expect(await countQuestions([[command]], [['other']])).toEqual([0, 0]);
  });

  test('that is tolerated, another tool runs', async () => {
    expect(await countQuestions([['slowOptional']], [['other']])).toEqual([0, 0]);
  });
});

test.each(['approved other', 'asking', 'approved-coder', 'asking-coder'])(
  'a stop at the question of `%s` holds up no write',
  async (move) => {
    expect([await countQuestions([[move], 'stop'], [['other']]), bank.payments.size]).toEqual([[1, 0], 1]);
  },
);

describe('a turn that asks about an unanswered write', () => {
  const lost: Turn = [['ownKeyless:lost']];

  test.each<[string, Turn]>([
    ['is stopped', [['ownKeyless:lost'], 'stop']],
    ['gets a no', [['ownKeyless:lost'], 'no']],
    ['gets a no to a delegate', [['clerk'], 'no']],
    ['gets a no to a tool with `compensate`', [['undoable'], 'no']],
    ['gets a no after Regenerate', [['ownKeyless:lost'], 'regenerate', 'no']],
  ])('and %s passes it on', async (_title, second) => {
    expect([await countQuestions(lost, second, lost), bank.payments.size]).toEqual([[0, 1, 1], 1]);
  });

  test('passes it on with its key', async () => {
    const asked = await countQuestions(
      [['own:lost']],
      [['other'], 'no'],
      [['other'], 'stop'],
      [['own:lost']],
    );
    expect([asked, bank.requests.length, bank.payments.size]).toEqual([[0, 1, 1, 0], 2, 1]);
  });

  test.each(['other', 'clerk', 'undoable'])('ends the doubt with a yes to %s', async (move) => {
    expect(await countQuestions(lost, [[move], 'yes'], [['other']])).toEqual([0, 1, 0]);
  });

  test('ends the doubt if an equal call completes', async () => {
    const second: Turn = [['other', 'own:lost'], 'no'];
    expect(await countQuestions([['own:lost']], second, [['other']])).toEqual([0, 1, 0]);
  });

  test('holds up only an equal call after a no to it and a yes to another write', async () => {
    const second: Turn = [['ownKeyless:lost', 'other'], 'no', 'yes'];
    const asked = await chat(lost, second, [['other', 'ownKeyless:lost']]);
    expect(asked[2]).toMatchObject([{ about: { value: { tool: 'ownKeyless' } } }]);
  });

  test('passes it on for one turn only', async () => {
    expect(await countQuestions(lost, [['other'], 'no'], [[]], [['other']])).toEqual([0, 1, 0, 0]);
  });
});

describe.each([
  ['a thrown refusal', 'own:refused'],
  ['a reported failure', 'own:down'],
])('after %s', (_title, move) => {
  test('an equal call in the next turn gets a new key, so that no service replays the refusal', async () => {
    expect([await countQuestions([[move]], [[move]]), new Set(bank.requests).size]).toEqual([[0, 0], 2]);
  });

  test('Regenerate runs another input', async () => {
    expect(await countQuestions([[move]], [['own:Oslo'], 'regenerate'])).toEqual([0, 0]);
  });
});
