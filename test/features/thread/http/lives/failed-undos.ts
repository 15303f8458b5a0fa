/** The operator who resolves failed compensations. The chat must come to rest before they help. */
import type { ChatMessage } from '../../../../../src/entries/http';
import { type Life, check } from './life';
import { listCalls } from './messages';

/** Throws BrokenRule. */
export async function resolveFailedUndos(life: Life): Promise<void> {
  const { world } = life;
  if (world.failedUndos.size > 0) checkShownEffects(life, await life.readHistory());
  world.cancelsRentals = true;
  for (const { task, call } of world.toolCalls)
    if (world.failedUndos.has(call)) await retryUndo(life, task, call);
}

function checkShownEffects({ world, stage }: Life, history: readonly ChatMessage[]): void {
  for (const answer of history) {
    const failed = listCalls(answer).find(({ input }) => world.failedUndos.has(input?.call ?? ''));
    if (failed === undefined) continue;
    const { status, undone = [] } = answer.metadata ?? {};
    check(!undone.includes(failed.toolCallId), 'a failed compensation is not shown as done', answer);
    if (status === 'cancelled' && history.at(-1)?.metadata?.status === 'completed')
      stage.reached.add('answer after a Stop whose compensation has failed');
  }
}

function retryUndo(life: Life, turn: string, call: string): Promise<void> {
  const { client } = life.stage;
  return life.waitUntil(
    'an operator finds a failed compensation in the inbox, and can retry it',
    async () => {
      const item = (await client.inbox()).find(
        ({ kind, task }) => kind === 'parked' && task.startsWith(turn),
      );
      if (item !== undefined) {
        life.log(`The operator retries ${item.step} of ${item.task}`);
        await client.task(item.task).resolve(item.step, 'retry');
        const handle = client.temporal.workflow.getHandle(item.task);
        await life.waitUntil(
          'a retried undo ends',
          async () => (await handle.describe()).status.name !== 'RUNNING',
        );
      }
      return life.world.undone.has(call);
    },
  );
}
