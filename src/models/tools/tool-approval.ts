/** Asks a person before a tool runs. */
import type { AgentContext } from '../../activities/agent-context';
import type { Answer, Ask } from '../../activities/questions/ask';
import { CadreError, isCadreError } from '../../core/errors/failures';
import { parseJson, shownJson } from '../../core/values/json';
import { withPurpose } from '../../core/task/question-purpose';
import { type ScopeFields, type TaskScope, scopeFields } from '../../core/task/task-scope';
import type { QuestionTerms } from '../../storage/transcript/entries';
import type { Decision } from '../../core/event-log/decision';
import { adviseRead } from '../../core/text/advise-read';
import { parseOrigin } from './text-origin';
import { wording } from '../../util/wording';

/** Rule for the calls of a tool that need approval: all, none, or those for which a function returns true. */
export type ToolApproval<Input = unknown> =
  | boolean
  // The type of a method keeps a tool with a specific input assignable to `ModelTool`.
  | { check(input: Input, scope: ScopeFields): boolean | PromiseLike<boolean> }['check'];

/** The `about` of the question with which a person approves a tool call. */
export interface ToolApprovalRequest {
  readonly tool: string;
  /** The provider's id of the call. */
  readonly toolCallId: string;
  /** The parsed input, as the tool gets it. */
  readonly input: unknown;
  /** Present if the call asks only because the model has read untrusted text: the origin of that text. */
  readonly untrusted?: string;
  /**
   * Present if the call asks because the replies of these writes were lost. `input` has up to 1,000 characters of JSON. It
   * is absent if the write was made inside the delegate `tool`.
   */
  readonly unanswered?: readonly { readonly tool: string; readonly input?: string }[];
  /**
   * The writes that follow in the same answer of the model, with their inputs as it sent them. Absent if there are none.
   * The answer `yes` does not approve them. Inputs beyond 512 KiB in total are left out.
   */
  readonly laterWrites?: readonly { readonly tool: string; readonly input?: unknown }[];
}

/** The means to ask about one call. `scope`: present if the person may answer `always`. */
type Asking = Pick<AgentContext, 'ask' | 'decide'> & Pick<QuestionTerms, 'scope'>;

export const ADDRESS_ADVICE =
  'A model has written this address, so it may carry data. If you trust its host, list it in `allow`.';

/** Decision type for the answer `always`. */
export const TOOL_ALLOWED = 'toolAllowed';

const ANSWER_WITHIN = '24 hours';

/**
 * Returns true if one of `rules` requires an approval. The result of functions is recorded. Otherwise a
 * function that returns false in the next attempt would run a call that the person has refused.
 */
export async function needsApproval(
  { calls }: Pick<AgentContext, 'calls'>,
  { tool, input }: ToolApprovalRequest,
  rules: readonly ToolApproval[],
  scope: TaskScope,
): Promise<boolean> {
  if (rules.includes(true)) return true;
  const checks = rules.filter((rule) => typeof rule === 'function');
  if (checks.length === 0) return false;
  const run = async (): Promise<boolean> => {
    for (const check of checks) {
      const needed: unknown = await check(input, scopeFields(scope));
      if (needed === true) return true;
      if (needed === false) continue;
      throw new CadreError(
        'ConfigInvalid',
        `Expected the approval function of the tool ${tool} to return true or false, got ${shownJson(needed)}`,
      );
    }
    return false;
  };
  return calls.run({
    kind: 'tool',
    name: `${tool}: approval`,
    request: { input },
    run,
    unpaid: () => true,
    trace: false,
  });
}

/** Asks a person to approve one call. Returns the refusal for the model, or undefined after an approval. */
export function approveCall(
  context: Asking,
  request: ToolApprovalRequest,
  afterUntrusted: boolean,
): Promise<string | undefined> {
  const warning = afterUntrusted ? ' The model has read untrusted text.' : '';
  return refusalOf(context, request.tool, warning, request);
}

/**
 * Asks a person about a write after untrusted text from `origin`. Returns the refusal for the
 * model, also if there is no answer in time. Steps may be waiting for this question, so its text and `about` must not change.
 */
export async function approveAfterUntrusted(
  context: Asking,
  request: ToolApprovalRequest,
  origin: string,
  advice = explainTrust(origin, request.tool),
): Promise<string | undefined> {
  const { tool } = request;
  const warning = ` The model has read ${origin}, which is not trusted. ${advice}`;
  try {
    return await refusalOf(context, tool, warning, { ...request, untrusted: origin }, ANSWER_WITHIN);
  } catch (error) {
    if (!isCadreError(error) || error.type !== 'QuestionExpired') throw error;
    const rationale = wording(
      `This call of the tool ${tool} was refused, because no person approved it within ${ANSWER_WITHIN}`,
      { refusedBy: 'time' },
    );
    context.decide({ type: 'toolRefused', rationale });
    return rationale;
  }
}

/** Adds the reason to the approval of a repeated write. Steps may be waiting for this question, so its text must not change. */
export function addRepeatNote(ask: Ask, firstAdvice = ''): Ask {
  return (asked) =>
    ask({
      ...asked,
      question: `${asked.question} An equal call has already run. ${firstAdvice}If such repeats are wanted, set \`repeatable: true\` on it.`,
    });
}

/** Adds the meaning of `always` to a question that offers it. Steps may be waiting for it, so its text must not change. */
export function addAlwaysNote(ask: Ask, { scope }: QuestionTerms): Ask {
  if (scope === undefined) return ask;
  return (asked) =>
    ask({
      ...asked,
      question: `${asked.question} The answer "always" allows ${scope} with any input, for the rest of this step.`,
    });
}

/** Returns the sentence that precedes all other advice, because its mark is the smallest. It may be empty. */
export function formatReadAdvice(tool: string, { mayBeRead }: QuestionTerms): string {
  return mayBeRead ? `${adviseRead(tool)}. ` : '';
}

/** Tells the team's developer how to avoid the question. */
export function explainTrust(origin: string, tool: string): string {
  const source = parseOrigin(origin);
  if (source !== undefined)
    return `If you wrote the ${source.kind} ${source.name} and it returns only your own data, set \`trusted: true\` on it.`;
  if (/\bstep\b/.test(origin))
    return 'If the agent of that step returns only your own data, set `trusted: true` on it.';
  return `If ${tool} is harmless with any input, set \`allowWritesAfterUntrusted: true\` on it.`;
}

/**
 * Asks a person about a write after untrusted text from another agent, if the call's recorded terms have no cause.
 * Throws an error for the model if the person refuses. `sent`: the input as the model sent it. Steps may be waiting for
 * this question, so its text and `about` must not change.
 */
export async function approveAfterAgentText(
  context: Pick<AgentContext, 'ask' | 'decide'>,
  tool: string,
  sent: unknown,
): Promise<void> {
  const warning = ' The model has read untrusted text from another step.';
  const refusal = await refusalOf(context, tool, warning, parseSent(sent));
  if (refusal !== undefined) throw new Error(refusal);
}

/** Returns the refusal for the model if the agent's `toolApproval` denies a call. */
export function refusalByRule(
  { decide }: Pick<AgentContext, 'decide'>,
  tool: string,
  reason: string,
): string {
  const rationale = wording(
    `A rule of the agent refused this call of the tool ${tool}${reason === '' ? '' : `: ${reason}`}`,
    { refusedBy: 'rule', reason },
  );
  decide({ type: 'toolRefused', rationale });
  return rationale;
}

async function refusalOf(
  { ask, decide, scope }: Asking,
  tool: string,
  warning: string,
  about: unknown,
  answerWithin?: typeof ANSWER_WITHIN,
): Promise<string | undefined> {
  const given = await ask(
    withPurpose('toolApproval', {
      name: 'approval',
      question: `May the tool ${tool} run with this input?${warning}`,
      options: scope === undefined ? ['yes', 'no'] : ['yes', 'no', 'always'],
      about,
      ...(answerWithin && { answerWithin }),
    }),
  );
  const { answer, note } = given;
  if (answer === 'yes') return undefined;
  if (answer === 'always' && scope !== undefined) {
    decide(describeAllowance(scope, given));
    return undefined;
  }
  const rationale = wording(
    `A person refused this call of the tool ${tool}${note === '' ? '' : `: ${note}`}`,
    { refusedBy: 'person', note },
  );
  decide({ type: 'toolRefused', rationale });
  return rationale;
}

/** Returns the entry of an allowance in the task's log. */
function describeAllowance(scope: string, { by, note }: Answer): Decision {
  return {
    type: TOOL_ALLOWED,
    rationale: `${by === '' ? 'A person' : by} allowed ${scope} for the rest of the step`,
    evidence: { by, note },
  };
}

function parseSent(sent: unknown): unknown {
  // A hook of the agent may have repaired a call that is not JSON.
  return typeof sent === 'string' ? parseJson(sent, sent) : sent;
}
