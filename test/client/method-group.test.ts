import { ServiceError } from '@temporalio/client';
import { methodGroup } from '../../src/assembly/method-group';

class Lamps {
  private readonly lit = ['hall'];

  async list(): Promise<readonly string[]> {
    return this.lit;
  }

  async read(name: string): Promise<boolean> {
    return this.lit.includes(name);
  }

  async *watch(): AsyncGenerator<readonly string[]> {
    yield this.lit;
    throw Object.assign(new ServiceError('away'), { cause: Object.assign(new Error('away'), { code: 14 }) });
  }

  dim(): void {}
}

const lamps = methodGroup(new Lamps(), 'list', 'read', 'watch');

test('a group has the named methods', async () => {
  expect(await lamps.list()).toEqual(['hall']);
  expect(await lamps.read('hall')).toBe(true);
  expect(Object.keys(lamps)).toEqual(['list', 'read', 'watch']);
});

test('methods of a group throw ServerUnreachable if the server does not answer', async () => {
  const watched = lamps.watch();
  expect((await watched.next()).value).toEqual(['hall']);
  await expect(watched.next()).rejects.toMatchObject({ type: 'ServerUnreachable' });
});
