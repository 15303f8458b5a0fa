/** The writes and refusals that pass on with a handoff. The state of a task has each as a short text. */

export interface HandedCall {
  readonly name: string;
  /** Hash of the input. */
  readonly input: string;
  /** True if a person has refused the call. */
  readonly isRefused: boolean;
  /** True if an MCP server has not answered the call. Without either mark, the call has completed. */
  readonly isUnanswered?: boolean | undefined;
  /** True if a delegate has completed, but has left work unfinished. */
  readonly hasOpenWork?: boolean | undefined;
  readonly agent?: string | undefined;
}

const REFUSED = 'refused';
const UNANSWERED = 'unanswered';
const OPEN = 'open';

export function formatHandedCall({ name, input, isRefused, isUnanswered, hasOpenWork }: HandedCall): string {
  if (hasOpenWork) return `${name} ${input} ${OPEN}`;
  if (isUnanswered) return `${name} ${input} ${UNANSWERED}`;
  return isRefused ? `${name} ${input} ${REFUSED}` : `${name} ${input}`;
}

/** The state leaves the agent out, because the handoff's caller has it. */
export function addAgent(handed: string, agent: string): string {
  return `${handed} @${agent}`;
}

export function parseHandedCall(handed: string): HandedCall {
  const [name = '', input = '', ...marks] = handed.split(' ');
  const agent = marks.find((mark) => mark.startsWith('@'))?.slice(1);
  return {
    name,
    input,
    isRefused: marks.includes(REFUSED),
    isUnanswered: marks.includes(UNANSWERED),
    hasOpenWork: marks.includes(OPEN),
    agent,
  };
}
