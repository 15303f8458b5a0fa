/**
 * Passes a provider's requests for approval to a person, and adds the responses to the transcript. The transcript is saved
 * only with the next call of the model. So an attempt after a wait or a crash gets the same requests from the record.
 */
import type { ModelMessage, ToolContent } from 'ai';
import { partWriterOf } from '../../activities/streams/part-writer';
import { CadreError } from '../../core/errors/failures';
import { digest } from '../../util/digest';
import { type ProviderApproval, listApprovals } from '../tools/provider-tools';
import { approveCall } from '../tools/tool-approval';
import { withQuestions } from '../tools/tool-questions';
import type { Answer, LoopSettings } from './conversation-options';
import type { Conversing } from './transcript';

/** `answer`: the last step of the transcript. A question ends the attempt until a person has answered it. */
export async function answerApprovals(
  conversation: Conversing<unknown>,
  answer: Answer,
  settings: LoopSettings,
): Promise<void> {
  const { transcript, context, delegation } = conversation;
  const requests = listApprovals(answer);
  if (requests.length === 0) return;
  const names = requests.map(({ toolCall }) => toolCall.toolName).join(', ');
  const asked = `The provider asked for an approval of ${names}`;
  if (delegation?.handsOver)
    return context.decide({
      type: 'toolRefused',
      rationale: `${asked}, which did not run because the model handed the conversation over`,
    });
  if (transcript.state.left <= 0) return;
  const [provider = ''] = answer.model.provider.split('.');
  if (settings.providerOptions?.[provider]?.['store'] === false)
    throw new CadreError(
      'ConfigInvalid',
      `${asked}, and accepts it only for a stored answer. Remove \`store: false\` from \`providerOptions.${provider}\``,
    );
  const responses: ToolContent = [];
  for (const request of requests) responses.push(...(await askPerson(conversation, request)));
  const start = transcript.messages.findLastIndex(({ role }) => role === 'assistant');
  const [calls, results] = transcript.messages.slice(start);
  transcript.cut(start);
  transcript.add(withApprovalIds(calls as ModelMessage, requests), {
    role: 'tool',
    content: [...(results?.role === 'tool' ? results.content : []), ...responses],
  });
}

async function askPerson(
  { context, tools }: Conversing<unknown>,
  { approvalId, toolCall }: ProviderApproval,
): Promise<ToolContent> {
  const { toolCallId, toolName } = toolCall;
  const request = { tool: toolName, toolCallId, input: toolCall.input };
  const use = {
    asker: `${digest(approvalId, 12)}-1`,
    first: tools.trust.countCall(),
    exclusive: true,
  } as const;
  const reason = await withQuestions(tools, use, (ask) =>
    approveCall({ ...context, ask }, request, tools.trust.hasReadUntrusted),
  );
  const response = { type: 'tool-approval-response', approvalId, providerExecuted: true } as const;
  if (reason === undefined) return [{ ...response, approved: true }];
  partWriterOf(context)?.toolResult(toolCallId, { error: reason });
  // The AI SDK would add this result outside of any step. With the id, OpenAI's package does not send it.
  const output = { type: 'execution-denied', reason, providerOptions: { openai: { approvalId } } } as const;
  return [
    { ...response, approved: false, reason },
    { type: 'tool-result', toolCallId, toolName, output },
  ];
}

/** Makes OpenAI's package report the result of an approved call under the id that the person has seen. */
function withApprovalIds(message: ModelMessage, requests: readonly ProviderApproval[]): ModelMessage {
  if (message.role !== 'assistant' || typeof message.content === 'string') return message;
  const content = message.content.map((part) => {
    if (part.type !== 'tool-call') return part;
    const request = requests.find(({ toolCall }) => toolCall.toolCallId === part.toolCallId);
    if (request === undefined) return part;
    const openai = { ...part.providerOptions?.['openai'], approvalRequestId: request.approvalId };
    return { ...part, providerOptions: { ...part.providerOptions, openai } };
  });
  return { ...message, content };
}
