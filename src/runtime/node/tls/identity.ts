/** Loads, validates and reloads a node's TLS certificate, private key and trusted CAs. */
import { constants, type X509Certificate } from "node:crypto";
import { resolve } from "node:path";
import { createSecureContext, type SecureContext, type SecureContextOptions } from "node:tls";
import { messageOf, RingletError } from "../../../base/errors.ts";
import type { Logger } from "../../../base/logger.ts";
import {
  type CertificateStatus,
  certificateProblem,
  certificateState,
} from "../../../server/certificate-status.ts";
import { readNamedFile } from "../files/named-file.ts";
import { certificatesIn, privateKeyIn } from "../files/pem.ts";
import { realNow } from "../real-time.ts";
import { Renewal } from "./renewal.ts";
import { PeerTrust } from "./trust.ts";
import { authorityValidity, chainValidity } from "./validity.ts";

/** The oldest supported TLS version. */
export const MIN_TLS_VERSION = "TLSv1.2";

export interface TlsFiles {
  /** The prefix of the corresponding flags, for error messages: `--tls` or `--peer-tls`. */
  readonly flags: string;
  readonly certFile: string;
  readonly keyFile: string;
  /** Empty if peers are not asked for a certificate. */
  readonly caFile: string;
  /** True if no certificate is verified with the CAs, so that their dates do not matter. */
  readonly isCaUnused?: boolean;
}

/** The validated contents of the files. */
interface Loaded {
  readonly options: SecureContextOptions;
  readonly context: SecureContext;
  readonly validities: readonly Omit<CertificateStatus, "state">[];
  readonly authorities: readonly X509Certificate[];
  readonly hasIncompleteCa: boolean;
}

interface SecureServer {
  setSecureContext(options: SecureContextOptions): void;
}

export class TlsIdentity {
  /** Checks the certificates of peers against the current CAs. */
  readonly trust: PeerTrust;
  readonly #files: TlsFiles;
  readonly #log: Logger;
  readonly #servers = new Set<SecureServer>();
  readonly #renewal: Renewal;
  #loaded: Loaded;

  /**
   * Loads the files. Throws RingletError TLS_FILE_MISSING, TLS_FILE_UNREADABLE, TLS_BAD_CERT,
   * TLS_BAD_KEY, TLS_KEY_MISMATCH or TLS_BAD_CA. An expired certificate is accepted, because the
   * node can serve clients that do not verify it.
   */
  constructor(files: TlsFiles, log: Logger) {
    // The application may change its working directory later.
    const certFile = resolve(files.certFile);
    const keyFile = resolve(files.keyFile);
    const caFile = files.caFile && resolve(files.caFile);
    this.#files = { ...files, certFile, keyFile, caFile };
    this.#log = log;
    this.trust = new PeerTrust(files.flags, () => this.#loaded.authorities);
    this.#renewal = new Renewal({
      paths: [certFile, keyFile, caFile].filter((path) => path !== ""),
      log,
      renew: () => this.#renew(),
      status: () => this.status,
    });
    this.#loaded = this.#load(files);
    this.#warnOfIncompleteCa();
  }

  /** The validity of the certificate and of its CA. Empty while no server uses them. */
  get status(): CertificateStatus[] {
    return this.#servers.size === 0 ? [] : statusOf(this.#loaded);
  }

  /** The context for new connections. */
  get context(): SecureContext {
    return this.#loaded.context;
  }

  get options(): SecureContextOptions {
    return this.#loaded.options;
  }

  /**
   * Reads the files again, and returns a function that activates them. Open connections are not
   * affected. Throws the same errors as the constructor.
   */
  reload(): () => void {
    const loaded = this.#load(this.#files);
    return () => this.#use(loaded);
  }

  /**
   * Passes reloaded files to a server. The files are watched for as long as a server is attached.
   * Returns a function that detaches the server.
   */
  attach(server: SecureServer): () => void {
    // The files may have been reloaded since the server was created.
    server.setSecureContext(this.options);
    this.#servers.add(server);
    if (this.#servers.size === 1) this.#renewal.start();
    return () => {
      this.#servers.delete(server);
      if (this.#servers.size === 0) this.#renewal.stop();
    };
  }

  /** Unlike reload(), refuses files that are worse than those in use, because nobody asked for it. */
  #renew(): boolean {
    const before = this.#loaded;
    const loaded = this.#load(this.#files);
    if (JSON.stringify(loaded.options) === JSON.stringify(before.options)) return false;
    if (loaded.hasIncompleteCa && !before.hasIncompleteCa) {
      throw new RingletError("TLS_BAD_CA", `a certificate in ${this.#files.caFile} is incomplete`);
    }
    const problem = certificateProblem(statusOf(loaded));
    if (problem !== undefined && certificateProblem(statusOf(before)) === undefined) {
      throw new RingletError("TLS_BAD_CERT", `the new version ${problem}`);
    }
    this.#use(loaded);
    return true;
  }

  #use(loaded: Loaded): void {
    for (const server of this.#servers) server.setSecureContext(loaded.options);
    this.#loaded = loaded;
    this.#warnOfIncompleteCa();
  }

  #load({ certFile, keyFile, caFile, flags, isCaUnused }: TlsFiles): Loaded {
    const certText = this.#read("cert-file", certFile);
    const keyText = this.#read("key-file", keyFile);
    const cert = this.#certificates("TLS_BAD_CERT", "cert-file", certFile, certText);
    const key = this.#privateKey(keyFile, keyText);
    if (!cert.first.checkPrivateKey(key.key)) {
      throw new RingletError(
        "TLS_KEY_MISMATCH",
        `the key in ${keyFile} does not match the certificate in ${certFile}: set ${flags}-cert-file and ${flags}-key-file to a matching pair`,
      );
    }
    const ca = caFile === "" ? undefined : this.#authorities(caFile);
    const prefix = flags.slice("--".length);
    const validities = [{ setting: `${prefix}-cert-file`, ...chainValidity(cert.all) }];
    if (ca !== undefined && !isCaUnused) {
      validities.push({
        setting: `${prefix}-ca-cert-file`,
        ...authorityValidity(cert.all, ca.all),
      });
    }
    const options: SecureContextOptions = {
      cert: cert.pem,
      key: key.pem,
      // An undefined `ca` would trust the public root CAs.
      ca: ca?.pem ?? [],
      minVersion: MIN_TLS_VERSION,
      // Without tickets, no session is resumed, so every connection has its certificate verified.
      ...(isCaUnused ? {} : { secureOptions: constants.SSL_OP_NO_TICKET }),
    };
    try {
      const context = createSecureContext(options);
      const hasIncompleteCa = ca?.isIncomplete === true;
      return { options, context, validities, authorities: ca?.all ?? [], hasIncompleteCa };
    } catch (error) {
      throw new RingletError(
        "TLS_BAD_CERT",
        `the certificate in ${certFile} cannot be used: ${messageOf(error)}; set ${flags}-cert-file to another certificate`,
        { cause: error },
      );
    }
  }

  #read(name: string, path: string): string {
    const { flags } = this.#files;
    if (path === "") {
      throw new RingletError(
        "TLS_FILE_MISSING",
        `TLS needs a certificate and its key: also set ${flags}-${name}`,
      );
    }
    return readNamedFile(path, "TLS_FILE_UNREADABLE", `${flags}-${name}: the file`);
  }

  /** Parses the certificates in a file. Throws if there are none. */
  #certificates(code: string, name: string, path: string, text: string, onIncomplete?: () => void) {
    try {
      return certificatesIn(text, onIncomplete);
    } catch (error) {
      throw new RingletError(
        code,
        `${this.#files.flags}-${name}: ${path} cannot be used: ${messageOf(error)}; use a file with certificates in PEM format`,
        { cause: error },
      );
    }
  }

  /** Parses the trusted CAs, and leaves out incomplete ones. */
  #authorities(file: string) {
    let isIncomplete = false;
    const text = this.#read("ca-cert-file", file);
    const found = this.#certificates("TLS_BAD_CA", "ca-cert-file", file, text, () => {
      isIncomplete = true;
    });
    return { ...found, isIncomplete };
  }

  #warnOfIncompleteCa(): void {
    if (!this.#loaded.hasIncompleteCa) return;
    this.#log.warn(
      "A certificate in the CA file is incomplete, so this node trusts only the other CAs in it. Copy the file again.",
      { file: this.#files.caFile },
    );
  }

  #privateKey(keyFile: string, text: string) {
    const { flags } = this.#files;
    try {
      return privateKeyIn(text);
    } catch (error) {
      throw new RingletError(
        "TLS_BAD_KEY",
        `${flags}-key-file: ${keyFile} cannot be used: ${messageOf(error)}; use a private key in PEM format without a passphrase`,
        { cause: error },
      );
    }
  }
}

function statusOf({ validities }: Loaded): CertificateStatus[] {
  const now = realNow();
  return validities.map((one) => ({ ...one, state: certificateState(one, now) }));
}
