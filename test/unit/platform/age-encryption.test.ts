/**
 * Tests encryption and decryption in the age format, and interoperability with the `age` tool if it is
 * installed.
 *
 * @level gate
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, describe, expect, it } from '@jest/globals';
import {
  decryptStream,
  ageEncrypt,
  parseAgeIdentities,
  isAgePublicKey,
  generateAgeKeyPair,
} from '../../../platform/age-encryption.js';
import { itWith } from '../../support/conditional-tests.js';
import { testKeyPair } from '../../support/age-key-pair.js';

const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-age-'));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

const { recipient } = testKeyPair;
const identities = [testKeyPair.identity];
const pieceBytes = 64 * 1024;

/** Yields `file` in chunks of `bytes` bytes, like a disk or network stream. */
async function* partsOf(file: Uint8Array, bytes: number): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < file.length; at += bytes) yield await Promise.resolve(file.subarray(at, at + bytes));
}

async function read(file: Uint8Array, keys = identities, bytes = 50_000): Promise<Buffer> {
  const parts: Buffer[] = [];
  for await (const part of decryptStream(keys, partsOf(file, bytes))) parts.push(part);
  return Buffer.concat(parts);
}

describe('a file encrypted with age', () => {
  it.each([0, 1, pieceBytes - 1, pieceBytes, pieceBytes + 1, 3 * pieceBytes, 200_001])(
    'round-trips %d bytes',
    async (length) => {
      const content = Buffer.alloc(length, 'some text ');
      const file = await ageEncrypt([recipient], content);
      expect((await read(file)).equals(content)).toBe(true);
    },
  );

  it('is decrypted regardless of the input chunk size', async () => {
    const content = Buffer.alloc(70_000, 'x');
    const file = await ageEncrypt([recipient], content);
    for (const bytes of [7, 199, file.length]) expect(await read(file, identities, bytes)).toEqual(content);
  });

  it('can be decrypted by every recipient and by no other key', async () => {
    const others = [await generateAgeKeyPair(), await generateAgeKeyPair()];
    const all = [recipient, ...others.map((other) => other.recipient)];
    const file = await ageEncrypt(all, Buffer.from('text'));
    for (const { identity } of others) expect((await read(file, [identity])).toString()).toBe('text');
    const outsider = [(await generateAgeKeyPair()).identity];
    await expect(read(file, outsider)).rejects.toMatchObject({ kind: 'locked' });
    expect((await read(file, [...outsider, ...identities])).toString()).toBe('text');
  });

  it('is rejected if it is modified or truncated', async () => {
    const content = Buffer.alloc(2 * pieceBytes, 'text');
    const file = await ageEncrypt([recipient], content);
    const places = [0, 5, 30, 60, 100, 170, 200, 230, 250, 300, pieceBytes + 300, file.length - 1];
    for (const at of places) {
      const changed = Buffer.from(file);
      changed[at] = (changed[at] ?? 0) ^ 1;
      await expect(read(changed)).rejects.toMatchObject({ name: 'AgeError' });
    }
    // Includes truncation at a chunk boundary.
    const ends = [0, 10, 100, 230, file.length - pieceBytes - 16, file.length - 1];
    for (const end of ends)
      await expect(read(file.subarray(0, end))).rejects.toMatchObject({ kind: 'invalid' });
    await expect(read(Buffer.concat([file, Buffer.of(0)]))).rejects.toMatchObject({ kind: 'invalid' });
  });

  it('written by an earlier release stays readable', async () => {
    const identity = 'AGE-SECRET-KEY-1KPSMG0KNHQTYNUKRKQRMAZ2HVM4NNFWN62S853Y25QSRPPLJ7FMQNXQRVM';
    const file = [
      'YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IFgyNTUxOSBxVUtCeHgzSWtyeVpvdXBEaVRVSS94eGJTNkl1K3dLRHVI',
      'd3NtbG8xWFE4CkJzVGhaVkRwS2RzUnB0eXRrQW1FS3JjTXJnN1pMT2FncHFjTUd1QnBEaVkKLS0tIDJ4dlZCbUxz',
      'K00xNkRzaWdLQ3VpUlAvb3Vtam51MXRjTFFMRk16M1E0QmMKeM2eM4NVyPzLKIu39S3X4HYKlsBp6+MQr/DJNVSL',
      'jkLlo7i2+JS4u6j/ulWQ5TgF+f2zlbJGNgjoXwUHhDZk',
    ].join('');
    const content = await read(Buffer.from(file, 'base64'), [identity]);
    expect(content.toString()).toBe('written once, and read for ever');
  });

  itWith('age')('is interoperable with the age tool in both directions', async () => {
    const keyFile = path.join(directory, 'key.txt');
    writeFileSync(keyFile, `# a comment\n${testKeyPair.identity}\n`);
    const content = Buffer.alloc(3 * pieceBytes + 5, 'some text ');
    const opened = spawnSync('age', ['--decrypt', '-i', keyFile], {
      input: await ageEncrypt([recipient], content),
    });
    expect(opened.stdout.equals(content)).toBe(true);
    const created = spawnSync('age', ['--encrypt', '-r', testKeyPair.recipient], { input: content });
    expect((await read(created.stdout)).equals(content)).toBe(true);
  });
});

describe('an age encryption key', () => {
  it('is read from a file with comments', async () => {
    const generated = await generateAgeKeyPair();
    expect(parseAgeIdentities(`# created: today\r\n\n  ${generated.identity}\r\n`)).toEqual([
      generated.identity,
    ]);
    expect(generated.identity).toMatch(/^AGE-SECRET-KEY-1[02-9AC-HJ-NP-Z]{58}$/);
    expect(generated.recipient).toMatch(/^age1[02-9ac-hj-np-z]{58}$/);
  });

  it.each([
    '',
    testKeyPair.identity,
    testKeyPair.recipient.toUpperCase(),
    testKeyPair.recipient.slice(0, -1),
    `${testKeyPair.recipient.slice(0, -1)}${testKeyPair.recipient.endsWith('q') ? 'p' : 'q'}`,
    'ssh-ed25519 AAAA',
  ])('is rejected as a recipient: %s', (text) => {
    expect(isAgePublicKey(text)).toBe(false);
  });

  it('is not echoed in the error when it is invalid, because it may be a secret', () => {
    const mistyped = testKeyPair.identity.replace(/.$/, (last) => (last === 'Q' ? 'P' : 'Q'));
    expect(() => parseAgeIdentities(mistyped)).toThrow(
      /^a line is not a valid private key \(expected AGE-SECRET-KEY-1…\)$/,
    );
    expect(() => parseAgeIdentities('# nothing\n')).toThrow('no private key found');
  });
});
