/** Runs the chat as a thread, the rows as a batch, and the other workloads as tasks. */
const { CadreClient } = require('../../../dist/client');
const { serveTasks } = require('../serve');
const { ROWS_AT_ONCE } = require('./workloads');

async function runChat(client, { id, agent, prompts }) {
  const thread = client.thread(id, { agent });
  const answers = [];
  for (const prompt of prompts) answers.push(await (await thread.send(prompt)).result());
  return answers;
}

async function runRows(client, { id, agent, prompts }) {
  const rows = prompts.map((text) => ({ text }));
  const answers = [];
  for await (const result of await client.batch({ id, task: `run-${agent}`, rows, atOnce: ROWS_AT_ONCE }))
    answers[result.row - 1] = result.kind === 'completed' ? result.output : result.failure;
  return answers;
}

async function runTask(client, { id, agent, prompts: [text] }) {
  const task = await client.start(`run-${agent}`, { text }, { id });
  return [await task.result()];
}

const RUNNERS = { team: runTask, loop: runTask, chat: runChat, rows: runRows };

async function main() {
  const client = await CadreClient.connect();
  serveTasks((id, { workload, provider, setting, prompts }) =>
    RUNNERS[workload](client, { id, agent: `${workload}-${provider}-${setting}`, prompts }),
  );
}

void main();
