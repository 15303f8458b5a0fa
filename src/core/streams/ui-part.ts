/** The parts of an answer in a chat, in the format of the AI SDK's UI messages. Threads store them, so only add fields. */
import { isRefusalMessage } from '../delegation/classify-call';
import { UNFINISHED_TOOL } from '../thread/message';

/** A part that an agent or a tool adds to the answer with `context.stream`. */
export type StreamedPart =
  | {
      readonly type: `data-${string}`;
      /** A later part with the same type and id replaces this one. */
      readonly id?: string | undefined;
      readonly data: unknown;
      /** True: only a page that is open gets the part, and the message does not keep it. Default false. */
      readonly transient?: boolean | undefined;
    }
  | { readonly type: 'source-url'; readonly sourceId: string; readonly url: string; readonly title?: string }
  | {
      readonly type: 'source-document';
      readonly sourceId: string;
      readonly mediaType: string;
      readonly title: string;
      readonly filename?: string;
    }
  | { readonly type: 'file'; readonly mediaType: string; readonly url: string };

export type UiPart = UiText | UiCall | StreamedPart | { readonly type: 'step-start' };

export type UiText = {
  readonly type: 'text' | 'reasoning';
  readonly text: string;
  readonly state: 'streaming' | 'done';
};

/** The facts about a tool that a page needs before the tool runs. */
export type ToolTraits = {
  readonly title?: string;
  readonly toolMetadata?: unknown;
  readonly dynamic?: true;
  /** Present if a call may need an approval. */
  readonly mayAsk?: true;
  /** Another reason why a call may still be open when its step waits. */
  readonly waitsFor?: 'browser' | 'agent' | 'step';
};

/** The traits of a tool that Cadre does not run itself, as in the loop of a framework. */
export const UNKNOWN_TOOL: ToolTraits = { mayAsk: true };

export type UiCall = Omit<ToolTraits, 'dynamic'> & {
  readonly type: `tool-${string}` | 'dynamic-tool';
  /** Present for a dynamic tool. */
  readonly toolName?: string;
  readonly toolCallId: string;
  readonly state:
    | 'input-streaming'
    | 'input-available'
    | 'output-available'
    | 'output-error'
    | 'output-denied';
  /** The JSON so far, while the input streams. */
  readonly rawInput?: string;
  readonly input?: unknown;
  readonly output?: unknown;
  readonly preliminary?: true;
  /** The error for the model. It may contain internals. */
  readonly errorText?: string;
  readonly approval?: { readonly id: string; readonly approved?: boolean };
};

export function isText(part: UiPart): part is UiText {
  return part.type === 'text' || part.type === 'reasoning';
}

export function isCall(part: UiPart): part is UiCall {
  return part.type === 'dynamic-tool' || part.type.startsWith('tool-');
}

export function hasEnded({
  state,
  preliminary,
}: {
  readonly state: string;
  readonly preliminary?: unknown;
}): boolean {
  return state.startsWith('output-') && preliminary !== true;
}

export function toolNameOf({ type, toolName }: UiCall): string {
  return toolName ?? type.slice('tool-'.length);
}

export function makeCall(
  {
    toolCallId,
    tool,
    input,
  }: { readonly toolCallId: string; readonly tool: string; readonly input?: unknown },
  { dynamic, ...traits }: ToolTraits = {},
): UiCall {
  const name = dynamic
    ? ({ type: 'dynamic-tool', toolName: tool } as const)
    : ({ type: `tool-${tool}` } as const);
  return { ...name, ...traits, toolCallId, state: 'input-available', input };
}

/** Returns the call with its final output or error. */
export function endCall(
  {
    output: _output,
    preliminary: _preliminary,
    rawInput: _raw,
    waitsFor,
    mayAsk: _asks,
    approval,
    ...call
  }: UiCall,
  { output = null, error }: { readonly output?: unknown; readonly error?: string },
): UiCall {
  if (error !== undefined && isRefusalMessage(error)) {
    const id = approval?.id ?? call.toolCallId;
    return { ...call, state: 'output-denied', errorText: error, approval: { id, approved: false } };
  }
  const approved = approval && { approval: { ...approval, approved: true } };
  if (error === undefined) return { ...call, state: 'output-available', output, ...approved };
  // A stopped call and a delegate can fail before anyone has answered.
  const hasRun = error !== UNFINISHED_TOOL && waitsFor !== 'agent';
  return { ...call, state: 'output-error', errorText: error, ...(hasRun && approved) };
}
