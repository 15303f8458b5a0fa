// Checks which modules are loaded, because that determines how fast workers and commands start.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';

const root = join(__dirname, '..', '..');

/** Returns the modules of the AI SDK that `code` loads. */
function loadedBy(code: string): unknown {
  const print = `Object.keys(require.cache).filter((file) => /node_modules.(ai|@ai-sdk)./.test(file)).length`;
  const output = execFileSync(process.execPath, ['-e', `${code}; console.log(${print})`], {
    cwd: root,
    encoding: 'utf8',
  });
  return Number(output);
}

test('defining a model agent does not load the AI SDK', () => {
  const code = `const { modelAgent } = require('./dist');
    modelAgent({ name: 'a', description: 'a', instructions: 'a', model: 'openai/gpt-5-mini' })`;
  expect(loadedBy(code)).toBe(0);
});

test('the test detects the AI SDK when it is loaded', () => {
  expect(loadedBy("require('ai')")).toBeGreaterThan(0);
});
