/** Custom workflows with steps that wait for open breakers, for the tests in this folder. */
import { CancellationScope, condition, defineSignal, setHandler } from '@temporalio/workflow';
import { Saga } from '../../../src/workflows';

export * from '../../../src/workflows';

/** Resolves when the test has sent the signal `moveOn`. */
function signalled(): Promise<void> {
  let sent = false;
  setHandler(defineSignal('moveOn'), () => void (sent = true));
  return condition(() => sent);
}

/** Continues without waiting for a step. */
export async function impatient({ agent }: { agent: string }): Promise<string> {
  const saga = new Saga();
  const scope = new CancellationScope();
  const step = scope.run(() => saga.step('one', { agent, input: null }));
  await Promise.race([step.catch(() => undefined), signalled()]);
  scope.cancel();
  await step.catch(() => undefined);
  return 'without it';
}

/** Continues with a pivot without waiting for a step, and then fails. */
export async function impatientPivot({ agent }: { agent: string }): Promise<void> {
  const saga = new Saga();
  const scope = new CancellationScope();
  const step = scope.run(() => saga.step('one', { agent, input: null }));
  await Promise.race([step.catch(() => undefined), signalled()]);
  scope.cancel();
  await step.catch(() => undefined);
  await saga.step('pivot', { agent: 'deputy', kind: 'pivot', input: null });
}

/** Has one step that fails while another waits. */
export async function beside({ agent }: { agent: string }): Promise<void> {
  const saga = new Saga();
  await saga.parallel({
    one: { agent, input: null },
    other: { agent: 'broken', input: null },
  });
}

/** Runs one step from its input. */
export async function single(step: { agent: string; approval?: object }): Promise<unknown> {
  return new Saga().step('one', { input: null, ...step });
}
