// The owner and the tenant of a thread. `two-tenants.system.test.ts` has each path for another tenant.
import { threadKey } from '../../../src/core/thread/turn';
import { chatHandler } from '../../../src/entries/http';
import { openTenants } from '../../../src/features/thread/client/thread-access';
import { cadre, openThread, say, useTeam } from './stage';

useTeam();

function recordOf(id: string) {
  const { client } = cadre;
  return openTenants(client, threadKey(client.temporal.options.namespace, client.cadre, id)).record;
}

async function opens(id: string, tenant: string): Promise<boolean> {
  const reading = openThread(id, tenant).messages();
  return reading.then(
    Boolean,
    (error) => !String(error).includes('has another tenant') && Promise.reject(error),
  );
}

/** Stores a thread as 0.7.0 did, without a record of its tenants. */
async function makeOld(id: string, tenants: readonly (string | undefined)[]): Promise<void> {
  await recordOf(id).write([]);
  for (const tenant of tenants) await say(id, tenant, 'Hi');
  await recordOf(id).remove();
}

test('another owner cannot read, repeat or delete a thread', async () => {
  await (await openThread('own').send('Hi', { id: 'm1' })).result();
  const [other, access] = [openThread('own', undefined, 'bob'), { thread: 'own', owner: 'bob' }];
  const handler = chatHandler({ client: () => cadre.client, authorize: () => undefined });
  const uses = [
    () => other.messages(),
    () => other.send('Hi', { id: 'm1' }),
    () => handler.messages(access),
    () => cadre.client.delete('own', { owner: 'bob' }),
  ];
  for (const use of uses) await expect(use()).rejects.toThrow('has another owner than "bob"');
  expect(await cadre.client.thread('own').messages()).toHaveLength(2);
});

test('the first message with a tenant sets it, and a message without one inherits it', async () => {
  await say('late', undefined, 'One');
  expect(await opens('late', 'globex')).toBe(true);
  await say('late', 'acme', 'Two');
  expect(await opens('late', 'globex')).toBe(false);
  const turn = await openThread('late').send('Three');
  await turn.result();
  expect((await turn.describe()).state.tenant).toBe('acme');
});

test('only one of two tenants that start a thread at once gets it', async () => {
  const tenants = ['acme', 'globex'];
  const sent = await Promise.allSettled(tenants.map((tenant) => say('raced', tenant, tenant)));
  const winners = tenants.filter((_, index) => sent[index]?.status === 'fulfilled');
  const messages = await cadre.client.thread('raced').messages();
  expect(messages.filter(({ role }) => role === 'user').map(({ text }) => text)).toEqual(winners);
  expect(await recordOf('raced').read()).toEqual(winners);
});

test('a list needs a tenant only if the owner has several', async () => {
  const list = async (options = {}): Promise<string[]> =>
    (await cadre.client.threads({ owner: 'kim', ...options })).map(({ id }) => id).sort();
  const add = async (id: string, tenant?: string) =>
    (await openThread(id, tenant, 'kim').send('Hi')).result();
  await Promise.all([add('none'), add('a', 'acme')]);
  expect(await list()).toEqual(['a', 'none']);
  await add('g', 'globex');
  await expect(list()).rejects.toThrow('several tenants');
  expect(await list({ tenant: 'globex' })).toEqual(['g', 'none']);
  expect(await list({ allTenants: true })).toEqual(['a', 'g', 'none']);
});

test('an old thread opens for each tenant of its turns, also after a new message', async () => {
  await makeOld('mixed', ['acme', 'globex', undefined]);
  const check = () => Promise.all(['acme', 'globex', 'hooli'].map((tenant) => opens('mixed', tenant)));
  expect(await check()).toEqual([true, true, false]);
  await expect(say('mixed', 'hooli', 'Hi')).rejects.toThrow('has another tenant');
  await say('mixed', 'globex', 'Hi');
  expect(await check()).toEqual([true, true, false]);
  await expect(say('mixed', undefined, 'Hi')).rejects.toThrow('turns of several tenants');
});

test('an old import keeps its tenant', async () => {
  await openThread('imported', 'acme').append([
    { id: 'm', role: 'user', parts: [{ type: 'text', text: 'Hi' }] },
  ]);
  await recordOf('imported').remove();
  expect([await opens('imported', 'acme'), await opens('imported', 'globex')]).toEqual([true, false]);
});
