/** Writes records as earlier releases did, for the tests of their readers. */
import { WithStartWorkflowOperation } from '@temporalio/client';
import type { CadreClient } from '../../src/assembly/cadre-client';
import { ENQUEUE_UPDATE, THREAD_MEMO, THREAD_WORKFLOW, taskQueue } from '../../src/core/naming/names';
import { type NewTurn, threadKey, threadWorkflowId, turnId } from '../../src/core/thread/turn';
import { RowJournal } from '../../src/features/batch/worker/row-journal';
import { ThreadQueue } from '../../src/features/thread/client/thread-queue';
import { BY_PLACE } from '../../src/models/loop/call-finder';
import { CallJournal } from '../../src/storage/calls/call-journal';
import { flatCallsFolder } from '../../src/storage/calls/call-places';
import { TurnRecords } from '../../src/storage/thread/thread-store';

/** Runs attempts that begin with the prompt of 0.3.0, and record model calls under the keys of their requests. */
export function withKeysByRequest<Result>(run: () => Promise<Result>): Promise<Result> {
  return runWithSpies(run, [
    jest
      .spyOn(BY_PLACE, 'adaptOpening')
      .mockImplementation((opening, messages) => Promise.resolve({ ...opening, messages })),
    jest.spyOn(BY_PLACE, 'makeKey').mockImplementation((keys, call) => keys.next(call)),
  ]);
}

/** Runs work that records its calls in the flat folder `calls`, also those of a batch's rows. */
export function withFlatCalls<Result>(run: () => Promise<Result>): Promise<Result> {
  const record = Reflect.get(RowJournal.prototype, 'record');
  return runWithSpies(run, [
    jest
      .spyOn(CallJournal.prototype as unknown as { folder: string }, 'folder', 'get')
      .mockImplementation(function (this: { action: string; agent: string }) {
        return flatCallsFolder(this.action, this.agent);
      }),
    jest.spyOn(RowJournal.prototype, 'record').mockImplementation(function (this: RowJournal, change) {
      const { journalsCalls: _journalsCalls, ...facts } = change.facts ?? {};
      record.call(this, { ...change, ...(change.facts && { facts }) });
    }),
  ]);
}

/** Queues a message in the workflow `cadreThread`. Its id is `text`. Returns the id of its turn. */
export async function queueEarlierTurn(
  client: CadreClient,
  thread: string,
  text: string,
  settings: Omit<NewTurn, 'turn'>,
): Promise<string> {
  const { temporal, cadre } = client;
  const key = threadKey(temporal.options.namespace, cadre, thread);
  const turn = turnId(key, text);
  const queue = new ThreadQueue(client, key);
  const queued = await queue.read();
  await queue.write(queued, async ({ store, register }) => {
    await register({ thread, turn, tenant: settings.tenant });
    await new TurnRecords(store, turn).message.write({ id: text, text, files: [], thread, at: Date.now() });
  });
  const { ended } = queued;
  const request = { ...settings, turn };
  const start = new WithStartWorkflowOperation(THREAD_WORKFLOW, {
    workflowId: threadWorkflowId(cadre, key),
    taskQueue: taskQueue(cadre),
    args: [{ key, ended, queue: [request] }],
    workflowIdConflictPolicy: 'USE_EXISTING',
    memo: { [THREAD_MEMO]: { ended, turns: [turn] } },
  });
  await temporal.workflow.executeUpdateWithStart<never, void, [NewTurn]>(ENQUEUE_UPDATE, {
    args: [request],
    startWorkflowOperation: start as WithStartWorkflowOperation<never>,
  });
  return turn;
}

async function runWithSpies<Result>(
  run: () => Promise<Result>,
  spies: readonly { mockRestore(): void }[],
): Promise<Result> {
  try {
    return await run();
  } finally {
    for (const spy of spies) spy.mockRestore();
  }
}
