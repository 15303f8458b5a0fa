/** Corrects just-bash by changing the built-in functions that it calls. Only the shell's own threads may load this. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { type Command, type ExecResult, defineCommand } from 'just-bash';
import { decodeLosslessly } from '../../../util/lossless-utf8';

/** Commands that cannot parse a byte order mark. */
const PARSERS = ['jq', 'yq', 'xan'];
const BLANKS = ' \t\n';
const running = new AsyncLocalStorage<string>();

/** Returns the commands that each interpreter must use instead of the built-in ones. */
export function patchGlobals(): Command[] {
  keepByteOrderMarks();
  splitFieldsAtBlanks();
  const tracked = [...PARSERS, 'awk'].map((name) =>
    defineCommand(
      name,
      (args, { origCommand }) => running.run(name, () => origCommand?.(args) as Promise<ExecResult>),
      { trusted: false },
    ),
  );
  const sed = defineCommand(
    'sed',
    (args, { origCommand }) => origCommand?.(args.map(decodeByteEscapes)) as Promise<ExecResult>,
    { trusted: false },
  );
  return [...tracked, sed];
}

/** `sed` would take `\xEF\xBB\xBF` for three characters instead of three bytes. Ranges stay as they are. */
function decodeByteEscapes(script: string): string {
  return script.replace(
    /\\x\w\w-\\x\w\w|((?:\\x[89a-fA-F][\da-fA-F])+)(?!-\\x)|\\./g,
    (all, bytes?: string) =>
      bytes === undefined ? all : decodeLosslessly(Buffer.from(bytes.replaceAll('\\x', ''), 'hex')),
  );
}

function keepByteOrderMarks(): void {
  const decode = Reflect.get(TextDecoder.prototype, 'decode');
  TextDecoder.prototype.decode = function (input, options) {
    const text = decode.call(this, input, options);
    const isMarked =
      input instanceof Uint8Array && input[0] === 0xef && input[1] === 0xbb && input[2] === 0xbf;
    const isLost = isMarked && this.encoding === 'utf-8' && !this.ignoreBOM;
    return isLost && !PARSERS.includes(running.getStore() ?? '') ? `\ufeff${text}` : text;
  };
}

/** `awk` uses `trim().split(/\s+/)`, which would remove carriage returns, no-break spaces and byte order marks. */
function splitFieldsAtBlanks(): void {
  const trim = Reflect.get(String.prototype, 'trim');
  const split = Reflect.get(String.prototype, 'split');
  Object.assign(String.prototype, {
    trim(this: string): string {
      if (running.getStore() !== 'awk') return trim.call(this);
      let [start, end] = [0, this.length];
      while (start < end && BLANKS.includes(this.charAt(start))) start += 1;
      while (start < end && BLANKS.includes(this.charAt(end - 1))) end -= 1;
      return this.slice(start, end);
    },
    split(this: string, separator: Parameters<typeof split>[0], limit?: number): string[] {
      const isFields =
        separator instanceof RegExp && separator.source === '\\s+' && running.getStore() === 'awk';
      return split.call(this, isFields ? /[ \t\n]+/ : separator, limit);
    },
  });
}
