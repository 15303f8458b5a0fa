/** Hides a file of an earlier turn from the models that have refused it. Other models still get it. */
import { type StoredFile, isStoredFile } from '../../core/values/stored-file';
import type { ChatMessage, Exchange } from '../../core/thread/records';

/** A file in a stored message. */
interface FilePart extends StoredFile {
  /** The note that replaces the file, by `provider/model`. */
  readonly hiddenFrom?: Readonly<Record<string, string>>;
}

/** The key for a turn that an earlier release has begun. Its view names no model. */
const UNKNOWN_MODEL = '';

export function isHiddenFrom(model: string | undefined, file: FilePart): boolean {
  return findNote(model, file) !== undefined;
}

/** Hides each file for which `makeNote` returns a note. A hidden file keeps its note, for prompt caching. */
export function hideFilesFrom(
  model: string | undefined,
  exchange: Exchange,
  makeNote: (file: StoredFile) => string | undefined,
): Exchange {
  return mapFiles(exchange, (file) => {
    const note = findNote(model, file) ?? makeNote(file);
    if (note === undefined) return file;
    return { ...file, hiddenFrom: { ...file.hiddenFrom, [model ?? UNKNOWN_MODEL]: note } };
  });
}

/** Returns the turns as `model` reads them. */
export function showFilesTo(model: string | undefined, exchanges: readonly Exchange[]): Exchange[] {
  const show = (part: FilePart, { writtenBy }: ChatMessage): object => {
    const text = findNote(model, part);
    const { hiddenFrom: _hiddenFrom, ...file } = part;
    return text === undefined ? file : { type: 'text', text, ...(writtenBy && { writtenBy: 'cadre' }) };
  };
  return exchanges.map((exchange) => mapFiles(exchange, show));
}

function findNote(model: string | undefined, { hiddenFrom }: FilePart): string | undefined {
  return hiddenFrom?.[model ?? UNKNOWN_MODEL];
}

function mapFiles(exchange: Exchange, change: (file: FilePart, message: ChatMessage) => object): Exchange {
  return exchange.map((passage) => ({
    ...passage,
    messages: passage.messages.map((message) =>
      typeof message.content === 'string'
        ? message
        : {
            ...message,
            content: message.content.map((part) => (isStoredFile(part) ? change(part, message) : part)),
          },
    ),
  }));
}
