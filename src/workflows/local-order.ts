/**
 * Gives a workflow the results of local activities one at a time. They arrive in separate activations, but a
 * replay delivers all known results in one. Their continuations would then interleave, and make other commands.
 */
import { CancellationScope, condition, workflowInfo } from '@temporalio/workflow';

/** More than the longest chain of conditions in which each one makes the next true. */
const SETTLING_ROUNDS = 4;

let started = 0;
let open = 0;
let lastTurn: Promise<void> | undefined;

/** True once this run has used {@link inOrder}. Always false for histories of f890a82. */
export function ordersResults(): boolean {
  return started > 0;
}

/** Returns the result of a local activity after the workflow has handled all earlier events. */
export async function inOrder<Result>(activity: Promise<Result>): Promise<Result> {
  const { historyLength } = workflowInfo();
  const number = (started += 1);
  const isFirst = (open += 1) === 1;
  try {
    return await activity;
  } finally {
    const isAlone = isFirst && started === number && workflowInfo().historyLength === historyLength;
    if (!isAlone) await (lastTurn = turnAfter(lastTurn));
    open -= 1;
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
