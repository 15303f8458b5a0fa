/** Reads everything from the stores of the stack, without Cadre's code. */
import { RESP_TYPES, createClient } from '@redis/client';
import { AwsClient } from 'aws4fetch';
import { BUCKET, CREDENTIALS } from '../../../examples/fleet/s3-server';
import type { Stored } from './find-secrets';
import type { Postgres } from './postgres';

export async function* databaseContents(postgres: Postgres): AsyncGenerator<Stored> {
  for await (const row of postgres.writtenRows())
    yield { name: row.slice(0, row.indexOf(':')), content: Buffer.from(row) };
}

export async function* bucketContents(port: number): AsyncGenerator<Stored> {
  const aws = new AwsClient({ ...CREDENTIALS, service: 's3', region: 'us-east-1' });
  const get = async (path: string): Promise<Buffer> => {
    const response = await aws.fetch(`http://127.0.0.1:${port}/${BUCKET}${path}`);
    // A worker may have deleted the object since the listing.
    if (!response.ok && response.status !== 404) throw new Error(`GET ${path}: status ${response.status}`);
    return Buffer.from(await response.arrayBuffer());
  };
  for (let token: string | undefined = ''; token !== undefined;) {
    const next = token === '' ? '' : `&continuation-token=${encodeURIComponent(token)}`;
    const page: string = (await get(`?list-type=2${next}`)).toString();
    for (const [, name = ''] of page.matchAll(/<Key>([^<]+)</g))
      yield { name, content: await get(`/${name.split('/').map(encodeURIComponent).join('/')}`) };
    token = /<NextContinuationToken>([^<]+)</.exec(page)?.[1];
  }
}

/** Throws if a key is not a stream. */
export async function* redisContents(url: string): AsyncGenerator<Stored> {
  const redis = await createClient({ url }).connect();
  try {
    const typeMapping = { [RESP_TYPES.BLOB_STRING]: Buffer };
    for (const name of await redis.keys('*')) {
      const entries = await redis.sendCommand<[Buffer, Buffer[]][]>(['XRANGE', name, '-', '+'], {
        typeMapping,
      });
      for (const content of entries.flat(2)) yield { name, content };
    }
  } finally {
    redis.destroy();
  }
}
