import type { JSX } from 'preact';
import { useContext, useRef, useState } from 'preact/hooks';
import { shellWord } from '../../../../format/shell-word';
import { Team } from '../data/team';
import { WholeWords } from './whole-words';

interface CopyCommandProps {
  readonly label: string;
  /** The words after `cadre`, quoted for a shell. */
  readonly words: readonly string[];
}

/** A command for the team of the page, with a button that copies it. */
export function CopyCommand({ label, words }: CopyCommandProps): JSX.Element | null {
  const team = useContext(Team);
  const code = useRef<HTMLElement>(null);
  const [copied, setCopied] = useState('');
  if (team === undefined) return null;
  const flags = Object.entries({ cadre: team.cadre, ...team.server }).map(
    ([name, value]) => `--${name} ${shellWord(value)}`,
  );
  const command = ['npx --no-install cadre', ...words, ...flags].join(' ');
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(command);
      setCopied(command);
    } catch {
      // Browsers have no clipboard API behind a proxy without TLS.
      if (code.current) getSelection()?.selectAllChildren(code.current);
    }
  };
  return (
    <div class="copy-command" role="group" aria-label={label}>
      <span class="faint">{label}</span>
      <code ref={code}>
        <WholeWords text={command} />
      </code>
      <button type="button" aria-live="polite" onClick={() => void copy()}>
        {copied === command ? 'Copied' : 'Copy'}
      </button>
    </div>
  );
}
