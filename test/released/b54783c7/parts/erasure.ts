import type { OpenedArchive } from '../opened-archive';

const COMMAND = 'erase --owner ada --tenant acme --memory user.id=ada --yes'.split(' ');

/**
 * Tests the erasure of a user from the part `chats`. Returns a function that starts the erasure early, because
 * Temporal can take a minute to remove the histories.
 */
export function defineErasureTest(site: OpenedArchive): () => void {
  let erased: Promise<void> | undefined;
  const erase = () => (erased ??= site.runCommand(COMMAND));

  test('an erasure removes the thread and the memory of a user in one tenant', async () => {
    await erase();
    const threads = await site.client.threads({ owner: 'ada' });
    expect(threads.map(({ id }) => id).toSorted()).toEqual(['globex-idle', 'globex-summary']);
    expect(await site.readTexts('acme-idle')).toEqual([]);
    expect(await site.readSaved('acme-idle', 'facts')).toEqual([undefined, undefined]);
    expect(await site.readTexts('globex-idle')).toHaveLength(2);
    const [, facts] = await site.readSaved('globex-idle', 'facts');
    expect(facts).toContain('Fact of the concierge about learns-globex-idle');
  });

  return () => void Promise.allSettled([erase()]);
}
