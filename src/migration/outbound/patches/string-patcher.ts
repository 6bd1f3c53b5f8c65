// Patches a large string. Events do not say which bytes have changed, so the patch reads the whole
// string, and writes the blocks whose hashes differ from those of the copy.

import { hash } from "node:crypto";
import type { Words } from "../../../native-snapshot/commands/command-words.ts";
import { bytesOf, integerOf, numberOf } from "../../../native-snapshot/commands/reply-values.ts";
import type { ElementChanges } from "./element-changes.ts";
import { type PatchedKey, type Patcher, requirePatch } from "./patcher.ts";

const BLOCK_BYTES = 16 * 1024;
const PAGE_BYTES = 16 * BLOCK_BYTES;
const PAGES_IN_FLIGHT = 8;

export class StringPatcher implements Patcher {
  readonly readsValue = true;
  readonly #hashes: string[] = [];
  #length: number;

  constructor(value: Uint8Array) {
    this.#length = value.length;
    this.#update(0, value);
  }

  /** A write during the reading has an event, which causes another patch. */
  async apply(_: ElementChanges, { key, source, run }: PatchedKey): Promise<string> {
    const length = numberOf(await source.require("STRLEN", key));
    requirePatch(length > 0 && length >= this.#length);
    this.#length = length;
    const read = async (from: number) => {
      const to = Math.min(length, from + PAGE_BYTES);
      const page = bytesOf(await source.require("GETRANGE", key, from, to - 1));
      requirePatch(page.length === to - from);
      return this.#update(from, page).map(
        ([at, block]): Words => ["SETRANGE", key, `${at}`, block],
      );
    };
    for (let from = 0; from < length;) {
      const pages: Promise<Words[]>[] = [];
      for (; from < length && pages.length < PAGES_IN_FLIGHT; from += PAGE_BYTES)
        pages.push(read(from));
      await run((await Promise.all(pages)).flat());
    }
    const expiry = integerOf(await source.require("PEXPIRETIME", key));
    return expiry < 0n ? "0" : `${expiry}`;
  }

  /** Stores the hashes of the blocks from an offset on. Returns those that have changed. */
  #update(from: number, bytes: Uint8Array): [offset: number, block: Uint8Array][] {
    const changed: [number, Uint8Array][] = [];
    for (let at = 0; at < bytes.length; at += BLOCK_BYTES) {
      const block = bytes.subarray(at, at + BLOCK_BYTES);
      const [index, found] = [(from + at) / BLOCK_BYTES, hash("sha256", block, "base64")];
      if (this.#hashes[index] !== found) changed.push([from + at, block]);
      this.#hashes[index] = found;
    }
    return changed;
  }
}
