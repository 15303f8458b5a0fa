/** Runs the option `check` of a model agent. */
import { CadreError } from '../../core/errors/failures';
import { truncate } from '../../core/text/one-line';
import { shownJson, valueAt } from '../../core/values/json';
import type { Conversing } from '../loop/transcript';

const PROBLEM_LENGTH = 4000;

/** A problem for the model, or one that fails the step. Records store this type. */
type Verdict = string | { readonly fail: string } | null;

/**
 * Returns the problem of the latest answer, or undefined. Throws WorkRejected. The verdict is recorded, so all attempts
 * get the same.
 */
export async function checkAnswer<Value>(
  { check, context, transcript, tools }: Conversing<Value>,
  output: Value,
): Promise<string | undefined> {
  if (check === undefined) return undefined;
  const run = async (): Promise<Verdict> => {
    const calls = tools.counter?.completed ?? {};
    const cutOff = transcript.state.cutOff !== undefined;
    return readVerdict(tools.agent, await check(output, { calls, cutOff }));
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
  if (verdict === null || typeof verdict === 'string') return verdict ?? undefined;
  throw new CadreError(
    'WorkRejected',
    `The \`check\` of agent "${tools.agent}" rejected its work: ${verdict.fail}`,
  );
}

/** Throws ConfigInvalid. */
function readVerdict(agent: string, returned: unknown): Verdict {
  if (returned === undefined) return null;
  if (isProblem(returned)) return truncate(returned, PROBLEM_LENGTH);
  const fail = valueAt(returned, ['fail']);
  if (isProblem(fail)) return { fail: truncate(fail, PROBLEM_LENGTH) };
  throw new CadreError(
    'ConfigInvalid',
    `Expected \`check\` of agent "${agent}" to return the problem as a non-empty string, { fail: problem } or undefined, got ${shownJson(returned)}`,
  );
}

function isProblem(value: unknown): value is string {
  return typeof value === 'string' && value.trim() !== '';
}
