// Connections without a library, for probes and for clients that misbehave.
import { connect, type Socket } from "node:net";
import { CLIENT_PORT, PASSWORD } from "../member.ts";

export type Command = readonly (string | Buffer)[];

export function encode(command: Command): Buffer {
  const words = command.flatMap((word) => [`$${Buffer.byteLength(word)}\r\n`, word, "\r\n"]);
  return Buffer.concat([`*${command.length}\r\n`, ...words].map((part) => Buffer.from(part)));
}

/** Connects to a member, logs in and sends the commands. Nothing is read until the caller does so. */
export function send(host: string, commands: readonly Command[], localAddress?: string): Socket {
  const socket = connect({ host, port: CLIENT_PORT, ...(localAddress && { localAddress }) });
  socket.on("error", () => {});
  socket.write(Buffer.concat([["AUTH", PASSWORD], ...commands].map(encode)));
  return socket;
}
