/**
 * Lets cassettes of earlier versions match, although Cadre's own texts for the model have changed.
 * If you change such a text, add a rule here. Keep it narrow, so that a change of a user's text still fails.
 * A new sentence belongs in `added-sentences.ts`.
 */
import { MAKE_CALL, REPEAT_CALLS } from '../../../models/loop/dropped-call';
import { EMPTY_PROMPT } from '../../../models/prompts/prompt';
import { removeAddedSentences } from './added-sentences';

type Rule = readonly [earlier: RegExp, today: string];

/** A path, host or media type in quotes. */
const QUOTED = '(".*)';

/** Returns a rule for the whole result or error of a tool. `earlier` is a regular expression. */
function rewordResult(earlier: string, today: string): Rule {
  return [new RegExp(`(?<=^|from="tool [\\w-]+">\\n)${earlier}(?=$|\\n</untrusted)`, 'g'), today];
}

/** The oldest rules come first, so that a text can change several times. */
const RULES: readonly Rule[] = [
  // Texts of 0.1.0
  rewordResult('That is no address of the web', 'That is not a valid URL'),
  rewordResult(
    'Addresses with a name or password in them are not read',
    'URLs with a user name or password are not allowed',
  ),
  rewordResult(`The host ${QUOTED} may not be asked`, 'The host $1 is not allowed'),
  rewordResult(
    `The host ${QUOTED} has an address that may not be reached`,
    'The host $1 has an address that is not allowed',
  ),
  rewordResult(`The answer is encoded as ${QUOTED}`, 'The response has the unsupported encoding $1'),
  rewordResult(`The answer is no text, but ${QUOTED}`, 'The response is not text, but $1'),
  rewordResult('There was no whole answer within (\\S+) s', 'There was no complete response within $1 s'),
  rewordResult(`${QUOTED} is not a text`, '$1 is not a text file'),
  rewordResult(`${QUOTED} is not there`, '$1 does not exist'),
  rewordResult(`${QUOTED} may not be used`, '$1 cannot be accessed'),
  rewordResult(`${QUOTED} is a link that leads nowhere`, '$1 is a broken link'),
  rewordResult('(.+) cannot be used: a path is a text', '$1 cannot be used: a path is a string'),
  rewordResult(`${QUOTED} cannot be used: it holds a NUL`, '$1 cannot be used: it contains a NUL character'),
  rewordResult(`${QUOTED} cannot be used: it holds "\\.\\."`, '$1 cannot be used: it contains ".."'),
  [
    /(The MCP server "[\w-]+" gave no answer: .*)The answer is too large/g,
    '$1The response is larger than 16 MB',
  ],
  [/(The MCP server "[\w-]+" gave no answer: .*?); it said: /g, '$1; its output: '],
  rewordResult(
    '(The MCP server "[\\w-]+") gave no answer: ([^]*?)\\. Whether the call did anything is not known\\.',
    '$1 did not answer: $2. It is not known whether the call had an effect.',
  ),

  // Texts of 0.2.0
  [
    /(?<=no node, python or git\.\s)Its tools damage text that is not UTF-8\./g,
    'To change text that is not UTF-8, use edit_file or sed -i.',
  ],
  rewordResult('(.+) is not a text in UTF-8', '$1 is not a text file'),

  // Texts of 0.3.0. Handoffs and summaries quote the prompt, so it may be anywhere in a text.
  [/Your part of it: \n\n(?=Input:\n|Output of step )/g, ''],
  [/\n\nYour part of it: (?=$|\n)/g, ''],
  [/Your part of it: (?=$|\n)/g, EMPTY_PROMPT],

  // Texts of 0.6.0. Its one repair has several successors, so they get the earlier form.
  [
    new RegExp(`(Your last answer was not used: [^]*?\\. )(?:${MAKE_CALL}|${REPEAT_CALLS})`, 'g'),
    '$1Answer again, from the start, with the answer alone.',
  ],

  // The id of a mark is a hash of its text, which the rules above may have changed.
  [/(?<=<\/?untrusted id=\\*")[0-9a-f]{16}/g, ''],
];

/** Returns a form of `text` that is the same for all versions. Use it only for comparisons. */
export function normalizeText(text: string): string {
  return RULES.reduce(
    (result, [earlier, today]) => result.replace(earlier, today),
    removeAddedSentences(text),
  );
}

/** Removes the generated goal with which prompts begin in cassettes of earlier versions. */
export function removeGeneratedGoal(text: string): string {
  return text.replace(/^Goal: [a-z][a-z0-9-]*(?:: [^\n]*)?\n\n(?=Your part of it: )/, '');
}

/** Applies `change` to all strings in a JSON value. */
export function mapTexts<Value>(value: Value, change: (text: string) => string): Value {
  return JSON.parse(JSON.stringify(value), (_key, one: unknown) =>
    typeof one === 'string' ? change(one) : one,
  ) as Value;
}
