import { type CallTaskOptions, type ScriptedReply, callTask } from 'cadre/testing';
import chain from '../../examples/patterns/chain';
import evaluator from '../../examples/patterns/evaluator';
import fanOut from '../../examples/patterns/fan-out';
import groupChat from '../../examples/patterns/group-chat';
import guardedChat from '../../examples/patterns/guarded-chat';
import guardrails from '../../examples/patterns/guardrails';
import handoff, { seats } from '../../examples/patterns/handoff';
import parallel from '../../examples/patterns/parallel';
import routing from '../../examples/patterns/routing';
import schedule, { lesson } from '../../examples/patterns/schedule';
import sharedKnowledge from '../../examples/patterns/shared-knowledge';
import supervisor, { bookings } from '../../examples/patterns/supervisor';
import swarm, { reservations } from '../../examples/patterns/swarm';
import webhook from '../../examples/patterns/webhook';
import type { TaskEvent } from '../../src/core/event-log/event';
import { modelOfFile } from '../models/scripted';

process.env['CADRE_MODEL'] = 'openai/gpt-6-luna';
const model = modelOfFile();
let events: TaskEvent[];

const json = (output: object): ScriptedReply => ({ kind: 'answer', output });
const tool = (name: string, input = {}): ScriptedReply => ({ kind: 'answer', toolCalls: [{ name, input }] });
const prompts = (): string[] =>
  model.calls.map(({ request }) => request.messages.map(({ text }) => text).join('\n'));
const steps = (type: TaskEvent['type']): unknown[] =>
  events.flatMap((event) => (event.type === type && 'step' in event ? [event.step] : []));
/** Returns the calls that the task made together. */
const rounds = (): string[] =>
  events.flatMap((event) =>
    event.type === 'stepSuspended' && event.calls.length > 0
      ? [event.calls.map(({ id }) => id).join(' ')]
      : [],
  );

/** Runs the task of a pattern. The model gives the `replies` in order. */
function run(
  config: typeof chain,
  input: object,
  replies: ScriptedReply[],
  options?: CallTaskOptions,
): Promise<unknown> {
  events = [];
  model.calls.length = 0;
  model.becomes(({ call }) => replies[call - 1] ?? { kind: 'error', status: 400 });
  return callTask(config.tasks?.[0]?.name ?? '', input, {
    config,
    full: true,
    onEvent: (event) => events.push(event),
    ...options,
  });
}

test('parallel: the reviews start together, and the judge reads all of them', async () => {
  const replies = ['fine', 'fine', 'fine', json({ approved: true })];
  expect(await run(parallel, { text: 'hail' }, replies)).toEqual({ approved: true });
  expect(rounds()).toEqual(['coverage price fraud', 'judge']);
  expect(prompts()[3]).toContain('["fine","fine","fine"]');
});

test.each([
  [true, { story: 'Once' }, 3],
  [false, { rejected: 'dull' }, 2],
])('chain: a gate that returns %s gives %j', async (ok, result, calls) => {
  expect(await run(chain, { idea: 'fog' }, ['outline', json({ ok, reason: 'dull' }), 'Once'])).toEqual(
    result,
  );
  expect(model.calls).toHaveLength(calls);
});

test.each(['billing', 'shipping'])('routing: only the expert in %s answers', async (topic) => {
  expect(await run(routing, { text: 'help' }, [json({ topic }), 'Done'])).toBe('Done');
  expect(rounds()).toEqual(['sorter', topic]);
});

test('fan-out: each question gets a step', async () => {
  const replies = [json({ questions: ['why', 'when'] }), 'moon', 'moon', 'Report'];
  expect(await run(fanOut, { topic: 'tides' }, replies)).toBe('Report');
  expect(rounds()).toEqual(['splitter', 'researcher researcher-2', 'writer']);
  expect(prompts()[3]).toContain('["moon","moon"]');
});

describe('evaluator', () => {
  const rejection = ['Good', json({ ok: false, feedback: 'vague' })];

  test('the writer gets the feedback', async () => {
    expect(
      await run(evaluator, { product: 'tea' }, [...rejection, 'Hot', json({ ok: true, feedback: '' })]),
    ).toBe('Hot');
    expect(prompts()[2]).toContain('vague');
  });

  test('three rejections fail the task', async () => {
    await expect(
      run(evaluator, { product: 'tea' }, [...rejection, ...rejection, ...rejection]),
    ).rejects.toThrow('rejected three drafts');
  });
});

describe('supervisor', () => {
  const travel = (city: string): Promise<unknown> =>
    run(supervisor, { wish: city }, [
      ...['flight', 'hotel', 'car'].map((name) => tool(name, { city })),
      'Booked',
    ]);
  beforeEach(() => bookings.clear());

  test('the model books with three specialists', async () => {
    expect(await travel('Oslo')).toBe('Booked');
    expect([...bookings.values()]).toEqual(['flight: Oslo', 'hotel: Oslo', 'car: Oslo']);
  });

  test('the third specialist fails, and the other two bookings are undone', async () => {
    await expect(travel('Venice')).rejects.toThrow('Venice has no cars');
    expect(steps('stepCompleted')).toEqual(['lead.flight', 'lead.hotel']);
    expect(steps('compensationScheduled')).toEqual(['lead.car', 'lead.hotel', 'lead.flight']);
    expect(bookings.size).toBe(0);
    expect(model.calls).toHaveLength(3);
  });
});

describe('swarm', () => {
  const visits = ['flight', 'hotel', 'car'].flatMap((name) => [
    tool(`transfer_to_${name}`),
    tool('book', { city: 'Oslo' }),
    tool('transfer_to_hub'),
  ]);
  beforeEach(() => reservations.clear());

  test('three specialists book, and the hub answers', async () => {
    expect(await run(swarm, { wish: 'Oslo' }, [...visits, 'Booked'])).toBe('Booked');
    expect([...reservations.values()]).toEqual(['flight: Oslo', 'hotel: Oslo', 'car: Oslo']);
    expect(steps('stepCompleted')).toContain('hub.flight.hub.hotel.hub.car.hub');
  });

  test('a failure after the last handoff undoes all bookings', async () => {
    await expect(run(swarm, { wish: 'Oslo' }, visits)).rejects.toThrow('car.hub');
    expect([steps('compensated').length, reservations.size]).toEqual([3, 0]);
  });
});

describe('group chat', () => {
  const choose = (next: string): ScriptedReply => json({ summary: 'Ship it', next });

  test('each chosen speaker reads the earlier ones', async () => {
    const replies = [choose('lawyer'), 'Ask first', choose('engineer'), 'One day', choose('done')];
    expect(await run(groupChat, { proposal: 'Cookies' }, replies)).toBe('Ship it');
    expect(rounds()).toEqual(['moderator', 'lawyer', 'moderator-2', 'engineer', 'moderator-3']);
    expect(prompts()[3]).toContain('{"speaker":"lawyer","text":"Ask first"}');
  });

  test('an endless discussion fails the task', async () => {
    const replies = Array.from({ length: 9 }, () => [choose('lawyer'), 'No']).flat();
    await expect(run(groupChat, { proposal: 'Cookies' }, replies)).rejects.toThrow(
      'did not reach a decision',
    );
  });
});

test('handoff: the specialist reads the conversation, asks the customer and writes', async () => {
  const replies = [
    tool('transfer_to_seating'),
    tool('askCustomer', { question: 'Which booking?' }),
    tool('changeSeat', { booking: 'XK42', seat: '3A' }),
    'You have 3A',
  ];
  expect(await run(handoff, { text: 'I want 3A' }, replies, { answers: { '1.customer': 'XK42' } })).toBe(
    'You have 3A',
  );
  expect(prompts()[2]).toMatch(/I want 3A[^]*XK42/);
  expect(seats.get('XK42')).toBe('3A');
});

test.each([
  [{ answer: 'Call us' }, true, true],
  [{ blocked: 'question' }, false, true],
  [{ blocked: 'answer' }, true, false],
])('guardrails: the result is %j, and no model sees the card number', async (result, question, answer) => {
  const replies = [json({ allowed: question }), 'Call us', json({ allowed: answer })];
  expect(await run(guardrails, { text: 'I lost 4111 1111 1111 1111' }, replies)).toEqual(result);
  expect(prompts()[0]).toContain('I lost [card]');
  expect(JSON.stringify(model.calls)).not.toContain('4111 1111');
});

test.each([
  [true, 'Call us'],
  [false, 'I can only help with banking.'],
])('guarded chat: a message with `allowed: %s` gets the answer %j', async (allowed, answer) => {
  const replies = [json({ allowed }), 'Call us'];
  expect(await run(guardedChat, { text: 'I lost 4111 1111 1111 1111' }, replies)).toBe(answer);
  expect(prompts().slice(1)).toEqual(allowed ? ['I lost [card]'] : []);
});

test('webhook: the letter waits for the signature', async () => {
  const messages = [{ name: 'signed', data: { by: 'Ada' } }];
  expect(await run(webhook, { company: 'Acme' }, ['Welcome'], { messages })).toBe('Welcome');
  expect(rounds()).toEqual(['receive', 'sleep', 'writer']);
  expect(prompts()[0]).toContain('Ada');
  await expect(run(webhook, { company: 'Acme' }, [])).rejects.toThrow('No message "signed" arrived in time');
});

test('schedule: the task accepts its scheduled input, and passes on the date', async () => {
  expect(await run(schedule, lesson.schedule?.settings.input as object, ['Hei'])).toBe('Hei');
  expect(prompts()[0]).toMatch(/"language":"Norwegian","date":"20\d\d-/);
});

test('a later step sees what earlier ones have learned, and parallel steps do not', async () => {
  const result = await callTask('visit', { url: 'example.com' }, { config: sharedKnowledge, full: true });
  expect(result).toBe('together: new, new; later: known');
});
