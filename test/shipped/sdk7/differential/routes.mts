// The same chat route, with the AI SDK alone and with Cadre.
import type { UIMessage } from 'ai';
import { CadreClient } from 'cadre/client';
import { chatHandler } from 'cadre/http';
import { type Setup, createModel, createTools } from './setups.mts';

export type Route = (request: Request) => Promise<Response>;

const errorText = () => 'That did not work.';

export function sdkRoute(setup: Setup): Route {
  const { sdk, kind } = setup;
  return async (request) => {
    const { messages: originalMessages } = (await request.json()) as { messages: UIMessage[] };
    const stream = sdk.createUIMessageStream({
      originalMessages,
      async execute({ writer }) {
        const tools = createTools(setup, (part) => writer.write(part));
        const settings = { model: createModel(setup), tools, stopWhen: sdk.stepCountIs(20) };
        const messages = await sdk.convertToModelMessages(originalMessages, { tools });
        const result = kind === 'tools' ? sdk.streamText({ ...settings, messages }) : await new sdk.ToolLoopAgent(settings).stream({ messages });
        writer.merge(result.toUIMessageStream({ sendSources: true, onError: errorText }));
      },
    });
    return sdk.createUIMessageStreamResponse({ stream });
  };
}

/** The id of a chat starts with the name of its agent. */
export const cadreRoute = chatHandler({
  client: () => CadreClient.connect({ cadre: 'differential' }),
  authorize: (_request, { chatId }) => ({ thread: chatId, agent: chatId.split('_')[0], approver: 'ada' }),
  files: { route: '/api/chat' },
  errorText,
});
