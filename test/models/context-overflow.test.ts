import { PromptShortener } from '../../src/models/call/context-overflow';

const usage = (total: number) => ({
  inputTokens: { total, noCache: undefined, cacheRead: undefined, cacheWrite: undefined },
  outputTokens: { total: 1, text: undefined, reasoning: undefined },
});
const prompt = (length: number) => [
  { role: 'user' as const, content: [{ type: 'text' as const, text: 'word '.repeat(length / 5) }] },
];

test('an answer of Ollama to the end of a prompt is reported once', () => {
  const said: string[] = [];
  const room = new PromptShortener((rationale) => said.push(rationale));
  room.checkRead('ollama/small', prompt(16_000), usage(4000));
  room.checkRead('vllm/small', prompt(80_000), usage(4096));
  expect(said).toEqual([]);
  room.checkRead('ollama/small', prompt(80_000), usage(4096));
  room.checkRead('ollama/small', prompt(90_000), usage(4096));
  expect(said).toEqual([
    'Ollama read only the last 4096 tokens of the prompt. Set OLLAMA_CONTEXT_LENGTH to a higher value on its server',
  ]);
});
