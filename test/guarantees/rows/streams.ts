import type { TaskPart } from '../../../src/core/streams/part';
import { shownParts } from '../../support/shown-parts';
import { type Guarantee, step } from './guarantee';

const NO_ROWS = 'Rows of a batch store no live output.';

export const STREAMS: readonly Guarantee[] = [
  {
    name: 'Complete stream',
    claim: 'After a retry, `task.parts()` has each tool call, its result and the answer exactly once.',
    except: {
      row: NO_ROWS,
      'row-task': NO_ROWS,
      mapped: NO_ROWS,
      call: '`callTask` returns no task handle.',
    },
    async scenario({ start, service, client }) {
      service.reply('a call 2', 'fail');
      const run = await start([step('a', 'writer'), step('b')]);
      const { parent } = await service.received('a tool');
      const parts: TaskPart[] = [];
      for await (const part of client.task(parent?.task ?? '').parts())
        if (part.agent === 'writer') parts.push(part);
      expect(shownParts(parts).map((line) => line.replace(/^\S+ | \{.*/g, ''))).toEqual([
        'started',
        'calls lookup',
        'lookup: null',
        'text written',
        'completed',
      ]);
      expect(await run.outcome()).toHaveProperty('result');
      expect(service.log).toEqual(['a call 1', 'a tool', 'a call 2', 'a call 2', 'b act']);
    },
  },
];
