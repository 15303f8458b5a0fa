// A misspelt option is refused before the call has any effect.
import { z } from 'zod';
import { defineAgent, defineTask } from '../../src';
import type { CadreClient } from '../../src/assembly/cadre-client';
import { chatHandler } from '../../src/features/thread/http/chat-handler';
import { type ServerCadre, startServerCadre } from '../support/server-cadre';

const common = { description: 'Pays', input: z.unknown() };
const bank = defineAgent({ ...common, name: 'bank', output: z.string(), act: () => 'paid' });
const pay = defineTask({ ...common, name: 'pay', run: (input, { call }) => call(bank, input) });
const typo = { budgets: { calls: 0 } } as object;

let cadre: ServerCadre;
beforeAll(async () => {
  cadre = await startServerCadre([bank], { tasks: [pay] });
});
afterAll(() => cadre.close());

const CALLS: Record<string, (client: CadreClient) => Promise<unknown>> = {
  start: (client) => client.start('pay', {}, { id: 'refused', ...typo }),
  batch: (client) => client.batch({ id: 'refused', task: 'pay', rows: [{}], ...typo }),
  thread: async (client) => client.thread('refused', { agent: 'bank', ...typo }).send('Pay'),
  delete: (client) => client.delete('refused', typo),
  prune: (client) => client.prune({ olderThan: '30d', ...typo }),
};

test.each(Object.entries(CALLS))('`%s` refuses an unknown option', async (_name, call) => {
  await expect(call(cadre.client)).rejects.toMatchObject({
    type: 'ConfigInvalid',
    message: expect.stringContaining('`budgets` is not an option'),
  });
  await expect(cadre.client.temporal.workflow.getHandle('refused').describe()).rejects.toThrow('not found');
});

test('a visitor with a misspelt `readOnly` cannot write', async () => {
  const onError = jest.fn();
  const rights = { readonly: true } as object;
  const chat = chatHandler({
    client: () => cadre.client,
    onError,
    authorize: () => ({ thread: 'ada/monday', agent: 'bank', ...rights }),
  });
  const messages = [{ id: 'm1', role: 'user', parts: [{ type: 'text', text: 'Pay' }] }];
  const body = JSON.stringify({ id: 'monday', messages });
  const headers = { 'content-type': 'application/json' };
  const response = await chat(new Request('http://127.0.0.1/api/chat', { method: 'POST', headers, body }));
  expect(response.status).toBe(500);
  expect(String(onError.mock.calls[0])).toMatch(/`readonly` is not an option .* readOnly/);
  expect(await cadre.client.thread('ada/monday').messages()).toEqual([]);
});
