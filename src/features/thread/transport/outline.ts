/** The parts that a page has of one answer. The handler compares them with the answer, and sends the difference. */
import type { Chunk } from './read-chunks';

type Part = { type: string } & Record<string, unknown>;

/** Length of JSON from which the content of a part stays out of requests. */
const CONTENT_MAXIMUM = 2048;
/** The handler stores no larger result of a browser tool, and a host in front of it may refuse the whole request. */
const RESULT_MAXIMUM_BYTES = 1024 * 1024;
const CALL_STATES: Readonly<Record<string, string>> = {
  'tool-input-start': 'input-streaming',
  'tool-input-available': 'input-available',
  'tool-approval-request': 'approval-requested',
  'tool-output-available': 'output-available',
  'tool-output-error': 'output-error',
  'tool-output-denied': 'output-denied',
};

/** Returns the fields that turn a browser tool's result of this size into its error. */
export function makeSizeError(bytes: number): Record<string, unknown> {
  const errorText = `The result is too large, with ${bytes} bytes of JSON. It must fit into a request, and have at most ${RESULT_MAXIMUM_BYTES} bytes. The tool has run. Ask for less.`;
  return { state: 'output-error', output: undefined, errorText };
}

export class Outline {
  /** The id of the answer. Undefined until a stream has started. */
  id: string | undefined;
  waitsFor: string | null = null;
  private readonly parts: Part[];
  private readonly texts = new Map<unknown, Part>();

  constructor(parts: readonly object[] = []) {
    this.parts = parts.map((part) => ({ ...part }) as Part);
    // A new response cannot continue the texts of the last one.
    for (const part of this.parts) if (part['state'] === 'streaming') part['state'] = 'done';
    while (this.dropLargestResult(RESULT_MAXIMUM_BYTES));
  }

  /** Replaces the largest result of a browser tool by an error. Returns false if none has more than `limit` bytes. */
  dropLargestResult(limit = CONTENT_MAXIMUM): boolean {
    const sizes = this.parts.map(({ providerExecuted, output, errorText }) =>
      providerExecuted === true ? 0 : new TextEncoder().encode(JSON.stringify(output ?? errorText)).length,
    );
    const bytes = Math.max(...sizes);
    if (bytes > limit) Object.assign(this.parts[sizes.indexOf(bytes)] as Part, makeSizeError(bytes));
    return bytes > limit;
  }

  /** Returns the parts without the large content that the handler has sent. */
  toJSON(): Part[] {
    return this.parts.map((part) => {
      const { input, output, data, url, ...rest } = part;
      const isOwn = 'toolCallId' in part && part['providerExecuted'] !== true;
      if (isOwn || JSON.stringify([input, output, data, url]).length < CONTENT_MAXIMUM) return part;
      return { ...rest, ...('data' in part && { data: null }), isOmitted: true };
    });
  }

  add(chunk: Chunk): void {
    const { type, id, messageMetadata = {} } = chunk;
    const { waitsFor } = messageMetadata as Partial<Outline>;
    if (waitsFor !== undefined) this.waitsFor = waitsFor;
    if (type === 'start') this.id = String(chunk['messageId']);
    else if (type === 'start-step') this.parts.push({ type: 'step-start' });
    else if (/^(text|reasoning)-/.test(type)) this.addText(chunk);
    else if (type.startsWith('tool-')) this.addCall(chunk);
    else if (/^(data-|source-|file$)/.test(type) && chunk['transient'] !== true) {
      const index =
        id === undefined ? -1 : this.parts.findIndex((part) => part.type === type && part['id'] === id);
      this.parts[index < 0 ? this.parts.length : index] = { ...chunk };
    }
  }

  private addText({ type, id, delta = '' }: Chunk): void {
    const [kind = '', stage] = type.split('-');
    const part: Part = this.texts.get(id) ?? { type: kind, text: '' };
    if (!this.texts.has(id)) this.parts.push(part);
    this.texts.set(id, part);
    part['text'] = `${part['text'] as string}${delta as string}`;
    part['state'] = stage === 'end' ? 'done' : 'streaming';
  }

  private addCall({ type, inputTextDelta, ...fields }: Chunk): void {
    const index = this.parts.findLastIndex((part) => part['toolCallId'] === fields['toolCallId']);
    // The page looks for the call of an input only in the last step.
    const isNew =
      'toolName' in fields && index <= this.parts.findLastIndex((part) => part.type === 'step-start');
    if (isNew) this.parts.push({ type: `tool-${String(fields['toolName'])}` });
    const part = this.parts.at(isNew ? -1 : index) as Part;
    if (typeof inputTextDelta === 'string')
      part['rawInput'] = `${(part['rawInput'] as string | undefined) ?? ''}${inputTextDelta}`;
    else
      Object.assign(part, {
        preliminary: undefined,
        rawInput: undefined,
        ...fields,
        state: CALL_STATES[type],
      });
  }
}
