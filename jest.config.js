const { realpathSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { endWithParent } = require('./scripts/end-with-parent');
const { toPattern } = require('./scripts/test-runner/suites');

/** Slow suites exist only for their commands. `real` can cost money, so no pattern of another command may select it. */
const SUITES = [
  'main',
  'system',
  ...(process.env.CADRE_TEST_LONG === '1' ? ['shipped', 'long', 'stack'] : []),
  ...(process.env.CADRE_TEST_REAL === '1' ? ['real'] : []),
];

endWithParent();

// AWS's credential chain must never contact the instance metadata service from a test or its child processes.
process.env.AWS_EC2_METADATA_DISABLED = 'true';

// Tests compare paths, and the temporary folder of macOS is behind a symbolic link.
process.env.TMPDIR = realpathSync(tmpdir());

const shared = {
  testEnvironment: '<rootDir>/test/support/jest/environment.ts',
  runtime: '<rootDir>/test/support/jest/runtime.js',
  setupFilesAfterEnv: ['<rootDir>/test/support/close-worker-threads.ts'],
  transform: {
    '^.+\\.ts$': [
      '@swc/jest',
      {
        jsc: { parser: { syntax: 'typescript' }, target: 'esnext' },
        module: { type: 'commonjs' },
        sourceMaps: 'inline',
      },
    ],
  },
};

module.exports = {
  projects: SUITES.map((suite) => ({ ...shared, displayName: suite, testRegex: toPattern(suite).source })),
  testSequencer: '<rootDir>/scripts/test-runner/order.js',
  // Only ends tests that hang. No test may depend on the speed of the machine.
  testTimeout: 120_000,
  // A file runs several servers and processes. With three files on two cores, leases and heartbeats expire.
  maxWorkers: 2,
  // Jest keeps memory of earlier files, and collecting garbage then takes longer than a new worker.
  workerIdleMemoryLimit: '1500MB',
  // Limits `test.concurrent` in one file. Such tests mostly wait.
  maxConcurrency: 8,
};
