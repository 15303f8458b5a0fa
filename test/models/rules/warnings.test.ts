// Which work has which warnings, and what `check` can do with them. Other files test where warnings appear.
import { z } from 'zod';
import {
  type AnyAgent,
  ApplicationFailure,
  CadreError,
  defineTask,
  defineTeam,
  modelAgent,
} from '../../../src';
import type { RunContext } from '../../../src/activities/run/run-context';
import type { TaskEvent } from '../../../src/core/event-log/event';
import { foldTask } from '../../../src/core/event-log/fold';
import { listWarnings } from '../../../src/core/task/warnings';
import type { CheckedWork } from '../../../src/models/loop/conversation-options';
import { DROPPED_CALL, MAKE_CALL } from '../../../src/models/loop/dropped-call';
import { callTask } from '../../../src/testing';
import { agent } from '../../support/agents';
import { type Move, playing } from '../../support/folders';
import { modelOfFile } from '../scripted';

const model = modelOfFile();
let effects: string[];
/** The number of times that the item `flaky` still fails. */
let faults: number;
beforeEach(() => {
  effects = [];
  faults = 1;
  model.calls.length = 0;
});

function perform(name: string, item: string): string {
  effects.push(`${name} ${item}`);
  const fails = item === 'broken' || (item === 'flaky' && faults-- > 0);
  if (fails) throw ApplicationFailure.nonRetryable(`secret ${item}`);
  return `secret ${effects.length}`;
}

const input = z.object({ item: z.string() });
// Otherwise a failed call fails the step. See `final-check.test.ts`.
const described = { description: 'Works', input, trusted: true, onFailure: 'return' as const };
const tools = {
  look: { ...described, effect: 'read' as const, run: () => 'open' },
  mail: {
    ...described,
    run({ item }: { item: string }) {
      // The model gets an ordinary error of a tool.
      try {
        return perform('mail', item);
      } catch {
        throw new Error('secret');
      }
    },
  },
  pay: {
    ...described,
    run(_: unknown, { idempotencyKey }: { idempotencyKey: string }) {
      if (faults-- > 0) throw new DOMException('No reply', 'TimeoutError');
      return idempotencyKey;
    },
  },
  book: {
    ...described,
    run: ({ item }: { item: string }) => perform('book', item),
    compensate: () => void effects.push('cancel'),
  },
};
const use = (name: string, item: unknown = 'a') => ({ name, input: { item } });

const modelOf = (name: string, more: object = {}): AnyAgent =>
  modelAgent({
    name,
    description: 'Works',
    model: 'openai/gpt-6-luna',
    instructions: name,
    trusted: true,
    tools,
    ...more,
  });
const clerk = modelOf('clerk', { input });
const reader = modelOf('reader', { input, tools: { look: tools.look } });
const coder = agent('coder', (given) => perform('coder', (given as { item: string }).item), {
  trusted: true,
});
const lead = (more: object = {}) =>
  modelOf('lead', { agents: [clerk, reader, { agent: coder, onFailure: 'return' }], ...more });
const rejects = { skills: ['lead'], check: () => 'Try harder' };
const deputy = (more: object = {}) =>
  modelOf('deputy', { skills: ['lead'], check: () => undefined, ...more });

interface Scene {
  readonly moves?: Record<string, Move[]>;
  /** The first one is called. Default: `lead()`. */
  readonly agents?: AnyAgent[];
  readonly run?: (context: RunContext) => unknown;
}

async function play({ moves = {}, agents = [lead()], run }: Scene) {
  const script = playing(moves);
  // An agent whose answer went back makes no more calls.
  model.becomes((request) =>
    request.messages.some(({ text }) => text.includes('Try harder')) ? 'done' : script(request),
  );
  const task = defineTask({
    name: 'work',
    description: 'Works',
    input: z.null(),
    run: (_, context) => (run ? run(context) : context.call(agents[0] as AnyAgent, 'go')),
  });
  const events: TaskEvent[] = [];
  const config = defineTeam({ agents, tasks: [task] });
  await callTask('work', null, { config, full: true, onEvent: (event) => events.push(event) });
  return listWarnings(foldTask(events));
}

const desk = modelOf('desk', { handoffs: ['billing'] });
const billing = modelOf('billing', { handoffs: ['desk'] });

test.each<[string, Scene, string[]]>([
  [
    'clean work',
    { moves: { lead: [use('book'), use('mail'), use('clerk')], clerk: [use('book', 'b')] } },
    [],
  ],
  ['polling with a read tool', { moves: { lead: [use('look'), use('look'), use('look')] } }, []],
  ['equal calls of a delegate that only reads', { moves: { lead: [use('reader'), use('reader')] } }, []],
  ['equal calls of a delegate that begins no write', { moves: { lead: [use('clerk'), use('clerk')] } }, []],
  [
    'a failed booking that is undone and made again',
    { moves: { lead: [use('book', 'flaky'), use('book', 'flaky')] } },
    [],
  ],
  ['an invalid input that the model corrects', { moves: { lead: [use('mail', 5), use('mail')] } }, []],
  ['a misspelled name that the model corrects', { moves: { lead: [use('lok'), use('look')] } }, []],
  ['an equal write that gets the first result', { moves: { lead: [use('mail'), use('mail')] } }, []],
  [
    'equal writes that `calls` asks for',
    { agents: [lead({ calls: { mail: 2 } })], moves: { lead: [use('mail'), use('mail')] } },
    [],
  ],
  [
    'an equal write that `calls` refuses',
    { agents: [lead({ calls: { mail: 1 } })], moves: { lead: [use('mail'), use('mail')] } },
    [],
  ],
  [
    'a failure that `run` catches',
    { agents: [coder], run: ({ call }) => call(coder, { item: 'broken' }).catch(() => null) },
    [],
  ],

  [
    'a step limit',
    { agents: [lead({ maxSteps: 2 })], moves: { lead: [use('look'), 'done'] } },
    ['lead cutOff'],
  ],
  [
    'a silent delegate',
    {
      moves: { lead: [use('clerk')], clerk: [use('book'), ''] },
      agents: [lead({ agents: [{ agent: modelOf('clerk', { input, maxSteps: 3 }), onFailure: 'return' }] })],
    },
    ['clerk cutOff', 'clerk silent'],
  ],
  ['a failed booking', { moves: { lead: [use('book', 'broken')] } }, ['lead failedCall']],
  [
    'a failed booking, and another one',
    { moves: { lead: [use('book', 'broken'), use('book')] } },
    ['lead failedCall'],
  ],
  ['an invalid input', { moves: { lead: [use('mail', 5)] } }, ['lead failedCall']],
  [
    'a misspelled name after an equal input',
    { moves: { lead: [use('book'), use('mial'), use('mail', 'b')] } },
    ['lead failedCall'],
  ],
  [
    'two invalid inputs, one of which is corrected',
    { moves: { lead: [[use('mail', 5), use('mail', 6)], use('mail')] } },
    ['lead failedCall'],
  ],
  [
    'a tool call as text',
    { moves: { lead: ['{"name":"mail","arguments":{"item":"a"}}'] } },
    ['lead droppedCall'],
  ],
  [
    'a call as text of a tool that has completed before a handoff',
    {
      agents: [desk, billing],
      moves: {
        desk: [use('mail'), { name: 'transfer_to_billing', input: {} }],
        billing: ['{"name":"mail","arguments":{"item":"a"}}'],
        // The model would follow a request for a real call.
        [`Your last answer was not used: ${DROPPED_CALL}. ${MAKE_CALL}`]: [use('mail')],
      },
    },
    ['billing droppedCall'],
  ],
  [
    'a required delegate whose replacement only answers',
    {
      agents: [
        lead({ agents: [modelOf('clerk', { ...rejects, input })], calls: { clerk: 1 } }),
        deputy({ input }),
      ],
      moves: { lead: [use('clerk')], clerk: [use('book')] },
    },
    ['lead missingWork'],
  ],
  ['a misspelled name', { moves: { lead: [use('mial'), use('mail', 'b')] } }, ['lead failedCall']],
  [
    'a write beyond `max`',
    { agents: [lead({ calls: { mail: 1 } })], moves: { lead: [use('mail'), use('mail', 'b')] } },
    ['lead refusedCall'],
  ],
  [
    'a failed booking of a delegate',
    { moves: { lead: [use('clerk')], clerk: [use('book', 'broken')] } },
    ['clerk failedCall'],
  ],
  ['a failed mail', { moves: { lead: [use('mail', 'broken')] } }, ['lead failedCall', 'lead uncertainWrite']],
  [
    'a failed mail that is sent again',
    { moves: { lead: [use('mail', 'flaky'), use('mail', 'flaky')] } },
    ['lead uncertainWrite'],
  ],
  [
    'a payment without a reply',
    { moves: { lead: [use('pay')] } },
    ['lead failedCall', 'lead uncertainWrite'],
  ],
  ['a payment that is completed with its key', { moves: { lead: [use('pay'), use('pay')] } }, []],
  [
    'a failed delegate in code',
    { moves: { lead: [use('coder', 'broken')] } },
    ['lead failedCall', 'lead uncertainWrite'],
  ],
  [
    'a required delegate that only answers',
    { agents: [lead({ calls: { clerk: 1 } })], moves: { lead: [use('clerk')] } },
    ['lead missingWork'],
  ],
  [
    'a circle of handoffs',
    {
      agents: [desk, billing],
      moves: {
        desk: [{ name: 'transfer_to_billing', input: {} }],
        billing: [{ name: 'transfer_to_desk', input: {} }],
      },
    },
    ['billing handoffCircle'],
  ],

  [
    'a replaced agent whose booking is undone',
    { agents: [lead(rejects), deputy()], moves: { lead: [use('book')], deputy: [use('book')] } },
    [],
  ],
  [
    'a replaced agent whose mail is reused',
    { agents: [lead(rejects), deputy()], moves: { lead: [use('mail')], deputy: [use('mail')] } },
    [],
  ],
  [
    'a replaced agent whose required mail counts',
    { agents: [lead({ ...rejects, calls: { mail: 1 } }), deputy()], moves: { lead: [use('mail')] } },
    [],
  ],
  [
    'a replaced agent whose mail stays',
    { agents: [lead(rejects), deputy()], moves: { lead: [use('mail')] } },
    ['deputy uncertainWrite'],
  ],
  [
    'a replaced agent whose delegate stays',
    { agents: [lead(rejects), deputy()], moves: { lead: [use('coder')] } },
    ['deputy uncertainWrite'],
  ],
  [
    'a replacement without a required tool',
    {
      agents: [lead({ ...rejects, calls: { book: 1 } }), deputy({ tools: {} })],
      moves: { lead: [use('book')] },
    },
    ['deputy missingWork'],
  ],
  [
    'a replacement in code',
    {
      agents: [lead({ ...rejects, calls: { book: 1 } }), agent('manual', () => 'done', { skills: ['lead'] })],
      moves: { lead: [use('book'), use('mail')] },
    },
    ['manual uncertainWrite', 'manual missingWork'],
  ],
  [
    'replaced code',
    { agents: [agent('first', () => perform('first', 'broken'), { skills: ['lead'] }), deputy()] },
    ['deputy uncertainWrite'],
  ],
  [
    'replaced code that is undone',
    {
      agents: [
        agent('first', () => perform('first', 'broken'), { skills: ['lead'], compensate: () => undefined }),
        deputy(),
      ],
    },
    [],
  ],
])('the warnings of %s', async (_name, scene, expected) => {
  const warnings = await play(scene);
  expect(warnings.map(({ agent: name, kind }) => `${name} ${kind}`)).toEqual(expected);
  expect(JSON.stringify(warnings)).not.toMatch(/secret|flaky|broken/);
});

test('a long list of warnings keeps one of each kind', async () => {
  const calls = Array.from({ length: 25 }, (_, at) => use('clerk', `item ${at}`));
  const last = modelOf('last', { input });
  const warnings = await play({
    agents: [lead({ agents: [clerk, last] })],
    moves: {
      lead: [calls, use('last')],
      clerk: [use('mail', 5)],
      last: [use('mail', 'flaky'), use('mail', 'flaky')],
    },
  });
  expect([warnings.length, warnings.at(-1)?.kind]).toEqual([20, 'uncertainWrite']);
});

describe('`check`', () => {
  function check(_answer: unknown, { warnings = [] }: CheckedWork) {
    const lasting = warnings.find(({ agent: name, kind }) => name !== 'lead' || kind !== 'failedCall');
    if (lasting) throw new CadreError('WorkRejected', lasting.message);
    return warnings[0]?.message;
  }
  const checked = [lead({ skills: ['lead'], check }), deputy()];

  test('gets the warnings of its step and its calls', async () => {
    let seen: unknown;
    const noting = (_answer: unknown, { warnings }: CheckedWork) => void (seen = warnings);
    const warnings = await play({
      agents: [lead({ check: noting })],
      moves: {
        lead: [use('clerk'), use('reader'), use('reader', 'b'), use('book', 'broken')],
        clerk: [use('mail', 'flaky'), use('mail', 'flaky')],
      },
    });
    expect([warnings.length, seen]).toEqual([2, warnings]);
  });

  test('sends missing work back, and its warning clears', async () => {
    const warnings = await play({ agents: checked, moves: { lead: [use('book', 'flaky')] } });
    expect([warnings, effects]).toEqual([[], ['book flaky', 'cancel', 'book flaky']]);
  });

  test('fails the step after an uncertain write, without another write, model call or agent', async () => {
    const failed = play({
      agents: checked,
      moves: { lead: [use('book'), use('mail', 'flaky')], deputy: [use('book')] },
    });
    await expect(failed).rejects.toThrow(/^Step "lead" \(lead\) failed: lead .* of mail/);
    expect(effects).toEqual(['book a', 'mail flaky', 'cancel']);
    expect(model.calls).toHaveLength(3);
  });
});
