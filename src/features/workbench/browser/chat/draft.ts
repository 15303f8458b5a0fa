/** A message that the person writes or edits. */
import type { FileUIPart } from 'ai';
import { type Message, readText } from './open-chat';

export interface Draft {
  readonly text: string;
  readonly files: readonly DraftFile[];
  /** Id of the message that is edited. */
  readonly replaces?: string;
}

export interface DraftFile extends FileUIPart {
  /** Position among the files of the edited message. Absent for a file that the person has added. */
  readonly position?: number;
}

export const EMPTY_DRAFT: Draft = { text: '', files: [] };

export function toDraft(message: Message): Draft {
  const files = listFiles(message).map((file, position) => ({ ...file, position }));
  return { text: readText(message), files, replaces: message.id };
}

/** Keeps only the names of files that the server does not have. Their content would fill the browser's storage. */
export function omitFileContent(draft: Draft): Draft {
  const files = draft.files.map((file) => (file.url.startsWith('data:') ? { ...file, url: '' } : file));
  return { ...draft, files };
}

/** Returns true if a reload has dropped the file's content. */
export function isLost({ url }: DraftFile): boolean {
  return url === '';
}

/** Takes the lost files of an edit from the message that it replaces. */
export function restoreFiles(draft: Draft, messages: readonly Message[]): Draft {
  const edited = messages.find(({ id }) => id === draft.replaces);
  if (edited === undefined || !draft.files.some(isLost)) return draft;
  const files = draft.files.map((file) => {
    const stored = file.position === undefined ? undefined : listFiles(edited)[file.position];
    return isLost(file) && stored && stored.filename === file.filename ? { ...file, url: stored.url } : file;
  });
  return { ...draft, files };
}

/** Puts earlier drafts in front of a draft. */
export function prependDrafts(earlier: readonly Draft[], draft: Draft): Draft {
  if (earlier.length === 0) return draft;
  const drafts = [...earlier, draft];
  return {
    ...draft,
    text: drafts.flatMap(({ text }) => text || []).join('\n\n'),
    files: drafts.flatMap(({ files }) => files),
  };
}

export function listFiles({ parts }: Message): FileUIPart[] {
  return parts.filter((part) => part.type === 'file');
}
