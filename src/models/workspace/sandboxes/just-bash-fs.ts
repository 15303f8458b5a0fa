import { AsyncResource } from 'node:async_hooks';
import { isUtf8 } from 'node:buffer';
import { posix } from 'node:path';
import {
  type ByteString,
  type IFileSystem,
  InMemoryFs,
  MountableFs,
  ReadWriteFs,
  unsafeBytesFromLatin1,
} from 'just-bash';
import { ENTRY_MAXIMUM_BYTES } from '../../../storage/folder/entries';
import { decodeLosslessly, encodeLosslessly } from '../../../util/lossless-utf8';
import { DamageCheck } from './just-bash-encoding';

type Write = Parameters<IFileSystem['writeFile']>;
type ReadOptions = Parameters<IFileSystem['readFile']>[1];

const WRITES = [
  'writeFile',
  'appendFile',
  'createExclusive',
  'mkdir',
  'rm',
  'cp',
  'mv',
  'chmod',
  'symlink',
  'link',
  'utimes',
] as const;

/** The file system of one command in just-bash. */
export class SandboxFs extends MountableFs {
  /** The first file to which the command has written damaged text. */
  damaged: string | undefined;
  private readonly check = new DamageCheck();

  constructor(files: string, home: string) {
    const mounts = Object.entries({ '/workspace': files, '/tmp': home }).map(([mountPoint, root]) => ({
      mountPoint,
      filesystem: new ReadWriteFs({ root, allowSymlinks: true, maxFileReadSize: ENTRY_MAXIMUM_BYTES }),
    }));
    super({ base: new InMemoryFs(), mounts });
    // The library starts a queued write in the context of the one before, whose job may have ended by then.
    for (const name of WRITES) Object.assign(this, { [name]: AsyncResource.bind(this[name].bind(this)) });
  }

  /** The library would store the place of the sandbox on this machine in a link with an absolute target. */
  override async symlink(target: string, link: string): Promise<void> {
    if (!posix.isAbsolute(target)) return super.symlink(target, link);
    const [top, linkTop] = [target, link].map((path) => posix.normalize(path).split('/')[1]);
    if (top !== linkTop) throw new Error(`EPERM: a link in /${linkTop} cannot lead to ${target}`);
    return super.symlink(posix.relative(posix.dirname(link), target) || '.', link);
  }

  override async readFile(path: string, options?: ReadOptions): Promise<string> {
    const [bytes, encoding] = [await this.readRaw(path), readEncoding(options)];
    this.check.noteRead(bytes, encoding === 'utf8');
    return encoding === 'utf8' ? decodeLosslessly(bytes) : bytes.toString(encoding);
  }

  override async readFileBytes(path: string): Promise<ByteString> {
    return unsafeBytesFromLatin1(await this.readFile(path, 'latin1'));
  }

  override async readFileBuffer(path: string): Promise<Uint8Array> {
    const bytes = await this.readRaw(path);
    this.check.noteRead(bytes, true);
    return bytes;
  }

  override async writeFile(...write: Write): Promise<void> {
    return super.writeFile(write[0], await this.encode(write, true));
  }

  override async appendFile(...write: Write): Promise<void> {
    return super.appendFile(write[0], await this.encode(write, false));
  }

  private async readRaw(path: string): Promise<Buffer> {
    const { buffer, byteOffset, byteLength } = await super.readFileBuffer(path);
    return Buffer.from(buffer, byteOffset, byteLength);
  }

  private async encode([path, content, options]: Write, replaces: boolean): Promise<Uint8Array> {
    if (typeof content !== 'string') return content;
    const encoding = readEncoding(options);
    const bytes = encoding === 'utf8' ? encodeLosslessly(content) : Buffer.from(content, encoding);
    // Binary data has the signs by chance.
    if (path === '/dev/null' || (encoding !== 'utf8' && !isUtf8(bytes))) return bytes;
    const signs = this.check.countSigns(bytes);
    const old = signs > 0 && replaces ? await this.readRaw(path).catch(() => undefined) : undefined;
    if (signs > (old === undefined ? 0 : this.check.countSigns(old))) this.damaged ??= path;
    return bytes;
  }
}

function readEncoding(options: ReadOptions): BufferEncoding {
  const encoding = (typeof options === 'string' ? options : options?.encoding) ?? 'utf8';
  return encoding === 'utf-8' ? 'utf8' : encoding;
}
