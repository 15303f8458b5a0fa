// A replacement is another agent, and not a retry. The team has the default settings of `defineTeam`.
import { ApplicationFailure } from '@temporalio/common';
import { z } from 'zod';
import type { AgentContext } from '../../../src/activities/agent-context';
import { defineAgent } from '../../../src/activities/define-agent';
import type { RunContext } from '../../../src/activities/run/run-context';
import { defineTask } from '../../../src/activities/tasks/define-task';
import { step } from '../../../src/activities/tasks/step';
import { defineTeam } from '../../../src/activities/team/define-team';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import { formatQuestion, openQuestions } from '../../../src/core/task/details';
import type { TaskState } from '../../../src/core/event-log/state';
import { modelAgent } from '../../../src/models/model-agent';
import type { ScriptedToolCall } from '../../../src/testing/scripted-model';
import { modelOfFile } from '../../models/scripted';
import { until } from '../../support/cli';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

const model = modelOfFile();

/** An outside service that honours idempotency keys, and cancels by them. */
const service = { bookings: new Map<string, string>(), mails: [] as string[], reasons: [] as string[] };
const standing = () => [...service.bookings.values()].sort();
const book = (what: string, { idempotencyKey }: Pick<AgentContext, 'idempotencyKey'>) => {
  if (!service.bookings.has(idempotencyKey)) service.bookings.set(idempotencyKey, what);
  return what;
};
const cancel = ({ action, reason }: { action: string; reason: { message: string } }) => {
  service.bookings.delete(action);
  service.reasons.push(reason.message);
};
const send = (to: string) => `mail ${service.mails.push(to)} to ${to}`;
const fail = (): never => {
  throw ApplicationFailure.nonRetryable('The reply was lost', 'Lost');
};

const code = <Output>(
  name: string,
  output: z.ZodType<Output>,
  act: (context: AgentContext) => unknown,
  more: object = {},
) =>
  defineAgent({
    name,
    description: name,
    input: z.unknown(),
    output,
    trusted: true,
    act: (_input, context) => act(context) as Output,
    ...more,
  });

const ships = { skills: ['ship'], compensate: cancel };
const north = code('north', z.string(), (context) => (book('north', context), fail()), ships);
const south = code(
  'south',
  z.string(),
  (context) => {
    context.knowledge.set('carriers').add('south');
    return book('south', context);
  },
  ships,
);
const keys: string[] = [];
const reader = code('reader', z.string(), (context) => (keys.push(context.idempotencyKey), fail()), {
  skills: ['read'],
});
const rereader = code('rereader', z.string(), (context) => `${keys.push(context.idempotencyKey)}`, {
  skills: ['read'],
});
const mailOnce = ({ once, knowledge, task }: AgentContext) =>
  once('mail', () => {
    const mail = send('once');
    knowledge.log(task).append(mail);
    return mail;
  });
const mailLog = code('mail-log', z.unknown(), ({ knowledge, task }) => knowledge.log(task).values());
const poster = code('poster', z.string(), (context) => mailOnce(context).then(fail), { skills: ['post'] });
const courier = code('courier', z.string(), mailOnce, { skills: ['post'] });
let review: unknown;
const legal = code('legal', z.object({ blocked: z.boolean(), days: z.string().transform(Number) }), fail, {
  skills: ['review'],
});
const editor = code('editor', z.unknown(), () => review, { skills: ['review'] });
const note = z.object({ note: z.string() });
const mailer = defineAgent({
  name: 'mailer',
  description: 'Mails',
  input: note,
  output: z.string(),
  trusted: true,
  act: (input) => send(input.note),
});
const hotel = code('hotel', z.string(), (context) => book('hotel', context), { compensate: cancel });
const sender = code('sender', z.string(), () => (send('notice'), fail()), { skills: ['notify'] });
const pager = code('pager', z.string(), (context) => book('pager', context), {
  skills: ['notify'],
  compensate: cancel,
});
const broken = code('broken', z.string(), fail);
const script = code('script', z.string(), ({ call }) => call(hotel, {}).then(fail), { skills: ['ship'] });

const tool = { description: 'Acts', input: note, trusted: true };
const tools = {
  mail: { ...tool, run: (input: { note: string }) => send(input.note) },
  ping: { ...tool, repeatable: true, run: (input: { note: string }) => send(input.note) },
  post: { ...tool, run: (input: { note: string }) => (send(input.note), fail()) },
  look: { ...tool, effect: 'read' as const, run: () => 'seen' },
  seat: {
    ...tool,
    run: (input: { note: string }, context: Pick<AgentContext, 'idempotencyKey'>) =>
      book(input.note, context),
    compensate: cancel,
  },
};
const supervisor = (name: string, more: object) =>
  modelAgent({
    name,
    description: name,
    instructions: name,
    model: 'openai/gpt-6-luna',
    tools,
    agents: [mailer, hotel, broken, sender],
    ...more,
  });
const second = supervisor('second', { skills: ['lead'] });
const first = supervisor('first', { skills: ['lead'] });
const main = supervisor('main', {
  policy: {
    retry: { initialInterval: 10 },
    breaker: { key: 'main', minimumCalls: 2, cooldown: '10 minutes' },
    onOpen: { fallback: second },
  },
});
const senior = code('senior', z.string(), () => send('senior'));
const junior = code(
  'junior',
  z.string(),
  () => Promise.reject(Object.assign(new Error('It is down'), { status: 503 })),
  {
    policy: {
      retry: { initialInterval: 10 },
      breaker: { minimumCalls: 1, cooldown: '10 minutes' },
      onOpen: { fallback: senior },
    },
  },
);
const careful = supervisor('careful', { agents: [junior, { agent: senior, approval: true }] });

let run: (context: RunContext) => unknown;
const common = { description: 'Tests', input: z.object({}) };
const job = defineTask({ ...common, name: 'job', run: (_input, context) => run(context) });
const planned = defineTask({ ...common, name: 'planned', plan: () => step(north, {}) });

let cadre: ServerCadre;
beforeAll(async () => {
  const agents = [
    north,
    south,
    reader,
    rereader,
    poster,
    courier,
    mailLog,
    legal,
    editor,
    script,
    pager,
    first,
    second,
    main,
    careful,
  ];
  const team = defineTeam({ agents, tasks: [job, planned] });
  cadre = await startServerCadre(team.agents, { tasks: team.tasks });
});
afterAll(() => cadre.close());
beforeEach(() => void Object.assign(service, { bookings: new Map(), mails: [], reasons: [] }));

/** Gives `answer` to each question until the task ends. Checks that the workflow and the log have the same state. */
async function finish(task: TaskHandle<unknown>, answer = 'no') {
  const asked: string[] = [];
  for await (const event of task.events({ follow: true })) {
    if (event.type !== 'approvalRequested' && event.type !== 'questionAsked') continue;
    asked.push(
      ...openQuestions((await task.describe()).state).map((one) => formatQuestion(task.id, one).text),
    );
    await task.answer(event.step, answer, { hash: event.hash });
  }
  const result = await task.result().catch((error: unknown) => error);
  const { state } = await cadre.client.temporal.workflow
    .getHandle(task.id)
    .query<{ state: TaskState }>('state');
  expect((await task.describe()).state).toEqual(state);
  return { task, result, asked, state };
}

async function play(body: typeof run, answer?: string) {
  run = body;
  return finish(await cadre.client.start<typeof job>('job', {}), answer);
}

const use = (name: string, text = ''): ScriptedToolCall => ({ name, input: { note: text } });

/** Each model makes one call per answer. Then `second` repeats what it has read, and the others lose their provider. */
function scriptModels(calls: Record<string, ScriptedToolCall[]>): void {
  model.becomes(({ system, turn, messages }) => {
    const name = system.split('\n')[0] ?? '';
    const call = calls[name]?.[turn - 1];
    if (call !== undefined) return { kind: 'answer', toolCalls: [call] };
    if (name === 'second') return messages.map(({ text }) => text).join('\n');
    return name === 'main'
      ? { kind: 'error', status: 503 }
      : { kind: 'error', status: 402, message: 'insufficient_quota' };
  });
}

describe('the work of a replaced agent', () => {
  test('is undone before the task continues, and the work of its replacement stays', async () => {
    let during: string[] = [];
    const { result, state, task } = await play(async ({ call }) => {
      const carrier = await call(north, {});
      during = standing();
      return carrier;
    });
    expect([result, during, standing()]).toEqual(['south', ['south'], ['south']]);
    expect(service.reasons).toEqual(['Agent "south" has taken over the step "north"']);
    expect(state.steps['north']).toMatchObject({ kind: 'completed' });
    expect(state.saves).toEqual([expect.objectContaining({ target: 'south' })]);

    expect(await (await task.undo()).result()).toMatchObject({ undone: 1 });
    expect([standing(), service.reasons.length]).toEqual([[], 2]);
  });

  test('is undone with that of its replacement if the task fails', async () => {
    await play(({ call }) => call(north, {}).then(fail));
    expect([standing(), service.reasons.length]).toEqual([[], 2]);
  });

  test('is undone in a task with a plan', async () => {
    await finish(await cadre.client.start('planned', {}));
    expect(standing()).toEqual(['south']);
  });

  test('is undone alone if its undo is retried after the replacement has completed', async () => {
    jest.spyOn(service.bookings, 'delete').mockImplementationOnce(fail);
    const task = await cadre.client.start('planned', {});
    const workflow = cadre.client.temporal.workflow.getHandle(task.id);
    await until(async () => (await workflow.describe()).memo?.['needsAttention'] === 'north');
    await task.resolve('north', 'release', 'Another carrier');
    await until(async () => (await task.describe()).state.steps['north']?.kind === 'completed');
    expect(standing()).toEqual(['north', 'south']);
    await task.resolve('north', 'retry');
    await finish(task);
    expect(standing()).toEqual(['south']);
  });

  test('is undone in the rows of a map', async () => {
    const { result } = await play(({ map }) => map(planned, [{}, {}]));
    expect(result).toMatchObject({ completed: 2 });
    expect(standing()).toEqual(['south', 'south']);
  });

  test('shares its idempotency key with the replacement if nothing is undone', async () => {
    await play(({ call }) => call(reader, {}));
    expect(keys).toEqual([expect.stringMatching(/\/reader\/act$/), keys[0]]);
  });
});

describe('the output of a replacement', () => {
  test('fails the step if it does not match the schema of the called agent', async () => {
    review = 'Block this article.';
    const { result } = await play(({ call }) => call(legal, {}));
    expect(result).toMatchObject({
      message: expect.stringContaining('"legal" was replaced by "editor", whose output does not match'),
    });
  });

  test('is parsed by the schema of the called agent, and keeps further fields', async () => {
    review = { blocked: true, days: '3', by: 'editor' };
    const { result } = await play(({ call }) => call(legal, {}));
    expect(result).toEqual({ blocked: true, days: 3, by: 'editor' });
  });
});

describe('an effect of `once` that the replaced agent has begun', () => {
  test.each([
    ['reuse', 'mail 1 to once', 1],
    ['yes', 'mail 2 to once', 2],
    ['no', expect.objectContaining({ message: expect.stringContaining('refused to repeat') }), 1],
  ])('asks a person, who answers %s', async (answer, expected, mails) => {
    const { result, asked } = await play(({ call }) => call(poster, {}), answer);
    expect(asked).toEqual([expect.stringContaining('The replaced agent poster has completed it')]);
    expect([result, service.mails.length]).toEqual([expected, mails]);
  });

  test.each([
    ['reuse', 'mail 1 to once'],
    ['yes', 'mail 2 to once'],
  ])('leaves only the knowledge that belongs to the result after %s', async (answer, expected) => {
    const { result } = await play(async ({ call }) => (await call(poster, {}), call(mailLog, {})), answer);
    expect(result).toEqual([expected]);
  });
});

describe('a write tool without `compensate`', () => {
  test('returns its recorded result for the same input, as often as the replaced agent has called it', async () => {
    const calls = [use('ping', 'Ann'), use('look'), use('ping', 'Ann')];
    scriptModels({ first: calls, second: calls });
    const { result, asked } = await play(({ call }) => call(first, 'Go'));
    expect([asked, service.mails]).toEqual([[], ['Ann', 'Ann']]);
    expect(result).toMatch(/mail 1 to Ann.*mail 2 to Ann/s);
  });

  test('asks a person before any other call', async () => {
    scriptModels({
      first: [use('mail', 'Ann'), use('look')],
      second: [use('look', 'x'), use('mail', 'ann')],
    });
    const { asked } = await play(({ call }) => call(first, 'Go'));
    expect(asked).toEqual([expect.stringContaining('may repeat a call of the replaced agent first')]);
    expect(service.mails).toEqual(['Ann']);
  });

  test('returns its recorded result in a row of a batch', async () => {
    scriptModels({ first: [use('mail', 'Ann')], second: [use('mail', 'Ann')] });
    run = ({ call }) => call(first, 'Go');
    const batch = await cadre.client.batch({ task: 'job', rows: [{}] });
    const results: unknown[] = [];
    for await (const row of batch.results()) results.push(row);
    expect(results).toMatchObject([{ output: expect.stringContaining('mail 1 to Ann') }]);
    expect(service.mails).toEqual(['Ann']);
  });
});

test('a write that fails for good is not repeated because its answer also calls a step', async () => {
  model.becomes(({ system }) =>
    system.startsWith('first')
      ? { kind: 'answer', toolCalls: [use('seat', '1A'), use('post', 'Ann')] }
      : 'Done',
  );
  const { result } = await play(({ call }) => call(first, 'Go'));
  expect([result, service.mails, standing()]).toEqual(['Done', ['Ann'], []]);
});

describe('a supervisor that has delegated', () => {
  test.each([
    ['by skill', first],
    ['by its fallback', main],
  ])('is replaced %s: its bookings are undone, and its mail is not sent again', async (_how, agent) => {
    const calls = (seat: string) => [use('mailer', 'Ann'), use('hotel'), use('seat', seat)];
    scriptModels({ [agent.name]: calls('1A'), second: calls('2B') });
    const { result, asked } = await play(({ call }) => call(agent, 'Go'));
    expect(result).toContain('mail 1 to Ann');
    expect([asked, service.mails, standing()]).toEqual([[], ['Ann'], ['2B', 'hotel']]);
    expect(service.reasons).toEqual(Array(2).fill(`Agent "second" has taken over the step "${agent.name}"`));
  });

  test('asks a person before its replacement calls the same delegate with another input', async () => {
    scriptModels({ first: [use('mailer', 'Ann')], second: [use('mailer', 'Bob')] });
    const { asked } = await play(({ call }) => call(first, 'Go'), 'yes');
    expect(asked).toEqual([expect.stringContaining('may repeat the earlier call first.mailer')]);
    expect(service.mails).toEqual(['Ann', 'Bob']);
  });

  test('asks a person before its replacement calls a delegate that an undoable agent has replaced', async () => {
    scriptModels({ first: [use('sender')], second: [use('sender')] });
    const { asked } = await play(({ call }) => call(first, 'Go'));
    expect(asked).toEqual([expect.stringContaining('may repeat the earlier call first.sender')]);
    expect(service.mails).toEqual(['notice']);
  });

  test('is not replaced for the failure of its delegate', async () => {
    scriptModels({ first: [use('hotel'), use('broken')] });
    const { result, state } = await play(({ call }) => call(first, 'Go'));
    expect(result).toMatchObject({ details: { failed: { step: 'first.broken' } } });
    expect([state.assignments, standing()]).toEqual([undefined, []]);
  });

  test('is not replaced if it is code', async () => {
    const { state } = await play(({ call }) => call(script, {}));
    expect([state.phase.kind, state.assignments, standing()]).toEqual(['compensated', undefined, []]);
  });

  test('is replaced in a chat, whose answer is that of the replacement', async () => {
    scriptModels({
      first: [use('seat', '1A'), use('mail', 'Ann')],
      second: [use('mail', 'Ann'), use('seat', '2B')],
    });
    const turn = await cadre.client.thread('replaced', { agent: 'first' }).send('Go');
    expect(JSON.stringify(await turn.result())).toContain('mail 1 to Ann');
    expect([service.mails, standing()]).toEqual([['Ann'], ['2B']]);
  });
});

test('a delegate waits for its breaker if its fallback needs an approval', async () => {
  scriptModels({ careful: [use('junior')] });
  run = ({ call }) => call(careful, 'Go');
  const task = await cadre.client.start<typeof job>('job', {});
  for await (const { type } of task.events({ follow: true })) {
    expect(type).not.toBe('stepFellBack');
    if (type === 'stepRefused') break;
  }
  await task.cancel();
  const { result, state } = await finish(task);
  expect(result).toMatchObject({ type: 'Cancelled' });
  expect([state.assignments, service.mails]).toEqual([undefined, []]);
});
