/** A scripted model that follows the commands in its request, such as `<<open cart, look>>`. */
import type { ScriptedReply, ScriptedRequest } from '../../../src/testing/scripted-model';

/**
 * Makes one call per command, and then answers with the results, such as `open: cart (new), look: cart`. The command
 * `pause NAME` is passed to `pause`, and `helper` calls that delegate.
 */
export async function browse(
  { messages, tools }: ScriptedRequest,
  pause: (name: string) => Promise<void> = () => Promise.resolve(),
): Promise<ScriptedReply> {
  const start = messages.findLastIndex(({ role, text }) => role === 'user' && text.includes('<<'));
  const commands = /<<(.*?)>>/.exec(messages[start]?.text ?? '')?.[1]?.split(', ') ?? [];
  const results = messages.slice(start).filter(({ role }) => role === 'tool');
  let calls = 0;
  for (const command of commands) {
    const [tool = '', page = ''] = command.split(' ');
    if (tool === 'pause' && calls === results.length) await pause(page);
    if (tool === 'pause' || (calls += 1) <= results.length) continue;
    const call =
      tool === 'helper'
        ? {
            name: tools.find(({ name }) => name.endsWith('helper'))?.name ?? '',
            input: { input: '<<look>>' },
          }
        : { name: `browser_${tool}`, input: { page } };
    return { kind: 'answer', toolCalls: [call] };
  }
  return results.map(({ text }) => shorten(text)).join(', ');
}

function shorten(result: string): string {
  const [, text = result, after = ''] = /^<untrusted .*\n(.*)\n<\/untrusted .*\n?(.*)$/.exec(result) ?? [];
  const session = /^\[This call (?:began a|ran in) (new|another) session/.exec(after)?.[1];
  return session === undefined ? text : `${text} (${session})`;
}
