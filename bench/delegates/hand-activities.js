/**
 * The agents of Temporal by hand. Each result of a model or a tool is inserted before the agent continues.
 * This is a lower bound for Cadre's cost: it has no streaming or heartbeats, and a retry would repeat every call.
 */
const { createOpenAICompatible } = require('@ai-sdk/openai-compatible');
const { activityInfo } = require('@temporalio/activity');
const { generateText, stepCountIs, wrapLanguageModel } = require('ai');
const { Pool } = require('pg');
const { z } = require('zod');
const { DELEGATE, DELEGATE_NAMES, SUPERVISOR, TOOL_NAMES } = require('./team');
const { tools } = require('./tools');

const pool = new Pool({ connectionString: process.env.DATABASE_URL, idleTimeoutMillis: 0 });
const inputSchema = z.object({ topic: z.string() });

async function createTable() {
  await pool.query(`CREATE TABLE IF NOT EXISTS results
    (activity text, number bigserial, result text, PRIMARY KEY (activity, number))`);
}

async function insertResult(result) {
  const { workflowExecution, activityId } = activityInfo();
  const values = [`${workflowExecution.workflowId}/${activityId}`, JSON.stringify(result)];
  await pool.query('INSERT INTO results (activity, result) VALUES ($1, $2)', values);
}

const model = wrapLanguageModel({
  model: createOpenAICompatible({ name: 'local', baseURL: process.env.MODEL_URL })('team'),
  middleware: {
    specificationVersion: 'v3',
    async wrapGenerate({ doGenerate }) {
      const result = await doGenerate();
      await insertResult({ content: result.content, usage: result.usage });
      return result;
    },
  },
});

function defineTool(name) {
  const execute = async (input) => {
    const result = await tools[name](input);
    await insertResult(result);
    return result;
  };
  return { description: name, inputSchema, execute };
}

const supervisor = {
  model,
  system: SUPERVISOR,
  tools: Object.fromEntries(DELEGATE_NAMES.map((name) => [name, { description: name, inputSchema }])),
};

const specialist = {
  model,
  system: DELEGATE,
  tools: Object.fromEntries(TOOL_NAMES.map((name) => [name, defineTool(name)])),
  stopWhen: stepCountIs(10),
};

const activities = {
  async supervise(messages) {
    const { text, toolCalls } = await generateText({ ...supervisor, messages });
    return { text, toolCalls };
  },
  async delegate({ topic }) {
    const { text } = await generateText({ ...specialist, prompt: topic });
    return text;
  },
};

module.exports = { activities, createTable };
