// The count of refusals in a batch row. A row keeps its attempts in its own record, and not in Temporal.
import { Isolation } from '../../../../src/activities/local-run/isolation';
import { Retries } from '../../../../src/activities/local-run/retries';
import type { RunRecord } from '../../../../src/activities/local-run/run-record';
import type { Work } from '../../../../src/activities/local-run/work';
import { toApplicationFailure } from '../../../../src/core/errors/failure-info';
import { CadreError } from '../../../../src/core/errors/failures';
import type { HandedBack } from '../../../../src/core/attempt/handed-back';

const retry = { initialInterval: 1, backoffCoefficient: 1, maximumInterval: 1, maximumAttempts: 3 };

/** Runs a step whose attempts throw `errors` and then complete. Returns the count that each attempt got. */
async function listCounts(recorded: HandedBack | undefined, handedBack: HandedBack, errors: unknown[]) {
  const counts: (number | undefined)[] = [];
  const log = { attemptsOf: () => recorded, record: () => undefined, durable: () => Promise.resolve() };
  const work = { run: (_info: unknown, run: () => Promise<void>) => run(), wasAbortedWith: () => false };
  await new Retries(
    {
      id: 'a',
      key: 'a',
      agent: 'crm',
      task: 'row',
      policy: { startToClose: 1000, retry },
      resumes: false,
      handedBack,
      async run(_scope, { throttled }) {
        const error = errors[counts.push(throttled) - 1];
        if (error !== undefined) throw error;
      },
      recordedUsage: () => Promise.resolve([]),
      ended: () => undefined,
    },
    work as unknown as Work,
    log as unknown as RunRecord,
    new Isolation(),
    true,
  ).execute();
  return counts;
}

test('the next turn of a step does not get the count of its earlier turn', async () => {
  expect(await listCounts({ attemptsUsed: 0, throttled: 3 }, { attemptsUsed: 0 }, [])).toEqual([undefined]);
});

test('a model agent counts from zero after it has made progress', async () => {
  const progress = new CadreError('HandedBack', 'continues', {
    details: { attemptsUsed: 0, progressed: true },
  });
  expect(
    await listCounts(undefined, { attemptsUsed: 0, throttled: 3 }, [toApplicationFailure(progress)]),
  ).toEqual([3, undefined]);
});
