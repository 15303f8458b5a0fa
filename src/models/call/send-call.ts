/** Sends a model call to its provider, and converts the answer to and from the form in which it is recorded. */
import type {
  LanguageModelV3,
  LanguageModelV3CallOptions,
  LanguageModelV3GenerateResult,
  SharedV3Headers,
} from '@ai-sdk/provider';
import type { AgentContext } from '../../activities/agent-context';
import { omitUndefined } from '../../core/values/omit-undefined';
import { noteContent } from '../../activities/attempt/attempt-state';
import { createAsk } from './ask-model';
import { type DescribeTool, withoutBytes } from '../streams/chat-pieces';
import { billedUsage } from '../cost/billed-usage';
import type { NamedRequest } from '../file-names/named-request';
import { type HoldTest, showAnswer, showPieces } from '../streams/live-answers';
import { modelFailure } from './model-failure';
import { logDroppedPictures, logDroppedReasoning } from '../providers/bound-reasoning';
import { convertRequestFiles } from '../providers/convert-files';
import { withSupportedEffort } from '../providers/supported-effort';
import type { PromptReuse } from '../providers/prompt-caching';
import { withTextFiles } from '../providers/text-files';
import { type OnPiece, isContent } from '../streams/streamed';
import { noteMiddlewareLimit } from './middleware-limit';
import { watchModel } from './model-outages';
import type { PricedModel } from './price-call';

type Answer = LanguageModelV3GenerateResult;
export type SendContext = Pick<AgentContext, 'signal' | 'stream' | 'decide' | 'log'>;

export interface OpenModel extends PricedModel {
  readonly model: LanguageModelV3;
  /** True: stream answers to the task's readers. A function gets the pieces instead. `ifRequired`: see `createAsk`. */
  readonly stream: boolean | 'ifRequired' | OnPiece;
  /** Gets the part of the response that is not recorded. */
  readonly live?: LiveResponse;
  /** Resolves the names of files in the answer, before it is shown or recorded. */
  readonly named?: NamedRequest | undefined;
  readonly reuse?: PromptReuse;
}

/** Headers can hold cookies and keys. So they bypass the record, and only the attempt that has sent the call has them. */
export interface LiveResponse {
  headers?: SharedV3Headers | undefined;
}

interface SendListeners {
  /** Gets each piece of a streamed answer. */
  readonly countPiece?: OnPiece;
  readonly describe?: DescribeTool;
  readonly mustHold?: HoldTest | undefined;
}

/** Returns the answer to record. Throws ModelRefused or ModelUnavailable. */
export async function sendCall(
  { name, model, stream, live, named, reuse, hasMiddleware }: OpenModel,
  params: LanguageModelV3CallOptions,
  context: SendContext,
  { countPiece, describe, mustHold }: SendListeners = {},
): Promise<Answer> {
  const send = async (onPiece?: OnPiece | 'ifRequired'): Promise<Answer> => {
    let warnings: Answer['warnings'] | undefined;
    const listen: typeof onPiece =
      typeof onPiece === 'function'
        ? (part) => {
            if (part.type === 'stream-start') warnings = part.warnings;
            if (isContent(part)) noteContent(context);
            countPiece?.(part);
            onPiece(named && part.type === 'tool-call' ? named.resolve(part) : part);
          }
        : onPiece;
    try {
      const readable = withTextFiles(convertRequestFiles(params, model), model.provider);
      const request = withSupportedEffort(readable, name, model.provider);
      const answer = await createAsk(model, name, listen, context.log, { ...reuse, hasMiddleware })(request);
      if (live !== undefined) live.headers = answer.response?.headers;
      const noted = params.maxOutputTokens === undefined ? noteMiddlewareLimit(answer) : answer;
      const content = noted.content.map((part) =>
        named && part.type === 'tool-call' ? named.resolve(part) : part,
      );
      return toRecord({ ...noted, content, warnings: warnings ?? answer.warnings });
    } catch (error) {
      context.signal.throwIfAborted();
      throw modelFailure(error, name);
    }
  };
  const sending = stream === true ? showPieces(context, send, describe, mustHold) : send(stream || undefined);
  return watchModel(name, params.abortSignal, sending);
}

/** Shows a recorded answer to the task's readers, and returns it in the form of the AI SDK. */
export function receiveAnswer(
  recorded: Answer,
  context: SendContext,
  { headers }: LiveResponse = {},
): Answer {
  const answer = showAnswer(context, recorded);
  logDroppedReasoning(answer, context);
  logDroppedPictures(answer, context);
  const timestamp = answer.response?.timestamp;
  if (timestamp === undefined && headers === undefined) return answer;
  const date = timestamp === undefined ? undefined : new Date(timestamp);
  return { ...answer, response: { ...answer.response, ...omitUndefined({ timestamp: date, headers }) } };
}

/** Returns an answer without headers and bodies. */
function toRecord({ content, finishReason, usage, providerMetadata, response, warnings }: Answer): Answer {
  const { id, timestamp, modelId } = response ?? {};
  const { raw: _raw, ...tokens } = billedUsage(usage);
  return {
    content: content.map(withoutBytes),
    finishReason,
    usage: tokens,
    ...omitUndefined({ providerMetadata }),
    response: omitUndefined({ id, timestamp, modelId }),
    warnings,
  };
}
