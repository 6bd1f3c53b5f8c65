// Clients that send commands to a frozen server, of which some give up before it thaws.
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished } from "vitest";
import { until } from "../helpers/until.ts";

/** Longer than the stall after which a member checks its clients. */
export const FREEZE_MS = 1300;
export const NOT_RUN =
  "-CLUSTERDOWN the connection was closed while this member was stalled or cut off; the command was not run\r\n";

export interface TextClient {
  readonly socket: Socket;
  /** All that has been received since the last reply that ask() has returned. */
  text: string;
  ask(request: string, replyEnd?: string): Promise<string>;
  /** Resolves to `text` when the server has closed the connection. */
  rest(): Promise<string>;
}

export async function textClient(port: number): Promise<TextClient> {
  const socket = connect({ host: "127.0.0.1", port, noDelay: true }).setEncoding("latin1");
  const client: TextClient = {
    socket,
    text: "",
    async ask(request, replyEnd = "\r\n") {
      socket.write(request);
      await until(
        () => client.text.endsWith(replyEnd),
        () => `${request} was answered with ${client.text}`,
      );
      const { text } = client;
      client.text = "";
      return text;
    },
    async rest() {
      await until(
        () => socket.closed,
        () => `the connection stays open after ${client.text}`,
      );
      return client.text;
    },
  };
  socket.on("error", () => {});
  socket.on("data", (text: string) => {
    client.text += text;
  });
  onTestFinished(() => void socket.destroy());
  await once(socket, "connect");
  return client;
}

export interface Freeze {
  /** The port to which the clients connect. */
  readonly port: number;
  /** Runs a command at a member that keeps running, until it succeeds. Resolves to the reply. */
  elsewhere(...command: string[]): Promise<string>;
  freeze(): void | Promise<void>;
  thaw(): void;
  /** Called during the freeze. */
  meanwhile?(): Promise<void>;
  readonly freezeMs?: number;
  /** False if the clients' own member keeps running, so that their commands are sent at once. */
  readonly isUnsent?: boolean;
  /** False if a command that blocks before the freeze would be served by a member that keeps running. */
  readonly blocksBefore?: boolean;
}

/** Checks that nothing runs for the clients that give up, and that the others get their replies. */
export async function expectAbandonedCommandsDropped(server: Freeze): Promise<void> {
  const { port, elsewhere, isUnsent = true, blocksBefore = true } = server;
  const open = async () => {
    const client = await textClient(port);
    await client.ask("PING\r\n");
    return client;
  };
  const [writer, popper, blocked, halfClosed, inMulti, bulk, patient] = await Promise.all([
    open(),
    open(),
    open(),
    open(),
    open(),
    open(),
    open(),
  ]);
  await elsewhere("DEL", "{a}jobs", "{a}half", "{a}multi", "{a}bulk", "{a}patient");
  await inMulti.ask("MULTI\r\nINCR {a}multi\r\n", "+QUEUED\r\n");
  if (blocksBefore) {
    blocked.socket.write("BRPOP {a}jobs 0\r\n");
    await until(async () => (await patient.ask("CLIENT LIST\r\n", "\n\r\n")).includes("flags=b"));
  }

  await server.freeze();
  // A signal takes effect a little later.
  await sleep(100);
  const late = await textClient(port);
  writer.socket.write("SET {a}balance old\r\n");
  late.socket.write("SET {a}session old\r\n");
  popper.socket.write("BRPOP {a}jobs 5\r\n");
  inMulti.socket.write("INCR {a}multi\r\nEXEC\r\n");
  // The end of this connection follows more input than one read returns.
  bulk.socket.end(`SET {a}bulk ${"x".repeat(1000)}\r\n`.repeat(600));
  halfClosed.socket.end("SET {a}half 1\r\nINCR {a}half\r\n");
  if (isUnsent) patient.socket.write("INCR {a}patient\r\nINCR {a}patient\r\n");
  await Promise.all([sleep(server.freezeMs ?? FREEZE_MS), server.meanwhile?.()]);
  for (const { socket } of [writer, late, popper, inMulti]) socket.destroy();
  blocked.socket.resetAndDestroy();
  await elsewhere("SET", "{a}balance", "new");
  await elsewhere("DEL", "{a}session");
  await elsewhere("RPUSH", "{a}jobs", "job");
  await sleep(250);
  server.thaw();

  const [halfReplies, bulkReplies] = [await halfClosed.rest(), await bulk.rest()];
  if (isUnsent) {
    expect(await patient.ask("", ":2\r\n")).toBe(":1\r\n:2\r\n");
    expect(halfReplies).toBe(NOT_RUN.repeat(2));
    expect(bulkReplies).toBe(NOT_RUN.repeat(600));
  }
  // This write follows whatever the member has run of the older input.
  await until(async () => (await patient.ask("SET {a}last 1\r\n")) === "+OK\r\n");
  await sleep(300);
  expect({
    balance: await elsewhere("GET", "{a}balance"),
    jobs: await elsewhere("LLEN", "{a}jobs"),
    others: await elsewhere("EXISTS", "{a}session", "{a}half", "{a}multi", "{a}bulk"),
  }).toEqual({ balance: "$3\r\nnew\r\n", jobs: ":1\r\n", others: ":0\r\n" });
}

/** Returns a Freeze.elsewhere() for a member. */
export const untilServedBy =
  (member: { send(command: string[]): Promise<string[]> }) =>
  async (...command: string[]): Promise<string> => {
    let reply = "";
    await until(
      async () => {
        reply = (await member.send(command))[0]!;
        // Repeating a push whose outcome is unknown could add a second element.
        if (reply.startsWith("-UNKNOWN") && command[0] === "RPUSH") throw new Error(reply);
        return !reply.startsWith("-");
      },
      () => reply,
    );
    return reply;
  };
