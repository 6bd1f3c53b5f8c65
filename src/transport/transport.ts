// The Transport interface, through which a node opens and accepts connections.

import type { ByteStream, Listener, RefusedStream } from "./stream.ts";

/** The address at which a node listens for its peers. */
export interface PeerAddress {
  readonly host: string;
  readonly port: number;
}

/** Opens and accepts connections. Production uses TCP, and tests can use the simulated network. */
export interface Transport {
  /**
   * Connects to an address and resolves with a stream that has not been started yet. Rejects with
   * DIAL_REFUSED, DIAL_TIMEOUT, DIAL_FAILED or DIAL_UNTRUSTED.
   */
  dial(address: PeerAddress, timeoutMs: number): Promise<ByteStream>;
  /**
   * Returns false while the member needs no connections. LinkHub.moveTo() resumes the dialling.
   * If a transport has this function, a disconnected peer is normal and causes no warning.
   */
  readonly mayDial?: (() => boolean) | undefined;
  /**
   * Set if hosts are resolved with DNS, so that an IP address can take the place of a name.
   * `otherNameOf` returns a name that may lead to a host while DNS has its previous address.
   */
  readonly dns?: { otherNameOf(host: string): string | undefined } | undefined;
  /**
   * Listens at an address. Port 0 selects a free port. `refused` is called for connections that the
   * transport rejects.
   */
  listen(
    address: PeerAddress,
    accept: (stream: ByteStream) => void,
    refused?: (connection: RefusedStream) => void,
  ): Promise<Listener>;
}
