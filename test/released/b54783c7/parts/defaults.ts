import { until } from '../../../support/cli';
import { type OpenedArchive, STATES } from '../opened-archive';

/** Tests the work of a team with the release's second set of defaults, which refused a write after untrusted content. */
export function defineDefaultsTests(site: OpenedArchive): void {
  test('a task that has completed without its refused write keeps its result', async () => {
    expect(await site.finish('tainted-done')).toBe('clerk served tainted-done.');
    expect(site.listWork('tainted-done')).toEqual({ paid: [], effects: ['browse'] });
  });

  test.each(STATES)('an agent that %s keeps the refusal that it has read', async (_title, state, tool) => {
    const guest = `tainted-${state}`;
    expect(await site.finish(guest)).toBe(`clerk served ${guest}.`);
    expect(site.listWork(guest)).toEqual({ paid: ['clerk answer'], effects: ['browse', tool] });
  });

  test("a write after a caller's untrusted text runs after its open question is answered", async () => {
    const guest = 'relayed-pays';
    expect(await site.finish(guest, 1)).toBe(`clerk served ${guest}.`);
    expect(site.listWork(guest)).toEqual({ paid: ['clerk answer'], effects: ['stranger', 'pay'] });
  });

  test('the user of a chat can still answer an open question after untrusted content', async () => {
    const tab = site.openTab('tainted', site.seen.tab);
    await tab.addToolApprovalResponse({ id: tab.lastCall?.approval?.id ?? '', approved: true });
    await until(() => tab.hasStatus('completed'));
    expect(site.listWork('tainted-chat')).toEqual({ paid: ['concierge answer'], effects: ['browse', 'pay'] });
  });

  test.each([
    ['a message', 'stay-waits'],
    ['an answer', 'stay-asks'],
  ])('a task that waits for %s continues, and saves each change once', async (_title, guest) => {
    if (guest === 'stay-waits') await site.client.task(guest).send('room', 'attic');
    expect(await site.finish(guest, 1)).toEqual({ room: 'attic', answer: 'yes' });
    expect(site.listWork(guest).effects).toEqual(['scout', 'scout']);
    expect(await site.readSaved(guest, `${guest} total`)).toEqual([20, 20]);
  });

  test('a lead in a task without shared knowledge still reads what it read before', async () => {
    const guest = 'code-asks';
    expect(await site.finish(guest)).toEqual([1, 1]);
    expect(site.listWork(guest)).toEqual({
      paid: ['porter answer'],
      effects: ['scout', 'jot porter', 'refund', 'scout'],
    });
    expect(await site.readSaved(guest, `${guest} total`)).toEqual([11_121, 11_121]);
  });
}
