// Workflows run without Temporal's schedules, but the team's record needs them.
import { RecordStage } from './stage';

const turnOff = (key: string): RecordStage => new RecordStage({ settings: [{ key, value: false }] });

describe('without the scheduler of the worker service', () => {
  const stage = turnOff('worker.enableScheduler');

  test('a read of the record names the schedule and the service', async () => {
    await stage.startWorker();
    await expect(stage.temporal.withDeadline(Date.now() + 1000, () => stage.record())).rejects.toMatchObject({
      type: 'ServerUnreachable',
      message: expect.stringContaining(`has not described the schedule "${stage.cadre}.record"`),
      fix: expect.stringContaining('worker service'),
    });
  });
});

describe('in a namespace that allows no schedules', () => {
  const stage = turnOff('frontend.enableSchedules');

  test('workers and clients are refused with the name of the setting', async () => {
    const refusal = { type: 'AccessDenied', fix: expect.stringContaining('frontend.enableSchedules') };
    await expect(stage.startWorker()).rejects.toMatchObject(refusal);
    await expect(stage.client().artifacts.recall('note')).rejects.toMatchObject(refusal);
  });
});
