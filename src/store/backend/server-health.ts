/**
 * How a Redis or Valkey server is, beside whether it answers: it is asked every now and then, by a
 * read and by a write that change nothing. One that is read-only may have been replaced at its
 * address, so a new connection looks who is there.
 */
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import { concat } from "../../codec/concat.ts";
import type { Backend } from "./backend.ts";
import { collect } from "./collect.ts";
import type { BackendConnection } from "./connection.ts";
import { BackendError } from "./failure.ts";
import { codeWordOf, troubleOf } from "./server-trouble.ts";

/** Why a server does not do all that it is asked. */
export interface ServerTrouble {
  /** What it says, its code word first. */
  readonly says: string;
  /** Whether it answers what only reads. */
  readonly answersReads: boolean;
}

export interface ServerHealthParts {
  readonly backend: Backend;
  readonly runtime: Pick<Runtime, "monotonic">;
  readonly log: Logger;
  /** The trouble is another one, or over. */
  readonly changed: () => void;
  /** What becomes of commands meanwhile, for the log: a part of a sentence. */
  readonly meanwhile: string;
}

/** How often the server is asked, in ms. */
export const HEALTH_INTERVAL_MS = 1000;
/** How often another server is looked for at the address of one that is read-only, in ms. */
const REPLACED_INTERVAL_MS = 3000;
/** What a server says that follows another one. */
export const FOLLOWS: ReadonlySet<string> = new Set(["READONLY", "MASTERDOWN"]);
/** Both need the rights of any client; to write nothing makes no key and changes none. */
const QUESTIONS = [
  ["GET", ""],
  ["SETRANGE", "", "0", ""],
] as const;

export class ServerHealth {
  readonly #parts: ServerHealthParts;
  #trouble: ServerTrouble | undefined;
  #checking: Promise<void> | undefined;
  #nextAt = 0;
  #lookAt = 0;

  constructor(parts: ServerHealthParts) {
    this.#parts = parts;
  }

  /** Undefined: there is none, as far as is known. */
  get trouble(): ServerTrouble | undefined {
    return this.#trouble;
  }

  /** A command was refused for what the server says of itself. */
  heard(says: string): void {
    if (codeWordOf(this.#trouble?.says ?? "") === codeWordOf(says)) return;
    this.#set({ says, answersReads: this.#trouble?.answersReads ?? true });
    this.#nextAt = 0;
  }

  /** Asks the server where it is time to. */
  tick(): void {
    const now = this.#parts.runtime.monotonic();
    if (now < this.#nextAt || !this.#parts.backend.isUp) return;
    void this.check();
  }

  /**
   * Asks the server; resolves when `trouble` says how it is. Where it does not answer, that stays
   * as it was.
   */
  async check(): Promise<void> {
    this.#checking ??= this.#check().finally(() => {
      this.#nextAt = this.#parts.runtime.monotonic() + HEALTH_INTERVAL_MS;
      this.#checking = undefined;
    });
    await this.#checking;
  }

  async #check(): Promise<void> {
    const connection = this.#parts.backend.share();
    if (connection === undefined) return;
    try {
      this.#set(await this.#ask(connection));
      await this.#lookForAnother();
    } catch (error) {
      if (!(error instanceof BackendError)) throw error;
    }
  }

  async #ask(connection: BackendConnection): Promise<ServerTrouble | undefined> {
    const { codec } = this.#parts.backend;
    const requests = concat(QUESTIONS.map((question) => codec.writeRequest(question)));
    const bytes = await collect(connection, QUESTIONS.length, requests, () => undefined);
    const [read, write] = codec
      .parseReplies(bytes)
      .values.map((value) => (value.type === "error" ? troubleOf(value.text) : undefined));
    const says = read ?? write;
    return says === undefined ? undefined : { says, answersReads: read === undefined };
  }

  /**
   * Where the server follows another one: whoever is at its address now may be the one that is
   * written to.
   */
  async #lookForAnother(): Promise<void> {
    const { backend, runtime, log } = this.#parts;
    const now = runtime.monotonic();
    if (!FOLLOWS.has(codeWordOf(this.#trouble?.says ?? "")) || now < this.#lookAt) return;
    this.#lookAt = now + REPLACED_INTERVAL_MS;
    const trouble = await backend.aside((connection) => this.#ask(connection));
    if (trouble !== undefined) return;
    log.info(
      "A different server now answers at the backend's address. The node will use that server.",
      {
        server: backend.address,
      },
    );
    backend.reconnect("a different server now answers at this address");
  }

  #set(trouble: ServerTrouble | undefined): void {
    const { says, answersReads } = this.#trouble ?? {};
    if (trouble?.says === says && trouble?.answersReads === answersReads) return;
    const wasKnown = codeWordOf(says ?? "") === codeWordOf(trouble?.says ?? "");
    this.#trouble = trouble;
    const { backend, log, changed } = this.#parts;
    const server = backend.address;
    if (trouble === undefined) log.info("The backend accepts all commands again.", { server });
    else if (!wasKnown) {
      log.warn(`The backend refuses commands; ${this.#parts.meanwhile}.`, {
        server,
        reason: trouble.says,
      });
    }
    changed();
  }
}
