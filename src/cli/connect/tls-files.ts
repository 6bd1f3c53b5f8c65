// Reads the PEM files with which operator commands connect over TLS.

import { messageOf } from "../../base/errors.ts";
import { readTextFile, whyNot } from "../../runtime/node/files/named-file.ts";
import { certificatesIn, privateKeyIn } from "../../runtime/node/files/pem.ts";
import { CannotAskError } from "../refusals.ts";
import type { TlsPaths } from "./node-access.ts";

/** The contents of PEM files. */
export interface TlsFiles {
  /** The CA that signed the node's certificate. */
  readonly ca?: string | undefined;
  /** The client certificate. `key` is its private key. */
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

/** Throws CannotAskError if a file cannot be read or used. */
export function readTlsFiles({ caFile, certFile, keyFile }: TlsPaths): TlsFiles {
  const [caText, certText, keyText] = [caFile, certFile, keyFile].map(read);
  // If the node's CA is an incomplete one, the connection fails with its own message.
  const ca = parse(
    caFile,
    caText,
    (text) => certificatesIn(text, () => {}),
    "the CA's certificate",
  );
  const cert = parse(certFile, certText, certificatesIn, "the client's certificate");
  const key = parse(keyFile, keyText, privateKeyIn, "the client's private key");
  if (cert && key && !cert.first.checkPrivateKey(key.key)) {
    throw new CannotAskError(
      `the key in ${keyFile} does not match the certificate in ${certFile}: give a matching pair`,
    );
  }
  return { ca: ca?.pem, cert: cert?.pem, key: key?.pem };
}

function read(path: string | undefined): string | undefined {
  try {
    return path === undefined ? undefined : readTextFile(path);
  } catch (cause) {
    throw new CannotAskError(`${path} cannot be read: ${whyNot(path!, cause)}`, { cause });
  }
}

function parse<T>(
  path: string | undefined,
  text: string | undefined,
  parser: (text: string) => T,
  wanted: string,
): T | undefined {
  try {
    return text === undefined ? undefined : parser(text);
  } catch (cause) {
    const message = `${path} cannot be used: ${messageOf(cause)}; give ${wanted} in PEM format`;
    throw new CannotAskError(message, { cause });
  }
}
