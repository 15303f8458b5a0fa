/** Jest's test environment. A file can set `@jest-environment-options {"maxConcurrency": N}` in its first comment. */
import { setImmediate } from 'node:timers/promises';
import type { EnvironmentContext, JestEnvironmentConfig } from '@jest/environment';
import { ModernFakeTimers } from '@jest/fake-timers';
import type { Circus } from '@jest/types';
import { ModuleMocker } from 'jest-mock';
import { captureOutput } from '../../../scripts/test-runner/logs';
import { endProcessesOnInterrupt } from './end-processes';
import { realm, resetRealm } from './realm';

export default class {
  readonly global = realm;
  readonly moduleMocker = new ModuleMocker(this.global);
  readonly fakeTimersModern: ModernFakeTimers;
  private readonly maxConcurrency: number | undefined;
  private readonly testPath: string;
  private cleanUps: (() => void)[] = [];

  constructor({ projectConfig: config }: JestEnvironmentConfig, { testPath }: EnvironmentContext) {
    this.fakeTimersModern = new ModernFakeTimers({ config, global: this.global });
    this.maxConcurrency = config.testEnvironmentOptions['maxConcurrency'] as number | undefined;
    this.testPath = testPath;
  }

  setup(): void {
    this.cleanUps = [endProcessesOnInterrupt(), captureOutput(this.testPath)];
  }

  handleTestEvent({ name }: Circus.Event, state: Circus.State): void {
    if (name === 'run_start') state.maxConcurrency = this.maxConcurrency ?? state.maxConcurrency;
  }

  async teardown(): Promise<void> {
    this.fakeTimersModern.dispose();
    await resetRealm();
    // Node prints the warnings of the last tests only now.
    await setImmediate();
    for (const cleanUp of this.cleanUps) cleanUp();
  }

  exportConditions(): string[] {
    return ['node', 'node-addons'];
  }

  getVmContext(): object {
    return this.global;
  }
}
