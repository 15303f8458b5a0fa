/**
 * Gives a workflow the results of local activities one at a time. They arrive in separate activations, but a
 * replay delivers all known results in one. Their continuations would then interleave, and make other commands.
 */
import { CancellationScope, condition, workflowInfo } from '@temporalio/workflow';
import { getRunKey } from './sdk-activator';

/** More than the longest chain of conditions in which each one makes the next true. */
const SETTLING_ROUNDS = 4;

interface Order {
  started: number;
  open: number;
  lastTurn?: Promise<void>;
}

/** The order of each run. All workflows of a worker share this module, and must not wait for each other. */
const orders = new WeakMap<object, Order>();

/** True once this run has used {@link inOrder}. Always false for histories of 0.1.0+2. */
export function ordersResults(): boolean {
  return orders.has(getRunKey());
}

/** Returns the result of a local activity after the workflow has handled all earlier events. */
export async function inOrder<Result>(activity: Promise<Result>): Promise<Result> {
  const { historyLength } = workflowInfo();
  const order = orders.get(getRunKey()) ?? { started: 0, open: 0 };
  orders.set(getRunKey(), order);
  const number = (order.started += 1);
  const isFirst = (order.open += 1) === 1;
  try {
    return await activity;
  } finally {
    const isAlone = isFirst && order.started === number && workflowInfo().historyLength === historyLength;
    if (!isAlone) await (order.lastTurn = turnAfter(order.lastTurn));
    order.open -= 1;
  }
}

function turnAfter(previous: Promise<void> | undefined): Promise<void> {
  return CancellationScope.nonCancellable(async () => {
    await previous;
    for (let round = 0; round < SETTLING_ROUNDS; round += 1) {
      // The SDK checks a condition at once, and then when no microtask is left.
      let checks = 0;
      await condition(() => (checks += 1) > 1);
    }
  });
}
