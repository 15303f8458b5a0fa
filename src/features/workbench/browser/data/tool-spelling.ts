import { kebabCase } from '../../../../core/text/kebab-case';
import type { TimelineRow } from './call-selection';

/**
 * Returns a function that changes `hotel.hotel--book-room-2` to `hotel.bookRoom-2`. The step of a tool does not record
 * the tool's name, but the calls in the timeline do. This also covers tools that the configuration no longer has.
 */
export function makeToolSpelling(rows: readonly TimelineRow[]): (step: string) => string {
  const names = new Map(
    rows.flatMap(({ span: { kind, name } }) => (kind === 'tool' ? [[kebabCase(name), name] as const] : [])),
  );
  return (step) =>
    step.replace(/\.[a-z0-9-]+?--([a-z0-9-]+?)(-\d+)?$/, (found, tool: string, count: string = '') =>
      names.has(tool) ? `.${names.get(tool)}${count}` : found,
    );
}
