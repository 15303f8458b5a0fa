import type { JSX } from 'preact';
import type { ScheduleStatus } from '../../../../core/time/schedule';
import { call, change } from '../data/call';
import { localTime } from '../data/local-time';
import { taskPath } from '../data/route';
import { usePolled } from '../data/use-polled';
import { Action } from '../parts/action';
import { Failure } from '../parts/failure';
import { Link } from '../parts/link';
import { Badge } from '../parts/tone';
import { Section } from './section';

const INTERVAL = 10_000;

const BADGES = {
  active: { tone: 'done', text: 'active' },
  paused: { tone: 'stopped', text: 'paused' },
  notApplied: { tone: 'bad', text: 'not applied' },
} as const;

export function Schedules(): JSX.Element {
  const { value: schedules, error, reload } = usePolled(() => call('schedules'), 'schedules', INTERVAL);
  const toggle = async (key: string, { task, state }: ScheduleStatus): Promise<void> => {
    await change('pauseSchedule', key, { task, paused: state === 'active' });
    reload();
  };
  return (
    <Section title="Schedules">
      {error !== undefined && <Failure failure={error} />}
      {schedules?.length === 0 && <p class="faint">No task has a schedule.</p>}
      {schedules?.map((schedule) => {
        const { task, state, cron, timeZone, nextAt, lastTask, skipped, warning } = schedule;
        return (
          <div key={task}>
            <h3>
              {task} <Badge {...BADGES[state]} />
            </h3>
            <p>
              <code>{cron}</code> {timeZone}
              {nextAt !== undefined && ` · next: ${localTime(nextAt)}`}
              {skipped > 0 && ` · ${skipped} skipped while a task was running`}
            </p>
            {lastTask !== undefined && (
              <p>
                Last task: <Link to={taskPath(lastTask)}>{lastTask}</Link>
              </p>
            )}
            {warning !== undefined && <p class="warning">{warning}</p>}
            {state !== 'notApplied' && (
              <Action key={state} run={(key) => toggle(key, schedule)}>
                {state === 'active' ? 'Pause' : 'Resume'}
              </Action>
            )}
          </div>
        );
      })}
    </Section>
  );
}
