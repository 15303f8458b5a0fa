// The files that a thread hides when its request is too large.
import { filesIn } from '../../../src/core/stored-file';
import type { Exchange } from '../../../src/core/thread/records';
import { modelFailure } from '../../../src/models/model-failure';
import { RefusedContent } from '../../../src/models/thread/refused-content';

/** Returns the numbers of the photos that are left after each refusal. */
async function listTries(
  statusCode: number,
  message: string,
  { steps = 0, refused = 0 } = {},
): Promise<string[]> {
  const exchanges = Array.from({ length: 8 }, (_, index) => {
    const photo = {
      type: 'file',
      name: `${index + 1}`,
      mediaType: 'image/png',
      artifact: `sha256:${'a'.repeat(64)}`,
      bytes: 1000,
    };
    return [{ agent: 'desk', messages: [{ role: 'user', content: [photo] }] }];
  });
  const tries: string[] = [];
  const storeTurns = (kept: Exchange[]): number =>
    tries.push(
      filesIn(kept)
        .map(({ name }) => name)
        .join(''),
    );
  const transcript = { exchanges, steps: Array(steps), view: { earlier: {} }, setView: () => undefined };
  const content = new RefusedContent(
    transcript as never,
    { refused, refusedReplaced: 0, storeTurns } as never,
  );
  while (await content.hideNext(modelFailure({ statusCode, message }, 'openai/gpt-6-luna')));
  return tries;
}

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
