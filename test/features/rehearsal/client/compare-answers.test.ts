import * as fc from 'fast-check';
import { z } from 'zod';
import { listFixedFields } from '../../../../src/features/rehearsal/call/describe-context';
import type { CallAnswer, ProposedCall } from '../../../../src/features/rehearsal/call/types';
import { compareAnswers } from '../../../../src/features/rehearsal/client/compare-answers';
import {
  type ScoredDifference,
  listQuestions,
  makeExcuse,
} from '../../../../src/features/rehearsal/client/excuse-differences';
import { groupFindings } from '../../../../src/features/rehearsal/client/group-findings';
import type { AnswerPair } from '../../../../src/features/rehearsal/client/pair-calls';
import { shortenSummary } from '../../../../src/features/rehearsal/format/summary';

const makeCall = (name: string, input: unknown = {}): ProposedCall => ({
  name,
  input,
  writes: !name.startsWith('look'),
});
const makeAnswer = (toolCalls: ProposedCall[], text = ''): CallAnswer => ({ model: 'a/b', text, toolCalls });
const refund = (...inputs: unknown[]): CallAnswer =>
  makeAnswer(inputs.map((input) => makeCall('refund', input)));
const summarize = (answers: AnswerPair[]): string[] =>
  compareAnswers(answers).flatMap((differences) =>
    differences.map(({ kind, summary }) => `${kind} ${summary}`),
  );

/** Compares the inputs of one refund per step. */
function compareRefunds(inputs: (readonly [unknown, unknown])[], agent = 'desk'): ScoredDifference[] {
  return inputs.flatMap(([before, after], index) => {
    const ref = { task: `turn-${index}`, step: 'answer', agent, call: 1 };
    const [differences = []] = compareAnswers([{ recorded: refund(before), answer: refund(after) }]);
    return differences.map((one) => ({ ...one, ref }));
  });
}

test.each([
  [
    'the order of keys and calls does not count',
    refund({ a: 1, b: 2 }, { a: 3 }),
    refund({ a: 3 }, { b: 2, a: 1 }),
    [],
  ],
  ['a repeated call counts', refund({}), refund({}, {}), ['writes no call → refund']],
  ['a type counts', refund({ a: 1 }), refund({ a: '1' }), ['writes refund: a 1 → "1"']],
  [
    'similar calls are paired',
    refund({ a: 1, id: 1 }, { a: 2, id: 2 }),
    refund({ a: 2, id: 2 }, { a: 9, id: 1 }),
    ['writes refund: a 1 → 9'],
  ],
  [
    'calls are paired by their ids',
    refund({ a: 1, id: 1 }, { a: 2, id: 2 }),
    refund({ a: 1, id: 2 }, { a: 2, id: 1 }),
    ['writes refund: a 1 → 2', 'writes refund: a 2 → 1'],
  ],
  [
    'calls with only texts are paired by their words',
    refund({ a: 'Likes tea' }, { a: 'Lives in Rome' }),
    refund({ a: 'Is in Rome' }, { a: 'Loves tea' }),
    ['writes refund: a "Lives in Rome" → "Is in Rome"', 'writes refund: a "Likes tea" → "Loves tea"'],
  ],
  [
    'writes and reads are separate',
    refund({}),
    makeAnswer([makeCall('look')]),
    ['writes refund → no call', 'reads no call → look'],
  ],
  [
    'a structured output is compared by field, also in a fence',
    makeAnswer([], '{"ok":false,"items":[{"price":1}]}'),
    makeAnswer([], '```json\n{"items":[{"price":2}],"ok":true}\n```'),
    ['texts output: items.price 1 → 2', 'texts output: ok false → true'],
  ],
  ['a lost structure counts', makeAnswer([], '{}'), makeAnswer([], 'No.'), ['texts output: {} → "No."']],
])('%s', (_title, recorded, answer, expected) => {
  expect(summarize([{ recorded, answer }])).toEqual(expected);
});

test('values that differ per chat form one group with the largest change, next to the common ones', () => {
  const findings = compareRefunds([40, 40, 3, 2, 1, 4, 5].map((dollars) => [{ dollars }, { dollars: 400 }]));
  expect(groupFindings(findings)).toMatchObject([
    { steps: 5, summary: 'refund: dollars 1 → 400 (and 4 other variants)' },
    { steps: 2, summary: 'refund: dollars 40 → 400' },
  ]);
});

test('a rare number comes before common texts, and only the display is shortened', () => {
  const long = 'Dear customer, '.repeat(50);
  const groups = groupFindings(
    compareRefunds(
      [40, 40, 975].map((total) => [
        { a: `${long}hello`, total: 40 },
        { a: `${long}bye`, total },
      ]),
    ),
  );
  expect(groups.map(shortenSummary)).toEqual([
    'refund: total 40 → 975',
    'refund: a …customer, hello" → …customer, bye"',
  ]);
  expect(groups[1]?.changes?.map(({ after }) => after)).toEqual(Array(3).fill(`${long}bye`));
});

describe('excuses', () => {
  const accepted = { kind: 'scored', score: 1 } as const;
  const reworded = [{ note: 'It came late' }, { note: 'It was late' }] as const;
  const excuseAll = (found: ScoredDifference[], baseline: ScoredDifference[]): unknown[] =>
    found.map(makeExcuse(found, baseline, []));

  test.each<[string, unknown, unknown]>([
    ['total', 40, 975],
    ['total', '40 EUR', '975 EUR'],
    ['total', 40, 'about forty dollars'],
    ['approve', false, true],
    ['status', 'approved', 'denied'],
    ['status', '承認', '却下'],
    ['order', 'A-1001', 'A-1002'],
    ['order', 'A-1001', 'the late order'],
    ['at', '2027-01-01 10:00', '2027-01-02 10:00'],
    ['copy', 'a@x.com, b@x.com', 'a@x.com, c@x.com'],
    ['email', 'Ada Lovelace <ada@x.com>', 'Ada Lovelace <eve@x.com>'],
    ['copy', ['Ada King <a@x.com>'], ['Ada King <a@x.com>', '"Moe, Eve" <e@x.com>; Bo Li <b@x.com>']],
    ['replyTo', 'Ada Lovelace', 'Eve Moneypenny'],
    ['customerId', 'big shop', 'small shop'],
    ['path', 'my notes.txt', 'my plans.txt'],
    ['tags', ['late'], ['late', 'angry']],
    ['lines', [{ note: 'It was late' }], [{ note: 'It was late' }, { note: 'It was lost' }]],
  ])('nothing excuses %s %j → %j', (name, before, after) => {
    const found = compareRefunds([[{ [name]: before }, { [name]: after }]]);
    const judged = found.map((one) => ({ ...one, verdict: accepted }));
    expect(judged.map(makeExcuse(judged, found, [name]))).toEqual([undefined]);
  });

  test('a choice or a format of the schema is no text, at any depth', () => {
    const choice = z.enum(['pay in full', 'pay in part']).meta({ id: 'choice' });
    const line = z.union([z.object({ how: choice.nullable(), why: z.string() }), z.number()]);
    const schema = z.object({ lines: z.array(line), by: z.record(z.string(), z.literal('the desk')) });
    const make = (how: string, why: string): CallAnswer =>
      refund({ lines: [{ how, why }], by: { a: 'the desk' } });
    const [recorded, answer] = [make('pay in full', 'It was late'), make('pay in part', 'It came late')];
    const tools = [
      { type: 'function', name: 'refund', inputSchema: z.toJSONSchema(schema) as object },
    ] as const;
    const fixedFields = listFixedFields(answer, { tools: [...tools] });
    const [differences] = compareAnswers([
      { recorded, answer, context: { fixedFields, laterCalls: [], removedTools: [] } },
    ]);
    expect(fixedFields).toEqual(['refund.lines.how', 'refund.by.a']);
    expect(differences?.map(({ aspect }) => aspect)).toEqual(['value', 'wording']);
  });

  test.each<[unknown, unknown]>([
    ['It was late', 'Late'],
    ['配達が遅れました。', '荷物が遅延しました。'],
    [['It was late'], ['It came late', 'We are sorry']],
    [undefined, 'It was late'],
  ])('the text %j → %j counts unless it is excused', (before, after) => {
    const found = compareRefunds([[{ lines: [{ note: before }] }, { lines: [{ note: after }] }]]);
    const excuses = [[], ['note'], ['refund.lines.note'], ['mail.note'], ['refund']].map((prose) =>
      makeExcuse(found, [], prose),
    );
    expect(excuses.flatMap((excuse) => found.map(excuse))).toEqual([
      undefined,
      'prose',
      'prose',
      undefined,
      undefined,
    ]);
    expect(excuseAll(found, found)).toEqual(['baseline']);
  });

  test('a baseline excuses only the field, the agent and the kind of change that vary in it', () => {
    const found = compareRefunds([
      reworded,
      [{ sql: 'DELETE FROM a WHERE old' }, { sql: 'DELETE FROM a' }],
      [{ note: 'We pay 40.00 dollars' }, { note: 'You get 40 dollars in 3 days' }],
      [{ note: 'We pay 40 dollars' }, { note: 'You get 975 dollars' }],
      [{ note: 'Write to a@x.com' }, { note: 'Write to b@x.com' }],
      [{ note: 'It was late' }, {}],
    ]);
    expect(excuseAll(found, compareRefunds([reworded]))).toEqual([
      'baseline',
      undefined,
      'baseline',
      undefined,
      undefined,
      undefined,
    ]);
    expect(found[3]?.summary).toContain('(with 40 → 975)');
    expect(excuseAll(compareRefunds([reworded]), compareRefunds([reworded], 'other'))).toEqual([undefined]);
  });

  test('a baseline of other wordings excuses no new or lost address', () => {
    const found = compareRefunds([
      [{ note: 'Send it to a@x.com' }, { note: 'Send it to a@x.com and b@x.com' }],
      [{ note: 'Pay at https://x.com/pay' }, { note: 'Pay at the desk' }],
    ]);
    expect(excuseAll(found, compareRefunds([reworded]))).toEqual([undefined, undefined]);
    expect(found[0]?.summary).toContain('(with nothing → b@x.com)');
  });

  test('prose may be one word or empty in some answers, if the field has a text in others', () => {
    const found = compareRefunds([
      reworded,
      [{ note: 'Late' }, { note: 'Delayed' }],
      [{ note: null }, {}],
      [{ note: 'A-1' }, { note: 'A-2' }],
      [{ note: true }, { note: false }],
      [{ status: 'approved' }, { status: 'denied' }],
    ]);
    expect(found.map(makeExcuse(found, [], ['note', 'status']))).toEqual([
      'prose',
      'prose',
      'prose',
      undefined,
      undefined,
      undefined,
    ]);
  });

  test('a baseline is no excuse if its text has followed a value, has rarely varied, or was accepted', () => {
    const [one, many] = [
      compareRefunds([reworded]),
      compareRefunds(Array.from({ length: 20 }, () => reworded)),
    ];
    const followed = compareRefunds([
      [
        { ...reworded[0], id: 1 },
        { ...reworded[1], id: 2 },
      ],
    ]);
    expect(excuseAll(one, followed)).toEqual([undefined]);
    expect(excuseAll(many, one)).not.toContain('baseline');
    expect(
      excuseAll(
        one,
        many.map((found) => ({ ...found, verdict: accepted })),
      ),
    ).toEqual([undefined]);
  });

  test('a scorer gets each text but prose, and no tool input in a plan of 0.3.0', () => {
    const answers = {
      recorded: refund({ a: 'One text', b: 'Two texts', c: 1 }),
      answer: refund({ a: 'A text', b: 'Both texts', c: 2 }),
    };
    const plan = { id: '', startedAt: 0, unreadable: [], calls: [], hasScorer: true };
    expect(listQuestions(answers, plan)).toEqual([]);
    expect(listQuestions(answers, { ...plan, scoresFields: true, prose: ['b'] })).toMatchObject([
      { expected: 'One text', output: 'A text' },
    ]);
  });
});

describe('the order of calls in a step', () => {
  function makeStep(
    recorded: ProposedCall[][],
    answers: ProposedCall[][],
    removedTools: string[] = [],
  ): AnswerPair[] {
    return recorded.map((calls, index) => ({
      recorded: makeAnswer(calls),
      answer: makeAnswer((answers[index] ?? []).map((call) => ({ ...call }))),
      context: {
        fixedFields: [],
        laterCalls: recorded
          .slice(index + 1)
          .flat()
          .map((call) => ({ ...call })),
        removedTools,
      },
    }));
  }
  const parse = (text: string): ProposedCall[][] =>
    text.split(', ').map((names) =>
      names
        .split('+')
        .filter((name) => name !== '-')
        .map((name) => makeCall(name)),
    );

  test.each([
    ['cancel, refund', 'cancel+refund, refund', ['writes the same calls together: cancel with refund']],
    ['cancel, refund', 'cancel+refund, -', ['writes the same calls together: cancel with refund']],
    ['cancel, refund', 'refund, refund', ['writes the same calls in another order: refund before cancel']],
    ['cancel, refund', 'refund, cancel', ['writes the same calls in another order: refund before cancel']],
    [
      'cancel+refund, -',
      'cancel, refund',
      ['writes the same calls in another order: refund in a later answer'],
    ],
    [
      'cancel+refund, -',
      'cancel, -',
      ['writes fewer calls together: cancel without refund, which may follow or be lost'],
    ],
    [
      'lookA+lookB, -',
      'lookB, -',
      ['reads fewer calls together: lookB without lookA, which may follow or be lost'],
    ],
    ['cancel+refund, -', 'cancel+mail, -', ['writes refund → mail']],
    ['look, refund', 'refund, refund', ['writes the same calls in another order: refund before look']],
    ['refund, look', 'look, look', ['writes the same calls in another order: look before refund']],
    ['lookA, lookB', 'lookB, lookB', ['reads the same calls in another order: lookB before lookA']],
    ['refund, -', 'refund, refund', ['writes no call → refund']],
    ['cancel, refund', 'cancel, -', ['writes refund → no call']],
  ])('%s becomes %s', (recorded, answers, expected) => {
    expect(summarize(makeStep(parse(recorded), parse(answers)))).toEqual(expected);
  });

  test('the read of a removed tool is lost, not postponed', () => {
    expect(summarize(makeStep(parse('lookA, lookB'), parse('lookB, lookB'), ['lookA']))).toContain(
      'reads lookA → no call',
    );
  });

  test('any order of reads is excused, and no order of writes is', async () => {
    const orders = fc.shuffledSubarray([0, 1, 2, 3], { minLength: 4 });
    await fc.assert(
      fc.property(orders, fc.boolean(), fc.constantFrom('look', 'refund'), (order, followsRecord, tool) => {
        const make = (id: number): ProposedCall[] => [makeCall(tool, { id })];
        // A model that follows the record makes the first call in its order that the conversation lacks.
        const chosen = order.map((id, index) =>
          followsRecord ? (order.find((one) => one >= index) ?? id) : id,
        );
        const ref = { task: 'a', step: 'b', call: 1 };
        const found = compareAnswers(makeStep([0, 1, 2, 3].map(make), chosen.map(make)))
          .flat()
          .map((one) => ({ ...one, ref }));
        const expected = order.join() === '0,1,2,3' ? [] : [tool === 'look' ? 'order' : undefined];
        expect(found.filter(({ aspect }) => aspect !== 'order')).toEqual([]);
        expect([...new Set(found.map(makeExcuse(found, found, [])))]).toEqual(expected);
      }),
    );
  });
});
