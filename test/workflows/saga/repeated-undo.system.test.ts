// An attempt that times out, and has its effect after its task has undone it.
import { z } from 'zod';
import { type AgentContext, ApplicationFailure, defineAgent, defineTask } from '../../../src';
import { until } from '../../support/cli';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

interface Room {
  readonly released: PromiseWithResolvers<void>;
  readonly undos: { outcome: string; output: unknown; action: string; key: string }[];
  action?: string;
  isBooked?: boolean;
  refusesUndo?: boolean;
}

const rooms = new Map<string, Room>();
const findRoom = (name: string): Room =>
  rooms.getOrInsertComputed(name, () => ({ released: Promise.withResolvers(), undos: [] }));

const hotel = defineAgent({
  name: 'hotel',
  description: 'For tests',
  input: z.string(),
  output: z.string(),
  policy: { startToClose: '3 s', retry: { maximumAttempts: 1 } },
  compensation: { startToClose: '1 minute' },
  act(name, { idempotencyKey, once }) {
    const room = findRoom(name);
    room.action = idempotencyKey;
    const book = async (): Promise<string> => {
      await room.released.promise;
      room.isBooked = true;
      return `booking of ${name}`;
    };
    return name === 'once' ? once('book', book) : book();
  },
  async compensate({ input, outcome, output, action }, context) {
    const room = findRoom(input);
    if (room.refusesUndo) throw ApplicationFailure.nonRetryable('The desk is closed', 'Closed');
    const { idempotencyKey: key, once } = context;
    await once('cancel', () => {
      room.isBooked = false;
      room.undos.push({ outcome, output, action, key });
    });
  },
});

type Guard = (context: AgentContext, refund: () => void) => unknown;

const usedKeys = new Set<string>();
/** The ways in which a compensation makes its refund safe to repeat. */
const GUARDS: Record<string, Guard> = {
  'with once': ({ once }, refund) => once('refund', refund),
  'with its key': ({ idempotencyKey }, refund) => {
    if (!usedKeys.has(idempotencyKey)) refund();
    usedKeys.add(idempotencyKey);
  },
  'with a recorded call': (context, refund) =>
    context.calls.run({
      kind: 'tool',
      name: 'refund',
      request: {},
      run: () => Promise.resolve().then(refund),
    }),
  'with a recorded tool': (context, refund) => context.tool('refund', (_input: null) => refund())(null),
  'with once, and catches its errors': async (context, refund) => {
    try {
      await context.once('refund', refund);
    } catch {
      // The refund is optional.
    }
  },
};
const refunds: string[] = [];
/** Charges at once, and replies late. */
const bank = defineAgent({
  name: 'bank',
  description: 'For tests',
  input: z.string(),
  output: z.string(),
  policy: { startToClose: '3 s', retry: { maximumAttempts: 1 } },
  compensation: { startToClose: '1 minute' },
  act: (name) => findRoom(name).released.promise.then(() => 'charge'),
  async compensate({ input, output }, context) {
    if (input !== 'by output') await GUARDS[input]?.(context, () => void refunds.push(input));
    else if (output !== undefined) refunds.push(input);
  },
});
const pay = defineTask({
  name: 'pay',
  description: 'For tests',
  input: z.string(),
  run: (name, { call }) => call(bank, name),
});
const stay = defineTask({
  name: 'stay',
  description: 'For tests',
  input: z.string(),
  async run(name, { call, receive }) {
    if (name !== 'open') return call(hotel, name);
    await call(hotel, name).catch(String);
    return receive('leave');
  },
});

let cadre: ServerCadre;
beforeAll(async () => {
  cadre = await startServerCadre([hotel, bank], { tasks: [stay, pay] });
});
afterAll(() => cadre.close());

/** Returns the failure with which the second undo of a task waits in the inbox. Undefined if that undo has ended. */
async function waitForSecondUndo(task: string): Promise<string | undefined> {
  let type: string | undefined;
  await until(async () => {
    const described = await cadre.client
      .task(`${task}.undo-again-1`)
      .describe()
      .catch(() => undefined);
    const undo = described?.state.compensations?.[0];
    if (undo?.kind === 'failed') type = undo.failure.type;
    return undo?.kind === 'failed' || undo?.kind === 'undone';
  });
  // The log can be ahead of the workflow, which answers a query only when it has caught up.
  if (type !== undefined)
    await cadre.client.temporal.workflow.getHandle(`${task}.undo-again-1`).query('state');
  return type;
}

async function payLate(name: string): Promise<string> {
  const task = await cadre.client.start('pay', name);
  await task.result().catch(String);
  findRoom(name).released.resolve();
  return task.id;
}

test.concurrent.each(Object.keys(GUARDS))(
  'a late reply causes no second refund, but asks a person, if the compensation refunds %s',
  async (name) => {
    const task = await payLate(name);
    const failure = await waitForSecondUndo(task);
    expect([refunds.filter((one) => one === name).length, failure]).toEqual([1, 'OutcomeUnknown']);
    const again = cadre.client.task(`${task}.undo-again-1`);
    await again.resolve('bank', 'skip', 'It is refunded');
    await again.result();
    expect(refunds.filter((one) => one === name)).toHaveLength(1);
  },
);

test.concurrent('a compensation that relies on no key runs again without a question', async () => {
  expect(await waitForSecondUndo(await payLate('by output'))).toBeUndefined();
  expect(refunds).toContain('by output');
});

test.concurrent.each([
  ['ended', { outcome: 'completed', output: 'booking of ended' }],
  ['open', { outcome: 'completed', output: 'booking of open' }],
  ['once', { outcome: 'unknown', output: undefined }],
])('an effect that lands after its undo is undone again, with a new key: %s', async (name, expected) => {
  const room = findRoom(name);
  const task = await cadre.client.start('stay', name);
  await until(() => room.undos.length === 1);
  if (name !== 'open') await task.result().catch(String);
  room.released.resolve();
  // The first undo has found nothing, but its record of `once` does not show that.
  expect(await waitForSecondUndo(task.id)).toBe('OutcomeUnknown');
  expect(room.undos).toHaveLength(1);
  const again = cadre.client.task(`${task.id}.undo-again-1`);
  await again.resolve('hotel', 'retry');
  await again.result();
  expect(room.undos[1]).toMatchObject({ ...expected, action: room.action });
  expect(room.undos[1]?.key).not.toBe(room.undos[0]?.key);
  expect(room.isBooked).toBe(false);
  if (name === 'open') await task.send('leave', 'left');
  expect(await task.result().catch(() => 'failed')).toBe(name === 'open' ? 'left' : 'failed');
});

test('a failure of the second undo waits in the inbox, and the deletion of its task covers it', async () => {
  const room = findRoom('closed');
  const task = await cadre.client.start('stay', 'closed');
  await task.result().catch(String);
  room.refusesUndo = true;
  room.released.resolve();
  const again = cadre.client.task(`${task.id}.undo-again-1`);
  const listWaits = async (): Promise<object[]> =>
    (await cadre.client.inbox()).filter((item) => item.task === again.id);
  await until(async () => (await listWaits()).length > 0);
  expect(await listWaits()).toMatchObject([{ step: 'hotel', agent: 'hotel', failure: { type: 'Closed' } }]);
  await expect(cadre.client.delete(task.id)).rejects.toThrow(`${again.id} has not ended`);
  room.refusesUndo = false;
  await again.resolve('hotel', 'retry');
  // The retry of another failure does not allow a new key.
  await until(async () => JSON.stringify(await listWaits()).includes('OutcomeUnknown'));
  expect(await waitForSecondUndo(task.id)).toBe('OutcomeUnknown');
  expect(room.isBooked).toBe(true);
  await again.resolve('hotel', 'retry');
  await again.result();
  expect(room.isBooked).toBe(false);
  expect(await cadre.client.delete(task.id)).toMatchObject({ histories: 2 });
});
