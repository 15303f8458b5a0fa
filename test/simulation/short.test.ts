// The part of the simulation that `npm test` runs. CI runs 400 schedules, which crash at every kind of write.
import { runSimulation } from './run-simulation';

test('the guarantees hold in 200 schedules with faults', async () => {
  expect(JSON.parse(await runSimulation('--schedules=200'))).toMatchObject({
    schedules: 200,
    violations: [],
  });
});
