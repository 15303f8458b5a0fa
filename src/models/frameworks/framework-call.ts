/** One call of `context.model`. It has the steps of `call/call-model.ts`, without a list of models or a transcript. */
import type { LanguageModelV3CallOptions, LanguageModelV3GenerateResult } from '@ai-sdk/provider';
import type { AgentContext } from '../../activities/agent-context';
import { priceCall } from '../call/price-call';
import {
  type LiveResponse,
  type OpenModel,
  type SendContext,
  receiveAnswer,
  sendCall,
} from '../call/send-call';
import { filterWarnings } from '../call/warnings';
import { PromptShortener } from '../call/context-overflow';
import { noteWindow } from '../call/context-window';
import { outputTokensFor } from '../cost/output-tokens';
import { showToolResults } from '../streams/live-answers';
import { withReasoningOption } from '../providers/reasoning-effort';

interface FrameworkModel extends OpenModel {
  /** True if the model was given by its name, and not as an object. */
  readonly isByName?: boolean;
}

/** `context.calls` guards and records the call. `outputTokens`: the limit for a request that sets none. */
export async function callForFramework(
  model: FrameworkModel,
  request: LanguageModelV3CallOptions,
  context: SendContext & Pick<AgentContext, 'calls'>,
  outputTokens = outputTokensFor(model.name),
): Promise<LanguageModelV3GenerateResult> {
  const shortener = new PromptShortener((rationale) =>
    context.decide({ type: 'promptShortened', rationale }),
  );
  for (;;) {
    const prompt = shortener.fit(request.prompt);
    try {
      context.signal.throwIfAborted();
      const { call, limitTo, countPiece } = priceCall(model, { ...request, prompt }, outputTokens);
      showToolResults(context, prompt);
      const live: LiveResponse = {};
      const recorded = await context.calls.run({
        ...call,
        run: async (reserved) => {
          // The effort is added only here, so that the call keeps the key of its record.
          const limited = limitTo(reserved);
          const sent = model.isByName ? withReasoningOption(limited, model.name) : limited;
          const answer = await sendCall({ ...model, live }, sent, context, { countPiece });
          return filterWarnings(noteWindow(answer, sent, model), request);
        },
      });
      // The framework owns the conversation, so it gets the answer with its finish reason.
      const overflow = shortener.findOverflow(model.name, recorded);
      if (overflow) context.decide({ type: 'promptShortened', rationale: overflow.message });
      shortener.checkRead(model.name, prompt, recorded.usage);
      return receiveAnswer(recorded, context, live);
    } catch (error) {
      shortener.shrink(error, request.prompt);
    }
  }
}
