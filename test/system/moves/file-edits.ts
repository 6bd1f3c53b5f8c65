/**
 * Edits backups as a faulty sender would have written them: all lengths and checksums stay valid.
 * The contents have one character per byte.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { peerStream } from "../../reference/entropy-peer.ts";
import { encode } from "./connection.ts";

export type Edit = (contents: string) => string;

const CRC_BYTES = 8;

/** Edits an RDB file, without its checksum. */
export function editRdb(path: string, edit: Edit): void {
  const body = Buffer.from(edit(readFileSync(path, "latin1").slice(0, -CRC_BYTES)), "latin1");
  const checksum = Buffer.alloc(CRC_BYTES);
  checksum.writeBigUInt64LE(crc64(body));
  writeFileSync(path, Buffer.concat([body, checksum]));
}

/** The reflected CRC-64 with the Jones polynomial. */
function crc64(bytes: Uint8Array): bigint {
  let crc = 0n;
  for (const byte of bytes) {
    crc ^= BigInt(byte);
    for (let bit = 0; bit < 8; bit++) crc = (crc >> 1n) ^ ((crc & 1n) * 0x95ac9329ac4bc9b5n);
  }
  return crc;
}

const FILE_HEAD_BYTES = 12;
const NEGOTIATION_BYTES = 20;

/** Edits the contents of each stream of an unencrypted snapshot file (src/cli/snapshot/file.ts). */
export function editSnapshot(path: string, edit: Edit): void {
  const file = readFileSync(path);
  const parts: Buffer[] = [file.subarray(0, FILE_HEAD_BYTES)];
  let at = FILE_HEAD_BYTES;
  while (file.readBigUInt64BE(at) > 0n) {
    const end = at + 8 + Number(file.readBigUInt64BE(at));
    const contents = Buffer.from(edit(contentsOf(file.subarray(at + 8, end))), "latin1");
    const stream = Buffer.concat([...peerStream(contents, {})]);
    const length = Buffer.alloc(8);
    length.writeBigUInt64BE(BigInt(stream.length));
    parts.push(length, stream);
    at = end;
  }
  writeFileSync(path, Buffer.concat([...parts, file.subarray(at)]));
}

function contentsOf(stream: Buffer): string {
  let contents = "";
  for (let at = NEGOTIATION_BYTES + stream.readUInt32BE(8); at < stream.length;) {
    const end = at + 4 + stream.readUInt32BE(at);
    contents += stream.toString("latin1", at + 4, end);
    at = end;
  }
  return contents;
}

const RECORDS_HEAD_BYTES = 8;
const WRITE_FRAME = "\x10";

/** Edits the list of the frames that write a key in a native snapshot. An empty frame is dropped. */
export const editingFrames =
  (key: string, edit: (frame: string, at: number, count: number) => string): Edit =>
  (contents) => {
    const frames: string[] = [];
    for (let at = RECORDS_HEAD_BYTES; at < contents.length; at += frames.at(-1)!.length) {
      frames.push(contents.slice(at, at + u32At(contents, at)));
    }
    const own = frames.filter(
      (frame) => frame[4] === WRITE_FRAME && frame.slice(28, 28 + u32At(frame, 24)) === key,
    );
    const edited = frames.map((frame) =>
      own.includes(frame) ? edit(frame, own.indexOf(frame), own.length) : frame,
    );
    return contents.slice(0, RECORDS_HEAD_BYTES) + edited.join("");
  };

const u32At = (text: string, at: number): number =>
  Buffer.from(text.slice(at, at + 4), "latin1").readUInt32LE();

/** Edits the commands on a key in a command snapshot. A command without words is dropped. */
export const editingCommands =
  (key: string, edit: (words: string[], at: number) => string[]): Edit =>
  (contents) => {
    let count = 0;
    // No word of the tests' keys has a line break.
    return contents.replace(/\*\d+\r\n(?:\$\d+\r\n.*\r\n)+/g, (command) => {
      const words = Array.from(command.matchAll(/\$\d+\r\n(.*)\r\n/g), ([, word]) => word!);
      if (!words.slice(1, 3).includes(key)) return command;
      const edited = edit(words, count++);
      return edited.length === 0 ? "" : encode(edited);
    });
  };
