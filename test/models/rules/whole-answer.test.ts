// Which texts of a delegate reach its caller.
import { z } from 'zod';
import { type AnyAgent, defineTeam } from '../../../src';
import { callTask } from '../../../src/testing';
import { type Move, makeAgent, makeTask, useMoves } from './travel';

const model = useMoves();
const REPORT = 'The north pier has a crack of 4 mm.';
const say = (text: string): Move => ({ kind: 'answer', text });
const file = (text: string, name = 'mail'): Move => ({
  kind: 'answer',
  text,
  toolCalls: [{ name, input: { to: 'Rome' } }],
});
const FILED = [file(REPORT), say('Filed.')];
const WHOLE = `${REPORT}\n\nFiled.`;

function run(agent: AnyAgent): Promise<unknown> {
  const config = defineTeam({ agents: [agent], tasks: [makeTask(agent)] });
  return callTask(`run-${agent.name}`, {}, { config, full: true });
}

/** Returns the result that the lead reads. */
async function delegate(clerk: AnyAgent, moves: Move[]): Promise<string | undefined> {
  model.script({ lead: ['clerk'], clerk: [...moves] });
  await run(makeAgent('lead', { agents: [clerk] }));
  return model.requests().at(-1)?.messages.at(-1)?.text;
}

const check = (text: string) => (text.includes('crack') ? 'Name no damage' : undefined);

const CASES: [string, Move[], string, object?][] = [
  ['a few words after its report', FILED, WHOLE],
  ['a report in an earlier attempt', [file(REPORT, 'seat'), 'search', say('Filed.')], WHOLE],
  [
    'a report in two parts',
    [file('The deck is sound.', 'search'), ...FILED],
    `The deck is sound.\n\n${WHOLE}`,
  ],
  ['its report after a short remark', [file('One moment.'), say(REPORT)], REPORT],
  ['its report twice', [file(REPORT), say(REPORT)], REPORT],
  [
    'silence after its report',
    [file(REPORT), say(''), say(''), say('')],
    `${REPORT}\n[clerk gave no answer. mail: 1 done.]`,
  ],
  [
    'a required call after an early answer',
    [file(REPORT), say('This answer goes back.'), 'seat', say('Filed.')],
    WHOLE,
    { calls: { seat: 1 } },
  ],
  ['a report that `check` rejects', [...FILED, say('Filed.')], 'Filed.', { check }],
  [
    'an `output`',
    [file(REPORT), say('{"ok":true}')],
    '{"ok":true}',
    { output: z.object({ ok: z.boolean() }) },
  ],
];

test.each(CASES.map(([title, moves, expected, options]) => ({ title, moves, expected, options })))(
  'a calling model gets the work of a delegate with $title',
  async ({ moves, expected, options }) => {
    expect(await delegate(makeAgent('clerk', options), moves)).toBe(expected);
  },
);

test('code gets only the last answer', async () => {
  const clerk = makeAgent('clerk');
  const wrapped: typeof clerk = { ...clerk, act: (input, context) => clerk.act(input, context) };
  expect(await delegate(wrapped, FILED)).toBe('Filed.');
  model.script({ clerk: [...FILED] });
  expect(await run(clerk)).toBe('Filed.');
});
