// A thread is deleted while its importer is stuck in a write.
import { type ServerCadre, startServerCadre } from '../../../support/server-cadre';

let cadre: ServerCadre;
beforeAll(async () => {
  cadre = await startServerCadre([]);
});
afterAll(() => cadre.close());
afterEach(() => jest.restoreAllMocks());

const MESSAGE = /^turns\/.*\/message$/;
const SECOND_ENTRY = /^threads\/\w+\/2$/;
const said = (...ids: string[]) =>
  ids.map((id) => ({ id, role: 'user', parts: [{ type: 'text', text: id }] }));

function beforeFirstWrite(pattern: RegExp, act: () => Promise<unknown>): void {
  const { artifacts } = cadre.client;
  const record = artifacts.record.bind(artifacts);
  const spy = jest.spyOn(artifacts, 'record').mockImplementation(async (name, content) => {
    if (pattern.test(name)) {
      spy.mockRestore();
      await act();
    }
    return record(name, content);
  });
}

async function listRecords(): Promise<string[]> {
  const names: string[] = [];
  for (const folder of ['threads', 'turns'])
    for await (const { name } of cadre.client.artifacts.listRecords?.(folder) ?? []) names.push(name);
  return names.toSorted();
}

test.each([
  { id: 'message', write: MESSAGE, next: [] },
  { id: 'entry', write: SECOND_ENTRY, next: [] },
  { id: 'same-chat', write: SECOND_ENTRY, next: ['a', 'b', 'c'] },
  { id: 'other-chat', write: MESSAGE, next: ['x'] },
])('a late importer leaves no record, and spares a new thread ($id)', async ({ id, write, next }) => {
  const thread = cadre.client.thread(id);
  let expected: string[] = [];
  beforeFirstWrite(write, async () => {
    await cadre.client.delete(id);
    await thread.append(said(...next));
    expected = await listRecords();
  });
  await expect(thread.append(said('a', 'b', 'c'))).rejects.toThrow('deleted during the import');
  expect(await listRecords()).toEqual(expected);
  expect((await thread.messages()).map(({ text }) => text)).toEqual(next);
});
