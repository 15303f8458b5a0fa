/**
 * A local model for the clerk that needs no API key. Its replies come from a script. Start it with
 * `node examples/model-agent/scripted.js`.
 */
const { ScriptedModel } = require('cadre/testing');

const PORT = 8397;

/**
 * Looks up the order, asks a person, and decides by the answer.
 * @type {import('cadre/testing').Script}
 */
const script = ({ turn, messages }) => {
  if (turn === 1) return { kind: 'answer', toolCalls: [{ name: 'order', input: { id: 'A-17' } }] };
  if (turn === 2) {
    const input = { dollars: 120, why: 'Shipped on 2026-11-09, and not arrived.' };
    return { kind: 'answer', toolCalls: [{ name: 'askPerson', input }] };
  }
  const agreed = messages.at(-1)?.text.includes('"answer":"yes"');
  const output = agreed
    ? { decision: 'refund', reason: 'The lamp has not arrived, and a person agreed.' }
    : { decision: 'resend', reason: 'The lamp has not arrived, and no refund was agreed to.' };
  return { kind: 'answer', output };
};

async function main() {
  const { url } = await ScriptedModel.start(script, { port: PORT, strict: true });
  console.log('Serves a scripted model until it is stopped. For the worker:');
  console.log(`export CADRE_MODEL=openai/gpt-6-luna OPENAI_BASE_URL=${url} OPENAI_API_KEY=any`);
}

if (require.main === module) void main();

module.exports = { script };
