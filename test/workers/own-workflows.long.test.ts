// Passes a project's own activities and workflows to CadreWorker. test/examples/own-workflow.long.test.ts runs
// them.
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ownActivities } from '../../src/workers/own-activities';
import { buildOwnWorkflowBundle, ownWorkflowBundle } from '../../src/workers/bundle/own-bundle';
import { bundleOwnWorkflows } from '../../src/workers/bundle/own-workflows';
import { TemporaryFolder } from '../support/temporary-folder';

test('a workflow with a name of Cadre is rejected before the worker starts', async () => {
  const path = join(__dirname, 'own', 'taken.ts');
  await expect(bundleOwnWorkflows(path)).rejects.toMatchObject({
    type: 'ConfigInvalid',
    message: `${path}: Cadre already has a workflow named "lock": rename yours`,
  });
});

test('functions are activities; other exports are not', () => {
  const charge = (): void => undefined;
  expect(ownActivities({ charge, CURRENCY: 'EUR' }, {})).toEqual({ charge });
  expect(ownActivities(undefined, {})).toEqual({});
});

test.each(['default', 'plan', 'writer'])('an activity named %s is rejected', (name) => {
  expect(() => ownActivities({ [name]: () => null }, { writer: () => null })).toThrow(
    `Cadre or one of your agents already uses the activity name "${name}": rename your activity`,
  );
});

test('the bundle that `cadre build` made is used until one of its files changes', async () => {
  const folder = new TemporaryFolder();
  const path = folder.write('workflows.js', 'exports.greet = async () => "first text";');
  const file = await buildOwnWorkflowBundle(path);
  try {
    writeFileSync(file, 'the kept bundle');
    await expect(ownWorkflowBundle(path)).resolves.toBe('the kept bundle');
    folder.write('workflows.js', 'exports.greet = async () => "second text";');
    await expect(ownWorkflowBundle(path)).resolves.toContain('second text');
  } finally {
    for (const one of [file, `${file}on`]) rmSync(one);
    folder.remove();
  }
});
