/** One call of `context.model`. It has the steps of `call/call-model.ts`, without a list of models or a transcript. */
import type { LanguageModelV3CallOptions, LanguageModelV3GenerateResult } from '@ai-sdk/provider';
import type { AgentContext } from '../../activities/agent-context';
import { priceCall } from '../call/price-call';
import { type OpenModel, type SendContext, receiveAnswer, sendCall } from '../call/send-call';
import { filterWarnings } from '../call/warnings';
import { PromptShortener } from '../context-overflow';
import { noteWindow } from '../context-window';
import { outputTokensFor } from '../cost/output-tokens';
import { showToolResults } from '../live-answers';

/** `context.calls` guards and records the call. `outputTokens`: the limit for a request that sets none. */
export async function callForFramework(
  model: OpenModel,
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
      const recorded = await context.calls.run({
        ...call,
        run: async (reserved) => {
          const sent = limitTo(reserved);
          const answer = await sendCall(model, sent, context, { countPiece });
          return filterWarnings(noteWindow(answer, sent, model.listed), request);
        },
      });
      // The framework owns the conversation, so it gets the answer with its finish reason.
      const overflow = shortener.findOverflow(model.name, recorded);
      if (overflow) context.decide({ type: 'promptShortened', rationale: overflow.message });
      shortener.checkRead(model.name, prompt, recorded.usage);
      return receiveAnswer(recorded, context);
    } catch (error) {
      shortener.shrink(error, request.prompt);
    }
  }
}
