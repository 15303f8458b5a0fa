import { readdirSync } from 'node:fs';
import { checkSize } from '../../../../src/features/lambda/worker/function-size';
import { Cli } from '../../../support/cli';
import { TemporaryFolder } from '../../../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();
const HANDLER = `exports.handler = require('cadre/lambda').lambdaWorker();`;

async function refusal(...args: readonly string[]): Promise<string> {
  const { code, stdout } = await new Cli(folder, {}).run(['build', 'lambda', ...args]);
  expect(code).toBe(2);
  return stdout;
}

test('a missing file is rejected, with the module to write', async () => {
  const message = await refusal('lambda.ts');
  expect(message).toContain(`There is no file ${folder.path}/lambda.ts`);
  expect(message).toContain('export const handler = lambdaWorker(config);');
});

test('a module without a handler is rejected, with the module to write', async () => {
  folder.write('lambda.ts', 'export const handle = 1;');
  const message = await refusal('lambda.ts');
  expect(message).toContain('lambda.ts exports no `handler` of `lambdaWorker`');
  expect(message).toContain('export const handler = lambdaWorker(config);');
});

test('a folder with other files is not changed', async () => {
  folder.install();
  folder.write('lambda.js', HANDLER);
  folder.write('workflows.js', '');
  expect(await refusal('lambda.js', '--out', '.')).toContain('Expected an empty folder');
  expect(readdirSync(folder.path).sort()).toEqual(['lambda.js', 'node_modules', 'workflows.js']);
});

test("a function above either of AWS's size limits is rejected", () => {
  const [zippedBytes, bytes] = [50 * 2 ** 20, 250 * 2 ** 20];
  expect(() => checkSize({ zippedBytes, bytes })).not.toThrow();
  expect(() => checkSize({ zippedBytes: zippedBytes + 1, bytes })).toThrow("AWS's limits");
  expect(() => checkSize({ zippedBytes, bytes: bytes + 1 })).toThrow("AWS's limits");
});
