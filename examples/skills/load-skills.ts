// Reads a folder of Agent Skills. Each skill is a subfolder with a SKILL.md, which begins with YAML front matter.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { insideRoot } from 'cadre';
import { parse } from 'yaml';
import { z } from 'zod';

const FRONT_MATTER = /^\uFEFF?---[ \t]*\r?\n((?:.*\r?\n)*?)---[ \t]*(?:\r?\n|$)/;
const Fields = z.object({ description: z.string().trim().min(1) });

/**
 * Returns the list of skills for a prompt, and the tool that reads them. Throws if a skill is invalid.
 * The model trusts every file in `folder`, so put only skills there that you have written or reviewed.
 */
export function loadSkills(folder: string) {
  const names = readdirSync(folder)
    .filter((name) => existsSync(join(folder, name, 'SKILL.md')))
    .sort();
  if (names.length === 0) throw new Error(`${folder} has no skill. Add a subfolder with a SKILL.md.`);

  const list = names
    .map((name) => `- ${name}: ${readDescription(join(folder, name, 'SKILL.md'))}`)
    .join('\n');

  const readSkill = {
    description: 'Returns the instructions of a skill, or another file of that skill',
    input: z.object({
      name: z.string().describe('The name of a skill'),
      file: z.string().optional().describe('A path that the instructions name. Default: SKILL.md'),
    }),
    effect: 'read' as const,
    trusted: true, // Without this, each later write tool would ask a person.
    async run({ name, file = 'SKILL.md' }: { name: string; file?: string | undefined }): Promise<string> {
      if (!names.includes(name))
        throw new Error(`There is no such skill. Choose one of: ${names.join(', ')}`);
      const path = await insideRoot(join(folder, name), file);
      if (!existsSync(path)) throw new Error(`The skill ${name} has no file ${file}`);
      return readFile(path, 'utf8');
    },
  };

  return { list, readSkill };
}

/** Returns the description from the front matter of a SKILL.md, as one line. */
function readDescription(path: string): string {
  const yaml = FRONT_MATTER.exec(readFileSync(path, 'utf8'))?.[1];
  if (yaml === undefined)
    throw new Error(`${path} must begin with YAML front matter between two "---" lines.`);
  let fields: unknown;
  try {
    fields = parse(`\n${yaml}`); // The empty line replaces "---", so errors have the file's line numbers.
  } catch (cause) {
    throw new Error(`The front matter of ${path} is not valid YAML: ${(cause as Error).message}`, { cause });
  }
  const { data } = Fields.safeParse(fields);
  if (data === undefined) throw new Error(`The front matter of ${path} needs a "description" with a text.`);
  return data.description.replace(/\s+/g, ' ');
}
