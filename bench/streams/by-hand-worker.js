// A Temporal worker without Cadre. Its activity reads the model's stream, stores nothing, and returns the time of the
// first text.
const { createOpenAICompatible } = require('@ai-sdk/openai-compatible');
const { Worker } = require('@temporalio/worker');
const { streamText } = require('ai');
const { serve } = require('../peers/serve');
const { TUNED } = require('../peers/temporal/settings');

void serve(({ connection, taskQueue, url }) => {
  const model = createOpenAICompatible({ name: 'local', baseURL: url })('writer');
  const step = async (prompt) => {
    let first;
    for await (const _ of streamText({ model, prompt }).textStream) first ??= Date.now();
    return first;
  };
  const workflowsPath = require.resolve('../peers/temporal/workflows');
  return Worker.create({ connection, taskQueue, activities: { step }, workflowsPath, ...TUNED });
});
