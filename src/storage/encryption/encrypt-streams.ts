import type { StreamStore } from '../streams/stream-store';
import type { Keyring } from './keyring';
import { type Layers, overlay } from './overlay';
import { kindOfLine, openLines, sealLines } from './sealed-lines';

/** Returns `store` with each append encrypted as one line. Without a keyring, reading such a line throws. */
export function encryptStreams(store: StreamStore, keyring: Keyring | undefined): StreamStore {
  return overlay(store, keyring, methodsOf);
}

function methodsOf({ plain, keyring }: Layers<StreamStore>): Pick<StreamStore, 'append' | 'read'> {
  const read: StreamStore['read'] = async (stream, options) => {
    const page = await plain.read(stream, options);
    if (page.lines.every((line) => kindOfLine(line) === 'clear')) return page;
    // A crash of one writer can leave a torn line between the lines of others.
    const whole = page.lines.filter((line) => kindOfLine(line) !== 'torn');
    if (whole.length === 0) return read(stream, { ...options, after: page.position });
    const opened = whole.map(async (line) =>
      kindOfLine(line) === 'clear' ? [line] : openLines(keyring, line, contextOf(stream)),
    );
    return { ...page, lines: (await Promise.all(opened)).flat() };
  };
  return {
    read,
    append: async (stream, lines) =>
      plain.append(stream, keyring ? [await sealLines(keyring, lines.join('\n'), contextOf(stream))] : lines),
  };
}

function contextOf(stream: string): string {
  return `stream:${stream}`;
}
