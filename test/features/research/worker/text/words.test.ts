import { contentTerms, termsOfWord, words } from '../../../../../src/features/research/worker/text/words';
import { stem } from '../../../../../src/features/research/worker/text/stem';
import { rounds } from '../../../../support/size';

describe('stem', () => {
  it.each([
    ['approves', 'approved', 'approving', 'approval'],
    ['rotate', 'rotates', 'rotated', 'rotation'],
    ['policy', 'policies'],
    ['deploy', 'deploys', 'deployed', 'deployment'],
    ['process', 'processes', 'processing'],
    ['deploying', 'deploys'],
    ['database', 'databases'],
    ['minute', 'minutes'],
  ])('gives %s and its forms the same key', (...forms) => {
    expect(new Set(forms.map(stem)).size).toBe(1);
  });

  it.each(['node.js', 'client_cert_path', 'v20.3.0', 'über', '障害', 'os', 'ios'])(
    'leaves %s unchanged',
    (word) => {
      expect(stem(word)).toBe(word);
    },
  );

  it('distinguishes words that only look like forms of each other', () => {
    expect(stem('string')).toBe('string');
    expect(stem('status')).toBe('status');
    expect(stem('access')).toBe('access');
    expect(stem('analysis')).toBe('analysis');
    expect(stem('need')).toBe('need');
  });
});

describe('words', () => {
  it('keeps identifiers and versions whole', () => {
    expect(words('Set client_cert_path for Node.js v20.3.0.').map((word) => word.text)).toEqual([
      'set',
      'client_cert_path',
      'for',
      'node.js',
      'v20.3.0',
    ]);
  });

  it('finds words in scripts without spaces', () => {
    const found = words('データベースを切り替えるには承認が必要です。').map((word) => word.text);
    expect(found).toContain('承認');
    expect(found.length).toBeGreaterThan(3);
  });

  it('returns the position of each word', () => {
    const text = 'Ändere den Fail-over!';
    for (const word of words(text)) expect(text.slice(word.from, word.to).toLowerCase()).toBe(word.text);
  });

  it('accepts a long text without a space', () => {
    expect(words('x'.repeat(500_000))).toHaveLength(1);
    expect(words('界'.repeat(rounds(50_000, 500_000))).length).toBeGreaterThan(0);
  });
});

describe('termsOfWord', () => {
  it('finds Node.js by its name and by its first part, never as "node.j"', () => {
    expect(termsOfWord('node.js')).toEqual(['node.js', stem('node'), 'js']);
  });

  it('finds an identifier by its parts', () => {
    expect(termsOfWord('client_cert_path')).toEqual(['client_cert_path', 'client', 'cert', 'path']);
  });
});

describe('contentTerms', () => {
  it('treats a verb with its particle as one term', () => {
    expect(contentTerms('We fail over.')).toEqual(contentTerms('A failover'));
    expect(contentTerms('rolled back')).toEqual(contentTerms('rollback'));
  });
});
