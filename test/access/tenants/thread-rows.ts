import { chatHandler } from '../../../src/entries/http';
import { type TenantRow, SECRET, cadre, openThread, say } from './stage';

const refusal = 'has another tenant';
const write: TenantRow['write'] = (tenant, name) => say(name, tenant, SECRET);
const IMPORTED = [{ id: 'old', role: 'user', parts: [{ type: 'text', text: SECRET }] }];

const handler = chatHandler({
  client: () => cadre.client,
  authorize: ({ headers }, { chatId }) => ({
    thread: chatId,
    agent: 'desk',
    owner: 'ada',
    tenant: headers.get('tenant') ?? '',
    context: { user: 'ada' } as never,
  }),
});

async function request(tenant: string, path: string, init: RequestInit = {}): Promise<string> {
  const headers = { tenant, 'content-type': 'application/json' };
  const response = await handler(new Request(`http://app.test/api/chat${path}`, { headers, ...init }));
  if (!response.ok) throw new Error(`Status ${response.status}`);
  return response.text();
}

/** Returns a row for a method whose result has no text of the thread. */
function refuses(what: string, use: (tenant: string, name: string) => Promise<unknown>): TenantRow {
  return { what, refusal, write, read: (tenant, name) => use(tenant, name).then(() => SECRET) };
}

export const THREAD_ROWS: readonly TenantRow[] = [
  {
    what: 'the messages of a thread',
    refusal,
    write,
    read: (tenant, id) => openThread(id, tenant).messages(),
  },
  { what: "a model's conversation", refusal, write, read: (tenant, id) => say(id, tenant, 'And?') },
  {
    what: 'the answer to a repeated message',
    refusal,
    write: async (tenant, id) => (await openThread(id, tenant).send(SECRET, { id: 'm1' })).result(),
    read: async (tenant, id) => (await openThread(id, tenant).send('Hi', { id: 'm1' })).result(),
  },
  {
    what: 'an imported thread',
    refusal,
    write: (tenant, id) => cadre.client.thread(id, { tenant }).append(IMPORTED),
    read: (tenant, id) => openThread(id, tenant).messages(),
  },
  { what: 'the list of threads', write, read: (tenant) => cadre.client.threads({ owner: 'ada', tenant }) },
  refuses('the cost of a thread', (tenant, id) => openThread(id, tenant).cost()),
  refuses('the jobs of a thread', (tenant, id) => openThread(id, tenant).jobs()),
  refuses('the open turns of a thread', (tenant, id) => openThread(id, tenant).openTurns()),
  refuses('the dismissal of a turn', (tenant, id) => openThread(id, tenant).dismiss()),
  refuses('the title of a thread', (tenant, id) => openThread(id, tenant).setTitle('Mine')),
  refuses('an import into a thread', (tenant, id) => openThread(id, tenant).append(IMPORTED)),
  {
    what: 'the files of a thread',
    refusal,
    trace: 'FolderNotFound',
    write,
    read: (tenant, id) =>
      openThread(id, tenant)
        .files()
        .catch((error: { type: string }) =>
          error.type === 'FolderNotFound' ? error.type : Promise.reject(error),
        ),
  },
  {
    what: 'the first render of a page',
    refusal,
    write,
    read: (tenant, thread) => handler.messages({ thread, owner: 'ada', tenant }),
  },
  { what: 'a resumed stream', refusal: '403', write, read: (tenant, id) => request(tenant, `/${id}/stream`) },
  {
    what: 'a message over HTTP',
    refusal: '403',
    write,
    read: (tenant, id) => {
      const messages = [{ id: 'm2', role: 'user', parts: [{ type: 'text', text: 'And?' }] }];
      return request(tenant, '', { method: 'POST', body: JSON.stringify({ id, messages }) });
    },
  },
  {
    what: 'the erasure of a user',
    trace: '"threads":[{',
    write,
    read: (tenant) => cadre.client.erase({ owner: 'ada', tenant, preview: true }),
  },
  refuses('the deletion of a thread', (tenant, id) => cadre.client.delete(id, { tenant })),
];
