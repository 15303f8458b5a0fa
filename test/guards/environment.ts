/**
 * The test environment of `npm run test:guards`. It appends the outcome of each test function to the file in
 * CADRE_TEST_OUTCOMES, because Jest's results do not distinguish a failed test from a failed `beforeAll`.
 */
import { appendFileSync } from 'node:fs';
import type { Circus } from '@jest/types';
import Environment from '../support/jest/environment';

export default class extends Environment {
  private readonly outcomes = process.env['CADRE_TEST_OUTCOMES'] ?? '';

  override handleTestEvent(event: Circus.Event, state: Circus.State): void {
    super.handleTestEvent(event, state);
    if (event.name === 'test_fn_success') appendFileSync(this.outcomes, 'passed\n');
    if (event.name === 'test_fn_failure') appendFileSync(this.outcomes, 'failed\n');
  }
}
