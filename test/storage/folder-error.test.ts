import { outageOf, toDeniedFailure } from '../../src/core/errors/store-outage';
import { folderError } from '../../src/storage/disk/folder-error';

const errorOf = (code: string): Error =>
  folderError('/data', Object.assign(new Error(`${code}: open '/data/a'`), { code }));

test('a full disk is an outage, and a forbidden folder needs a person', () => {
  expect(outageOf(errorOf('ENOSPC'))).toMatchObject({ store: 'artifact store' });
  expect(outageOf(errorOf('EACCES'))).toBeUndefined();
  expect(toDeniedFailure(errorOf('EACCES'))?.message).toMatch(/open '\/data\/a'\. Let the user/);
});
