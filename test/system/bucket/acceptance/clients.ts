// A light load of transfers, numbered writes and register operations, and its history.
import { setTimeout as sleep } from "node:timers/promises";
import { type Operation, whyNotLinearizable } from "../../../../src/sim/group/linearizable.ts";
import type { Random } from "../../../../src/sim/random.ts";
import { type Decoded, decodeReply } from "../../../unit/store/decode-reply.ts";
import { RawClient } from "../../differential/raw-client.ts";
import { until } from "../../helpers/until.ts";
import { type Audit, audit, type Crash, type Write } from "./audit.ts";

type Words = (string | number)[];

const ACCOUNTS = [0, 1, 2, 3, 4];
const CLIENTS = 2;
const REQUESTS_PER_CONNECTION = 8;
/** The replies which promise that nothing was written. After any other error, it is unknown. */
const REFUSED = /^(MISCONF|EXECABORT)/;

const isError = (reply: Decoded | undefined): reply is { error: string } =>
  typeof reply === "object" && reply !== null && "error" in reply;

/** Resolves to the last reply, or to undefined if the connection is closed first. */
export const ask = (client: RawClient, ...commands: Words[]): Promise<Decoded | undefined> =>
  client.send(commands).then(
    (replies) => decodeReply(replies.at(-1)!),
    () => undefined,
  );

export const connectTo = (port: number) =>
  RawClient.connect({ host: "127.0.0.1", port, noDelay: true });

export class Clients {
  readonly #ports: () => readonly number[];
  readonly #random: Random;
  readonly #isLinearizable: boolean;
  readonly #writes: Write[] = [];
  /** Each audit begins a new register, so that few of its operations have an unknown outcome. */
  #register = { key: "register:0", operations: [] as Operation[] };
  #running: Promise<void>[] = [];
  #isStopping = false;
  #onAcknowledged = () => {};
  requests = 0;

  /** `ports` returns the instances that a load balancer would use. */
  constructor(ports: () => readonly number[], random: Random, isLinearizable: boolean) {
    this.#ports = ports;
    this.#random = random;
    this.#isLinearizable = isLinearizable;
  }

  /** Adds clients, which never repeat a request. */
  start(): void {
    this.#isStopping = false;
    for (let count = 0; count < CLIENTS; count++) this.#running.push(this.#run());
  }

  /** Resolves when each request has been answered, or its connection closed. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#running.splice(0));
  }

  nextAcknowledgement(): Promise<void> {
    return new Promise((resolve) => (this.#onAcknowledged = resolve));
  }

  /** Repeats a command until an instance answers it without an error. */
  async require(...command: Words): Promise<Decoded> {
    let reply: Decoded | undefined;
    const isAnswered = async () => {
      const client = await this.#connect();
      reply = client && (await ask(client, command));
      client?.close();
      return reply !== undefined && !isError(reply);
    };
    await until(isAnswered, () => `${command[0]} got ${JSON.stringify(reply)}`);
    return reply!;
  }

  /** Sends one write. Resolves to false if the connection is closed first. */
  async write(client: RawClient): Promise<boolean> {
    const random = this.#random;
    const number = this.#writes.length;
    const [from, to] = [random.pick(ACCOUNTS), random.pick(ACCOUNTS)];
    const transfer = random.chance(0.7) ? { from, to, amount: 1 + number } : undefined;
    const write: Write = { number, transfer, sentAt: performance.now() };
    this.#writes.push(write);
    const mark = ["SET", `write:${number}`, 1];
    const reply = await (transfer === undefined
      ? ask(client, mark)
      : ask(
          client,
          ["MULTI"],
          ["DECRBY", `account:${from}`, transfer.amount],
          mark,
          ["INCRBY", `account:${to}`, transfer.amount],
          ["EXEC"],
        ));
    if (isError(reply)) write.isRefused = REFUSED.test(reply.error);
    else if (reply !== undefined && ![reply].flat().some(isError)) {
      write.acknowledgedAt = performance.now();
      this.#onAcknowledged();
    }
    return reply !== undefined;
  }

  /** Reads all data, and checks it and the register's history. The clients must have stopped. */
  async audit(crash?: Crash): Promise<Audit> {
    const writes = this.#writes;
    const { key, operations } = this.#register;
    const begin = performance.now();
    const [register, ...values] = (await this.require(
      "MGET",
      key,
      ...ACCOUNTS.map((account) => `account:${account}`),
      ...writes.map(({ number }) => `write:${number}`),
    )) as (string | null)[];
    const balances = values.splice(0, ACCOUNTS.length).map(Number);
    const numbers = new Set(values.flatMap((value, number) => (value === null ? [] : number)));
    const result = audit(writes, { numbers, balances }, crash);
    for (const write of writes) write.wasFound = numbers.has(write.number);

    operations.push(operationOf(undefined, begin, register));
    const last = whyNotLinearizable(operations)?.slice(-10);
    if (last !== undefined) result.violations.push(`not linearizable: ${JSON.stringify(last)}`);
    this.#register = { key: `register:${this.requests}`, operations: [] };
    return result;
  }

  async #connect(): Promise<RawClient | undefined> {
    const ports = this.#ports();
    return ports.length === 0 ? undefined : connectTo(this.#random.pick(ports)).catch(() => {});
  }

  async #run(): Promise<void> {
    const pause = () => sleep(this.#random.between(50, 250));
    for (; !this.#isStopping; await pause()) {
      const client = await this.#connect();
      if (client === undefined) continue;
      for (let left = REQUESTS_PER_CONNECTION; left > 0 && !this.#isStopping; left--) {
        this.requests++;
        const usesRegister = this.#isLinearizable && this.#random.chance(0.5);
        if (!(await (usesRegister ? this.#useRegister(client) : this.write(client)))) break;
        if (left > 1) await pause();
      }
      client.close();
    }
  }

  async #useRegister(client: RawClient): Promise<boolean> {
    const { key, operations } = this.#register;
    const value = this.#random.chance(0.5) ? `value ${this.requests}` : undefined;
    const begin = performance.now();
    const reply = await ask(client, value === undefined ? ["GET", key] : ["GETSET", key, value]);
    operations.push(operationOf(value, begin, reply));
    return reply !== undefined;
  }
}

/** Describes a GETSET of `value`, or without a value a GET, that has just ended. */
function operationOf(value: string | undefined, begin: number, reply?: Decoded): Operation {
  const isKnown = reply !== undefined && !isError(reply);
  return {
    call: {
      text: value === undefined ? "GET" : `GETSET ${value}`,
      run: (state) => ({ state: value ?? state, answer: state }),
    },
    begin,
    answered: isKnown ? { at: performance.now(), answer: String(reply ?? "") } : undefined,
  };
}
