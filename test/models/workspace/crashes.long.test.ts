// Random commands of an agent and two delegates, with a crash at each fault point. CADRE_TEST_SEED repeats a case.
import { z } from 'zod';
import { defineAgent, defineTask, defineTeam, folder, localFolder } from '../../../src';
import { callTask, crashTest } from '../../../src/testing';
import { type Move, bash, playing, readTree, write } from '../../support/folders';
import { rounds } from '../../support/size';
import { Random } from '../../support/random';
import { TemporaryFolder } from '../../support/temporary-folder';
import { coder, useStage } from './stage';

const { model } = useStage();
const disk = TemporaryFolder.ofEachTest();
const chosen = process.env['CADRE_TEST_SEED'];
const SEEDS = chosen ? [Number(chosen)] : Array.from({ length: rounds(1, 3) }, (_, at) => at + 1);

/** No command can be repeated or left out without a trace. */
function randomMove(random: Random, name: string): Move {
  const path = (): string => random.oneOf(['a', 'b', 'd/c', 'ü']);
  const call = () => {
    const change = random.oneOf([
      `echo x >> ${path()}`,
      `mv ${path()} ${path()}`,
      `rm -r ${path()}`,
      `chmod +x ${path()}`,
      `mkdir -p ${path()}/e`,
      `cat ${path()} >> ${name}`,
    ]);
    return random.between(0, 4) < 1 ? write(path(), name) : bash(`${change}; ls >> ${name}.log`);
  };
  return random.between(0, 3) < 1 ? [call(), call()] : call();
}

test.each(SEEDS)(
  'the seed %i ends with the same files after every crash',
  async (seed) => {
    const random = new Random(seed);
    const moves = (name: string, length: number): Move[] =>
      Array.from({ length }, () => randomMove(random, name));
    const both = [{ name: 'one', input: {} }, { name: 'two', input: {} }, bash('ls >> both.log')];
    const own = [...moves('lead', 2), both, ...moves('lead', 1), bash('ls >> last.log')];
    model.becomes(playing({ lead: own, one: moves('one', 2), two: moves('two', 1) }));
    for (const path of ['a', 'b', 'd/c']) disk.write(path, `${path}\n`);
    const lead = coder('lead', {}, { agents: [coder('one'), coder('two')] });
    const reader = defineAgent({
      name: 'reader',
      description: 'Reads',
      input: folder(),
      output: z.unknown(),
      act: (version, { artifacts }) => readTree(artifacts, version),
    });
    const task = defineTask({
      name: 'work',
      description: 'Works',
      input: z.unknown(),
      run: async (input, { call }) => call(reader, (await call(lead, input)).workspace),
    });
    const config = defineTeam({ agents: [lead, reader], tasks: [task] });
    const input = { repo: localFolder(disk.path) };
    const expected = await callTask('work', input, { config });
    expect(Object.keys(expected)).toContain('last.log');
    let completed = 0;
    const report = await crashTest('work', input, {
      config,
      check(end) {
        if (end.outcome !== 'completed') return;
        completed += 1;
        expect(end.result).toEqual(expected);
      },
    });
    expect(completed).toBeGreaterThan(50);
    expect(report.waiting).toEqual([]);
  },
  1_200_000,
);
