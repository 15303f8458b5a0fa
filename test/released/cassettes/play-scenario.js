// Records and replays one scenario. `entries` has the entry points of one version: `cadre`, `testing` and `client`.
const { once } = require('node:events');
const { mkdtempSync, readFileSync, rmSync, writeFileSync } = require('node:fs');
const { createServer } = require('node:http');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { connectModels, makeKit } = require('./scenarios');

/** `ScriptedModel` does not have Google's format. */
async function startGoogle() {
  const answer = {
    candidates: [{ content: { role: 'model', parts: [{ text: 'Done.' }] }, finishReason: 'STOP' }],
    usageMetadata: { promptTokenCount: 10, candidatesTokenCount: 2 },
  };
  const server = createServer((_request, response) => response.end(JSON.stringify(answer)));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { url: `http://127.0.0.1:${server.address().port}`, close: () => server.close() };
}

function startScript(testing, replies) {
  let calls = 0;
  return testing.ScriptedModel.start((request) => {
    const reply = typeof replies === 'function' ? replies(request) : (replies[calls++] ?? 'Done.');
    if (Array.isArray(reply))
      return { kind: 'answer', toolCalls: reply.map(([name, input]) => ({ name, input })) };
    if (typeof reply !== 'string') return reply;
    return reply.startsWith('{') ? { kind: 'answer', output: JSON.parse(reply) } : reply;
  });
}

async function inFolder(work) {
  const folder = mkdtempSync(join(tmpdir(), 'cadre-cassette-'));
  try {
    return await work(folder, join(folder, 'cassette.json'));
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Returns the text of the cassette. */
async function recordScenario(entries, { model, replies, run }) {
  const { testing } = entries;
  const provider = await (model === 'google' ? startGoogle() : startScript(testing, replies));
  try {
    return await inFolder(async (folder, path) => {
      connectModels({ openai: provider.url, anthropic: provider.url, compatible: provider.url });
      const cassette = await testing.Cassette.open(path, { mode: 'record' });
      connectModels(cassette);
      await run(makeKit({ ...entries, model, folder }));
      await cassette.close();
      return readFileSync(path, 'utf8');
    });
  } finally {
    await provider.close();
  }
}

/** Returns the messages of the requests that have no recording, and the text of the cassette afterwards. */
function replayScenario(entries, { model, run }, text, mode = 'replay') {
  return inFolder(async (folder, path) => {
    writeFileSync(path, text);
    const cassette = await entries.testing.Cassette.open(path, { mode });
    connectModels(cassette);
    try {
      await run(makeKit({ ...entries, model, folder }));
    } catch (error) {
      if (cassette.misses.length === 0) throw error;
    } finally {
      await cassette.close().catch(() => undefined);
    }
    return { misses: cassette.misses.map(({ message }) => message), text: readFileSync(path, 'utf8') };
  });
}

module.exports = { recordScenario, replayScenario };
