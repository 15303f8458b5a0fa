// The part of the simulation that `npm test` runs. CI runs 200 schedules, which crash at every kind of write.
import { runSimulation } from './run-simulation';

test('the guarantees hold in 50 schedules with faults', async () => {
  expect(JSON.parse(await runSimulation('--schedules=50'))).toMatchObject({
    schedules: 50,
    violations: [],
  });
});
