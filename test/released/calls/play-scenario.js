// Runs one attempt of a scenario. `entries` has `cadre`, `testing`, `MemoryArtifacts`, the SDK `ai` and its `version`.
const { connectModels } = require('../cassettes/scenarios');
const { SCENARIOS } = require('./scenarios');

async function startProvider({ ScriptedModel }) {
  const provider = await ScriptedModel.start(() => 'No scenario is running.');
  connectModels({ openai: provider.url, anthropic: provider.url, compatible: provider.url });
  return provider;
}

function makeReply(replies = [], request) {
  const reply = typeof replies === 'function' ? replies(request) : (replies[request.turn - 1] ?? 'Done.');
  if (!Array.isArray(reply)) return reply;
  const toolCalls = reply.map(([name, input], index) => ({
    id: `call_${request.turn}_${index}`,
    name,
    input,
  }));
  return { kind: 'answer', toolCalls };
}

/** Returns the output, and the `work` for which the attempt has found no record. Calls `onWork` before each piece. */
async function runAttempt(entries, provider, title, options, onWork = () => undefined) {
  const { replies, define } = SCENARIOS[title];
  const work = [];
  const note = (piece) => (onWork(piece), work.push(piece));
  const checksBefore = provider.recoveryChecks.length;
  provider.becomes((request) => (note(`request ${request.turn}`), makeReply(replies, request)));
  const { output } = await entries.testing.callAgent(define({ ...entries, note }), 'Hello.', options);
  return { output, work, recoveryChecks: provider.recoveryChecks.length - checksBefore };
}

/** Runs the second attempt. `objects` has the name and the base64 of each object that the first one has stored. */
function continueScenario(entries, provider, title, objects) {
  const artifacts = new entries.MemoryArtifacts();
  for (const [name, base64] of objects) artifacts.contents.set(name, Buffer.from(base64, 'base64'));
  return runAttempt(entries, provider, title, { artifacts, attempt: 2 });
}

module.exports = { continueScenario, runAttempt, startProvider };
