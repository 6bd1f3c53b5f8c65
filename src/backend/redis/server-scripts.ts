// Loads and runs the ring's Lua scripts on a backend. The scripts are loaded over each shared
// connection before it is used, and loaded again if the backend replies with NOSCRIPT.

import { RingletError } from "../../base/errors.ts";
import { latin1 } from "../../base/latin1.ts";
import { decodeUtf8 } from "../../base/utf8.ts";
import { concat } from "../../codec/concat.ts";
import type { RespValue } from "../../codec/resp-value.ts";
import type { Backend } from "../backend.ts";
import { collect } from "../collect.ts";
import type { BackendConnection } from "../connection.ts";
import { ServerRefusal, troubleOf } from "../server-trouble.ts";
import { SCRIPTS, type ScriptName } from "./scripts.ts";

type Argument = Uint8Array | string | number;
type Codec = Backend["codec"];

/**
 * Bulk strings up to this length are assumed to be ASCII, such as stamps, kinds and expiry times.
 */
const SHORT_BYTES = 24;
const NAMES = Object.keys(SCRIPTS) as ScriptName[];

export class ServerScripts {
  readonly #codec: Codec;
  /** The SHA1 hash of each script, by name. The hashes are the same on every backend. */
  #hashes: Readonly<Record<string, string>> = {};

  constructor(codec: Codec) {
    this.#codec = codec;
  }

  /** Loads all scripts into the backend. */
  async load(connection: BackendConnection): Promise<void> {
    const requests = NAMES.map((name) =>
      this.#codec.writeRequest(["SCRIPT", "LOAD", SCRIPTS[name]]),
    );
    const { values } = this.#codec.parseReplies(await ask(connection, requests));
    const hashes: Record<string, string> = {};
    // A backend may refuse scripts, for example while loading. They are loaded again on NOSCRIPT.
    for (const [i, name] of NAMES.entries()) {
      if (values[i]!.type === "bulk") hashes[name] = scalarText(values[i]!);
    }
    this.#hashes = hashes;
  }

  /** Encodes the EVALSHA request for a script. */
  request(name: ScriptName, keys: readonly Uint8Array[], args: readonly Argument[]): Uint8Array {
    const hash = this.#hashes[name] ?? "";
    return this.#codec.writeRequest(["EVALSHA", hash, keys.length, ...keys, ...args]);
  }

  /**
   * Runs a script and resolves to the items of its reply. Rejects with BackendError, or with
   * SERVER_SCRIPT if the script fails.
   */
  async run(
    connection: BackendConnection,
    name: ScriptName,
    keys: readonly Uint8Array[],
    args: readonly Argument[],
  ): Promise<readonly RespValue[]> {
    for (let isLoaded = false; ; isLoaded = true) {
      const bytes = await ask(connection, [this.request(name, keys, args)]);
      const reply = this.#codec.parseReplies(bytes).values[0]!;
      if (!isLoaded && isForgotten(reply)) await this.load(connection);
      else return itemsOfWhole(reply);
    }
  }
}

/**
 * Sends requests that each have one reply, and resolves to the bytes of the replies. Rejects with
 * BackendError.
 */
export function ask(
  connection: BackendConnection,
  requests: readonly Uint8Array[],
): Promise<Uint8Array> {
  return collect(connection, requests.length, concat(requests), () => undefined);
}

/** Returns true if a reply says that the backend no longer has the script. */
export function isForgotten(reply: RespValue): boolean {
  return reply.type === "error" && reply.text.startsWith("NOSCRIPT");
}

/** Returns the items of an array reply. Throws SERVER_SCRIPT for any other reply. */
export function itemsOf(reply: RespValue): readonly RespValue[] {
  if (reply.type === "array") return reply.items;
  throw new RingletError("SERVER_SCRIPT", `the backend replied: ${scalarText(reply)}`);
}

/**
 * Like itemsOf(), for a script that changes nothing if it fails. Throws ServerRefusal if the error
 * describes the backend's state.
 */
function itemsOfWhole(reply: RespValue): readonly RespValue[] {
  const trouble = reply.type === "error" ? troubleOf(reply.text) : undefined;
  if (trouble === undefined) return itemsOf(reply);
  throw new ServerRefusal(trouble.replace(WHERE, ""));
}

/** Matches the script location that the backend appends to a script's error. */
const WHERE = / script: .*on @user_script:\d+\.$/;

export function scalarText(value: RespValue): string {
  if (value.type === "bulk") {
    const { bytes } = value;
    // Most strings are numbers or single letters.
    return bytes.length > SHORT_BYTES ? decodeUtf8(bytes) : latin1(bytes);
  }
  if (value.type === "simple" || value.type === "error") return value.text;
  return value.type === "integer" ? String(value.value) : "";
}
