import { checkSdkVersion } from '../../../../src/cli/commands/doctor/installation';

test.each([
  ['1.24.0', 'warning'],
  ['1.27.0', 'ok'],
  ['1.100.2', 'ok'],
])('the check of the Temporal SDK %s has the result "%s"', (version, kind) => {
  expect(checkSdkVersion(version)).toMatchObject({ kind, message: expect.stringContaining(version) });
});
