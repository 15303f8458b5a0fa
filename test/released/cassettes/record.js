// Records the scenarios with a built checkout of a release, and writes RELEASE.json.gz with one cassette per scenario.
// Usage: node record.js CHECKOUT RELEASE
const { once } = require('node:events');
const { mkdtempSync, readFileSync, rmSync, writeFileSync } = require('node:fs');
const { createServer } = require('node:http');
const { tmpdir } = require('node:os');
const { join, resolve } = require('node:path');
const { gzipSync } = require('node:zlib');
const { connectModels, listScenarios, makeKit } = require('./scenarios');

const [checkout, release] = process.argv.slice(2);
const cadre = require(resolve(checkout, 'dist'));
const client = require(resolve(checkout, 'dist/client'));
const testing = require(resolve(checkout, 'dist/testing'));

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

function startScript(replies) {
  let calls = 0;
  return testing.ScriptedModel.start((request) => {
    const reply = typeof replies === 'function' ? replies(request) : (replies[calls++] ?? 'Done.');
    if (Array.isArray(reply))
      return { kind: 'answer', toolCalls: reply.map(([name, input]) => ({ name, input })) };
    if (typeof reply !== 'string') return reply;
    return reply.startsWith('{') ? { kind: 'answer', output: JSON.parse(reply) } : reply;
  });
}

async function record({ model, replies, run }) {
  const folder = mkdtempSync(join(tmpdir(), 'cadre-cassette-'));
  const provider = await (model === 'google' ? startGoogle() : startScript(replies));
  try {
    connectModels({ openai: provider.url, anthropic: provider.url, compatible: provider.url });
    const path = join(folder, 'cassette.json');
    const cassette = await testing.Cassette.open(path, { mode: 'record' });
    connectModels(cassette);
    await run(makeKit({ cadre, testing, client, model, folder }));
    await cassette.close();
    return readFileSync(path, 'utf8');
  } finally {
    await provider.close();
    rmSync(folder, { recursive: true });
  }
}

async function main() {
  const cassettes = {};
  for (const scenario of listScenarios(release)) cassettes[scenario.title] = await record(scenario);
  writeFileSync(join(__dirname, `${release}.json.gz`), gzipSync(JSON.stringify(cassettes)));
}

void main();
