// The rules for writes with reused call ids, invalid inputs and handoffs, on a real server.
import { randomUUID } from 'node:crypto';
import type { LanguageModelV3Content } from '@ai-sdk/provider';
import { MockLanguageModelV3 } from 'ai/test';
import { defineTeam } from '../../../src/activities/team/define-team';
import type { ToolContext } from '../../../src/models/tools/tool-types';
import { RECOVERY_CONTROLS } from '../../../src/models/rules/recovery-controls';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { type Move, begun, makeAgent, makeTask, tools, useMoves } from '../rules/travel';

const model = useMoves();
let answers: LanguageModelV3Content[][] = [];
/** Never says yes to a recovery check, and passes its controls. Unlike a scripted model, it accepts a conversation with equal ids. */
const lenient = new MockLanguageModelV3({
  doGenerate: async ({ prompt }) => ({
    content: answers.shift() ?? [{ type: 'text', text: isRecoveredControl(prompt) ? 'yes' : 'Done.' }],
    finishReason: { unified: 'stop', raw: 'stop' },
    usage: {
      inputTokens: { total: 1, noCache: 1, cacheRead: 0, cacheWrite: 0 },
      outputTokens: { total: 1, text: 1, reasoning: 0 },
    },
    warnings: [],
  }),
});
const clerk = makeAgent('clerk');
const shout = {
  ...tools.mail,
  run(input: { to: string }, context: ToolContext) {
    input.to = input.to.toUpperCase();
    return tools.mail.run(input, context);
  },
};
const agents = [
  makeAgent('lead', { agents: [clerk], handoffs: ['desk'] }),
  makeAgent('sloppy', { tools: { ...tools, shout }, agents: [clerk, makeAgent('idler')], model: lenient }),
  makeAgent('desk', { handoffs: ['lead'] }),
];

let cadre: ServerCadre;
beforeAll(async () => {
  const team = defineTeam({ agents, tasks: agents.map(makeTask) });
  cadre = await startServerCadre(team.agents, { tasks: team.tasks });
});
afterAll(() => cadre.close());

function isRecoveredControl(prompt: unknown): boolean {
  const sent = JSON.stringify(prompt);
  return RECOVERY_CONTROLS.some((one) => one.isRecovered && sent.includes(JSON.stringify(one.prompt)));
}

/** Refuses each question. `said`: a message that a person sends at the first one. */
async function play(moves: Record<string, Move[]>, said?: string) {
  model.script(moves);
  const task = await cadre.client.start(`run-${Object.keys(moves)[0]}`, {});
  let questions = 0;
  for await (const event of task.events({ follow: true })) {
    if (event.type !== 'questionAsked') continue;
    if ((questions += 1) === 1 && said !== undefined) await task.say(said);
    await task.answer(event.step, 'no', { hash: event.hash });
  }
  const error = await task.result().then(
    () => undefined,
    ({ message }: Error) => message,
  );
  return { questions, error, begun: begun() };
}

/** Like {@link play}, with the lenient model. */
function playSloppily(moves: string[], makeId: () => string, ofDelegates: Record<string, Move[]> = {}) {
  answers = moves.map((move) =>
    move.split(' ').map((call) => {
      const [toolName = '', to = 'Rome'] = call.split(':');
      const input = JSON.stringify(to === 'invalid' ? {} : { to, input: to });
      return { type: 'tool-call', toolCallId: makeId(), toolName, input };
    }),
  );
  return play({ sloppy: [], ...ofDelegates });
}

const INCOMPLETE = expect.stringContaining('did not complete');
const TWO_MAILS = ['mail', 'mail'];

describe.each([
  ['its own id', () => randomUUID()],
  ['the same id', () => 'call_0'],
])('if each call has %s', (_ids, makeId) => {
  test.each<[string, string[], object]>([
    [
      'the retry of a skipped call has its own key, and leaves the failed one open',
      ['mail:lost mail:Oslo', 'mail:Oslo'],
      { error: INCOMPLETE, begun: TWO_MAILS },
    ],
    ['that retry corrects no invalid call', ['mail:invalid mail:Oslo', 'mail:Oslo'], { error: INCOMPLETE }],
    [
      'a repeat corrects no invalid call',
      ['mail mail:invalid', 'mail'],
      { error: INCOMPLETE, begun: ['mail'] },
    ],
    [
      'a new input corrects it',
      ['mail:Oslo mail:invalid', 'mail'],
      { error: undefined, questions: 0, begun: TWO_MAILS },
    ],
    [
      'a no lasts although a later write was skipped',
      ['pay mail', 'pay'],
      { error: undefined, questions: 1 },
    ],
    [
      'the second write of an answer stands',
      ['mail mail:Oslo', 'mail:Oslo'],
      { error: undefined, begun: TWO_MAILS },
    ],
    ['a write that changes its input stands', ['shout', 'shout shout'], { begun: ['mail'] }],
    ['on, off, on gets no stale success', ['mail:on', 'mail:off mail:off', 'mail:on'], { questions: 1 }],
    [
      'a write stands next to an idle delegate',
      ['mail clerk', 'mail'],
      { error: undefined, begun: ['mail'] },
    ],
  ])('%s', async (_title, moves, expected) => {
    expect(await playSloppily(moves, makeId)).toMatchObject(expected);
  });

  test.each(['clerk idler', 'idler clerk'])('the work of a delegate stays open in %s', async (answer) => {
    expect((await playSloppily([answer], makeId, { clerk: ['mail:lost'] })).error).toEqual(INCOMPLETE);
  });
});

describe('after a handoff', () => {
  test.each<[string, Record<string, Move[]>]>([
    ['the next agent', { lead: ['mail:lost', 'transfer_to_desk'], desk: ['mail:lost'] }],
    ['the same agent', { lead: ['mail:lost', 'transfer_to_desk', 'mail:lost'], desk: ['transfer_to_lead'] }],
  ])('a second try by %s keeps the idempotency key', async (_agent, moves) => {
    expect((await play(moves)).begun).toEqual(['mail']);
  });

  test('the call of a delegate whose failed write was undone does not stand', async () => {
    const done: Move = { kind: 'answer', text: 'Done.' };
    const moves = {
      lead: ['clerk', 'transfer_to_desk', 'clerk'],
      desk: ['transfer_to_lead'],
      clerk: ['seat:lost', done, 'mail:lost'],
    };
    expect(await play(moves)).toMatchObject({ error: INCOMPLETE, begun: ['mail', 'seat'] });
  });

  test('a no that a message has ended asks again', async () => {
    const moves = { lead: ['pay', 'transfer_to_desk'], desk: ['pay'] };
    expect((await play(moves, 'Pay after all.')).questions).toBe(2);
  });
});
