/**
 * Makes the script caches and function libraries of all shards look like one. A change goes to every
 * shard. EVAL caches its script only where it runs, so EVALSHA first copies the script if needed.
 */

import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { arrayOf, contentOf, integerOf, isError, itemsOf } from "../../engine/encoded-replies.ts";
import { SCRIPT_READS } from "../../strict/scripts/scripts.ts";
import { commandCall, writeAll } from "./all-shards.ts";
import { type Caller, NOBODY } from "./calls.ts";
import { writeInOrder } from "./definition-coordinator.ts";
import { hasCode } from "./errors.ts";
import { firstError, type Router } from "./router.ts";

const [SCRIPT, EXISTS, SHOW, LOAD] = ["SCRIPT", "EXISTS", "SHOW", "LOAD"].map((word) =>
  fromLatin1(word),
) as [Uint8Array, Uint8Array, Uint8Array, Uint8Array];
const DIGEST_BYTES = 40;
const MAX_KNOWN = 10_000;

export const isByDigest = (name: string): boolean => name === "evalsha" || name === "evalsha_ro";

export class ShardScripts {
  readonly #router: Router;
  readonly #announceFlush: () => void;
  /** The shards that are known to have a script, by its digest. */
  readonly #holders = new Map<string, Set<number>>();

  /** `announceFlush` must call forget() on every member. */
  constructor(router: Router, announceFlush: () => void) {
    this.#router = router;
    this.#announceFlush = announceFlush;
  }

  /** Returns true if there is no need to copy a script before EVALSHA. */
  isKnown(digest: Uint8Array, slot: number | undefined): boolean {
    if (digest.length !== DIGEST_BYTES) return true;
    return this.#holders.get(latin1(digest))?.has(this.#router.shardFor(slot).number) === true;
  }

  /** Forgets which shards have which scripts. Call it when a script cache has been flushed. */
  forget(): void {
    this.#holders.clear();
  }

  /** Copies a script to the shard of a slot, if only another shard has it. */
  async provide(digest: Uint8Array, slot: number | undefined): Promise<void> {
    if (this.isKnown(digest, slot)) return;
    const router = this.#router;
    const { number } = router.shardFor(slot);
    const atShard = (...words: Uint8Array[]) =>
      router.call({ ...commandCall(NOBODY, [SCRIPT, ...words], false), slot });
    const found = await atShard(EXISTS, digest);
    if (isError(found)) return;
    if (integerOf(itemsOf(found)[0]!) === 0) {
      const code = await this.#show(NOBODY, digest);
      if (isError(code) || isError(await atShard(LOAD, contentOf(code)))) return;
    }
    if (this.#holders.size === MAX_KNOWN) this.forget();
    const name = latin1(digest);
    this.#holders.set(name, (this.#holders.get(name) ?? new Set<number>()).add(number));
  }

  /** Runs a subcommand of SCRIPT or FUNCTION, other than KILL. */
  async manage(caller: Caller, words: readonly Uint8Array[]): Promise<Uint8Array> {
    const router = this.#router;
    const action = latin1(words[1]!).toLowerCase();
    if (!SCRIPT_READS.has(action)) {
      const write = latin1(words[0]!).toLowerCase() === "function" ? writeInOrder : writeAll;
      const reply = await write(router, commandCall(caller, words, true));
      if (action === "flush") this.#announceFlush();
      return reply;
    }
    if (action === "show") return this.#show(caller, words[2]!);
    const call = commandCall(caller, words, false);
    if (action !== "exists") return router.call(call);
    const results = await router.callAll(call);
    const failure = firstError(results);
    if (failure !== undefined) return failure;
    const lists = results.map(({ bytes }) => itemsOf(bytes));
    const items = lists[0]!.map(
      (item, at) => lists.find((list) => integerOf(list[at]!) === 1)?.[at] ?? item,
    );
    return arrayOf(items);
  }

  /** Runs SCRIPT KILL or FUNCTION KILL in every shard. */
  async kill(isFunction: boolean): Promise<Uint8Array> {
    const body = Uint8Array.of(Number(isFunction));
    const results = await this.#router.callAll({
      kind: "kill",
      caller: NOBODY,
      body,
      writes: true,
    });
    const busy = results.map(({ bytes }) => bytes).filter((one) => !hasCode(one, "NOTBUSY"));
    return busy.find((reply) => !isError(reply)) ?? busy[0] ?? results[0]!.bytes;
  }

  /** Resolves to the code from the first shard that has it, without waiting for the others. */
  async #show(caller: Caller, digest: Uint8Array): Promise<Uint8Array> {
    const router = this.#router;
    const call = commandCall(caller, [SCRIPT, SHOW, digest], false);
    const errors: Uint8Array[] = [];
    return new Promise((resolve) => {
      const asked = router.map.all.map(async (shard) => {
        for (const { bytes } of await router.callWhole(shard, call)) {
          if (isError(bytes)) errors.push(bytes);
          else resolve(bytes);
        }
      });
      void Promise.all(asked).then(() =>
        resolve(errors.find((error) => !hasCode(error, "NOSCRIPT")) ?? errors[0]!),
      );
    });
  }
}
