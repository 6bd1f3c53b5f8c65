/**
 * Manages all links of a node. The hub listens for peers, dials them, and maintains one session
 * with each peer, reconnecting whenever a session ends.
 */
import { despiteTrap } from "../base/despite-trap.ts";
import { toHex } from "../base/hex.ts";
import type { Timer } from "../base/runtime.ts";
import type { ByteStream, Listener, RefusedStream } from "../transport/stream.ts";
import type { PeerAddress } from "../transport/transport.ts";
import { Admission, HELD_DOWN } from "./admission.ts";
import { beatOf } from "./beat.ts";
import { CapabilityRegistry } from "./capability.ts";
import { Connection, type ConnectionFailure, type ProvenHandshake } from "./connection.ts";
import { printable } from "./control-frame.ts";
import { countOne, type LinkCounters, newLinkCounters } from "./counters.ts";
import { Dialler } from "./dialler.ts";
import type { HubConnections } from "./dnode/hub-connections.ts";
import { countFailure, describeFailure, type FailureWords, hostOf, nameOf } from "./failure.ts";
import { meansNoSecret } from "./first-secret.ts";
import { Handshake } from "./handshake.ts";
import { BOOT_ID_BYTES, type Boot, HELLO_NONCE_BYTES } from "./hello.ts";
import type { LinkHubOptions } from "./hub-options.ts";
import {
  type KnownPeer,
  KnownPeers,
  type LinkState,
  type PendingConnection,
} from "./known-peers.ts";
import { LINK_LIMITS, type LinkLimits } from "./limits.ts";
import type { KeepAlive, LinkPeer, LinkSession } from "./link.ts";
import { advertisementOf } from "./opening.ts";
import { connectedIps, reportedIp } from "./peer-ips.ts";
import { RecordOpener, RecordSealer } from "./records.ts";
import { RepeatedLog } from "./repeated-log.ts";
import { ringletCapabilities } from "./ringlet-capabilities.ts";
import { OpenLinkSession } from "./session.ts";
import { longerTimeoutFactor } from "./timeout-factor.ts";

export class LinkHub {
  readonly counters: LinkCounters = newLinkCounters();
  readonly limits: LinkLimits;
  readonly #options: LinkHubOptions;
  /** The capabilities that this node negotiates with each peer. */
  readonly capabilities: CapabilityRegistry;
  readonly #secret: Uint8Array;
  readonly #boot: Boot;
  readonly #said: RepeatedLog;
  readonly #peers: KnownPeers;
  readonly #dialler: Dialler;
  readonly #admission: Admission;
  readonly #listeners: Listener[] = [];
  readonly #dnode: HubConnections | undefined;
  readonly #ticks: Timer;
  #isClosed = false;

  /**
   * Throws RingletError ADVERTISEMENT_TOO_LONG or BAD_CAPABILITY, or a CodecError with a CAP_ code,
   * if the capabilities are invalid.
   */
  constructor(options: LinkHubOptions) {
    const { runtime, crypto, codec, secret = "", log, program = [] } = options;
    this.#options = options;
    this.limits = { ...LINK_LIMITS, ...options.limits };
    this.#secret = new TextEncoder().encode(secret);
    const canEncrypt = secret !== "" && crypto.aes256Gcm !== undefined;
    const all = [...ringletCapabilities(canEncrypt), ...program];
    this.capabilities =
      options.capabilities ??
      new CapabilityRegistry(all, (name, reason) => {
        const words = `The capability ${printable(name)} of this application failed, so its lowest value is used: ${printable(reason)}.`;
        this.#said.say(`capability ${name}`, reason, words);
      });
    advertisementOf(codec, this.capabilities.advertisement());
    this.#boot = {
      startedAt: Math.max(0, Math.floor(runtime.now())),
      id: toHex(runtime.randomBytes(BOOT_ID_BYTES)),
    };
    this.#said = new RepeatedLog(log);
    this.#dnode = options.dnodeConnections?.(options, {
      limits: this.limits,
      counters: this.counters,
      said: this.#said,
      isClosed: () => this.#isClosed,
      dialLater: (peer) => this.#dialler.dialLater(peer),
      failed: (peer, why) => {
        peer.timeoutFactor = longerTimeoutFactor(peer.timeoutFactor);
        this.#failed(peer, why);
      },
    });
    const { self, transport, events } = options;
    this.#peers = new KnownPeers(this.limits);
    const peers = this.#peers;
    this.#admission = new Admission({ runtime, events, self, peers });
    this.#dialler = new Dialler({
      runtime,
      transport,
      limits: this.limits,
      counters: this.counters,
      self,
      peers,
      connect: (stream, pending) => this.#connect(stream, pending),
      failed: (peer, why) => this.#failed(peer, why),
    });
    this.setPeers(options.peers);
    this.#ticks = runtime.every(beatOf(this.limits).ms, () => {
      for (const session of peers.sessions()) session.tick();
    });
  }

  /**
   * Listens for peers on an address. Port 0 selects a free port. Rejects if the transport fails to
   * listen.
   */
  async listen(address: PeerAddress): Promise<Listener> {
    const accept = (stream: ByteStream) => this.#accept(stream);
    const refused = (connection: RefusedStream) => this.#refusedStream(connection);
    const listener = await this.#options.transport.listen(address, accept, refused);
    if (this.#isClosed) await listener.close();
    else this.#listeners.push(listener);
    return listener;
  }

  /** Starts dialling peers. */
  start(): void {
    this.#dialler.start();
    const { sharesIps, transport } = this.#options;
    if (sharesIps) this.#dialler.tryOtherHosts(({ host }) => transport.dns?.otherNameOf(host));
  }

  /** Replaces the list of peers to dial. Existing sessions with other peers stay open. */
  setPeers(peers: readonly LinkPeer[]): void {
    for (const peer of this.#peers.all()) peer.address = undefined;
    for (const { link, address } of peers) {
      if (link === this.#options.self) continue;
      const peer = this.#peers.at(link);
      peer.address = address;
      this.#dialler.dialLater(peer);
    }
    for (const peer of this.#peers.all()) {
      if (peer.address === undefined) peer.wait?.cancel();
    }
    this.#peers.retain(new Set(peers.map(({ link }) => link)));
  }

  /** Changes the address at which a peer is dialled. An existing connection stays open. */
  moveTo(link: number, address: PeerAddress): void {
    const peer = this.#peers.at(link);
    peer.address = address;
    peer.restsUntil = 0;
    peer.backoff.reset();
    this.#dialler.dialLater(peer);
  }

  /**
   * Closes the connection to a dnode peer that has announced its shutdown. The peer is dialled
   * again after `ms`, or when moveTo() provides a new address.
   */
  rest(link: number, ms: number): void {
    const peer = this.#peers.at(link);
    peer.restsUntil = this.#options.runtime.monotonic() + ms;
    peer.dnode?.close("it is shutting down");
    this.#dialler.dialLater(peer);
  }

  /** Changes the send queue limit for all sessions, including open ones. */
  setMaxQueueBytes(maxLinkQueueBytes: number): void {
    Object.assign(this.limits, { maxLinkQueueBytes });
  }

  /** Notifies all peers that this node is alive, although work blocks its event loop. */
  keepAlive(sign: KeepAlive): void {
    for (const session of this.#peers.sessions()) session.keepAlive(sign);
  }

  /** Returns the open session with a peer, if there is one. */
  session(link: number): LinkSession | undefined {
    return this.#peers.find(link)?.session;
  }

  /** Returns all open sessions. */
  sessions(): LinkSession[] {
    return this.#peers.sessions();
  }

  /** True once every peer to be dialled at the start is connected or has had a failed dial. */
  get hasTriedAll(): boolean {
    return this.#options.transport.mayDial !== undefined || this.#peers.hasTriedAll;
  }

  /** Returns the state of the link to every peer, for monitoring. */
  describe(): LinkState[] {
    return this.#peers.describe();
  }

  /**
   * Closes the session with a peer with the reason "held down", and prevents new sessions until
   * release() is called.
   */
  hold(link: number): void {
    const peer = this.#peers.at(link);
    peer.isHeld = true;
    peer.wait?.cancel();
    peer.session?.close("held down");
    peer.failure = HELD_DOWN.text;
  }

  /** Allows sessions with a peer again after hold(). */
  release(link: number): void {
    const peer = this.#peers.at(link);
    if (!peer.isHeld) return;
    peer.isHeld = false;
    this.#dialler.dialLater(peer);
  }

  /** Closes the session with a peer with the reason "reset", and reconnects immediately. */
  reset(link: number): void {
    this.#peers.at(link).session?.close("reset");
  }

  /** Closes all sessions with the reason "stopped", and stops dialling and listening. */
  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#ticks.cancel();
    for (const connection of this.#peers.pending.keys()) connection.abandon();
    this.#dnode?.close();
    this.#peers.pending.clear();
    this.#dialler.stop();
    for (const peer of this.#peers.all()) {
      despiteTrap(() => peer.session?.close("stopped"));
      // After a WebAssembly trap, a node with persistence cannot send its final frame.
      peer.session?.abort("stopped");
      despiteTrap(() => peer.dnode?.close("stopped"));
    }
    await Promise.all(this.#listeners.map((listener) => listener.close()));
  }

  #accept(stream: ByteStream): void {
    this.counters.accepts++;
    let waiting = 0;
    for (const { dialled } of this.#peers.pending.values()) if (dialled === undefined) waiting++;
    if (this.#isClosed || waiting >= this.limits.maxPendingHandshakes) {
      this.counters.acceptsRefused++;
      stream.destroy();
      return;
    }
    this.#connect(stream, {
      dialled: undefined,
      attempt: 0,
      helloOffsetMs: 0,
      provenTo: undefined,
    });
  }

  /** Handles a connection that the transport has rejected. */
  #refusedStream({ remoteAddress, reason }: RefusedStream): void {
    countOne(this.counters.refusals, "NOT_TRUSTED");
    const host = hostOf(remoteAddress);
    const message = `Refused the peer at ${host} (NOT_TRUSTED): ${printable(reason)}.`;
    this.#said.say(`host ${host}`, reason, message);
  }

  #connect(stream: ByteStream, pending: PendingConnection): void {
    const { runtime, codec, crypto, previousSecret = "" } = this.#options;
    const acceptsNoSecret = meansNoSecret(previousSecret);
    const { dialled, attempt } = pending;
    const role = dialled === undefined ? "acceptor" : "dialler";
    const servesDnode = dialled === undefined && this.#dnode?.isServing === true;
    const startedAt = runtime.monotonic();
    const handshake = new Handshake({
      role,
      codec,
      crypto,
      registry: this.capabilities,
      secret: this.#secret,
      previousSecret: new TextEncoder().encode(acceptsNoSecret ? "" : previousSecret),
      acceptsNoSecret,
      requireEncryption: this.#options.requireEncryption === true && stream.isEncrypted !== true,
      limits: this.limits,
      servesDnode,
      hello: () => ({
        who: role,
        nonce: runtime.randomBytes(HELLO_NONCE_BYTES),
        boot: this.#boot,
        attempt,
        facts: this.#options.events.facts(),
        peerIps: this.#options.sharesIps ? connectedIps(this.#peers) : undefined,
      }),
      admit: (hello, agreed) =>
        this.#admission.admit(hello, agreed, pending, runtime.monotonic() - startedAt),
    });
    const connection = new Connection({
      stream,
      handshake,
      runtime,
      limits: this.limits,
      timeoutFactor: dialled?.timeoutFactor ?? this.#peers.maxTimeoutFactor,
      onlyDnode: this.#options.onlyDnode === true,
      proven: (one, end) => this.#proven(one, pending, end),
      dnode: (one) => {
        const handler =
          dialled !== undefined
            ? this.#dnode?.dial(one.stream, dialled)
            : servesDnode
              ? this.#dnode?.serve(one.stream)
              : undefined;
        if (handler !== undefined) this.#peers.pending.delete(one);
        return handler;
      },
      failed: (one, failure) => this.#connectionFailed(one, pending, failure),
    });
    this.#peers.pending.set(connection, pending);
    connection.start();
  }

  #proven(
    connection: Connection,
    pending: PendingConnection,
    end: ProvenHandshake,
  ): OpenLinkSession | undefined {
    const { runtime, crypto, log, events } = this.#options;
    const { dialled, attempt } = pending;
    const { link, hello, agreed, records } = end;
    this.#peers.pending.delete(connection);
    if (dialled !== undefined) dialled.isDialling = false;
    const peer = this.#peers.at(link);
    const rekeyAfter = this.limits.rekeyAfterRecords;
    const session = new OpenLinkSession({
      link,
      hello,
      agreed,
      stream: connection.stream,
      dialledBy: dialled === undefined ? "peer" : "self",
      attempt: dialled === undefined ? hello.attempt : attempt,
      helloOffsetMs: pending.helloOffsetMs,
      sealer: records && new RecordSealer(crypto, records.seal, rekeyAfter),
      opener: records && new RecordOpener(crypto, records.open, rekeyAfter),
      runtime,
      limits: this.limits,
      log,
      counters: this.counters,
      received: (one, bytes) => events.received(one, bytes),
      closed: (one, reason) => this.#closed(peer, one, reason),
    });
    if (peer.isHeld) {
      session.close("held down");
      return undefined;
    }
    const present = peer.session;
    if (present !== undefined) {
      if (!this.#admission.replaces(present, hello, dialled, attempt)) {
        session.close("duplicate");
        return undefined;
      }
      present.close("replaced");
      if (this.#isClosed) {
        session.abort("stopped");
        return undefined;
      }
    }
    peer.wait?.cancel();
    peer.wait = undefined;
    peer.timeoutFactor = 1;
    peer.session = session;
    peer.dnode?.close("replaced");
    peer.failure = undefined;
    this.counters.sessionsOpened++;
    this.#said.forget(`link ${link}`);
    this.#said.forget(`host ${hostOf(connection.stream.remoteAddress)}`);
    log.info(`Linked with ${this.#nameOf(session)} at ${session.remoteAddress}.`, {
      link,
      encrypted: session.isEncrypted,
    });
    const ips = this.#options.sharesIps && hello.peerIps;
    if (ips) this.#dialler.tryOtherHosts((address) => reportedIp(ips, address));
    events.opened(session);
    session.ping();
    return session;
  }

  #nameOf({ link, peer }: OpenLinkSession): string {
    return this.#options.nameOf?.(link) ?? nameOf(peer);
  }

  #closed(peer: KnownPeer, session: OpenLinkSession, reason: string): void {
    const { runtime, events, log } = this.#options;
    if (peer.session !== session) return;
    peer.session = undefined;
    peer.failure = `the last session ended: ${reason}`;
    countOne(this.counters.sessionsClosed, reason.split(":")[0]!);
    if (runtime.monotonic() - session.openedAt >= this.limits.stableAfterMs) {
      peer.backoff.reset();
      peer.isFresh = true;
    }
    log.info(`The link with ${this.#nameOf(session)} is closed: ${reason}.`, { link: peer.link });
    despiteTrap(() => events.closed(session, reason));
    this.#dialler.dialLater(peer);
  }

  #connectionFailed(
    connection: Connection,
    { dialled }: PendingConnection,
    failure: ConnectionFailure,
  ): void {
    this.#peers.pending.delete(connection);
    countFailure(this.counters, failure);
    const { remoteAddress } = connection.stream;
    const host = hostOf(remoteAddress);
    if (dialled !== undefined) {
      dialled.isDialling = false;
      if (failure.kind === "timeout" || failure.kind === "silent") {
        dialled.timeoutFactor = longerTimeoutFactor(dialled.timeoutFactor);
      }
      this.#failed(dialled, describeFailure(failure, remoteAddress, true));
      return;
    }
    const said = describeFailure(failure, host, false);
    if (said !== undefined) this.#said.say(`host ${host}`, said.reason, said.message);
  }

  /** Records a failed dial and schedules the next attempt. */
  #failed(peer: KnownPeer, said: FailureWords | undefined): void {
    // The failure is irrelevant if a session has opened meanwhile.
    if (said !== undefined && peer.session === undefined) {
      peer.failure = said.message;
      this.#said.say(`link ${peer.link}`, said.reason, said.message);
    }
    this.#dialler.dialLater(peer);
  }
}
