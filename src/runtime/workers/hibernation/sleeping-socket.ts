/**
 * A client's WebSocket under the hibernation API. The platform holds the socket while the object
 * sleeps, together with an attachment in which the state of the connection is saved.
 */
import type { RespConnection } from "../../../doors/resp/connection.ts";
import type { KnownClient } from "../../../doors/resp/door.ts";
import type { SavedSession } from "../../../server/saved-session.ts";
import { CLOSINGS, type ClosingReason } from "../../../transport/closing.ts";
import { TEXT_PONG } from "../../../transport/text-ping.ts";
import { type MessageSocket, WebSocketStream } from "../../../transport/web-socket-stream.ts";
import type { WorkerSocket } from "../platform.ts";
import type { StoredState } from "./stored-state.ts";

export interface SavedSocket extends KnownClient {
  readonly remoteAddress: string;
  readonly lastInputAt: number;
  /** The time of saving in ms since the epoch, if the client is notified of expired keys. */
  readonly listenedAt: number | undefined;
  readonly session: SavedSession;
}

export interface SocketOwner {
  readonly stored: StoredState;
  /** Called when the node sends on a socket. */
  noteActivity(): void;
  /** Called once when a socket has closed. */
  forget(socket: SleepingSocket): void;
}

/**
 * Returns the state that SleepingSocket.save() has attached to a socket, or undefined if the socket
 * was in use when the object stopped.
 */
export function savedStateOf(socket: WorkerSocket, stored: StoredState): SavedSocket | undefined {
  const attachment = socket.deserializeAttachment();
  const text = typeof attachment === "number" ? stored.socket(attachment) : attachment;
  return typeof text === "string" ? JSON.parse(text) : undefined;
}

/** Closes a socket that has no connection. */
export function closeSocket(socket: WorkerSocket, why: ClosingReason): void {
  closeWith(socket, CLOSINGS[why].code, CLOSINGS[why].text);
}

function closeWith(socket: WorkerSocket, code: number, reason: string): void {
  try {
    socket.serializeAttachment(null);
    socket.close(code, reason);
  } catch {
    // The socket is already closed.
  }
}

export class SleepingSocket implements MessageSocket {
  /** Workers do not report unsent bytes. */
  readonly bufferedBytes = 0;
  readonly socket: WorkerSocket;
  readonly stream: WebSocketStream;
  /** Undefined if the node has refused the client. */
  connection: RespConnection | undefined;
  readonly #owner: SocketOwner;
  /** True while the attachment describes the connection. */
  #isSaved = false;
  /** The value of WriteSeries.uses at the last save. Other connections can use the same series. */
  #seriesUses: number | undefined;
  /** True until the first message, which may ask for text pings. */
  #isNew = true;
  #isClosed = false;

  constructor(socket: WorkerSocket, remoteAddress: string, owner: SocketOwner) {
    this.socket = socket;
    this.#owner = owner;
    this.stream = new WebSocketStream(this, {
      remoteAddress,
      localAddress: "",
      isEncrypted: false,
    });
  }

  get isSaved(): boolean {
    return this.#isSaved && this.#seriesUses === this.connection!.session.writeSeries?.uses;
  }

  /** Attaches the state to the socket, or a reference to a row if the state is too large. */
  save(saved: SavedSocket): void {
    const text = JSON.stringify(saved);
    let row: string | undefined;
    try {
      this.socket.serializeAttachment(text);
    } catch {
      row = text;
      this.socket.serializeAttachment(saved.id);
    }
    this.#owner.stored.setSocket(saved.id, row);
    this.noteSaved();
  }

  /** Records that the attachment describes the connection. */
  noteSaved(): void {
    this.#isSaved = true;
    this.#seriesUses = this.connection!.session.writeSeries?.uses;
  }

  /**
   * Removes the attachment before the connection changes. A connection that was revived from an
   * outdated state would, for example, run the queued commands of a transaction one by one.
   */
  #invalidate(): void {
    if (this.#isSaved) this.socket.serializeAttachment(null);
    this.#isSaved = false;
  }

  received(message: string | ArrayBuffer): void {
    this.#invalidate();
    const bytes = typeof message === "string" ? undefined : new Uint8Array(message);
    if (this.#isNew && bytes?.length === 0) this.#send(TEXT_PONG);
    else this.stream.received(bytes);
    this.#isNew = false;
  }

  /** Handles the end of the socket. `error` is set if it did not close normally. */
  closed(error?: Error): void {
    // Workers require the application to complete the closing handshake.
    this.#end(CLOSINGS.done.code, "", error);
  }

  #end(code: number, reason: string, error?: Error): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#isSaved = false;
    closeWith(this.socket, code, reason);
    this.#owner.forget(this);
    // A stream reports its end after the call that caused it has returned.
    queueMicrotask(() => this.stream.closed(error));
  }

  #send(message: string | Uint8Array<ArrayBuffer>): void {
    if (this.#isClosed) return;
    this.#invalidate();
    this.#owner.noteActivity();
    try {
      this.socket.send(message);
    } catch (error) {
      this.closed(error as Error);
    }
  }

  // The MessageSocket methods follow.

  send(message: Uint8Array<ArrayBuffer>): void {
    this.#send(message);
  }

  pause(): void {}

  resume(): void {}

  close(code: number, reason: string): void {
    this.#end(code, reason);
  }

  terminate(): void {
    this.closed();
  }
}
