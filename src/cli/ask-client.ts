// Sends a single command to a running node over a TCP client connection.

import { connect } from "node:net";
import { formatHostPort, type HostPort } from "../base/host-port.ts";
import { plainReply, type Reply } from "../client/plain-reply.ts";
import type { Codec } from "../codec/codec.ts";
import { CannotAskError } from "./refusals.ts";

/**
 * Runs a command on a node, after AUTH if a password is given. Resolves to the reply, where an
 * error reply is a RingletError. Rejects with CannotAskError if no reply arrives.
 */
export function askClient(
  node: HostPort,
  command: readonly string[],
  options: { readonly codec: Codec; readonly password: string | undefined },
): Promise<Reply> {
  const { codec, password } = options;
  const commands = password === undefined ? [command] : [["AUTH", password], command];
  return new Promise((resolve, reject) => {
    let received: Uint8Array = new Uint8Array(0);
    let answered = 0;
    const socket = connect({ host: node.host, port: node.port, noDelay: true });
    const fail = (reason: string) => {
      socket.destroy();
      const at = formatHostPort(node);
      reject(new CannotAskError(`the node at ${at} does not answer: ${reason}`));
    };
    socket.on("connect", () => {
      for (const words of commands) socket.write(encode(words));
    });
    socket.on("data", (bytes) => {
      received = Buffer.concat([received, bytes]);
      const { values, end, status } = codec.parseReplies(received);
      if (status === "error") return fail("it sent an invalid reply");
      received = received.subarray(end);
      for (const value of values) {
        answered++;
        const reply = plainReply(value);
        if (answered < commands.length && !(reply instanceof Error)) continue;
        socket.destroy();
        resolve(reply);
        return;
      }
    });
    socket.on("error", ({ message }) => fail(message));
    socket.on("close", () =>
      fail("it closed the connection. Use its client address (its --listen)"),
    );
  });
}

function encode(words: readonly string[]): string {
  const bulks = words.map((word) => `$${Buffer.byteLength(word)}\r\n${word}\r\n`);
  return `*${words.length}\r\n${bulks.join("")}`;
}
