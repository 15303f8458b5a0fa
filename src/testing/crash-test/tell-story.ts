/** Describes a schedule in plain words. */
import { assertNever } from '../../core/values/json';
import { type Place, type Point, LIMIT, TIMER } from './schedule';
import type { Happening } from './schedule-run';

/** `ending`: the last clause, such as "the task completed". */
export function tellStory(story: readonly Happening[], ending: string): string {
  const clauses = story.length === 0 ? ['there was no fault'] : story.map(clauseOf);
  return [...clauses, ending].join('; ');
}

function clauseOf(happening: Happening): string {
  switch (happening.kind) {
    case 'crash':
      return `the worker died ${momentOf(happening.point)}`;
    case 'cancel':
      return `the task was cancelled ${momentOf(happening.point)}`;
    case 'fail': {
      const { point } = happening;
      return `${actorOf(point)} failed ${point.name === 'act:before' ? 'before' : 'after'} it ran`;
    }
    case 'timeout':
      return happening.point.name === TIMER || happening.point.name === LIMIT
        ? `the time of ${actorOf(happening.point)} ran out first`
        : `the ${happening.point.name} of ${actorOf(happening.point)} expired`;
    case 'repeat':
      return `${actorOf(happening.place)} ran again`;
    case 'undo':
      return `${actorOf(happening.place)} got \`outcome: '${happening.place.undoes}'\``;
    default:
      return assertNever(happening);
  }
}

export function actorOf({ step, undoes }: Place): string {
  return undoes === undefined ? `\`${step}\`` : `the compensation of \`${step}\``;
}

function momentOf(point: Point): string {
  const actor = actorOf(point);
  const subject = point.subject === undefined ? actor : `${point.subject} in ${actor}`;
  const moments: Readonly<Record<string, string>> = {
    'act:before': `before ${actor} ran`,
    'act:after': `after ${actor} ran and before its result was recorded`,
    'undo:before': `before ${actor} ran`,
    'undo:after': `after ${actor} ran and before its end was recorded`,
    recorded: `after the result of ${actor} was recorded`,
    'ledger.tombstone:before': `before \`${point.step}\` was marked as undone`,
    'ledger.tombstone:after': `after \`${point.step}\` was marked as undone`,
  };
  switch (point.name) {
    case 'ledger.begin:before':
    case 'call.begin:before':
      return `before the start of ${subject} was recorded`;
    case 'ledger.begin:after':
    case 'call.begin:after':
      return `after the start of ${subject} was recorded and before it ran`;
    case 'ledger.settle:before':
    case 'call.record:before':
      return `after ${subject} ran and before its result was recorded`;
    case 'ledger.settle:after':
    case 'call.record:after':
      return `after the result of ${subject} was recorded`;
    default: {
      const when = point.name.endsWith(':before') ? 'before' : 'after';
      const stored = point.name.startsWith('artifact') ? 'a value' : 'a failure';
      return moments[point.name] ?? `${when} ${stored} of ${subject} was stored`;
    }
  }
}
