/** Inputs of the stored data. The tests use some of them again. */
import type { UIMessage } from 'ai';

/** The stored data exists once per entry, in `NAME.tar.gz`. */
export const STORES = {
  stored: { postgres: false, encrypted: false },
  'stored-encrypted': { postgres: false, encrypted: true },
  'stored-postgres': { postgres: true, encrypted: false },
  'stored-encrypted-postgres': { postgres: true, encrypted: true },
} as const;

export type StoreName = keyof typeof STORES;

/** Oldest first. The undo has finished the last task, and was killed in the second compensation of the middle one. */
export const RECALLED = ['recalled-1', 'recalled-2-hangs', 'recalled-3'];
export const SELECTION = { task: 'stay' };

/** Half-deleted threads. The first still has its messages. The second has only its histories and its list entry. */
export const DELETED = ['deleted-early', 'deleted-late'];

export const IMPORTED: UIMessage[] = [
  {
    id: 'old-question',
    role: 'user',
    metadata: { source: 'archive' },
    parts: [
      { type: 'text', text: 'What do I owe?' },
      {
        type: 'file',
        filename: 'room.txt',
        mediaType: 'text/plain',
        url: `data:text/plain;base64,${btoa('Room 12')}`,
      },
    ],
  },
  {
    id: 'old-answer',
    role: 'assistant',
    parts: [
      {
        type: 'tool-bill',
        toolCallId: 'old-call',
        state: 'output-available',
        input: {},
        output: 'Invoice 7',
      },
      { type: 'data-bill', data: { euros: 80 } },
      { type: 'text', text: 'You owe 80 euros.' },
    ],
  },
];

/** Returns the options of a thread. Each thread has its own owner. */
export function chooseOptions(thread: string) {
  return { agent: thread === 'approval' ? 'porter' : 'concierge', owner: `owner-${thread}` };
}
