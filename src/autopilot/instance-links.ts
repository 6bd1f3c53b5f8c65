/**
 * Authenticated sessions between instances. They use the handshake, encryption and pings of the
 * links between members. Unlike those links, they have no fixed peers, and are not reopened.
 */
import { RingletError } from "../base/errors.ts";
import { toHex } from "../base/hex.ts";
import { formatHostPort, type HostPort } from "../base/host-port.ts";
import type { Timer } from "../base/runtime.ts";
import type { Settings } from "../base/settings/settings.ts";
import { beatOf } from "../link/beat.ts";
import { CapabilityRegistry } from "../link/capability.ts";
import { Connection, type ConnectionFailure, type ProvenHandshake } from "../link/connection.ts";
import { bodyFrame, frameBody } from "../link/control-frame.ts";
import { newLinkCounters } from "../link/counters.ts";
import { describeFailure } from "../link/failure.ts";
import { FRAME_BYTES, FRAME_FIRST_OF, frameHead } from "../link/frame.ts";
import { FrameSplitter } from "../link/frame-splitter.ts";
import { Handshake } from "../link/handshake.ts";
import { BOOT_ID_BYTES, HELLO_NONCE_BYTES, type LinkRole } from "../link/hello.ts";
import { LINK_LIMITS, type LinkLimits } from "../link/limits.ts";
import type { HelloFacts, LinkSession } from "../link/link.ts";
import { RecordOpener, RecordSealer } from "../link/records.ts";
import { ringletCapabilities } from "../link/ringlet-capabilities.ts";
import { OpenLinkSession } from "../link/session.ts";
import type { ByteStream } from "../transport/stream.ts";
import { type AutopilotParts, MAX_INSTANCES } from "./parts.ts";
import type { SharedPort } from "./shared-port.ts";

export interface SessionHandler {
  /** Called with each message. `body` is valid only during the call. */
  received(body: Uint8Array): void;
  closed(reason: string): void;
}

type Opened = (session: LinkSession) => SessionHandler;

interface Service {
  readonly opened: Opened;
  /** Called with the address of a peer that has another secret. */
  readonly refused: ((address: string) => void) | undefined;
}

interface InstanceLinksParts
  extends Pick<
    AutopilotParts,
    "runtime" | "log" | "codec" | "crypto" | "secret" | "previousSecret"
  > {
  readonly port: SharedPort;
  readonly settings: Settings;
  /** Overrides the limits that follow from the settings. */
  readonly limits?: Partial<LinkLimits>;
  /** Returns the origin of this instance's cluster, if it has one. */
  origin(): string | undefined;
}

/** The purpose of the sessions that carry reports. Only they may connect different clusters. */
export const REPORTS = "reports";
/** The purpose of the sessions that the `ringlet` command opens. It belongs to no cluster. */
export const OPERATOR = "operator";
export const MAX_MESSAGE_BYTES = 1024 * 1024;

export function sendMessage(session: LinkSession, body: Uint8Array): void {
  session.send(bodyFrame(FRAME_FIRST_OF.host, body));
}

export class InstanceLinks {
  readonly #parts: InstanceLinksParts;
  readonly #limits: LinkLimits;
  readonly #capabilities: CapabilityRegistry;
  readonly #counters = newLinkCounters();
  readonly #services = new Map<unknown, Service>();
  /** The connections in their handshake, each with the function that reports its failure. */
  readonly #pending = new Map<Connection, (error: RingletError) => void>();
  readonly #sessions = new Set<OpenLinkSession>();
  #ticks: Timer | undefined;
  #isClosed = false;

  constructor(parts: InstanceLinksParts) {
    const { settings, secret = "", crypto } = parts;
    this.#parts = parts;
    this.#limits = {
      ...LINK_LIMITS,
      dialTimeoutMs: settings.get("dialTimeoutMs"),
      pingIntervalMs: settings.get("pingIntervalMs"),
      linkTimeoutMs: settings.get("linkTimeoutMs"),
      ...parts.limits,
    };
    const canEncrypt = secret !== "" && crypto.aes256Gcm !== undefined;
    this.#capabilities = new CapabilityRegistry(ringletCapabilities(canEncrypt));
  }

  /** Accepts the sessions that other instances open for a purpose. */
  serve(purpose: string, opened: Opened, refused?: Service["refused"]): void {
    this.#services.set(purpose, { opened, refused });
  }

  /**
   * Opens a session. Rejects with RingletError WRONG_SECRET, NOT_ADMITTED, LINK_DOWN or CLOSED, or
   * with the transport's error.
   */
  async dial(address: HostPort, purpose: string, opened: Opened): Promise<LinkSession> {
    const stream = await this.#parts.port.dial(address, this.#limits.dialTimeoutMs);
    return this.#connect(stream, "dialler", { purpose }, opened, formatHostPort(address));
  }

  readonly accept = (stream: ByteStream): void => {
    if (this.#pending.size >= 2 * MAX_INSTANCES) {
      stream.destroy();
      return;
    }
    const opened: Opened = (session) =>
      this.#services.get(session.peer.state.purpose)!.opened(session);
    // The instance that has dialled reports a failed handshake.
    this.#connect(stream, "acceptor", {}, opened, stream.remoteAddress).catch(() => {});
  };

  close(): void {
    this.#isClosed = true;
    this.#ticks?.cancel();
    for (const [connection, fail] of this.#pending) {
      connection.abandon();
      fail(closedError());
    }
    this.#pending.clear();
    for (const session of this.#sessions) session.close("stopped");
  }

  #connect(
    stream: ByteStream,
    role: LinkRole,
    state: HelloFacts["state"],
    opened: Opened,
    peerName: string,
  ): Promise<LinkSession> {
    if (this.#isClosed) {
      stream.destroy();
      return Promise.reject(closedError());
    }
    return new Promise((resolve, reject) => {
      const connection: Connection = new Connection({
        stream,
        handshake: this.#handshake(stream, role, state),
        runtime: this.#parts.runtime,
        limits: this.#limits,
        proven: (_, end) => {
          this.#pending.delete(connection);
          const session = this.#open(stream, role, end, opened);
          resolve(session);
          return session;
        },
        failed: (_, failure) => {
          this.#pending.delete(connection);
          const error = errorOf(failure, peerName);
          if (error.code === "WRONG_SECRET" && failure.kind === "refusing") {
            this.#services.get(failure.hello?.facts.state.purpose)?.refused?.(peerName);
          }
          reject(error);
        },
      });
      this.#pending.set(connection, reject);
      connection.start();
    });
  }

  #handshake(stream: ByteStream, role: LinkRole, state: HelloFacts["state"]): Handshake {
    const {
      runtime,
      codec,
      crypto,
      secret = "",
      previousSecret = "",
      settings,
      origin,
    } = this.#parts;
    // The acceptor sends its hello before the peer has proven the secret.
    const cluster = () => (role === "dialler" ? origin() : undefined) ?? "";
    return new Handshake({
      role,
      codec,
      crypto,
      registry: this.#capabilities,
      secret: new TextEncoder().encode(secret),
      previousSecret: new TextEncoder().encode(previousSecret),
      requireEncryption: settings.get("requireEncryption") && stream.isEncrypted !== true,
      limits: this.#limits,
      hello: () => ({
        who: role,
        nonce: runtime.randomBytes(HELLO_NONCE_BYTES),
        boot: { startedAt: 0, id: toHex(runtime.randomBytes(BOOT_ID_BYTES)) },
        attempt: 0,
        facts: { ...NO_PLACE, cluster: cluster(), now: runtime.now(), state },
      }),
      admit: ({ facts }) => {
        const text = role === "acceptor" ? this.#refusalOf(facts) : undefined;
        return text === undefined ? { link: 0 } : { code: "NOT_ADMITTED", text };
      },
    });
  }

  #refusalOf({ cluster, state: { purpose } }: HelloFacts): string | undefined {
    if (!this.#services.has(purpose)) return "the instance does not accept this kind of session";
    if (purpose === REPORTS || purpose === OPERATOR) return undefined;
    if (cluster === this.#parts.origin()) return undefined;
    return "the two instances do not belong to the same cluster";
  }

  #open(stream: ByteStream, role: LinkRole, end: ProvenHandshake, opened: Opened): OpenLinkSession {
    const { runtime, crypto, log } = this.#parts;
    const { hello, agreed, records } = end;
    const limits = this.#limits;
    const splitter = new FrameSplitter(FRAME_BYTES.header + MAX_MESSAGE_BYTES);
    let handler: SessionHandler | undefined;
    const dispatch = (frame: Uint8Array): boolean => {
      if (frameHead(frame).type < FRAME_FIRST_OF.kernel) session.control(frame);
      else handler?.received(frameBody(frame));
      return session.isOpen;
    };
    const session: OpenLinkSession = new OpenLinkSession({
      link: 0,
      hello,
      agreed,
      stream,
      dialledBy: role === "dialler" ? "self" : "peer",
      attempt: 0,
      helloOffsetMs: hello.facts.now - runtime.now(),
      sealer: records && new RecordSealer(crypto, records.seal, limits.rekeyAfterRecords),
      opener: records && new RecordOpener(crypto, records.open, limits.rekeyAfterRecords),
      runtime,
      limits,
      log,
      counters: this.#counters,
      received: (_, bytes) => {
        try {
          splitter.push(bytes, dispatch);
        } catch (error) {
          if (!(error instanceof RingletError)) throw error;
          session.reject(error.message);
        }
      },
      closed: (_, reason) => {
        this.#sessions.delete(session);
        handler?.closed(reason);
      },
    });
    this.#sessions.add(session);
    this.#ticks ??= runtime.every(beatOf(limits).ms, () => {
      for (const one of this.#sessions) one.tick();
    });
    handler = opened(session);
    if (!session.isOpen) handler.closed("closed while it was opening");
    return session;
  }
}

const NO_PLACE = { datacenter: "", rack: "", tokens: [], epoch: "" } as const;

const closedError = () => new RingletError("CLOSED", "the instance is closed; nothing was sent");

function errorOf(failure: ConnectionFailure, at: string): RingletError {
  if ("refusal" in failure && failure.refusal.code.startsWith("SECRET_")) {
    return new RingletError(
      "WRONG_SECRET",
      `the instance at ${at} has a different cluster secret. Give all instances the same secret (RINGLET_CLUSTER_SECRET for ringlet serve), and check that discovery returns no instances of another application`,
    );
  }
  const message = describeFailure(failure, at, true)?.message ?? "the handshake failed";
  const isUnwanted = failure.kind === "refused" && failure.refusal.code === "NOT_ADMITTED";
  return new RingletError(isUnwanted ? "NOT_ADMITTED" : "LINK_DOWN", message);
}
