// The files that a thread hides when its request is too large, or its model refuses them.
import { filesIn } from '../../../src/core/values/stored-file';
import type { Exchange } from '../../../src/core/thread/records';
import { modelFailure } from '../../../src/models/call/model-failure';
import { RefusedContent } from '../../../src/models/thread/refused-content';
import { earlierMessages } from '../../../src/storage/thread/earlier-turns';

const PHOTOS: readonly Exchange[] = Array.from({ length: 8 }, (_, index) => {
  const photo = {
    type: 'file',
    name: `${index + 1}`,
    mediaType: 'image/png',
    artifact: `sha256:${'a'.repeat(64)}`,
    bytes: 1000,
  };
  return [{ agent: 'desk', messages: [{ role: 'user', content: [photo] }] }];
});
const LUNA = 'openai/gpt-6-luna';

const readTurns = (model: string, exchanges: readonly Exchange[]) =>
  earlierMessages({ reader: 'desk', model, history: { blocks: [] } }, exchanges);

/** Returns the numbers of the photos that `model` gets. */
const listPhotos = (model: string, exchanges: readonly Exchange[]): string =>
  filesIn(readTurns(model, exchanges))
    .map(({ name }) => name)
    .join('');

/** Returns the turns that are stored after each refusal. */
async function listVersions(
  statusCode: number,
  message: string,
  { steps = 0, refused = 0, model = LUNA, exchanges = PHOTOS, agentModel = '' } = {},
): Promise<Exchange[][]> {
  const versions: Exchange[][] = [];
  const storeTurns = (kept: Exchange[]): number => versions.push(JSON.parse(JSON.stringify(kept)));
  const transcript = {
    exchanges,
    steps: Array(steps),
    view: { earlier: { model: agentModel || model, history: { blocks: [] } } },
    setView: ({ earlier }: { earlier: { model: string } }) => expect(earlier.model).toBe(model),
  };
  const content = new RefusedContent(
    transcript as never,
    { refused, refusedReplaced: 0, storeTurns } as never,
  );
  while (await content.hideNext(modelFailure({ statusCode, message }, model)));
  return versions;
}

/** Returns the numbers of the photos that are left after each refusal. */
async function listTries(...refusal: Parameters<typeof listVersions>): Promise<string[]> {
  return (await listVersions(...refusal)).map((version) => listPhotos(LUNA, version));
}

describe('a file that one model has refused', () => {
  const model = 'openai/text-only';

  it.each([400, 413])('still reaches another model unchanged after the status %i', async (status) => {
    const exchanges = (await listVersions(status, 'Refused', { model })).at(-1) ?? [];
    expect(listPhotos(model, exchanges)).toBe('');
    expect(JSON.stringify(readTurns(model, exchanges))).toContain('The file 1 is hidden');
    expect(readTurns(LUNA, exchanges)).toEqual(readTurns(LUNA, PHOTOS));
  });

  it("still reaches the agent's model if a fallback has refused it, which needs no second search", async () => {
    const asFallback = { model, agentModel: LUNA };
    const exchanges = (await listVersions(400, 'Refused', asFallback)).at(-1) ?? [];
    expect([listPhotos(model, exchanges), listPhotos(LUNA, exchanges)]).toEqual(['', '12345678']);
    expect(await listVersions(400, 'Refused', { ...asFallback, exchanges })).toEqual([exchanges]);
  });

  it('is no suspect for that model again, and stays hidden when another model refuses it', async () => {
    const exchanges = (await listVersions(400, 'Refused', { model })).at(-1) ?? [];
    expect(await listVersions(400, 'Refused', { model, exchanges })).toEqual([]);
    const [next = []] = await listVersions(400, 'Refused', { exchanges });
    expect([listPhotos(model, next), listPhotos(LUNA, next)]).toEqual(['', '1234567']);
  });
});

describe('a request that is too large', () => {
  it.each([
    [413, 'Refused', 0],
    [413, 'Refused', 2],
    [400, 'Request payload size exceeds the limit', 0],
    [400, 'A maximum of 100 PDF pages may be provided', 0],
  ])('loses the older half of its files after %i "%s" in step %i', async (status, message, steps) => {
    expect(await listTries(status, message, { steps })).toEqual(['5678', '78', '8', '']);
  });

  it('first loses the files of a turn that was refused', async () => {
    expect((await listTries(413, 'Refused', { refused: 1 })).slice(0, 2)).toEqual(['1234567', '567']);
  });

  it('differs from a request with one bad file', async () => {
    expect((await listTries(400, 'The image exceeds 5 MB')).slice(0, 2)).toEqual(['1234567', '1234568']);
  });
});
