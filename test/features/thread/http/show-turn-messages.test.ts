import type { UIMessage } from 'ai';
import { type TurnEndEvent, defineTeam, modelAgent } from '../../../../src';
import { showTurnMessages } from '../../../../src/features/thread/http/show-turn-messages';

test('`onTurnEnd` gets an attachment with the link that its handler has recorded', () => {
  const file = { type: 'file', mediaType: 'image/png', filename: 'a.png' };
  const ui = { parts: [file], filesUrl: '/api/chat/c/files' };
  const [message] = showTurnMessages([{ id: 'm', turn: 't', role: 'user', text: '', parts: [], ui }]);
  expect(message).toEqual({ id: 'm', role: 'user', parts: [{ ...file, url: '/api/chat/c/files/t/0' }] });
});

test("a team needs no cast for the SDK's type of messages", () => {
  type ShopMessage = UIMessage<
    { trace: string },
    { order: number },
    { find: { input: string; output: number } }
  >;
  const define = (model: string, save: (messages: readonly ShopMessage[]) => void) =>
    defineTeam({
      agents: [
        modelAgent({
          name: 'shop',
          description: 'Helps',
          instructions: 'Help.',
          model,
          prepare: () => ({ model }),
        }),
      ],
      onTurnEnd: ({ messages }: TurnEndEvent<ShopMessage>) => save(messages),
    });
  expect(define('openai/gpt-6-luna', jest.fn()).agents).toHaveLength(1);
});
