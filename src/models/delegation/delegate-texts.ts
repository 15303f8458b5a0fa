/** The texts that a model reads after the call of a delegate. */
import { addReportLine } from '../../core/delegation/report-line';
import type { CallRecord } from '../../core/delegation/types';
import type { CadreError } from '../../core/errors/failures';
import type { UntrustedAuthor } from '../../core/task/author';
import { valueAt } from '../../core/values/json';
import { isWithWorkspace } from '../../core/values/stored-folder';
import { markImitation, untrusted } from '../../util/untrusted';
import { fixedWording, wording } from '../../util/wording';
import { RESULT_BYTES, truncateBytes } from '../tools/cut-bytes';
import { describeAuthor } from '../tools/text-origin';
import type { ToolRun } from '../tools/tool-run';
import type { RecordedOutput } from '../tools/tool-types';
import { returnsReceipt } from './code-delegates';
import { type Delegate, isAgent } from './delegates';

/** The source of a delegate's text. */
export interface TextSource {
  readonly agent: Delegate['agent'];
  /** Undefined for a trusted text. */
  readonly author: UntrustedAuthor | undefined;
  readonly record?: CallRecord | undefined;
}

const DROPPED = `\n${fixedWording('[It has changed nothing in the workspace.]')}`;

/** `note`: the result of merging the delegate's workspace. */
export function showOutput(
  run: ToolRun,
  source: TextSource,
  output: unknown,
  note: string | undefined,
): string {
  const result = isWithWorkspace(output) ? output.result : output;
  const shown = markText(run, source, typeof result === 'string' ? result : JSON.stringify(result));
  // A note can quote the names of files, which the delegate has chosen.
  const noted = note === undefined ? shown : `${shown}\n${markImitation(`agent ${source.agent.name}`, note)}`;
  return withReport(noted, source.record);
}

export function showFailure(
  run: ToolRun,
  source: TextSource,
  error: CadreError,
  hasWorkspace: boolean,
): string {
  const { record } = source;
  wording(error.message, {
    failure: valueAt(error.details, ['failed', 'failure', 'message']) ?? error.message,
  });
  const message = markText(run, source, error.message) + (hasWorkspace ? DROPPED : '');
  return withReport(message, record);
}

/** `first`: the result of the equal call, if it is still known. */
export function showReused(
  run: ToolRun,
  agent: Delegate['agent'],
  first: RecordedOutput | undefined,
  note: string,
): string {
  if (first === undefined) return wording(note);
  const text = typeof first.output === 'string' ? first.output : JSON.stringify(first.output ?? null);
  const shown = valueAt(first.modelOutput, ['value']);
  const isTrusted =
    run.trust.wasTrustedResult(typeof shown === 'string' ? shown : text) ||
    (isAgent(agent) && agent.resolvedPolicy.trusted === true);
  const author = isTrusted ? undefined : { agent: agent.name };
  return `${markText(run, { agent, author }, text)}\n${wording(note)}`;
}

/** Returns a delegate's text with its marks. An untrusted text also restricts the model's writes. */
function markText(run: ToolRun, { agent: { name }, author }: TextSource, text: string): string {
  const short = truncateBytes(text, RESULT_BYTES);
  if (author === undefined) {
    run.trust.noteTrustedResult(short);
    return markImitation(`agent ${name}`, short);
  }
  const isReceipt = author.agent === name && returnsReceipt(run.attempt.team?.get(name));
  run.trust.noteAgentText(describeAuthor(author), isReceipt);
  return untrusted(`agent ${name}`, short);
}

/** The transcript keeps the line that the model has read, so an undo that ends later changes no request. */
function withReport(text: string, record: CallRecord | undefined): string {
  const reported = addReportLine(text, record?.reports, record?.account);
  wording(reported.slice(text.length + 1));
  return reported;
}
