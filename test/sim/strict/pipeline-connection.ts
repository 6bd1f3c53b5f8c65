/**
 * A client connection to the fast path of a simulated member. There is no dispatcher, so a pipeline
 * ends at the first request that the fast path does not take.
 */
import { fromLatin1, latin1 } from "../../../src/base/latin1.ts";
import { concat } from "../../../src/codec/concat.ts";
import { RespWriter } from "../../../src/codec/resp-writer.ts";
import { commands } from "../../../src/commands/commands.ts";
import type { Client, RequestDriver, SessionClient } from "../../../src/engine/client.ts";
import { repliesEnd } from "../../../src/engine/encoded-replies.ts";
import { encodeRequest, type LaterReply } from "../../../src/engine/kernel-driver.ts";
import { WatchedKeys } from "../../../src/engine/transaction.ts";
import type { SimProcess } from "../../../src/sim/process.ts";
import { FramedRuns } from "../../../src/strict/clients/framed-runs.ts";
import { plainCommandOf } from "../../../src/strict/clients/plain-commands.ts";
import type { Proposals } from "../../../src/strict/clients/proposals.ts";
import { RequestScanner } from "../../../src/strict/clients/request-scanner.ts";
import { StrictDriver } from "../../../src/strict/clients/strict-driver.ts";
import type { StrictMachine } from "../../../src/strict/machine/machine.ts";

export interface PipelineMember {
  readonly process: SimProcess;
  readonly machine: StrictMachine;
  readonly proposals: Proposals;
}

const NO_DISPATCHER: RequestDriver = {
  hostCommands: 0,
  bytesAfterCommand: 0,
  scan: () => 0,
  feed: () => ({
    consumed: 0,
    wanted: 0,
    later: undefined,
    stopped: false,
    again: undefined,
    broken: false,
  }),
};

export class PipelineConnection implements SessionClient {
  readonly kernelConnection = 0;
  readonly protocol = 2;
  readonly closing = false;
  readonly session: Client;
  /** The replies so far, one for each request. */
  readonly replies: string[] = [];
  readonly #driver: RequestDriver;
  #input: Uint8Array = new Uint8Array(0);
  #awaited: Promise<void> | undefined;
  #resume = () => {};

  /** The connection knows only the commands in `names`. */
  constructor({ process, machine, proposals }: PipelineMember, names: readonly string[]) {
    const counters = { counterFor: () => ({ total: 0 }) };
    const known = commands.filter(({ name }) => names.includes(name));
    const scanner = new RequestScanner(
      known.map((one) => plainCommandOf(one, { machine, counters })),
    );
    const framed = new FramedRuns({ proposals, scanner, counters, runtime: process });
    this.#driver = new StrictDriver(proposals, NO_DISPATCHER, scanner, undefined, framed);
    const session = {
      database: 0,
      protocol: 2,
      noTouch: false,
      reads: "newest",
      isPlainAndStrict: true,
      watched: new WatchedKeys(),
      maySelectInRun: () => true,
      selectInRun: (database: number) => {
        session.database = database;
      },
    };
    // The fast path uses only these parts of a session.
    this.session = session as unknown as Client;
  }

  /** Resolves when the pipeline has ended. The requests without a reply were not run. */
  async run(requests: readonly (readonly string[])[]): Promise<void> {
    this.#input = concat(requests.map((words) => encodeRequest(words.map(fromLatin1))));
    while (this.#input.length !== 0) {
      const { consumed, later } = this.#driver.feed(this, [this.#input], this.#input.length);
      if (consumed === 0) return;
      this.#input = this.#input.subarray(consumed);
      if (later !== undefined) this.answerInPart(later);
      await this.#awaited;
    }
  }

  send(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length;) {
      const end = repliesEnd(bytes, at, 1);
      this.replies.push(latin1(bytes.subarray(at, end)));
      at = end;
    }
  }

  awaitAnswer(): void {
    this.#awaited ??= new Promise((resolve) => {
      this.#resume = resolve;
    });
  }

  answer(replies: Uint8Array): void {
    this.send(replies);
    this.#awaited = undefined;
    this.#resume();
  }

  answerInPart(part: LaterReply, next?: () => void): void {
    this.awaitAnswer();
    void part.then((write) => {
      const writer = new RespWriter();
      write(writer);
      if (write.unrun !== undefined) this.#input = concat([write.unrun(), this.#input]);
      if (next === undefined) return this.answer(writer.view());
      this.send(writer.view());
      next();
    });
  }

  execute(): never {
    throw new Error("simulated pipelines are not dispatched");
  }
}
