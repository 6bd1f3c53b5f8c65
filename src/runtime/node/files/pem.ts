/**
 * Finds the certificates or the private key in the text of a PEM file. OpenSSL rejects blocks that
 * are indented or joined, or silently skips them, so it gets only the cleaned blocks.
 *
 * The functions throw an Error whose message is a clause about the file, and quotes none of it.
 */
import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";

/** The patterns of the labels. */
const LABELS = {
  certificate: "(?:TRUSTED |X509 )?CERTIFICATE",
  "private key": "[A-Z\\d ]*PRIVATE KEY",
  "public key": "[A-Z ]*PUBLIC KEY",
  "certificate request": "(?:NEW )?CERTIFICATE REQUEST",
};

type Kind = keyof typeof LABELS;

/**
 * Returns all certificates, as text and parsed. A bundle of CAs is usable without its
 * incomplete blocks: with `onIncomplete`, they are reported and left out.
 */
export function certificatesIn(
  text: string,
  onIncomplete?: () => void,
): { pem: string; first: X509Certificate; all: X509Certificate[] } {
  const blocks = blocksIn(text, "certificate", onIncomplete);
  const all = blocks.map((block, at) => {
    try {
      return new X509Certificate(block);
    } catch (cause) {
      throw new Error(`its certificate ${at + 1} is damaged (copy it again)`, { cause });
    }
  });
  return { pem: blocks.join(""), first: all[0]!, all };
}

/** Returns the first private key, and its text. */
export function privateKeyIn(text: string): { pem: string; key: KeyObject } {
  const pem = blocksIn(text, "private key")[0]!;
  if (/^(?:-----BEGIN |Proc-Type: *4,)ENCRYPTED/m.test(pem)) {
    throw new Error("its key has a passphrase (remove it with openssl pkey)");
  }
  try {
    return { pem, key: createPrivateKey(pem) };
  } catch (cause) {
    throw new Error("its key is damaged, or has a format that OpenSSL cannot read", { cause });
  }
}

/** Returns at least one block. A block whose first line is commented out does not count. */
function blocksIn(text: string, kind: Kind, onIncomplete?: () => void): string[] {
  // UTF-16 that was not decoded leaves NUL characters, and U+FFFD for its byte order mark.
  const clean = text
    .replace(/[\0\ufffd]/g, "")
    .replace(/-----END [A-Z\d ]+-----/g, "$&\n")
    .split(/[\r\n]/)
    .map((line) => line.trim())
    .filter((line) => line !== "")
    .join("\n");
  const begin = (of: Kind) => `-----BEGIN (${LABELS[of]})-----`;
  const all = (pattern: string) => clean.match(new RegExp(pattern, "gm")) ?? [];
  const blocks = all(`^${begin(kind)}\n(?:(?!-----).*\n)+-----END \\1-----$`);
  // Without any block, a marker in the middle of a line is the likely cause too.
  if (all((blocks.length > 0 ? "^" : "") + begin(kind)).length > blocks.length) {
    if (blocks.length === 0 || onIncomplete === undefined) {
      throw new Error("a PEM block is incomplete, or has lost its line breaks (copy it again)");
    }
    onIncomplete();
  }
  if (blocks.length > 0) return blocks.map((block) => `${block}\n`);
  if (clean === "") throw new Error("it is empty");
  if (/[^\P{Cc}\s]/u.test(clean)) {
    throw new Error("it is a binary file, such as DER or PKCS #12 (convert it with openssl)");
  }
  const other = (Object.keys(LABELS) as Kind[]).find((each) => all(begin(each)).length > 0);
  throw new Error(`it contains no ${kind}${other === undefined ? "" : `, but a ${other}`}`);
}
