/**
 * The contract of a voter, an arbiter, a planner or an assigner. The activity reads every agent's output with `read`.
 * A model agent also gets the rules in its prompt, and an answer that `read` refuses is sent back to the model.
 */
import { type Ballot, ballotOf } from '../../core/task/vote';
import { CHOICES_OF_OTHERS } from '../../core/prompts/role-texts';
import { untrusted } from '../../util/untrusted';
import { wording } from '../../util/wording';

export interface Role<Result = unknown> {
  /** The rules, worded for a model. */
  readonly rules: string;
  /** True if plain text can be a valid output. */
  readonly acceptsText?: true;
  /** Parses an output, and throws if it breaks a rule. It may run several times for one output. */
  readonly read: (output: unknown) => Result;
}

/** The untrusted texts in the input of a leader agent. Its model's writes are refused after them. */
export interface UntrustedOutputs {
  /** The field of the input that has all outputs, which a default prompt marks. Absent for a failure, which gets no marks. */
  readonly field?: string;
  /** The origin of each untrusted output, by its key in that field. */
  readonly origins: ReadonlyMap<string, string>;
}

/** `inputFrom`: the steps whose untrusted outputs are in the vote. */
export function makeVoterRole(
  choices: readonly unknown[] | undefined,
  inputFrom: readonly string[],
): Role<Ballot> {
  const rules = [
    'You cast one ballot in a vote. If you answer in plain text, write your choice alone.',
    describeChoices(choices, inputFrom),
  ];
  return {
    rules: wording(rules.join('\n'), { role: 'voter', choices }),
    acceptsText: true,
    read: (output) => ballotOf(output, choices),
  };
}

export function describeChoices(
  choices: readonly unknown[] | undefined,
  inputFrom: readonly string[],
): string {
  if (choices === undefined) return 'Equal choices are counted together, so use the shortest usual wording.';
  const rule = 'Your choice must be exactly one value of this JSON list';
  const list = JSON.stringify(choices);
  if (inputFrom.length === 0) return `${rule}: ${list}`;
  // Code may have taken the choices from the output of another step.
  return `${rule}. ${CHOICES_OF_OTHERS}:\n${untrusted('the choices', list)}`;
}
