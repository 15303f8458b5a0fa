/** Connects a tool of the AI SDK to {@link callTool}. */
import { partWriterOf } from '../../activities/streams/part-writer';
import type { AgentLike } from '../../activities/tasks/step';
import { assertNever } from '../../core/values/json';
import { untrusted } from '../../util/untrusted';
import { omitStubs } from '../pictures/omit-stubs';
import { RESULT_BYTES, truncateBytes } from './cut-bytes';
import { describeOutput, isBrowserTool } from './browser-tool';
import { callTool } from './call-tool';
import { flattenTool } from './flatten-tool';
import type { SdkApprovals } from './sdk-approvals';
import { ADDED_TOOL, readModelOutput, recordOutput } from './tool-output';
import type { ToolRun } from './tool-run';
import type { AiTool, ModelOutput, RecordedOutput, ToolContext, ToolRights } from './tool-types';
import { withCopiedInput } from './copy-input';
import { failureInfo } from '../../core/errors/failure-info';
import { ModelVisibleError } from './model-visible-error';
import { userText, wording } from '../../util/wording';

type ToModelOutput = NonNullable<AiTool['toModelOutput']>;

/**
 * Returns the tool with its calls run and recorded by `tools`. Returns it unchanged if the provider runs it.
 */
export function recordedTool(
  name: string,
  given: AiTool,
  rights: ToolRights,
  tools: ToolRun,
  {
    approvals,
    step,
  }: { readonly approvals?: SdkApprovals | undefined; readonly step?: AgentLike | undefined } = {},
): AiTool {
  const tool = flattenTool(given);
  const { execute, needsApproval = false, toModelOutput = plainOutput } = tool;
  const browser = isBrowserTool(tool) ? describeOutput(tool) : undefined;
  if (browser === undefined && execute === undefined) return tool;
  const isAdded = ADDED_TOOL in tool;
  // Some servers give several calls one id.
  const records: (RecordedOutput & { readonly toolCallId: string; readonly input: unknown })[] = [];
  const findRecord = ({ toolCallId, input, output }: Parameters<ToModelOutput>[0]): RecordedOutput => {
    const alike = records.filter((one) => one.toolCallId === toolCallId && one.output === output);
    return alike.findLast((one) => one.input === input) ?? alike.at(-1) ?? {};
  };
  return {
    ...withCopiedInput(tool),
    // The AI SDK would end its loop at a call that needs approval.
    needsApproval: false,
    execute: (parsed: unknown, options: Parameters<NonNullable<typeof execute>>[1]) => {
      const { toolCallId } = options;
      const rule = approvals?.findRule(name, toolCallId);
      const own =
        typeof needsApproval === 'function'
          ? (input: unknown) => needsApproval(input, omitStubs(options))
          : needsApproval;
      let note: string | undefined;
      return callTool(tools, {
        toolCallId,
        name,
        rights,
        browser,
        input: parsed,
        // This result is recorded before the denial. After a crash between the two, it must not let the call run.
        approval:
          rule === undefined ? own : async () => ['user-approval', 'denied'].includes((await rule()).type),
        denial:
          rule && (() => rule().then(({ type, reason = '' }) => (type === 'denied' ? reason : undefined))),
        step,
        run: (context, input) =>
          lastOf(execute?.call(tool, input, { ...omitStubs(options), cadre: context }), context, toolCallId)
            .catch((error: unknown) => {
              if (isAdded || error instanceof ModelVisibleError)
                wording(failureInfo(error).message, { outcome: 'failed' });
              throw error;
            })
            .finally(tools.onReturn),
        toRecord: (output, input) => recordOutput(tool, { toolCallId, input, output }),
        onRecord: (record) => {
          note = record.note;
          records.push({ ...record, toolCallId, input: parsed });
        },
      }).catch((error: unknown) => {
        throw note === undefined ? error : new Error(addNote(failureInfo(error).message, note));
      });
    },
    toModelOutput: async (options: Parameters<ToModelOutput>[0]) => {
      const { maxResultBytes = RESULT_BYTES } = rights;
      const trusted = tools.isTrusted(options.toolCallId, rights);
      const origin = `tool ${name}`;
      const record = findRecord(options);
      const output = readModelOutput(name, record) ?? (await toModelOutput(options));
      const marked = withTexts(output, (text) => {
        const shown = truncateBytes(isAdded ? text : userText(text), maxResultBytes);
        return trusted ? shown : untrusted(origin, shown);
      });
      return withTexts(marked, (text) => addNote(text, record.note));
    },
  } as AiTool;
}

/** Returns the result of a tool. For a tool that reports progress, this is the last value, and a chat shows each. */
export async function lastOf(
  result: unknown,
  context: Pick<ToolContext, 'stream'>,
  toolCallId: string,
): Promise<unknown> {
  if (!isAsyncIterable(result)) return result;
  let last: unknown;
  for await (const one of result) {
    last = one;
    partWriterOf(context)?.updateCall(toolCallId, 'output', one);
  }
  return last;
}

function isAsyncIterable(value: unknown): value is AsyncIterable<unknown> {
  return typeof value === 'object' && value !== null && Symbol.asyncIterator in value;
}

function addNote(text: string, note: string | undefined): string {
  return note === undefined ? text : `${text}\n${wording(note)}`;
}

function plainOutput({ output }: { readonly output: unknown }): ModelOutput {
  return { type: 'text', value: typeof output === 'string' ? output : JSON.stringify(output ?? null) };
}

/** Applies `shown` to all texts of an output. JSON is converted to text. */
function withTexts(output: ModelOutput, shown: (text: string) => string): ModelOutput {
  switch (output.type) {
    case 'text':
    case 'error-text':
      return { ...output, value: shown(output.value) };
    case 'json':
      return { ...output, type: 'text', value: shown(JSON.stringify(output.value)) };
    case 'error-json':
      return { ...output, type: 'error-text', value: shown(JSON.stringify(output.value)) };
    case 'content':
      return {
        ...output,
        value: output.value.map((part) =>
          part.type === 'text' ? { ...part, text: shown(part.text) } : part,
        ),
      };
    case 'execution-denied':
      return output;
  }
  return assertNever(output);
}
