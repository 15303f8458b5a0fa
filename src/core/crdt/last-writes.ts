/** Chooses the value of a `register` or a `lastWriteMap` among steps that are hidden from each other. */
import { isRemoval } from './collection';
import type { Operation } from './replica';
import { addressOf } from './reversal';
import type { StepOperations } from './step-operations';

export interface RankedStep extends StepOperations {
  /** Position among all steps with changes, in the order of completion. Absent if that is not known. */
  readonly rank?: number | undefined;
  /** True if no other step could see this one. */
  readonly isHidden?: boolean;
}

interface Write {
  readonly step: RankedStep;
  readonly term: number;
}

/** Returns true for the write of a type that keeps one value for each key. */
export function isLastWrite(operation: Operation): boolean {
  const keepsOne = operation.type === 'lwwRegister' || operation.type === 'lwwMap';
  return keepsOne && !isRemoval(operation);
}

/** Returns the term of an operation, or 0. */
export function termOfOperation(operation: Operation): number {
  return ('term' in operation ? operation.term : undefined) ?? 0;
}

/** Leaves out the writes that lose to the step that completed last. Steps that share knowledge keep their own order. */
export function withoutOverwritten<Step extends RankedStep>(steps: readonly Step[]): readonly Step[] {
  if (!steps.some(({ rank }) => rank !== undefined)) return steps;
  const winners = findWinners(steps);
  const loses = (step: Step, operation: Operation): boolean => {
    const winner = isLastWrite(operation) ? winners.get(addressOf(operation))?.step : undefined;
    if (winner === undefined || winner === step) return false;
    return winner.isHidden === true || step.isHidden === true;
  };
  return steps.map((step) => ({ ...step, operations: step.operations.filter((one) => !loses(step, one)) }));
}

function findWinners(steps: readonly RankedStep[]): Map<string | undefined, Write> {
  const winners = new Map<string | undefined, Write>();
  for (const step of steps.toSorted((a, b) => (a.rank ?? -1) - (b.rank ?? -1))) {
    for (const operation of step.operations.filter(isLastWrite)) {
      const address = addressOf(operation);
      const term = termOfOperation(operation);
      if (term >= (winners.get(address)?.term ?? 0)) winners.set(address, { step, term });
    }
  }
  return winners;
}
