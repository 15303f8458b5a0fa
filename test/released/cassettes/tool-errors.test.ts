// 0.8.0 has recorded these programs on AI SDK 6, and with model objects that wrapped a tool's error in JSON.
import * as ai from 'ai';
import * as cadre from '../../../src';
import * as testing from '../../../src/testing';

const { play } = require('./tool-errors') as { play: (options: object) => Promise<string[]> };
const options = { cadre, testing, ai, mode: 'replay' };

test('a cassette with the errors of tools replays after its program has moved to AI SDK 7', async () => {
  expect(await play(options)).toEqual(Array.from({ length: 8 }, () => 'No seat is left.'));
});

test('another error does not match it', () =>
  expect(play({ ...options, message: 'Closed' })).rejects.toThrow('does not have this request'));
