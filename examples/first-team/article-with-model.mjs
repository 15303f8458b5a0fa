import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { ScriptedModel, callTask, crashTest } from 'cadre/testing';

// A local server replaces the provider, so the tests need no key.
const model = await ScriptedModel.start(({ tools, turn }) => {
  if (tools.length === 0) return { kind: 'answer', output: { text: 'The moon moves the sea.' } };
  if (turn > 1) return { kind: 'answer', output: { facts: ['the moon moves the sea'] } };
  return { kind: 'answer', toolCalls: [{ name: 'encyclopedia', input: { topic: 'tides' } }] };
}, { strict: true });
Object.assign(process.env, {
  CADRE_MODEL: 'openai/gpt-6-luna',
  OPENAI_BASE_URL: model.url,
  OPENAI_API_KEY: 'any',
});
after(() => model.close());

test('the researcher looks the topic up, and the writer gets its facts', async () => {
  const { text } = await callTask('article', { topic: 'tides' });
  assert.equal(text, 'The moon moves the sea.');
  assert.match(model.calls.at(-1).request.messages.at(-1).text, /the moon moves the sea/);
});

test('the article is the same after a crash at any point', async () => {
  // If your tools have effects, clear your fake services in `reset` and look at them in `check`.
  const check = ({ outcome, result }) => {
    if (outcome === 'completed') assert.equal(result.text, 'The moon moves the sea.');
  };
  await crashTest('article', { topic: 'tides' }, { check });
});
