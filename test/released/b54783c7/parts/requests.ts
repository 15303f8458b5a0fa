import { findFiles } from '../../../support/encryption';
import { collect } from '../../client-steps';
import { REVIEW, ROWS } from '../inputs';
import { type OpenedArchive, STATES } from '../opened-archive';

/** Tests the records and model requests that have another form with flat calls. */
export function defineRequestTests(site: OpenedArchive): void {
  test.each(STATES)('a delegate that %s continues after its failed call', async (_title, state, tool) => {
    const guest = `returned-${state}`;
    expect(await site.finish(guest)).toBe(`host served ${guest}.`);
    expect(site.listWork(`burnt-${guest}-first`)).toEqual({ paid: [], effects: ['mail'] });
    expect(site.listWork(guest)).toEqual({ paid: ['cook answer', 'host answer'], effects: [tool] });
  });

  test('an agent with an untrusted input keeps its recorded calls', async () => {
    const guest = 'relayed-hangs';
    expect(await site.finish(guest)).toBe(`clerk served ${guest}.`);
    expect(site.listWork(guest)).toEqual({ paid: ['clerk answer'], effects: ['stranger', 'mail', 'charge'] });
  });

  test('an agent that was killed in the repair of its answer repeats only that call', async () => {
    expect(await site.finish('repaired-stalls')).toEqual({ isCorrect: true });
    expect(site.listWork('repaired-stalls')).toEqual({ paid: ['auditor answer'], effects: ['mail'] });
  });

  test('an agent at its second question keeps the long first answer', async () => {
    expect(await site.finish('survey-asks')).toEqual([REVIEW, 'yes']);
  });

  test('a large result opens', async () => {
    expect(await site.finish('large-done')).toBe(`guest:large-done${' gossip'.repeat(10_000)}`);
  });

  test('a batch continues in its killed row, and the rows that have repeated a write keep their warning', async () => {
    const batch = await site.client.openBatch('guests');
    if (batch === undefined) throw new Error('The batch is missing');
    const rows = await collect(batch);
    expect(rows).toMatchObject(ROWS.map((guest) => ({ output: `clerk served ${guest}.` })));
    const repeated = { warnings: [{ kind: 'repeatedWrite' }] };
    expect(rows).toMatchObject([
      repeated,
      repeated,
      repeated,
      expect.not.objectContaining({ warnings: expect.anything() }),
    ]);
    expect(ROWS.map((guest) => site.listWork(guest))).toEqual([
      { paid: [], effects: ['mail', 'mail'] },
      { paid: [], effects: ['mail', 'mail'] },
      { paid: ['clerk answer'], effects: ['mail', 'mail', 'charge'] },
      { paid: ['clerk mail', 'clerk mail', 'clerk answer'], effects: ['mail'] },
    ]);
  });

  if (site.store === 'stored-flat-calls') {
    test("a deletion of the batch removes its rows' recorded calls", async () => {
      const findCalls = () => findFiles(site.file('data/artifacts'), 'call_clerk_repeated-1_0');
      expect(findCalls()).not.toEqual([]);
      await site.runCommand(['delete', 'guests']);
      expect(findCalls()).toEqual([]);
    });

    test('an arbiter that was killed in a tool repeats no ballot and no write', async () => {
      expect(await site.finish('vote-hangs')).toMatchObject({ choice: 'admit', by: 'leader' });
      // The release itself repeats the arbiter's model calls once the variable is removed, so they are left open.
      expect(site.listWork('vote-hangs').effects).toEqual(['ballot', 'ballot', 'mail']);
    });
  }
}
