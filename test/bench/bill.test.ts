import { parseBilledActions } from '../../bench/billed-actions';

test('the benchmarks count neither the two upserts nor other namespaces', () => {
  const line = (type: string, count: number, namespace = 'default'): string =>
    `action{action_type="${type}",namespace="${namespace}",service_name="frontend"} ${count}`;
  const metrics = [
    line('command_ScheduleActivityTask', 6),
    line('command_ScheduleActivityTask', 3, 'temporal_system'),
    line('command_ModifyWorkflowProperties', 1),
    line('command_UpsertWorkflowSearchAttributes', 1),
  ];
  expect(parseBilledActions(metrics.join('\n'))).toEqual({ command_ScheduleActivityTask: 6 });
});
