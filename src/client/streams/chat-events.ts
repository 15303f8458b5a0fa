import type { ChatEvent, WaitChange } from '../../core/streams/entry';
import { type OutputOptions, type OutputSource, readOutput } from './output-reader';

/** `lost`: the lines before the cursor no longer exist, so the reader must start again. */
export type PlacedChatEvent = (ChatEvent | WaitChange | { readonly type: 'lost' }) & {
  readonly cursor: string;
};

/** Yields the output of a turn with all details that its page shows. Ends like `task.parts()`. */
export async function* readChatEvents(
  source: OutputSource,
  options: OutputOptions,
): AsyncGenerator<PlacedChatEvent> {
  for await (const item of readOutput(source, { ...options, isChat: true })) {
    if (item.kind === 'event') {
      if (item.event.type === 'cancelRequested' && item.canStop) return;
      continue;
    }
    const { step, agent, body } = item.part;
    const place = { step, agent, cursor: item.cursor };
    if (body.type === 'question') yield { name: '', ...body, ...place };
    else if (body.type === 'items' || body.type === 'step' || body.type === 'wait')
      yield { ...body, ...place };
    else if (body.type === 'reset' && body.blocks === undefined) yield { type: 'lost', ...place };
  }
}
