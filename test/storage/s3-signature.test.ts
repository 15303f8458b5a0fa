import { AwsV4Signer } from 'aws4fetch';
import { readFunctionSettings } from '../../src/features/lambda/client/function-settings';
import { signS3Request } from '../../src/storage/s3/s3-signature';
import { digest } from '../../src/util/digest';

const region = 'eu-west-3';
const KEYS = { accessKeyId: 'id', secretAccessKey: 'secret' };

test.each([
  ['PUT', 'https://artifacts.example/calls/a/1', { 'If-None-Match': '*' }],
  ['PUT', 'http://127.0.0.1:9000/artifacts/_ab/c.json', { 'if-match': '"abc"' }],
  ['GET', 'https://artifacts.example:443/ab/cd', { range: 'bytes=0-9' }],
  ['GET', 'https://artifacts.example?list-type=2&prefix=a%2F&continuation-token=1%2B%2F%3D%20(*)', {}],
  ['DELETE', 'https://store.example/my files/ü:(1)/artifacts/a', {}],
])(
  '%s %s is signed as by aws4fetch, also after midnight and with new credentials',
  async (method, url, more) => {
    const headers = { ...more, 'x-amz-content-sha256': digest('content') };
    for (const [time, credentials] of [
      ['2026-01-01T23:59:59Z', KEYS],
      ['2026-01-02T00:00:00Z', KEYS],
      ['2026-01-02T00:00:01Z', { ...KEYS, secretAccessKey: 'renewed', sessionToken: 'a+b/c=' }],
    ] as const) {
      const datetime = time.replace(/[:-]/g, '');
      const expected = await new AwsV4Signer({
        ...credentials,
        method,
        url,
        headers,
        region,
        datetime,
        service: 's3',
      }).sign();
      const signed = signS3Request(
        { method, url: new URL(url), headers: { ...headers, 'x-amz-date': datetime } },
        region,
        credentials,
      );
      expect(Object.fromEntries(new Headers(signed))).toEqual(Object.fromEntries(expected.headers));
    }
  },
);

test.each(['3', '$LATEST'])(
  'the request for version %s of a function is signed as by aws4fetch',
  async (version) => {
    const sessionToken = 'a+b/c=';
    jest.replaceProperty(process, 'env', {
      AWS_ACCESS_KEY_ID: KEYS.accessKeyId,
      AWS_SECRET_ACCESS_KEY: KEYS.secretAccessKey,
      AWS_SESSION_TOKEN: sessionToken,
    });
    const sent = jest
      .spyOn(globalThis, 'fetch')
      .mockResolvedValue(Response.json({ Configuration: { Timeout: 9 } }));
    try {
      const settings = await readFunctionSettings(`arn:aws:lambda:${region}:1:function:shop:${version}`);
      expect(settings).toMatchObject({ timeout: 9 });
      const [url, { headers: given } = {}] = sent.mock.calls[0] ?? [];
      const headers = Object.fromEntries(new Headers(given));
      const signer = new AwsV4Signer({
        ...KEYS,
        sessionToken,
        url: url as string,
        region,
        datetime: headers['x-amz-date'] ?? '',
        service: 'lambda',
      });
      expect(headers).toEqual(Object.fromEntries((await signer.sign()).headers));
    } finally {
      jest.restoreAllMocks();
    }
  },
);
