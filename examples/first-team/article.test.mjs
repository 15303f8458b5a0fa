import assert from 'node:assert/strict';
import { test } from 'node:test';
import { callTask, crashTest } from 'cadre/testing';

test('an article has the facts about its topic', async () => {
  const { text } = await callTask('article', { topic: 'tides' });
  assert.match(text, /the moon moves the sea/);
});

test('the article is the same after a crash at any point', async () => {
  // If your agents have effects, clear your fake services in `reset` and look at them in `check`.
  const check = ({ outcome, result }) => {
    if (outcome === 'completed') assert.match(result.text, /the moon moves the sea/);
  };
  await crashTest('article', { topic: 'tides' }, { check });
});
