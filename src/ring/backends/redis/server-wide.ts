// Runs server-wide commands, which name no keys, in a ring with Redis backends. Most go to the
// local backend unchanged. Commands that publish messages or change functions go to all backends.

import type { StampedStore } from "../../../backend/redis/stamped-store.ts";
import { troubleIn } from "../../../backend/server-trouble.ts";
import { FieldReader, FieldWriter } from "../../../base/fields.ts";
import { keywordOf, latin1 } from "../../../base/latin1.ts";
import type { Runtime } from "../../../base/runtime.ts";
import {
  decodeParts,
  encodeAnswers,
  RequestBatches,
} from "../../../cluster/peers/request-batches.ts";
import type { Member } from "../../../cluster/placement/topology.ts";
import { REQUEST_KIND } from "../../../cluster/ring-api.ts";
import { errorReply, integerOf, isError } from "../../../engine/encoded-replies.ts";
import { keyIndexes } from "../../../store/key-indexes.ts";
import type { CommandTable, KeyspaceCommand } from "../../commands/local-commands.ts";
import { storageRefused } from "../../commands/multi-key/reply-parts.ts";
import type { DataRing } from "./data-requests.ts";
import { asksAllServers, mergePubsub } from "./pubsub-replies.ts";
import type { ServerFunctions } from "./server-functions.ts";
import type { ServerHolders } from "./server-holders.ts";

export interface ServerWideParts {
  readonly ring: DataRing;
  readonly store: StampedStore;
  readonly functions: ServerFunctions;
  readonly holders: ServerHolders;
  readonly runtime: Runtime;
  readonly commands: CommandTable;
}

/** The client's protocol version, and its deadline in ms of Runtime.monotonic(). */
interface ServerWideOptions {
  readonly protocol: 2 | 3;
  readonly deadline: number;
}

const TEXT = new TextEncoder();

export class ServerWide {
  readonly #parts: ServerWideParts;
  readonly #everywhere: RequestBatches;

  constructor(parts: ServerWideParts) {
    this.#parts = parts;
    const { ring, runtime } = parts;
    this.#everywhere = new RequestBatches({ ring, runtime, kind: REQUEST_KIND.everywhere });
    ring.onRequest(REQUEST_KIND.everywhere, async ({ body }) => {
      const replies = decodeParts(body.slice()).map((part) => this.#runHere(argsIn(part)));
      return encodeAnswers(await Promise.all(replies));
    });
  }

  /**
   * Returns true if a command is server-wide. This includes commands that can take keys but were
   * called without any, such as a script with no keys.
   */
  isWide({ name, command }: KeyspaceCommand, args: readonly Uint8Array[]): boolean {
    if (command.redisServer?.withoutKeys !== undefined) return keywordOf(args[2]) === "0";
    if (name === "script") return isKill(args);
    return command.keys.first === 0 && keyIndexes(command, args).length === 0;
  }

  /** Runs the command with the lower-case `name`. Returns a RESP reply, an error on failure. */
  async run(
    name: string,
    args: readonly Uint8Array[],
    options: ServerWideOptions,
  ): Promise<Uint8Array> {
    const { commands, functions, holders, store } = this.#parts;
    const { runsOnAll, withoutKeys } = commands.get(name)?.command.redisServer ?? {};
    // The listener has replaced the client's arguments with the keys to check.
    if (name === "wait") return integer(await holders.count(args.slice(1), options.deadline));
    if (runsOnAll) {
      const counts = (await this.#runEverywhere(args, options)).filter((one) => !isError(one));
      return integer(counts.reduce((sum, count) => sum + integerOf(count), 0));
    }
    const subcommand = keywordOf(args[1]);
    if (name === "pubsub" && asksAllServers(subcommand)) {
      const replies = await this.#runEverywhere(args, options);
      const told = replies.filter((reply) => !isError(reply));
      return told.length === 0 ? replies[0]! : mergePubsub(subcommand, told);
    }
    if (isKill(args)) return killed(await this.#runEverywhere(args, options));
    if (name === "function" && functions.isChange(args)) {
      return functions.change(args, options.deadline);
    }
    if (withoutKeys === undefined) return store.query(args, options.protocol).catch(storageRefused);
    const request = [TEXT.encode(withoutKeys), ...args.slice(1)];
    const reply = await this.#runAnywhere(request, options);
    return WRITES.test(latin1(reply, 0, Math.min(reply.length, SHOWN_BYTES)))
      ? errorReply(writesWithoutKeys(name))
      : reply;
  }

  /**
   * Runs a command on all backends and returns the replies of those that are reachable. A client
   * subscribes only at its own node's backend, so each subscriber receives each message once.
   */
  #runEverywhere(
    args: readonly Uint8Array[],
    { deadline }: ServerWideOptions,
  ): Promise<readonly Uint8Array[]> {
    const part = new FieldWriter().list(args).done();
    const told = this.#others.map((member) => this.#everywhere.ask(member, part, deadline));
    return Promise.all([this.#runHere(args), ...told]).then((replies) =>
      replies.filter((reply) => reply !== undefined),
    );
  }

  /**
   * Runs a command on the local backend. If that backend does not run it, tries the backends of
   * other members, whose replies are in RESP2.
   */
  async #runAnywhere(
    args: readonly Uint8Array[],
    { protocol, deadline }: ServerWideOptions,
  ): Promise<Uint8Array> {
    let refusal: Uint8Array | undefined;
    const own = await this.#parts.store.query(args, protocol).catch((error: unknown) => {
      refusal = storageRefused(error);
      return refusal;
    });
    if (refusal === undefined) return own;
    const part = new FieldWriter().list(args).done();
    for (const member of this.#others) {
      const reply = await this.#everywhere.ask(member, part, deadline);
      if (reply !== undefined && troubleIn(reply) === undefined) return reply;
    }
    return refusal;
  }

  /** The other reachable members, excluding Dynomite nodes. */
  get #others(): readonly Member[] {
    const { ring } = this.#parts;
    const { members, self } = ring.topology;
    return members.filter(
      (member) => member !== self && ring.isUp(member) && ring.dnode(member) === undefined,
    );
  }

  #runHere(args: readonly Uint8Array[]): Promise<Uint8Array> {
    const { store } = this.#parts;
    return (isKill(args) ? store.aside(args) : store.inOrder(args)).catch(storageRefused);
  }
}

/** Matches the backend's error for a read-only script that tried to write. Nothing was changed. */
const WRITES = /Write commands are not allowed|Can not execute a script with write flag/;
/** Number of bytes of an error reply that are examined. */
const SHOWN_BYTES = 512;
const OK = TEXT.encode("+OK\r\n");

const writesWithoutKeys = (name: string): string =>
  `ERR '${name}' names no key: nothing was done. In a ring, a command runs where its keys are: pass numkeys and the key names`;

/**
 * Combines the backends' replies to SCRIPT KILL or FUNCTION KILL. Normally at most one backend was
 * running a script.
 */
function killed(replies: readonly Uint8Array[]): Uint8Array {
  if (replies.some((reply) => !isError(reply))) return OK;
  const texts = replies.map((reply) => latin1(reply));
  const refusal = texts.findIndex((text) => !text.startsWith("-NOTBUSY"));
  return replies[Math.max(refusal, 0)]!;
}

const isKill = ([name, subcommand]: readonly Uint8Array[]): boolean =>
  /^(?:script|function)$/.test(keywordOf(name)) && keywordOf(subcommand) === "kill";

const integer = (value: number): Uint8Array => TEXT.encode(`:${value}\r\n`);

function argsIn(part: Uint8Array): readonly Uint8Array[] {
  const reader = new FieldReader(part);
  const args = reader.list();
  reader.end();
  return args;
}
