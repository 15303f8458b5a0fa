// Offers the tasks of cadre.config.ts as MCP tools, on standard input and output. Temporal has all the state, so
// this process can restart at any time.
const { randomUUID } = require('node:crypto');
const { join } = require('node:path');
const { setTimeout: delay } = require('node:timers/promises');
const { McpServer, inputRequired, inputResponse } = require('@modelcontextprotocol/server');
const { serveStdio } = require('@modelcontextprotocol/server/stdio');
const { CadreClient } = require('cadre/client');
const { importConfig } = require('cadre/worker');
const { z } = require('zod');

/** Time that a call waits for a result or a question, before it returns the status `working`. */
const WAIT_MILLISECONDS = 2000;
const POLL_MILLISECONDS = 250;
const ENDED = ['completed', 'failed', 'compensated', 'cancelled', 'terminated'];

/** The prefix keeps clients away from tasks that were not started through MCP. */
const taskId = z.object({ id: z.string().startsWith('mcp-').describe('The id that the start returned') });

function createServer(client, tasks) {
  const server = new McpServer({ name: client.cadre, version: '1.0.0' });

  for (const { name, description, input } of tasks) {
    const { inputSchema, readInput } = toToolInput(input);
    // The SDK checks the input before it calls the function, so invalid input starts nothing.
    server.registerTool(name, { description, inputSchema }, async (checked) =>
      report(await client.start(name, readInput(checked), { id: `mcp-${randomUUID()}` })),
    );
  }

  server.registerTool(
    'get_task',
    {
      description: 'Returns the status of a task, and its result if it has completed',
      inputSchema: taskId,
      annotations: { readOnlyHint: true },
    },
    ({ id }) => report(client.task(id)),
  );

  server.registerTool(
    'answer_task',
    { description: 'Shows the open question of a task to the user, who answers it', inputSchema: taskId },
    ({ id }, { mcpReq }) => askUser(client.task(id), mcpReq.inputResponses),
  );

  server.registerTool(
    'cancel_task',
    { description: 'Cancels a task', inputSchema: taskId },
    async ({ id }) => {
      await client.task(id).cancel();
      return report(client.task(id));
    },
  );

  return server;
}

/** Adapts the schema of a task. MCP tools take only objects, so any other input becomes the field `input`. */
function toToolInput({ '~standard': schema }) {
  const json = schema.jsonSchema.input({ target: 'draft-2020-12' });
  const isObject = json.type === undefined || json.type === 'object';
  const readInput = (value) => (isObject ? value : value.input);
  const { $schema, $defs, ...field } = json;
  const wrapped = { $schema, $defs, type: 'object', properties: { input: field }, required: ['input'] };
  // The value stays unchanged, because the task parses its input again.
  const validate = async (value) => {
    const { issues } = await schema.validate(readInput(value));
    return issues === undefined ? { value } : { issues };
  };
  const jsonSchema = { input: () => (isObject ? json : wrapped) };
  return { inputSchema: { '~standard': { ...schema, validate, jsonSchema } }, readInput };
}

/** Waits briefly for the task, and returns its status as the result of a tool. */
async function report(task) {
  const deadline = Date.now() + WAIT_MILLISECONDS;
  let status = await readStatus(task);
  while (status.status === 'working' && Date.now() < deadline) {
    await delay(POLL_MILLISECONDS);
    status = await readStatus(task);
  }
  const structuredContent = { id: task.id, ...status };
  const content = [{ type: 'text', text: JSON.stringify(structuredContent) }];
  return { content, structuredContent, isError: status.status === 'failed' };
}

async function readStatus(task) {
  const { state } = await task.describe();
  const { kind, failure } = state.phase;
  if (kind === 'completed') return { status: 'completed', result: await task.result() };
  if (kind === 'cancelled') return { status: 'cancelled' };
  if (ENDED.includes(kind)) return { status: 'failed', error: failure?.message ?? kind };
  const question = await findQuestion(task, state);
  if (question !== undefined)
    return { status: 'input_required', question: question.text, next: 'Call answer_task' };
  if (kind === 'needsAttention') return { status: 'needs_attention', error: failure.message };
  return { status: 'working', next: 'Call get_task later' };
}

/** Returns the first open question or approval of a task, or undefined if there is none. */
async function findQuestion(task, { phase, steps }) {
  const step = Object.keys(steps).find((id) => ['asking', 'awaitingApproval'].includes(steps[id].kind));
  if (step === undefined || phase.kind === 'cancelling') return undefined;
  try {
    const asked = await task.question(step);
    // The approval of a tool has the tool's input in `about`.
    const about = asked.about === undefined ? '' : `\n${JSON.stringify(asked.about)}`;
    if (asked.kind === 'question') return { ...asked, text: `${asked.question}${about}` };
    return {
      ...asked,
      text: `Run ${asked.agent} with ${JSON.stringify(asked.input)}?`,
      options: ['yes', 'no'],
    };
  } catch (error) {
    if (error.type === 'NotAsked') return undefined; // answered in the meantime
    throw error;
  }
}

/** Asks by elicitation: the client shows a form, and repeats the call with the user's response. */
async function askUser(task, responses) {
  const question = await findQuestion(task, (await task.describe()).state);
  if (question === undefined) return report(task);
  const { step, hash, text, options } = question;
  // With this key, a late response cannot answer another question.
  const key = `${step}:${hash}`;
  const response = inputResponse(responses, key);
  if (response.kind === 'missing') {
    const requestedSchema = z.object({ answer: options === undefined ? z.string() : z.enum(options) });
    return inputRequired({
      inputRequests: { [key]: inputRequired.elicit({ message: text, requestedSchema }) },
    });
  }
  // Cadre checks the answer. If the user closes the form, the question stays open.
  if (response.action === 'accept') await task.answer(step, response.content?.answer, { hash });
  return report(task);
}

async function main() {
  const { cadre, tasks } = await importConfig(process.argv[2] ?? join(__dirname, 'cadre.config.ts'));
  const client = await CadreClient.connect({ cadre });
  serveStdio(() => createServer(client, tasks));
  process.stdin.once('end', () => void client.close());
}

main().catch((error) => {
  console.error(error.message);
  process.exitCode = 1;
});
