/** The model and the booking service. They run in the benchmark's own process, and check the work of each task. */
const { deepStrictEqual, ok, strictEqual } = require('node:assert');
const { once } = require('node:events');
const { createServer } = require('node:http');
const { text } = require('node:stream/consumers');
const { setTimeout: delay } = require('node:timers/promises');
const { makeText } = require('../chat/work');
const { DELEGATE_NAMES, TOOL_NAMES } = require('./team');
const { makeResult } = require('./tools');

const FINDINGS = makeText('findings', 100);
const WRONG = 'A result is missing or wrong.';

const makeReport = (topic) => `Report on ${topic}: ${FINDINGS}`;

function makeCall(name, topic) {
  const called = { name, arguments: JSON.stringify({ topic }) };
  return { id: `call_${name}_${topic}`, type: 'function', function: called };
}

/** The script of one task, and what the task has done so far. */
class ExpectedTask {
  modelCalls = 0;
  bookings = [];
  /** The worker that made each last call of a delegate: `first` or `second`. */
  #reporters = [];

  /**
   * `latency` is the time of a model call in ms. Each model call of a delegate waits for `beforeDelegateCall()`.
   * `onReporting(callers)` runs when all delegates are in their last call. `onRepeat` runs if such a call comes again.
   */
  constructor(id, { delegates, latency, ...hooks }) {
    Object.assign(this, { id, latency }, hooks);
    this.topics = Array.from({ length: delegates }, (_, at) => `${id}-${at}`);
    this.neededCalls = 2 + delegates * (TOOL_NAMES.length + 1);
    this.answer = `Summary of ${id}: ${FINDINGS}`;
  }

  supervise(results) {
    const nameOf = (at) => DELEGATE_NAMES[at % DELEGATE_NAMES.length];
    if (results.length === 0)
      return { tool_calls: this.topics.map((topic, at) => makeCall(nameOf(at), topic)) };
    const isComplete = this.topics.every((topic, at) => results[at]?.includes(makeReport(topic)));
    return { content: isComplete ? this.answer : WRONG };
  }

  delegate(topic, results, caller = 'first') {
    const next = TOOL_NAMES[results.length];
    if (next !== undefined) return { tool_calls: [makeCall(next, topic)] };
    this.#reporters.push(caller);
    if (this.#reporters.length === this.topics.length) this.onReporting?.(this.#reporters);
    if (this.#reporters.length > this.topics.length) this.onRepeat?.();
    const isComplete = TOOL_NAMES.every((tool, at) => results[at].includes(makeResult(tool, topic)));
    return { content: isComplete ? makeReport(topic) : WRONG };
  }

  /** Throws unless the task has done all its work once. A kill may repeat the calls that it has interrupted. */
  check(answer) {
    strictEqual(answer, this.answer);
    strictEqual(this.bookings.length, this.topics.length);
    deepStrictEqual(new Set(this.bookings), new Set(this.topics));
    const needed = this.neededCalls;
    const interrupted = this.onReporting ? this.topics.length : 0;
    ok(this.modelCalls <= needed + interrupted, `Expected ${needed} model calls, got ${this.modelCalls}`);
  }
}

/** Responds as a Chat Completions server. A stream has the whole message in one piece. */
function respond(response, reply, { isStream, requestBytes }) {
  const prompt = Math.floor(requestBytes / 4);
  const usage = { prompt_tokens: prompt, completion_tokens: 100, total_tokens: prompt + 100 };
  const calls = reply.tool_calls?.map((call, index) => ({ index, ...call }));
  const choice = {
    index: 0,
    [isStream ? 'delta' : 'message']: { role: 'assistant', content: reply.content, tool_calls: calls },
    finish_reason: calls ? 'tool_calls' : 'stop',
  };
  const body = JSON.stringify({ id: 'c', model: 'team', choices: [choice], usage });
  response.writeHead(200, { 'content-type': isStream ? 'text/event-stream' : 'application/json' });
  response.end(isStream ? `data: ${body}\n\ndata: [DONE]\n\n` : body);
}

/** Starts the server. `expect(options)` returns a new {@link ExpectedTask}, whose id is its prompt. */
async function startWorld() {
  const tasks = new Map();
  const handle = async (request, response) => {
    const body = await text(request);
    if (request.url.endsWith('/book')) {
      tasks.get(body.split('-')[0]).bookings.push(body);
      response.writeHead(204).end();
      return;
    }
    const { messages, stream: isStream } = JSON.parse(body);
    const prompt = JSON.stringify(messages.find(({ role }) => role === 'user').content);
    const [topic, id] = /(trip\d+)(?:-\d+)?/.exec(prompt);
    const task = tasks.get(id);
    task.modelCalls += 1;
    const results = messages.filter(({ role }) => role === 'tool').map(({ content }) => content);
    const caller = request.url.startsWith('/second/') ? 'second' : 'first';
    if (topic !== id && task.beforeDelegateCall) await task.beforeDelegateCall();
    const reply = topic === id ? task.supervise(results) : task.delegate(topic, results, caller);
    if (task.latency > 0) await delay(task.latency);
    respond(response, reply, { isStream, requestBytes: body.length });
  };
  const server = createServer({ keepAliveTimeout: 300_000, noDelay: true }, (request, response) => {
    handle(request, response).catch((error) => response.writeHead(400).end(error.message));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${server.address().port}/v1`,
    secondUrl: `http://127.0.0.1:${server.address().port}/second/v1`,
    expect(options) {
      const task = new ExpectedTask(`trip${tasks.size}`, options);
      tasks.set(task.id, task);
      return task;
    },
    close: () => server.close().closeAllConnections(),
  };
}

module.exports = { ExpectedTask, startWorld };
