/**
 * A call record is the text that a model reads for an imported tool call. Providers refuse calls with unknown tools,
 * foreign ids or missing signatures, but all accept text. Stored threads and cassettes have this format, so it must not change.
 */

export interface CallAsText {
  readonly tool: string;
  readonly input: string;
  /** The output or the error, with its untrusted marks. */
  readonly result: string;
  readonly isError: boolean;
}

export interface FoundRecord extends CallAsText {
  readonly index: number;
  readonly text: string;
}

const HEAD = String.raw`\[Record of an earlier call of (?<tool>[^\n]{0,200}?) with (?<input>.*?)\. (?<outcome>Result|Error):\n`;
/** A marked text cannot contain its own end mark, so it cannot end its record early. */
const MARKED = String.raw`<untrusted id="(?<id>\w+)".*?</untrusted id="\k<id>">`;
const RECORD = new RegExp(String.raw`(?<=^|\n\n)${HEAD}(?<result>${MARKED}|.*?)\](?=\n\n|$)`, 'gs');
const ONLY_MARKED = new RegExp(`^${MARKED}$`, 's');

export function formatCallRecord({ tool, input, result, isError }: CallAsText): string {
  return `[Record of an earlier call of ${tool} with ${input}. ${isError ? 'Error' : 'Result'}:\n${result}]`;
}

/** Prepares a result for {@link findCallRecords}. Outside marks, a bracket before an empty line would end its record. */
export function escapeResult(result: string): string {
  return ONLY_MARKED.test(result) ? result : result.replaceAll(']\n\n', '] \n\n');
}

/** Returns the records in an imported answer. Empty lines separate them from its other texts. */
export function findCallRecords(answer: string): FoundRecord[] {
  return [...answer.matchAll(RECORD)].map((match) => {
    const { tool = '', input = '', result = '', outcome } = match.groups ?? {};
    return { tool, input, result, isError: outcome === 'Error', index: match.index, text: match[0] };
  });
}
