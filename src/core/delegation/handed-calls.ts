/** The writes and refusals that pass on with a handoff. The state of a task has each as a short text. */

export interface HandedCall {
  readonly name: string;
  /** Hash of the input. */
  readonly input: string;
  /** True if a person has refused the call. Otherwise it has completed. */
  readonly isRefused: boolean;
  readonly agent?: string | undefined;
}

const REFUSED = 'refused';

export function formatHandedCall({ name, input, isRefused }: HandedCall): string {
  return isRefused ? `${name} ${input} ${REFUSED}` : `${name} ${input}`;
}

/** The state leaves the agent out, because the handoff's caller has it. */
export function addAgent(handed: string, agent: string): string {
  return `${handed} @${agent}`;
}

export function parseHandedCall(handed: string): HandedCall {
  const [name = '', input = '', ...marks] = handed.split(' ');
  const agent = marks.find((mark) => mark.startsWith('@'))?.slice(1);
  return { name, input, isRefused: marks.includes(REFUSED), agent };
}
