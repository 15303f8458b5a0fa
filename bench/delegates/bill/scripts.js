/**
 * The model's side of each workload. A function returns the `prompts`, the model's `script`, the number of `calls`,
 * and `check(answers)`. A script throws if a request lacks a part of its conversation, so no system saves by omitting text.
 */
const { deepStrictEqual, ok } = require('node:assert');
const { makeText } = require('../../chat/work');
const { answerTo } = require('../../peers/work');
const { makeResult } = require('../tools');
const { AGENTS, LOOP_CALLS, listQuestions, listRows } = require('./workloads');

const listTexts = (messages, wanted) =>
  messages.filter(({ role }) => role === wanted).map(({ text }) => text);

function checkIncludes(texts, expected, subject) {
  const isComplete = expected.every((text, at) => texts[at]?.includes(text));
  ok(isComplete, `Expected the request to have all ${subject}`);
}

function scriptTeam({ world }) {
  const task = world.expect({ delegates: 4, latency: 0 });
  const script = ({ messages, tools }) => {
    const [topic] = /trip\d+(?:-\d+)?/.exec(messages[0].text);
    const results = listTexts(messages, 'tool');
    const reply = topic === task.id ? task.supervise(results) : task.delegate(topic, results);
    // The names of Cadre's delegates have a suffix.
    const toolCalls = reply.tool_calls?.map(({ function: called }) => ({
      name: tools.find(({ name }) => name.startsWith(called.name)).name,
      input: JSON.parse(called.arguments),
    }));
    return { kind: 'answer', text: reply.content, toolCalls };
  };
  return { prompts: [task.id], script, calls: task.neededCalls, check: ([answer]) => task.check(answer) };
}

function scriptLoop() {
  const topics = Array.from({ length: LOOP_CALLS - 1 }, (_, at) => `page ${at}`);
  const script = ({ messages, turn }) => {
    const results = topics.slice(0, turn - 1).map((topic) => makeResult('read', topic));
    checkIncludes(listTexts(messages, 'tool'), results, 'tool results');
    if (turn === LOOP_CALLS) return 'Done.';
    return { kind: 'answer', toolCalls: [{ name: 'read', input: { topic: topics[turn - 1] } }] };
  };
  const check = (answers) => deepStrictEqual(answers, ['Done.']);
  return { prompts: ['Read all pages.'], script, calls: LOOP_CALLS, check };
}

function scriptChat({ turns }) {
  const prompts = listQuestions(turns);
  const expected = prompts.map((question) => makeText(question));
  const script = ({ messages, turn }) => {
    checkIncludes(listTexts(messages, 'user'), prompts.slice(0, turn), 'questions');
    checkIncludes(listTexts(messages, 'assistant'), expected.slice(0, turn - 1), 'earlier answers');
    return expected[turn - 1];
  };
  return { prompts, script, calls: turns, check: (answers) => deepStrictEqual(answers, expected) };
}

function scriptRows({ rows }) {
  const prompts = listRows(rows);
  const script = ({ system, messages }) => {
    checkIncludes([system], [AGENTS.rows.instructions], 'instructions');
    return answerTo(messages[0].text);
  };
  return {
    prompts,
    script,
    calls: rows,
    check: (answers) => deepStrictEqual(answers, prompts.map(answerTo)),
  };
}

const SCRIPTS = { team: scriptTeam, loop: scriptLoop, chat: scriptChat, rows: scriptRows };

module.exports = { SCRIPTS };
