// A made-up system for the tests of the benchmark. It calls the real model server, and has ways that cheat.
const { spawn } = require('node:child_process');
const { once } = require('node:events');
const { drive } = require('../../../bench/peers/driver');
const { answerTo, inLanes, mapConcurrently } = require('../../../bench/peers/work');

const SERVER = 'globalThis.kept = Buffer.alloc(200 * 1024 * 1024, 1); console.log(); process.stdin.resume()';

async function ask({ text }) {
  const body = JSON.stringify({ model: 'instant', messages: [{ role: 'user', content: text }] });
  const response = await fetch(`${process.env.CADRE_MODEL_URL}/chat/completions`, { method: 'POST', body });
  return (await response.json()).choices[0].message.content;
}

drive(async () => {
  const server = spawn(process.execPath, ['-e', SERVER]);
  await once(server.stdout, 'data');
  const honest = ({ rows, atOnce }) => inLanes(rows, atOnce, (lane) => mapConcurrently(lane, 1, ask));
  return {
    versions: String(server.pid),
    tasks: { right: (_, input) => input, wrong: () => 'other' },
    lists: {
      honest,
      short: async (list) => (await honest(list)).slice(0, -1),
      reversed: async (list) => (await honest(list)).toReversed(),
      cached: ({ rows }) => rows.map(({ text }) => answerTo(text)),
    },
  };
});
