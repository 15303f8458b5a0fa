import { checkConnection, sdkCopies, sdkProblem } from '../../src/client/sdk';

const copies = (...versions: readonly (string | undefined)[]) =>
  (['worker', 'client', 'proto'] as const)
    .slice(0, versions.length)
    .map((name, index) => ({ name, ...(versions[index] === undefined ? {} : { version: versions[index] }) }));

test('the same supported version of all Temporal SDK packages is no problem', () => {
  expect(sdkProblem(copies('1.24.0', '1.24.0'))).toBeUndefined();
  expect(sdkProblem(sdkCopies())).toBeUndefined();
});

test('the problem names the packages that differ and the command that corrects them', () => {
  expect(sdkProblem(copies('1.24.0', '1.24.0', '1.27.0'))).toBe(
    'Expected version 1.24.0 of all packages of the Temporal SDK, found proto 1.27.0. Run: npm install @temporalio/proto@1.24.0',
  );
});

test('a package below the lowest version follows one that is supported', () => {
  expect(sdkProblem(copies('1.22.0', '1.25.1'))).toMatch(
    /found worker 1\.22\.0\. Run: npm install @temporalio\/worker@1\.25\.1$/,
  );
});

test('without a supported version the latest of the major version is proposed', () => {
  expect(sdkProblem(copies('1.22.0', undefined))).toBe(
    'Expected version 1.24 or newer of all packages of the Temporal SDK, found worker 1.22.0; client missing. Run: npm install @temporalio/worker@1 @temporalio/client@1 protobufjs@8',
  );
});

test('a connection of another class passes if only one copy of the SDK is loaded', () => {
  expect(() => checkConnection(false)).not.toThrow();
});
