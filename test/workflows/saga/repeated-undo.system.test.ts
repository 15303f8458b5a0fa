// An attempt that times out, and has its effect after its task has undone it.
import { z } from 'zod';
import { ApplicationFailure, defineAgent, defineTask } from '../../../src';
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
  async compensate({ input, outcome, output, action }, { idempotencyKey: key, once }) {
    const room = findRoom(input);
    if (room.refusesUndo) throw ApplicationFailure.nonRetryable('The desk is closed', 'Closed');
    await once('cancel', () => {
      room.isBooked = false;
      room.undos.push({ outcome, output, action, key });
    });
  },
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
  cadre = await startServerCadre([hotel], { tasks: [stay] });
});
afterAll(() => cadre.close());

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
  await until(() => room.undos.length === 2);
  await cadre.client.task(`${task.id}.undo-again-1`).result();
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
  await again.result();
  expect(room.isBooked).toBe(false);
  expect(await cadre.client.delete(task.id)).toMatchObject({ histories: 2 });
});
