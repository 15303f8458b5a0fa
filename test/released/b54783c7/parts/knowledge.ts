import { until } from '../../../support/cli';
import { STORES } from '../inputs';
import { type OpenedArchive, STATES } from '../opened-archive';

const CODE_AUTHORS = ['lead', 'scout', 'deputy', 'porter', 'scout', 'closing'];

/** Tests that agents keep their view of the knowledge, and that each change is saved once. */
export function defineKnowledgeTests(site: OpenedArchive): void {
  /** With either variable, a lead did not see the changes of its delegates, and `once` did not record changes. */
  const isEarlierView = STORES[site.store].variable !== undefined;

  /** Checks the saved changes of a task, for the team and for the user. */
  async function expectSaved(id: string, total: number, authors: string[]): Promise<void> {
    expect(await site.readSaved(id, `${id} total`)).toEqual([total, total]);
    for (const log of await site.readSaved(id, `${id} authors`))
      expect((log as string[]).toSorted()).toEqual(authors.toSorted());
    for (const owner of await site.readSaved(id, `${id} owner`))
      expect(isEarlierView ? authors : authors.slice(-1)).toContain(owner);
  }

  test('a completed task has saved its changes, and an undo takes back its counts', async () => {
    await expectSaved('code-done', 11_121, CODE_AUTHORS);
    await (await site.client.task('code-done').undo()).result();
    const totals = await site.readSaved('code-done', 'code-done total');
    expect(totals.map((total) => total ?? 0)).toEqual([0, 0]);
  });

  describe.each(STATES)('an agent that %s', (_title, state, tool) => {
    test('returns to its callers in code, which still read what they read before', async () => {
      const guest = `code-${state}`;
      expect(await site.finish(guest)).toEqual(isEarlierView ? [1, 1] : [11, 11]);
      expect(site.readSent(guest)).toContain(isEarlierView ? 'read:1,1,10,10' : 'read:11,11,11,11');
      expect(site.listWork(guest)).toEqual({
        paid: ['porter answer'],
        effects: ['scout', 'jot porter', tool, 'scout'],
      });
      await expectSaved(guest, 11_121, CODE_AUTHORS);
    });

    test('returns to a model agent, and both keep their recorded calls and facts', async () => {
      const guest = `model-${state}`;
      expect(await site.finish(guest)).toBe(`manager served ${guest}.`);
      expect(site.listWork(guest)).toEqual({
        paid: ['porter answer', 'manager answer'],
        effects: ['jot lead', 'scout', 'jot porter', tool],
      });
      await expectSaved(guest, 111, ['lead', 'scout', 'porter']);
      const [, facts] = await site.readSaved(guest, 'facts');
      expect((facts as string[]).toSorted()).toEqual([
        `Fact of the manager about ${guest}`,
        `Fact of the porter about ${guest}`,
      ]);
    });

    test('continues after a handoff, and the changes of both agents are saved', async () => {
      const guest = `handoff-${state}`;
      expect(await site.finish(guest)).toBe(`valet served ${guest}.`);
      expect(site.listWork(guest)).toEqual({
        paid: ['valet answer'],
        effects: ['jot lead', 'jot porter', tool],
      });
      await expectSaved(guest, 101, ['lead', 'porter']);
    });
  });

  test('a recorded `once` does not run again, and a change in its callback is saved if it was recorded', async () => {
    const guest = 'once-hangs';
    expect(await site.finish(guest)).toBe(`Receipt of ${guest}`);
    expect(site.listWork(guest).effects).toEqual(['charge']);
    await expectSaved(guest, 1, ['lead']);
    const [charges = 0] = await site.readSaved(guest, `${guest} charges`);
    expect(charges).toBe(isEarlierView ? 0 : 1);
  });

  test('a task that was resumed with a larger budget counts its saved changes once', async () => {
    const guest = 'resumed-asks';
    expect(await site.finish(site.seen.resumed, 1)).toEqual(isEarlierView ? [11, 1] : [21, 21]);
    expect(site.listWork(guest)).toEqual({
      paid: ['porter answer'],
      effects: ['scout', 'scout', 'jot porter', 'refund', 'scout'],
    });
    await expectSaved(guest, 11_131, ['scout', ...CODE_AUTHORS]);
  });

  test('a step after thirty others keeps its view of their changes', async () => {
    const guest = 'many-asks';
    const scouts = Array.from({ length: 30 }, () => 'scout');
    expect(await site.finish(guest)).toBe(`porter served ${guest}.`);
    expect(site.readSent(guest)).toContain('read:300,300');
    expect(site.listWork(guest)).toEqual({
      paid: ['porter answer'],
      effects: [...scouts, 'jot porter', 'refund'],
    });
    await expectSaved(guest, 1400, [...scouts, 'deputy', 'porter']);
  });

  test('a map continues in its killed row, and each row is saved once', async () => {
    const rows = ['map-1', 'map-2-hangs', 'map-3'];
    expect(await site.finish('map')).toEqual({ completed: 3, failed: 0 });
    expect(rows.map((guest) => site.listWork(guest))).toEqual([
      { paid: [], effects: ['jot porter'] },
      { paid: ['porter answer'], effects: ['jot porter', 'charge'] },
      { paid: ['porter jot', 'porter remember', 'porter answer'], effects: ['jot porter'] },
    ]);
    await expectSaved('map', 3310, ['scout', ...rows.flatMap(() => ['deputy', 'porter'])]);
  });

  test("the tasks of two tenants add to the team's counter, and their users stay apart", async () => {
    const open = { 'tenant-acme-asks': 'refund', 'tenant-globex-hangs': 'charge' };
    await expect(site.client.knowledge.migrate('tenant total', { to: ['acme'] })).rejects.toThrow(
      /would lack their changes: .*tenant-acme-asks/,
    );
    for (const [guest, tool] of Object.entries(open)) {
      expect(await site.finish(guest)).toBe(`porter served ${guest}.`);
      expect(site.listWork(guest)).toEqual({ paid: ['porter answer'], effects: ['jot porter', tool] });
    }
    for (const guest of Object.keys(open))
      expect(await site.readSaved(guest, 'tenant total')).toEqual([400, 200]);
  });

  test("a tenant's new task waits for the team's entries, and continues with their copy", async () => {
    const { client } = site;
    const guest = 'tenant-new';
    expect(await client.knowledge.listUnmigrated()).toContain('tenant total');
    for (const name of ['tenant authors', 'tenant owner']) await client.knowledge.migrate(name, { to: [] });
    const scope = { tenant: 'initech', context: { user: { id: guest } } };
    const task = await client.start('tenant', { guest }, scope);
    await until(async () => (await client.inbox()).some((item) => item.task === task.id));

    await client.knowledge.migrate('tenant total', { to: ['initech'] });
    expect(await task.result()).toBe(`porter served ${guest}.`);
    const { crdts } = await client.knowledge.tenant('initech').read();
    expect(Object.fromEntries(crdts.map(({ name, value }) => [name, value]))).toEqual({
      'tenant total': 500,
      'tenant authors': ['porter'],
      'tenant owner': 'porter',
    });
    const [ofTeam] = await site.readSaved(guest, 'tenant total');
    expect(ofTeam).toBe(400);
  });
}
