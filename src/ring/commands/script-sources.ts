// Caches the scripts that a member forwards for its clients. As in Redis, SCRIPT EXISTS and EVALSHA
// then find a script after EVAL, whichever member has run it.

import { keywordOf } from "../../base/latin1.ts";
import { requestWords } from "../../codec/resp-lengths.ts";
import type { ScriptRunner } from "../../commands/scripting/script-runner.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";

const CRLF_BYTES = 2;

/** Caches the script of EVAL or EVAL_RO, and ignores other commands. */
export function cacheSource(store: EmbeddedStore, words: readonly Uint8Array[]): void {
  const name = keywordOf(words[0], "eval_ro".length);
  if (name !== "eval" && name !== "eval_ro") return;
  (store.scripts as ScriptRunner | undefined)?.cacheForwarded(words[1]!);
}

/** Calls cacheSource() for each request of a run. */
export function cacheSourcesOfRun(store: EmbeddedStore, requests: Uint8Array): void {
  for (let at = 0; at < requests.length;) {
    const words = requestWords(requests.subarray(at));
    cacheSource(store, words);
    const last = words.at(-1)!;
    at = last.byteOffset - requests.byteOffset + last.length + CRLF_BYTES;
  }
}
