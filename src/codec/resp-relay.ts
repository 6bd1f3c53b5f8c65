/**
 * Finds command and reply boundaries in RESP, so that a proxy can forward the bytes unchanged.
 * Wraps assembly/codec/resp-relay.ts.
 */

import { COMMAND_NAME, COMMAND_RUN_AT, PARSED_AT, RESP_STATUS } from "../base/layouts/codec.ts";
import type { CodecInstance, CodecMemoryExports } from "./instance.ts";
import { ReplyCutter } from "./reply-cutter.ts";

/**
 * The result of `RespRelay.commands()`: a run of consecutive commands that can be forwarded. The
 * relay reuses this object, so read it before the next call.
 */
export interface CommandRun {
  /**
   * The reason that the run ended:
   * - "end": the input ends after the run.
   * - "stop": the next command is complete, and the caller asked to stop at it.
   * - "incomplete": the next command continues beyond the input.
   * - "error": the bytes after the run are not a valid command.
   */
  status: "end" | "stop" | "incomplete" | "error";
  /** Offset of the first byte after the run. */
  end: number;
  /** Number of commands in the run that the server will reply to. */
  commands: number;
  /** The distance from the start of the run to its last command. */
  lastAt: number;
  /**
   * For "stop": the number registered for the command's name, INLINE_COMMAND, or 0 for any other
   * name. `stopEnd` is the offset after that command.
   */
  name: number;
  stopEnd: number;
  /**
   * For "incomplete": the minimum number of missing bytes. `resumeAt` is the offset at which
   * scanning resumes, and `left` is the number of missing arguments.
   */
  wanted: number;
  resumeAt: number;
  left: number;
}

/** The name number reported for an inline command, that is, a command not sent as an array. */
export const INLINE_COMMAND = COMMAND_NAME.inline;

/**
 * The result of scanning the rest of a long command: where to resume, and how many arguments are
 * still missing.
 */
export interface CommandRest {
  readonly status: "end" | "incomplete" | "error";
  /** Offset after the command, or the offset at which scanning resumes. */
  readonly end: number;
  readonly wanted: number;
  readonly left: number;
}

export interface RespRelayFace {
  /**
   * The relay for commands and replies. There is one per codec, with one table of command names.
   */
  readonly relay: RespRelay;
}

export interface RespRelayExports extends CodecMemoryExports {
  relayName(name: number, length: number, number: number): void;
  relayNumber(input: number): number;
  relayResult(): number;
  relayState(): number;
  relayStateBytes(): number;
  commandRun(input: number, length: number, each: boolean, unauthenticated: boolean): number;
  commandRest(input: number, length: number, left: number): number;
  replyRun(input: number, length: number, most: number): number;
}

const COMPLETE = 0;
const INCOMPLETE = 1;
/** Number of bytes that the scanner reads for a name, regardless of the name's length. */
const SLACK_BYTES = 32;
/** A registered name always lies within this many bytes of the start of a command. */
const HEAD_BYTES = 128;

const TEXT = new TextEncoder();

export function respRelayFace(instance: CodecInstance<RespRelayExports>): RespRelayFace {
  return { relay: new RespRelay(instance) };
}

export class RespRelay {
  readonly #instance: CodecInstance<RespRelayExports>;
  readonly #result: number;
  readonly #run: CommandRun = {
    status: "end",
    end: 0,
    commands: 0,
    lastAt: 0,
    name: 0,
    stopEnd: 0,
    wanted: 0,
    resumeAt: 0,
    left: 0,
  };

  constructor(instance: CodecInstance<RespRelayExports>) {
    this.#instance = instance;
    this.#result = instance.exports.relayResult() >>> 0;
  }

  /**
   * Registers a command that commands() must stop at. `name` is lowercase and at most 32 bytes
   * long, and `number` is between 1 and 254.
   */
  stopAt(name: string, number: number): void {
    const bytes = TEXT.encode(name);
    if (bytes.length === 0 || bytes.length > 32)
      throw new RangeError(`${name} is not a valid command name`);
    const at = this.#instance.place(bytes, SLACK_BYTES);
    this.#instance.exports.relayName(at, bytes.length, number);
  }

  /**
   * Scans commands from `offset` to `limit`, and stops before the first command that is inline or
   * has a registered name. If `each` is true, stops before the first command of any kind. Applies
   * the same rules as parseRequests(), including the limits for `unauthenticated` clients.
   */
  commands(
    bytes: Uint8Array,
    offset: number,
    limit: number,
    each: boolean,
    unauthenticated: boolean,
  ): CommandRun {
    const instance = this.#instance;
    const part = offset === 0 && limit === bytes.length ? bytes : bytes.subarray(offset, limit);
    const input = instance.place(part, SLACK_BYTES);
    const status = instance.exports.commandRun(input, part.length, each, unauthenticated);
    const { data } = instance;
    const at = this.#result;
    const run = this.#run;
    run.end = offset + data.getUint32(at + PARSED_AT.read, true);
    run.commands = data.getUint32(at + PARSED_AT.count, true);
    run.lastAt = data.getUint32(at + COMMAND_RUN_AT.lastAt, true);
    switch (status) {
      case COMPLETE:
        run.status = "end";
        break;
      case INCOMPLETE:
        run.status = "incomplete";
        run.wanted = data.getUint32(at + PARSED_AT.wanted, true);
        run.resumeAt = offset + data.getUint32(at + COMMAND_RUN_AT.resumeAt, true);
        run.left = data.getUint32(at + COMMAND_RUN_AT.left, true);
        break;
      case RESP_STATUS.named:
        run.status = "stop";
        run.name = data.getUint32(at + COMMAND_RUN_AT.name, true);
        run.stopEnd = offset + data.getUint32(at + COMMAND_RUN_AT.stopEnd, true);
        break;
      default:
        run.status = "error";
    }
    return run;
  }

  /**
   * Resumes scanning a command that is missing `left` arguments. `bytes` must start at the next
   * argument.
   */
  rest(bytes: Uint8Array, left: number): CommandRest {
    const instance = this.#instance;
    const input = instance.place(bytes, SLACK_BYTES);
    const status = instance.exports.commandRest(input, bytes.length, left);
    const { data } = instance;
    const at = this.#result;
    return {
      status: status === COMPLETE ? "end" : status === INCOMPLETE ? "incomplete" : "error",
      end: data.getUint32(at + PARSED_AT.read, true),
      wanted: data.getUint32(at + PARSED_AT.wanted, true),
      left: data.getUint32(at + COMMAND_RUN_AT.left, true),
    };
  }

  /**
   * Returns the number registered for the name of the command at the start of `bytes`. The command
   * must be an array whose first argument is well formed.
   */
  nameOf(bytes: Uint8Array): number {
    const input = this.#instance.place(bytes.subarray(0, HEAD_BYTES), HEAD_BYTES);
    return this.#instance.exports.relayNumber(input);
  }

  /** Creates a ReplyCutter for one connection. */
  replyCutter(): ReplyCutter {
    const { relayState, relayStateBytes, replyRun } = this.#instance.exports;
    return new ReplyCutter(this.#instance, {
      state: relayState() >>> 0,
      stateBytes: relayStateBytes(),
      result: this.#result,
      run: replyRun,
      findsErrors: true,
    });
  }
}
