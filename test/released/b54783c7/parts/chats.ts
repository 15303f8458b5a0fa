import { until } from '../../../support/cli';
import type { OpenedArchive } from '../opened-archive';
import { SUMMARY, chooseAction } from '../script';

/** Tests that threads open and continue. */
export function defineChatTests(site: OpenedArchive): void {
  test("a user's threads are listed", async () => {
    const list = async (options: object): Promise<string[]> =>
      (await site.client.threads({ owner: 'ada', ...options })).map(({ id }) => id).toSorted();
    expect(await list({ allTenants: true })).toEqual(['acme-idle', 'globex-idle', 'globex-summary']);
    expect(await list({ tenant: 'globex' })).toEqual(['globex-idle', 'globex-summary']);
    await expect(list({})).rejects.toThrow('several tenants');
  });

  test('a thread opens only for the tenant of its turns', async () => {
    const read = (tenant: string) => site.client.thread('acme-idle', { tenant }).messages();
    expect(await read('acme')).toHaveLength(2);
    await expect(read('globex')).rejects.toThrow('has another tenant');
  });

  test("an idle thread opens, and its next turn gets only its own tenant's memory", async () => {
    expect(await site.readTexts('acme-idle')).toEqual([
      'guest:learns-acme-idle',
      'concierge served learns-acme-idle.',
    ]);
    expect(await site.say('acme-idle', 'guest:returns')).toBe('concierge served returns.');
    expect(site.readSent('returns')).toContain('concierge served learns-acme-idle.');
    expect(site.listRequests('returns')[0]?.system).toContain('about learns-acme-idle');
    expect(site.readSent('returns')).not.toContain('globex');
  });

  test('a killed turn continues, and the queued turn follows it', async () => {
    expect(await site.finish(site.seen.turns.killed)).toBe('concierge served chat-hangs.');
    await until(async () => (await site.readTexts('busy')).includes('concierge served chat-queued.'));
    expect(['chat-before', 'chat-hangs', 'chat-queued'].map((guest) => site.listWork(guest))).toEqual([
      { paid: [], effects: ['mail'] },
      { paid: ['concierge answer'], effects: ['mail', 'charge'] },
      { paid: ['concierge mail', 'concierge answer'], effects: ['mail'] },
    ]);
    expect(site.readSent('chat-queued').match(/concierge served [\w-]+/g)).toEqual([
      'concierge served chat-before',
      'concierge served chat-hangs',
    ]);
  });

  test('a turn after a summary is approved in its tab, and the next turn gets the same summary', async () => {
    const tab = site.openTab('globex-summary', site.seen.tab);
    await tab.addToolApprovalResponse({ id: tab.lastCall?.approval?.id ?? '', approved: true });
    await until(() => tab.hasStatus('completed'));
    expect(tab.shown).toEqual([
      'mail output-available',
      'refund output-available',
      'concierge served chat-asks.',
    ]);
    expect(site.listWork('chat-asks')).toEqual({ paid: ['concierge answer'], effects: ['mail', 'refund'] });
    expect(await site.say('globex-summary', 'guest:next')).toBe('concierge served next.');
    expect(site.readSent('next')).toContain(SUMMARY);
    expect(site.readSent('next')).not.toContain('concierge served chat-first');
    expect(site.model.calls.map(({ request }) => chooseAction(request))).not.toContain('summary');
  });

  test("a thread's budget keeps its usage, and allows only the remaining call", async () => {
    expect(await site.say('thrifty', 'guest:thrifty-second')).toBe('concierge served thrifty-second.');
    await expect(site.say('thrifty', 'guest:thrifty-third')).rejects.toMatchObject({ type: 'BudgetReached' });
    expect(site.listWork('thrifty-third').paid).toEqual([]);
  });
}
