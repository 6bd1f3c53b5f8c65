/**
 * The transport between members on Workers. Outbound WebSockets are opened with fetch(), and
 * inbound WebSockets are handed over by the request handler.
 */
import { RingletError } from "../../base/errors.ts";
import { formatHostPort } from "../../base/host-port.ts";
import { dialByPort } from "../../transport/https-port.ts";
import type { ByteStream, Listener } from "../../transport/stream.ts";
import type { PeerAddress, Transport } from "../../transport/transport.ts";
import { realTimer } from "../web/real-time.ts";
import type { WorkerResponse } from "./platform.ts";
import { opened } from "./socket.ts";

const IP_HINT = ". On Cloudflare, a Worker cannot connect to an IP address: use a host name";

async function dialWithFetch(address: PeerAddress, timeoutMs: number): Promise<ByteStream> {
  const at = formatHostPort(address);
  const given = new AbortController();
  const timer = realTimer(timeoutMs, () => given.abort());
  try {
    return await dialByPort(address.port, async (isTls) => {
      const { status, webSocket } = (await fetch(`${isTls ? "https" : "http"}://${at}/`, {
        headers: { upgrade: "websocket" },
        signal: given.signal,
      })) as WorkerResponse;
      if (webSocket !== null) return opened(webSocket, at);
      const hint = /^(?:\[|[\d.]+:)/.test(at) ? IP_HINT : "";
      const message = `${at} accepts no WebSockets (HTTP status ${status})${hint}`;
      throw new RingletError("DIAL_FAILED", message);
    });
  } catch (cause) {
    if (cause instanceof RingletError) throw cause;
    throw given.signal.aborted
      ? new RingletError("DIAL_TIMEOUT", `${at} does not answer`, { cause })
      : new RingletError("DIAL_FAILED", `cannot connect to ${at}: ${cause}`, { cause });
  } finally {
    timer.cancel();
  }
}

export class WorkerTransport implements Transport {
  readonly dial: Transport["dial"];
  #accept: ((stream: ByteStream) => void) | undefined;

  constructor(dial: Transport["dial"] = dialWithFetch) {
    this.dial = dial;
  }

  async listen(address: PeerAddress, accept: (stream: ByteStream) => void): Promise<Listener> {
    this.#accept = accept;
    return {
      ...address,
      close: async () => {
        this.#accept = undefined;
      },
    };
  }

  /**
   * Accepts a WebSocket from another member. The stream is closed if listen() has not been called.
   */
  accept(stream: ByteStream): void {
    if (this.#accept === undefined) stream.destroy();
    else this.#accept(stream);
  }
}
