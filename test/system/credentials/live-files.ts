// Certificate files that a test replaces while a node uses them.
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "node:tls";
import { Authority, type Pair, testDirectory } from "../helpers/certificates.ts";

export class LiveFiles {
  readonly directory = testDirectory();
  readonly authority = new Authority(this.directory, "ca");
  readonly cert = join(this.directory, "tls.crt");
  readonly key = join(this.directory, "tls.key");

  put({ cert, key }: Pair): void {
    copyFileSync(cert, this.cert);
    copyFileSync(key, this.key);
  }

  get forClients() {
    return { tlsCertFile: this.cert, tlsKeyFile: this.key, tlsAuthClients: "no" } as const;
  }

  get forMembers() {
    const { cert, key, authority } = this;
    return { peerTlsCertFile: cert, peerTlsKeyFile: key, peerTlsCaCertFile: authority.file };
  }

  get flags(): string[] {
    return ["--tls-cert-file", this.cert, "--tls-key-file", this.key, "--tls-auth-clients", "no"];
  }
}

/** Returns the common name of the certificate that a port presents. */
export function nameAt(port: number): Promise<unknown> {
  const socket = connect({ host: "127.0.0.1", port, rejectUnauthorized: false });
  return new Promise((resolve, reject) => {
    socket.on("error", reject);
    socket.on("secureConnect", () => resolve(socket.getPeerCertificate().subject.CN));
  }).finally(() => socket.destroy());
}

/** Returns a logger that collects its messages of all levels, with their fields. */
export function collectingLog() {
  const lines: string[] = [];
  const add = (message: string, fields = {}) => lines.push(`${message} ${JSON.stringify(fields)}`);
  return { log: { debug: add, info: add, warn: add, error: add }, logged: () => lines.join("\n") };
}
