/** The model call of all systems except Cadre. It uses the same AI SDK packages as Cadre. */
const { createOpenAICompatible } = require('@ai-sdk/openai-compatible');
const { generateText } = require('ai');
const { INSTRUCTIONS } = require('./work');

const provider = createOpenAICompatible({ name: 'local', baseURL: process.env.CADRE_MODEL_URL });
const models = { instant: provider('instant'), slow: provider('slow') };

/** Returns the answer of the model `instant` or `slow` for a row. */
async function classify(model, row) {
  return (await generateText({ model: models[model], system: INSTRUCTIONS, prompt: row.text })).text;
}

module.exports = { classify };
