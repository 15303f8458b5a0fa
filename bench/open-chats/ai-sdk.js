// The AI SDK alone. A message `{ prompts }` starts one chat per prompt, and gets the number of answers in reply.
const { createOpenAICompatible } = require('@ai-sdk/openai-compatible');
const { streamText } = require('ai');
const { INSTRUCTIONS } = require('./instructions');

const model = createOpenAICompatible({ name: 'local', baseURL: process.env.CADRE_MODEL_URL })('chat');

async function chat({ prompts }) {
  const answers = await Promise.all(
    prompts.map((prompt) => streamText({ model, system: INSTRUCTIONS, prompt }).text),
  );
  process.send(answers.filter((answer) => answer.startsWith('word')).length);
}

process.on('message', (message) => void chat(message));
process.once('disconnect', () => process.exit());
