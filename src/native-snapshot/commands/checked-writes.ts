/**
 * Runs the commands of each key in a transaction that ends with MDIGEST. No other client can write in
 * between, so a key whose digest is wrong at that point is damaged, whatever clients do before or after.
 * That takes more than twice as long, so it begins only when other clients have been active.
 */

import { latin1 } from "../../base/latin1.ts";
import { sameBytes } from "../../base/same-bytes.ts";
import type { RespValue } from "../../codec/resp-value.ts";
import { decodeDigest, isSameKey } from "../../digest/key-digest.ts";
import { type DigestsMark, digestsIn, type Mark } from "../marks.ts";
import type { TakenStream } from "../snapshot.ts";
import type { CommandRunner } from "./command-runner.ts";
import { word } from "./command-words.ts";
import type { Command } from "./read-commands.ts";
import { itemsOf } from "./reply-values.ts";

export interface CheckedStream extends TakenStream {
  /** Returns true if a key was wrong directly after its commands. Undefined if none was checked. */
  readonly wasMiswritten?: CheckedWrites["wasMiswritten"] | undefined;
}

/** The size of a key's commands up to which they are one transaction. A longer one would delay clients. */
const MAX_TRANSACTION_BYTES = 2 * 1024 * 1024;
const MDIGEST = word("MDIGEST");

/** The replies of MDIGEST by key. A key is present with undefined if it was too large to check. */
type Readings = Map<string, RespValue | undefined>;

export class CheckedWrites {
  readonly #runner: CommandRunner;
  /** The key whose commands are being collected. Above the limit, they are sent one by one. */
  #open: { readonly key: Uint8Array; readonly commands: Command[]; bytes: number } | undefined;
  #readings: Readings = new Map();
  /** The groups whose replies may not have arrived yet. */
  readonly #sent: { readonly mark: DigestsMark; readonly readings: Readings }[] = [];
  readonly #wrong = new Set<string>();
  readonly #areClientsActive: () => Promise<boolean>;
  #wereActive: boolean;
  /** True if the keys since the last digests are checked. */
  #isChecking: boolean;

  constructor(
    runner: CommandRunner,
    areClientsActive: () => Promise<boolean>,
    wereActive: boolean,
  ) {
    this.#runner = runner;
    this.#areClientsActive = areClientsActive;
    this.#wereActive = wereActive;
    this.#isChecking = wereActive;
  }

  /** Sends a command now or with the others of its key. `key` is undefined unless it has exactly one. */
  run(command: Command, key: Uint8Array | undefined): void {
    if (key === undefined || !(this.#open && sameBytes(this.#open.key, key))) this.end();
    if (key === undefined || !this.#isChecking) {
      this.#runner.send(command);
      return;
    }
    this.#open ??= { key, commands: [], bytes: 0 };
    const open = this.#open;
    open.commands.push(command);
    for (const { length } of command) open.bytes += length;
    if (open.bytes <= MAX_TRANSACTION_BYTES) return;
    for (const one of open.commands.splice(0)) this.#runner.send(one);
  }

  take(mark: Mark): void {
    if (mark.type !== "digests") return;
    this.end();
    if (this.#isChecking) this.#sent.push({ mark, readings: this.#readings });
    this.#isChecking = this.#wereActive;
    this.#readings = new Map();
  }

  /** Sends the commands of the last key. */
  end(): void {
    const [open, readings] = [this.#open, this.#readings];
    this.#open = undefined;
    if (open === undefined) return;
    const name = latin1(open.key);
    readings.set(name, undefined);
    if (open.commands.length === 0) return;
    const commands = [...open.commands, [MDIGEST, open.key]].map((one) => [one] as const);
    this.#runner.sendAtomically(commands, (replies) =>
      readings.set(name, itemsOf(replies.at(-1))[0]),
    );
  }

  /** Compares the readings with the marks so far. All replies must have arrived. */
  async afterBatch(): Promise<void> {
    this.#wereActive ||= await this.#areClientsActive();
    for (const { mark, readings } of this.#sent.splice(0)) {
      for (const expected of digestsIn(mark)) {
        const name = latin1(expected.key);
        const item = readings.get(name);
        const isRight =
          item === undefined
            ? readings.has(name)
            : "bytes" in item && isSameKey(decodeDigest(item.bytes), expected);
        if (!isRight) this.#wrong.add(`${mark.database} ${name}`);
      }
    }
  }

  readonly wasMiswritten = (database: number, key: Uint8Array): boolean =>
    this.#wrong.has(`${database} ${latin1(key)}`);
}
