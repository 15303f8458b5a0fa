/** The files of a mounted inbox. They come from a module, because a bundler of the app copies no other files. */
import { Refusal } from '../../thread/http/refusal';

const TYPES = {
  'inbox.html': 'text/html; charset=utf-8',
  'inbox.js': 'text/javascript; charset=utf-8',
  'inbox.css': 'text/css; charset=utf-8',
  'icon.svg': 'image/svg+xml',
} as const;

type Name = keyof typeof TYPES;
type Files = Readonly<Record<Name, string>>;

/** `name`: null for the page itself. Throws Refusal. */
export function readInboxFile(name: string | null): { readonly type: string; readonly text: string } {
  const file = (name ?? 'inbox.html') as Name;
  if (!Object.hasOwn(TYPES, file)) throw new Refusal(404, 'There is no such file.');
  // `scripts/build-page.js` writes it. The path is the same from `src` and from `dist`.
  // oxlint-disable-next-line cadre/layers -- it is data, which has no layer.
  const files = require('../../../../dist/features/workbench/assets/inbox-files.json') as Files;
  return { type: TYPES[file], text: files[file] };
}
