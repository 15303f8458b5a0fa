import { type OpenedArchive, STATES } from '../opened-archive';

const WRITES = [
  { name: 'failed', effects: ['reserve', 'unreserve'], warnings: ['failedCall'] },
  { name: 'thrown', effects: ['wire'], warnings: ['failedCall', 'uncertainWrite'] },
  { name: 'refused', effects: [], warnings: ['refusedCall'] },
  { name: 'repeated', effects: ['mail', 'mail'], warnings: ['repeatedWrite'] },
];

/** Tests model agents after a doubtful write, and approvals among parallel writes. */
export function defineWriteTests(site: OpenedArchive): void {
  async function listWarnings(id: string): Promise<string[]> {
    const { warnings = [] } = await site.client.task(id).describe();
    return warnings.map(({ kind }) => kind);
  }

  describe.each(WRITES)('after a $name write', ({ name, effects, warnings }) => {
    test('a completed task keeps its result and its warnings', async () => {
      const guest = `${name}-done`;
      expect(await site.finish(guest)).toBe(`clerk served ${guest}.`);
      expect(await listWarnings(guest)).toEqual(warnings);
      expect(site.listWork(guest)).toEqual({ paid: [], effects });
    });

    test.each(STATES)(
      'an agent that %s continues, and its task has the warning',
      async (_title, state, tool) => {
        const guest = `${name}-${state}`;
        expect(await site.finish(guest)).toBe(`clerk served ${guest}.`);
        expect(await listWarnings(guest)).toEqual(warnings);
        expect(site.listWork(guest)).toEqual({ paid: ['clerk answer'], effects: [...effects, tool] });
      },
    );
  });

  test('a task whose check has rejected its work keeps that failure', async () => {
    await expect(site.finish('rejected-done')).rejects.toMatchObject({
      type: 'StepFailed',
      message: expect.stringContaining('wire'),
    });
    expect(site.listWork('rejected-done')).toEqual({ paid: [], effects: ['wire'] });
  });

  test.each([
    ['the first approval', 'parallel-first', 2, 'upgrade'],
    ['the second approval', 'parallel-second', 1, 'upgrade'],
    ['a killed tool', 'parallel-hangs', 1, 'charge'],
  ])('parallel writes continue at %s, and each runs once', async (_title, guest, questions, tool) => {
    expect(await site.finish(guest, questions)).toBe(`clerk served ${guest}.`);
    const { paid, effects } = site.listWork(guest);
    expect(paid).toEqual(['clerk answer']);
    expect(effects.toSorted()).toEqual(['mail', tool, 'refund'].toSorted());
  });
}
