import { join } from 'node:path';
import { run } from './install';

export const SERVER_NAME = 'temporal.test';

/** Paths of a certificate and of its private key. */
export interface KeyPair {
  readonly certFile: string;
  readonly keyFile: string;
}

export type Certificates = Readonly<Record<'authority' | 'server' | 'client', KeyPair>>;

/** Writes a certificate authority to `folder`, and the certificates that it signs for a server and a client. */
export async function createCertificates(folder: string): Promise<Certificates> {
  const create = async (name: string, ...more: string[]): Promise<KeyPair> => {
    const pair = { certFile: join(folder, `${name}.pem`), keyFile: join(folder, `${name}.key`) };
    const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', pair.keyFile];
    await run('openssl', ['req', '-x509', ...key, '-subj', `/CN=${name}`, '-out', pair.certFile, ...more]);
    return pair;
  };
  const authority = await create('authority');
  const signed = ['-CA', authority.certFile, '-CAkey', authority.keyFile];
  const leaf = [...signed, '-addext', 'basicConstraints=critical,CA:FALSE'];
  return {
    authority,
    server: await create('server', ...leaf, '-addext', `subjectAltName=DNS:${SERVER_NAME}`),
    client: await create('client', ...leaf),
  };
}
