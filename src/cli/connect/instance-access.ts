// Reaches an application instance at its peer port, with the cluster secret. The module is loaded
// only for --instance. src/autopilot/operators.ts is the other end.

import { ClientSessionStream } from "../../autopilot/forwarding/session-stream.ts";
import { InstanceLinks, OPERATOR } from "../../autopilot/instance-links.ts";
import type { Greeting } from "../../autopilot/operators.ts";
import { SharedPort } from "../../autopilot/shared-port.ts";
import { RingletError } from "../../base/errors.ts";
import type { HostPort } from "../../base/host-port.ts";
import { SILENT } from "../../base/logger.ts";
import { Settings } from "../../base/settings/settings.ts";
import { parseObject } from "../../link/host-frame.ts";
import { nodeLinkCrypto } from "../../runtime/node/cluster/link-crypto.ts";
import { loadCodec } from "../../runtime/node/codec.ts";
import { readNamedFile } from "../../runtime/node/files/named-file.ts";
import { tcpTransport } from "../../runtime/node/net/tcp-transport.ts";
import { nodeRuntime } from "../../runtime/node/node-runtime.ts";
import type { ByteStream } from "../../transport/stream.ts";
import type { Transport } from "../../transport/transport.ts";
import { CannotAskError, LoginRefusedError, OldNodeError } from "../refusals.ts";
import { addressOf, type InstanceLogin, type NodeAccess } from "./node-access.ts";
import { readTlsFiles } from "./tls-files.ts";

/** How long the instance may be silent, in ms. It shares its event loop with an application. */
const TIMEOUT_MS = 10_000;

export type InstanceAccess = NodeAccess & { readonly instance: InstanceLogin };

/** Resolves to a connection to an owner. Rejects with CannotAskError or LoginRefusedError. */
export async function dialInstance(access: InstanceAccess): Promise<ByteStream> {
  let links: InstanceLinks | undefined;
  try {
    links = new InstanceLinks({
      runtime: nodeRuntime,
      log: SILENT,
      codec: loadCodec(),
      crypto: nodeLinkCrypto,
      secret: secretOf(access.instance),
      port: new SharedPort(nodeRuntime, await transportOf(access)),
      settings: new Settings({ requireEncryption: true }),
      limits: {
        dialTimeoutMs: TIMEOUT_MS,
        advertisementTimeoutMs: TIMEOUT_MS,
        handshakeTimeoutMs: TIMEOUT_MS,
        linkTimeoutMs: TIMEOUT_MS,
      },
      origin: () => undefined,
    });
    return await openSession(links, access);
  } catch (error) {
    links?.close();
    throw error instanceof RingletError ? explained(error, access) : error;
  }
}

function openSession(links: InstanceLinks, access: InstanceAccess): Promise<ByteStream> {
  const fail = (why: string) => new CannotAskError(`the instance at ${addressOf(access)} ${why}`);
  return new Promise((resolve, reject) => {
    const dialled = links.dial(access.node as HostPort, OPERATOR, (session) => {
      const stream = new ClientSessionStream(session);
      let greeting: Greeting | undefined;
      return {
        received(body) {
          if (greeting !== undefined) return stream.received(body);
          greeting = parseObject(body) ?? {};
          if (greeting.refusal === undefined) resolve(stream);
          else reject(fail(`reaches no owner, so nothing was run: ${greeting.refusal}`));
        },
        closed(reason) {
          links.close();
          stream.closed();
          reject(fail(`closed the connection (${reason}); nothing was run. Try another instance`));
        },
      };
    });
    dialled.catch(reject);
  });
}

/** Like an instance, ignores the white space and the byte order mark around the secret. */
function secretOf({ from, value, isFile }: InstanceLogin): string {
  const text = isFile ? readNamedFile(value, "SECRET_UNREADABLE", "the cluster secret") : value;
  if (text.trim() !== "") return text.trim();
  throw new CannotAskError(`${isFile ? value : from} is empty: it must hold the cluster secret`);
}

async function transportOf({ instance, tls }: InstanceAccess): Promise<Transport> {
  if (instance.isWebSocket) {
    return (await import("../../runtime/node/net/web-socket-transport.ts")).webSocketTransport();
  }
  if (tls === undefined) return tcpTransport();
  const { caFile, certFile, keyFile } = tls;
  if (caFile === undefined || certFile === undefined || keyFile === undefined) {
    throw new CannotAskError(
      "TLS with --instance needs --cacert, --cert and --key: give files like those of the instance's peerTls options",
    );
  }
  // This reports an unreadable file without naming a flag of the server.
  readTlsFiles(tls);
  const [{ tlsTransport }, { TlsIdentity }] = await Promise.all([
    import("../../runtime/node/tls/tls.ts"),
    import("../../runtime/node/tls/identity.ts"),
  ]);
  const identity = new TlsIdentity({ flags: "--peer-tls", caFile, certFile, keyFile }, SILENT);
  return tlsTransport({ identity, authentication: "yes", handshakeTimeoutMs: TIMEOUT_MS });
}

function explained(cause: RingletError, access: InstanceAccess): CannotAskError {
  const { code, message } = cause;
  const { from, value, isFile } = access.instance;
  const at = addressOf(access);
  if (code === "WRONG_SECRET") {
    const text = `WRONGPASS invalid cluster secret. Check the secret in ${isFile ? value : from}`;
    return new LoginRefusedError(at, new RingletError("WRONGPASS", text));
  }
  // Only an instance of an older release accepts no operators on its peer port.
  if (code === "NOT_ADMITTED") return new OldNodeError(at, "an older release of Ringlet");
  let text = message;
  if (code === "LINK_DOWN") {
    text = `no instance answers at ${at}. ${message} Give the peer address of an instance (its dynListen), with --cacert, --cert and --key if the instances use TLS. For a client port, use --node`;
  } else if (code.startsWith("DIAL_")) {
    text = `no instance answers at ${at}: ${message}. Give the peer address of a running instance (its dynListen)`;
  }
  return new CannotAskError(text, { cause });
}
