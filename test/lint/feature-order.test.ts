import { readFileSync, readdirSync } from 'node:fs';
import { dirname, join, sep } from 'node:path';

const features = join(__dirname, '..', '..', 'src', 'features');
/** A feature may import those before it. */
const ORDER = ['thread', 'job', 'rehearsal', 'deletion'];

/** Returns each relative import of a feature. The paths start at `src/features`. */
function listImports(feature: string): { file: string; target: string }[] {
  return readdirSync(join(features, feature), { recursive: true, encoding: 'utf8' })
    .filter((name) => /\.tsx?$/.test(name))
    .flatMap((name) => {
      const file = join(feature, name);
      const found = readFileSync(join(features, file), 'utf8').matchAll(/(?:from |import\()'(\.[^']*)'/g);
      return [...found].map(([, specifier = '']) => ({ file, target: join(dirname(file), specifier) }));
    });
}

test.each(ORDER.slice(0, -1).map((feature, index) => [feature, ORDER.slice(index + 1)] as const))(
  '%s imports none of %j',
  (feature, later) => {
    const imports = listImports(feature);
    expect(imports).not.toEqual([]);
    expect(imports.filter(({ target }) => later.includes(target.split(sep)[0] ?? ''))).toEqual([]);
  },
);
