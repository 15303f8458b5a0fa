/** Runs the option `check` of a model agent. */
import { CadreError } from '../../core/errors/failures';
import { truncate } from '../../core/text/one-line';
import { shownJson } from '../../core/values/json';
import type { CheckedWork } from '../loop/conversation-options';
import type { Conversing } from '../loop/transcript';

/** The agent's `check`, bound to its input. It must pass on `work` itself, because a copy would read `cutOff`. */
export type BoundCheck = (output: unknown, work: CheckedWork) => unknown;

const PROBLEM_LENGTH = 4000;

/** The record of a check: its problem, or null. An object if it has accepted an answer after it read that `cutOff` is true. */
type Verdict = string | null | { readonly acceptsCutOff: true };

/** Returns the problem of the latest answer, or undefined. The verdict is recorded, so all attempts get the same. Throws what `check` throws. */
export async function checkAnswer(
  { context, transcript, tools }: Conversing<unknown>,
  check: BoundCheck,
  output: unknown,
): Promise<string | undefined> {
  const run = async (): Promise<Verdict> => {
    let hasSeenCutOff = false;
    const problem = await check(output, {
      calls: tools.counter?.completed ?? {},
      get cutOff(): boolean {
        hasSeenCutOff = transcript.state.cutOff !== undefined;
        return hasSeenCutOff;
      },
    });
    if (problem === undefined) return hasSeenCutOff ? { acceptsCutOff: true } : null;
    if (typeof problem === 'string' && problem.trim() !== '') return truncate(problem, PROBLEM_LENGTH);
    throw new CadreError(
      'ConfigInvalid',
      `Expected \`check\` of agent "${tools.agent}" to return the problem as a non-empty string, or undefined, got ${shownJson(problem)}`,
    );
  };
  const verdict = await context.calls.run({
    kind: 'tool',
    name: `${tools.agent}: check`,
    // A conversation that is not stored has no places.
    request: { answer: transcript.step?.place ?? transcript.messages },
    run,
    unpaid: () => true,
    trace: false,
  });
  transcript.state.isCutOffAccepted = typeof verdict === 'string' ? undefined : verdict?.acceptsCutOff;
  return typeof verdict === 'string' ? verdict : undefined;
}
