import { pollerFinding } from '../../../../src/cli/commands/doctor/server';
import { GENERATION } from '../../../../src/core/team/generation';

test.each([`1@host/0.1.0+aaaaaaaa/team/g${GENERATION - 1}`, '1@host/0.1.0+aaaaaaaa'])(
  'an upgrade keeps the name of the team of %s',
  (identity) => {
    expect(pollerFinding(identity)).toMatchObject({
      message: expect.stringContaining('earlier release'),
      fix: expect.stringMatching(/^Deploy the workers of this release/),
    });
  },
);

test.each([`1@host/0.1.0+aaaaaaaa/team/g${GENERATION}`, 'a stranger'])(
  'another program on the queue needs another name: %s',
  (identity) => {
    expect(pollerFinding(identity)).toMatchObject({ fix: expect.stringContaining('another name') });
  },
);
