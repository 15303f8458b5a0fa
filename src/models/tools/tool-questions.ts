/**
 * Passes the questions of tools to a person.
 *
 * 1. An answer applies to one call of a tool that may write or has `approval`. Equal calls of other tools
 *    share their answers.
 * 2. A question is named after the position of its call. After a change of the prompt or the agent, another
 *    call may have that position. So the first call that gets an answer claims it, and other calls ask again.
 * 3. Calls that ask hold a lock, one at a time. An open question ends the attempt, and must not interrupt an approved call.
 *    A call inside a call that holds the lock shares it.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { AgentContext } from '../../activities/agent-context';
import type { Answer, Ask, Question } from '../../activities/ask';
import { canonicalJson } from '../../core/json';
import { linkToOwner, ownerOfAction } from '../../storage/owner-folder';
import { readAttemptState } from '../../activities/attempt/attempt-state';
import { digest } from '../../util/digest';

export interface AskingCall {
  readonly agent: string;
  readonly tool: string;
  /** Input as the model sent it. The parsed input may contain defaults that differ in each attempt. */
  readonly input: unknown;
  /** Position of the first equal call in the conversation, from 1. */
  readonly place: number;
  /** True if equal calls must not share an answer. */
  readonly exclusive: boolean;
}

/** The tool call in which code runs. */
const CURRENT = new AsyncLocalStorage<{ readonly holdsLock: () => boolean }>();

export function isInsideTool(): boolean {
  return CURRENT.getStore() !== undefined;
}

/** Runs one tool call with its `ask` function. `run` must include the recording of the call's result. */
export async function withQuestions<Result>(
  context: AgentContext,
  { agent, tool, input, place, exclusive }: AskingCall,
  run: (ask: Ask) => Promise<Result>,
): Promise<Result> {
  const state = (readAttemptState(context).toolQuestions ??= { counts: new Map(), last: Promise.resolve() });
  const hash = hashCanonical({ agent, tool, input });
  const nth = (state.counts.get(hash) ?? 0) + 1;
  state.counts.set(hash, nth);
  const prefix = exclusive && nth > 1 ? `${place}-${nth}` : `${place}`;
  const call = `${hash.slice(0, 16)}-${nth}`;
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
  const name = `answers/${hashCanonical({ idempotencyKey, question })}`;
  await linkToOwner(artifacts, ownerOfAction(idempotencyKey), name);
  return content.equals(await artifacts.record(name, content));
}

function hashCanonical(value: unknown): string {
  return digest(canonicalJson(value));
}
