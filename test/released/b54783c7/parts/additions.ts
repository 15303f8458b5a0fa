import { type OpenedArchive, STATES } from '../opened-archive';

/** Tests the records that are new in the release: notes, dropped calls, pictures and an election that sleeps. */
export function defineAdditionTests(site: OpenedArchive): void {
  describe.each(STATES)('an agent that %s', (_title, state, tool) => {
    test('keeps the notes of its board, and reads none twice', async () => {
      const guest = `board-${state}`;
      expect(await site.finish(guest)).toBe(`reader served ${guest}.`);
      expect(site.listWork(guest)).toEqual({ paid: ['reader answer'], effects: [tool] });
      expect(site.readSent(guest).match(/The lift is broken|A rumour/g)).toEqual(['The lift is broken']);
      expect((await site.client.task(guest).describe()).notes).toMatchObject([
        { value: 'The lift is broken', withdrawn: false },
        { value: 'A rumour about the pool', withdrawn: true },
        { agent: 'reader', withdrawn: false },
      ]);
    });

    test('continues after an answer that went back as a dropped call', async () => {
      const guest = `dropped-${state}`;
      expect(await site.finish(guest)).toBe(`clerk served ${guest}.`);
      expect(site.listWork(guest)).toEqual({ paid: ['clerk answer'], effects: ['mail', tool] });
    });
  });

  test('a model gets the recorded picture of an MCP tool', async () => {
    const guest = 'picture-asks';
    expect(await site.finish(guest)).toBe(`librarian served ${guest}.`);
    expect(site.listWork(guest)).toEqual({ paid: ['librarian answer'], effects: ['photograph', 'refund'] });
    expect(site.readSent(guest)).toContain('"media_type":"image/png","data":"iVBORw0KGgo');
  });

  test('a decision wakes the election, which begins a higher term', async () => {
    const earlier = (await site.finish('vote-done')) as { term: number };
    const outcome = (await (await site.start('vote-next')).result()) as { term: number };
    expect(outcome).toMatchObject({ choice: 'admit', by: 'leader' });
    expect(outcome.term).toBeGreaterThan(earlier.term);
  });
}
