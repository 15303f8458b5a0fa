/** The agents and prompts of the model's bill, which all systems share. A workflow bundle imports this file. */
const { INSTRUCTIONS, makeText } = require('../../chat/work');
const { rowsOf } = require('../../peers/work');
const { DELEGATE, DELEGATE_NAMES, SUPERVISOR, TOOL_NAMES } = require('../team');

const LOOP_CALLS = 12;
const ROWS_AT_ONCE = 20;
const MAX_STEPS = 20;

/** The model of each provider. */
const MODELS = { anthropic: 'claude-sonnet-5-6', openai: 'gpt-6.2-sol' };

/** The agent that gets the prompts of a workload has the workload's name. */
const AGENTS = {
  team: { instructions: SUPERVISOR, tools: [], delegates: DELEGATE_NAMES },
  delegate: { instructions: DELEGATE, tools: TOOL_NAMES, delegates: [] },
  loop: { instructions: INSTRUCTIONS, tools: ['read'], delegates: [] },
  chat: { instructions: INSTRUCTIONS, tools: [], delegates: [] },
  // The model server counts four bytes as a token.
  rows: { instructions: `Classify. ${makeText('rules', 6000)}`.slice(0, 20_000), tools: [], delegates: [] },
};

const listQuestions = (turns) =>
  Array.from({ length: turns }, (_, turn) => `Question ${turn}: ${makeText(`question ${turn}`, 20)}`);
const listRows = (count) => rowsOf(count).map(({ text }) => text);

module.exports = { AGENTS, LOOP_CALLS, MAX_STEPS, MODELS, ROWS_AT_ONCE, listQuestions, listRows };
