/** The origin of untrusted text, as a question names it. The question's advice follows from this wording. */
import type { UntrustedAuthor } from '../../core/task/author';

export function describeAuthor({ agent }: UntrustedAuthor): string {
  return agent === undefined ? 'text that was passed on to it' : `the output of the agent ${agent}`;
}

/** Returns the tool or the agent that an origin names, if `trusted: true` can be set on it. */
export function parseOrigin(origin: string): { readonly kind: string; readonly name: string } | undefined {
  const [, kind, name] = /^the (?:result|output) of the (tool|agent) (\S+)$/.exec(origin) ?? [];
  return kind === undefined || name === undefined ? undefined : { kind, name };
}
