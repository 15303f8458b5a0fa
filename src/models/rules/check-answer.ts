/** Runs the option `check` of a model agent. */
import { CadreError } from '../../core/errors/failures';
import { truncate } from '../../core/text/one-line';
import { shownJson } from '../../core/values/json';
import type { Conversing } from '../loop/transcript';

const PROBLEM_LENGTH = 4000;

/** Returns the problem of the latest answer, or undefined. The verdict is recorded, so all attempts get the same. Throws what `check` throws. */
export async function checkAnswer<Value>(
  { check, context, transcript, tools }: Conversing<Value>,
  output: Value,
): Promise<string | undefined> {
  if (check === undefined) return undefined;
  const run = async (): Promise<string | null> => {
    const calls = tools.counter?.completed ?? {};
    const problem = await check(output, { calls, cutOff: transcript.state.cutOff !== undefined });
    if (problem === undefined) return null;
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
  return verdict ?? undefined;
}
