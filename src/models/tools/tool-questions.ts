/**
 * Passes the questions of tools to a person.
 *
 * 1. An answer applies to one call of a tool that may write or has `approval`. Equal calls of other tools
 *    share their answers.
 * 2. A question is named after the position of its call. With another agent, or in the loop of a framework, another
 *    call may have that position. So the first call that gets an answer claims it, and other calls ask again.
 * 3. Calls that ask hold a lock, one at a time. An open question ends the attempt, and must not interrupt an approved call.
 *    A call inside a call that holds the lock shares it.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { AgentContext } from '../../activities/agent-context';
import type { Answer, Ask, Question } from '../../activities/questions/ask';
import { canonicalJson } from '../../core/values/json';
import { linkToOwner, ownerOfAction } from '../../storage/owner-folder';
import type { AttemptState } from '../../activities/attempt/attempt-state';
import { digest } from '../../util/digest';
import { splitName } from './tool-names';
import type { BegunTool } from '../../storage/transcript/entries';

/** The tool call in which code runs. */
const CURRENT = new AsyncLocalStorage<{ readonly holdsLock: () => boolean }>();

export function isInsideTool(): boolean {
  return CURRENT.getStore() !== undefined;
}

export function readQuestionState(attempt: AttemptState): NonNullable<AttemptState['toolQuestions']> {
  return (attempt.toolQuestions ??= { counts: new Map(), last: Promise.resolve() });
}

/** Runs one tool call with its `ask` function. `run` must include the recording of the call's result. */
export async function withQuestions<Result>(
  tools: { readonly context: AgentContext; readonly attempt: AttemptState; throwIfOutOfReach?(): void },
  { asker: call, first: place, exclusive }: Pick<BegunTool, 'asker' | 'first' | 'exclusive'>,
  run: (ask: Ask) => Promise<Result>,
): Promise<Result> {
  const { context, attempt } = tools;
  const state = readQuestionState(attempt);
  const [, nth] = splitName(call);
  const prefix = exclusive && nth > 1 ? `${place}-${nth}` : `${place}`;
  let unlock: (() => void) | undefined;
  const ended = new Promise<void>((resolve) => {
    unlock = resolve;
  });
  let locked: Promise<void> | undefined;
  const outer = CURRENT.getStore();
  const holdsLock = (): boolean => locked !== undefined || outer?.holdsLock() === true;
  const ask = async (question: Question): Promise<Answer> => {
    if (!holdsLock()) {
      locked = state.last;
      state.last = locked.then(() => ended);
    }
    await locked;
    context.signal.throwIfAborted();
    tools.throwIfOutOfReach?.();
    const named = { ...question, name: `${prefix}.${question.name}` };
    const answer = await context.ask(named);
    if (!exclusive || (await claim(context, named, call))) return answer;
    return context.ask({ ...question, name: `${call}.${question.name}` });
  };
  try {
    return await CURRENT.run({ holdsLock }, run, ask);
  } finally {
    unlock?.();
  }
}

/** Claims the answer to a question for `call`. Returns false if another call has claimed it. */
async function claim(
  { artifacts, idempotencyKey }: AgentContext,
  { answerWithin: _limit, ...question }: Question,
  call: string,
): Promise<boolean> {
  const content = Buffer.from(JSON.stringify({ call }));
  const name = `answers/${digest(canonicalJson({ idempotencyKey, question }))}`;
  await linkToOwner(artifacts, ownerOfAction(idempotencyKey), name);
  return content.equals(await artifacts.record(name, content));
}
