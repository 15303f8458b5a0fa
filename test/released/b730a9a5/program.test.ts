// Runs programs of the release that need no Temporal server.
import { chatTransport } from 'cadre/chat';
import { TemporaryFolder } from '../../support/temporary-folder';
import { Commands } from '../commands';
import { cleanEnvironment } from '../serving';
import commands from './commands.json';

test('the transport uses the route, the headers and the fetch of its options', async () => {
  const requests: Request[] = [];
  const transport = chatTransport({
    api: 'http://app.test/talk',
    headers: { 'x-user': 'ada' },
    fetch(url, options) {
      requests.push(new Request(url, options));
      return Promise.resolve(new Response(null, { status: 204 }));
    },
  });
  await transport.cancel('lobby');
  expect(requests.map(({ method, url, headers }) => [method, url, headers.get('x-user')])).toEqual([
    ['DELETE', 'http://app.test/talk/lobby/stream', 'ada'],
  ]);
});

test('each command of the release still has its options', async () => {
  const folder = new TemporaryFolder();
  const cli = new Commands(folder.path, cleanEnvironment(), []);
  try {
    expect(await cli.missingOptions(commands)).toEqual([]);
  } finally {
    await cli.close();
    folder.remove();
  }
});
