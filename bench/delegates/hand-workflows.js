/** The activities of Cadre's task, by hand: the supervisor, one per delegate, and the supervisor again. */
const { proxyActivities } = require('@temporalio/workflow');

const { delegate, supervise } = proxyActivities({ startToCloseTimeout: '10 minutes' });

async function runCall({ toolCallId, toolName, input }) {
  return {
    type: 'tool-result',
    toolCallId,
    toolName,
    output: { type: 'text', value: await delegate(input) },
  };
}

async function trip(prompt) {
  const question = { role: 'user', content: prompt };
  const { toolCalls } = await supervise([question]);
  const reports = await Promise.all(toolCalls.map(runCall));
  const { text } = await supervise([
    question,
    { role: 'assistant', content: toolCalls },
    { role: 'tool', content: reports },
  ]);
  return text;
}

module.exports = { trip };
