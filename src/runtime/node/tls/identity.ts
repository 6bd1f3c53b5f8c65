/** Loads, validates and reloads a node's TLS certificate, private key and trusted CAs. */
import type { X509Certificate } from "node:crypto";
import { createSecureContext, type SecureContext, type SecureContextOptions } from "node:tls";
import { messageOf, RingletError } from "../../../base/errors.ts";
import type { Logger } from "../../../base/logger.ts";
import { readNamedFile } from "../files/named-file.ts";
import { certificatesIn, privateKeyIn } from "../files/pem.ts";
import { realNow } from "../real-time.ts";

/** The oldest supported TLS version. */
export const MIN_TLS_VERSION = "TLSv1.2";

export interface TlsFiles {
  /** The prefix of the corresponding flags, for error messages: `--tls` or `--peer-tls`. */
  readonly flags: string;
  readonly certFile: string;
  readonly keyFile: string;
  /** Empty if peers are not asked for a certificate. */
  readonly caFile: string;
}

/** The validated contents of the files. */
interface Loaded {
  readonly options: SecureContextOptions;
  readonly context: SecureContext;
}

export class TlsIdentity {
  readonly #files: TlsFiles;
  readonly #log: Logger;
  readonly #listeners = new Set<(options: SecureContextOptions) => void>();
  #loaded: Loaded;

  /**
   * Loads the files. Throws RingletError TLS_FILE_MISSING, TLS_FILE_UNREADABLE, TLS_BAD_CERT,
   * TLS_BAD_KEY, TLS_KEY_MISMATCH or TLS_BAD_CA.
   */
  constructor(files: TlsFiles, log: Logger) {
    this.#files = files;
    this.#log = log;
    this.#loaded = this.#load();
  }

  /** The context for new connections. */
  get context(): SecureContext {
    return this.#loaded.context;
  }

  get options(): SecureContextOptions {
    return this.#loaded.options;
  }

  /** The prefix of the corresponding flags. */
  get flags(): string {
    return this.#files.flags;
  }

  /**
   * Reads the files again, and returns a function that activates them. Open connections are not
   * affected. Throws the same errors as the constructor.
   */
  reload(): () => void {
    const loaded = this.#load();
    return () => {
      this.#loaded = loaded;
      for (const listener of this.#listeners) listener(loaded.options);
    };
  }

  /**
   * Calls `listener` when reloaded files are activated. Returns a function that removes the
   * listener.
   */
  onReload(listener: (options: SecureContextOptions) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  #load(): Loaded {
    const { certFile, keyFile, caFile, flags } = this.#files;
    const certText = this.#read("cert-file", certFile);
    const keyText = this.#read("key-file", keyFile);
    const cert = this.#certificates("TLS_BAD_CERT", "cert-file", certFile, certText);
    const key = this.#privateKey(keyText);
    if (!cert.first.checkPrivateKey(key.key)) {
      throw new RingletError(
        "TLS_KEY_MISMATCH",
        `the key in ${keyFile} does not match the certificate in ${certFile}: set ${flags}-cert-file and ${flags}-key-file to a matching pair`,
      );
    }
    // An undefined `ca` would trust the public root CAs.
    const ca = caFile === "" ? [] : this.#authorities(caFile);
    this.#warnOfTime(cert.first);
    const options: SecureContextOptions = {
      cert: cert.pem,
      key: key.pem,
      ca,
      minVersion: MIN_TLS_VERSION,
    };
    try {
      return { options, context: createSecureContext(options) };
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

  /** Returns the text of the trusted CAs. */
  #authorities(file: string): string {
    const warn = () =>
      this.#log.warn(
        "A certificate in the CA file is incomplete, so this node trusts only the other CAs in it. Copy the file again.",
        { file },
      );
    const text = this.#read("ca-cert-file", file);
    return this.#certificates("TLS_BAD_CA", "ca-cert-file", file, text, warn).pem;
  }

  #privateKey(text: string) {
    const { flags, keyFile } = this.#files;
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

  /**
   * Warns if the certificate is expired or not yet valid. The node still starts, because it can
   * serve clients that do not verify the certificate.
   */
  #warnOfTime({ validFrom, validTo }: X509Certificate): void {
    const now = realNow();
    if (now >= Date.parse(validFrom) && now <= Date.parse(validTo)) return;
    this.#log.warn(
      "The certificate of this node is expired or not yet valid, so clients and members that verify it will reject the node. Renew it, or correct the clock.",
      { file: this.#files.certFile, from: validFrom, to: validTo },
    );
  }
}
