// Tests files with certificates, keys and secrets, as editors and other systems save them.
import { createPrivateKey, generateKeyPairSync, X509Certificate } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { inspect } from "node:util";
import { expect, it } from "vitest";
import { SILENT } from "../../../src/base/logger.ts";
import { Settings } from "../../../src/base/settings/settings.ts";
import { readTlsFiles } from "../../../src/cli/connect/tls-files.ts";
import { readClusterFiles } from "../../../src/runtime/node/cluster/complete-cluster.ts";
import { loadMemberTickets } from "../../../src/runtime/node/files/member-tickets.ts";
import { loadPemKey } from "../../../src/runtime/node/files/pem-key.ts";
import { loadTicketKeys } from "../../../src/runtime/node/files/ticket-keys.ts";
import { loadEntropyCipher } from "../../../src/runtime/node/native-snapshot/entropy-cipher.ts";
import { TlsIdentity } from "../../../src/runtime/node/tls/identity.ts";
import { Authority, testDirectory } from "../helpers/certificates.ts";
import { runRinglet, startNode } from "../helpers/harness.ts";
import { requireProgram } from "../helpers/programs.ts";

const SECRET = "Zm9yIHRlc3RzIG9ubHksIGFuZCBsb25nIGVub3VnaA";
const utf16 = (text: string) => Buffer.from(text, "utf16le");

/** Each changes a PEM file in a way that must make no difference. */
const HARMLESS: Record<string, (text: string) => string | Buffer> = {
  crlf: (text) => text.replaceAll("\n", "\r\n"),
  cr: (text) => text.replaceAll("\n", "\r"),
  "byte order marks": (text) => text.replaceAll("-----BEGIN", "\ufeff$&"),
  "UTF-16": (text) => utf16(`\ufeff${text}`),
  "UTF-16 without a mark": utf16,
  "spaces and blank lines": (text) => `\n  ${text.replaceAll("\n", " \n\n\t")}`,
  "text around blocks": (text) => `${text.replaceAll("-----BEGIN", "Bag Attributes\n$&")}end`,
  "no last newlines": (text) => text.replace(/(-----END .*)\n/g, "$1"),
};

function writer(directory = testDirectory()) {
  let count = 0;
  return (contents: string | Buffer) => {
    const path = join(directory, `file-${count++}`);
    writeFileSync(path, contents);
    return path;
  };
}

function tlsSetup(context) {
  requireProgram(context, "openssl");
  const directory = testDirectory();
  const [authority, other] = [new Authority(directory, "ca"), new Authority(directory, "other")];
  const pair = authority.issue("node");
  const [cert, key, ca, otherCa] = [pair.cert, pair.key, authority.file, other.file].map((path) =>
    readFileSync(path, "utf8"),
  );
  const write = writer(directory);
  const files = { certFile: pair.cert, keyFile: pair.key, caFile: write(otherCa + ca) };
  return { cert, key, ca, otherCa, files, write };
}

/** The readers of servers, and of the `ringlet` command. */
const TLS_READERS = [
  (files) => new TlsIdentity({ flags: "--tls", ...files }, SILENT).options,
  readTlsFiles,
];

/** Expects an error that names the file and the cause, and that has no part of `secret`. */
async function expectRefusal(read: () => unknown, path: string, cause: RegExp, secret: string) {
  const error = await (async () => read())().catch((error) => error);
  expect(error.message).toMatch(cause);
  expect(error.message).toContain(path);
  expect(inspect(error, { depth: 5 })).not.toContain(secret.slice(0, 8));
}

it("reads PEM files like clean ones, however they were saved", (context) => {
  const { cert, key, ca, otherCa, files, write } = tlsSetup(context);
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 1024 });
  const rsa = privateKey.export({ type: "pkcs1", format: "pem" }) as string;
  for (const [name, change] of Object.entries(HARMLESS)) {
    const [both, caFile] = [write(change(key + cert)), write(change(otherCa + ca))];
    for (const read of TLS_READERS) {
      expect(read({ certFile: both, keyFile: both, caFile }), name).toEqual(read(files));
    }
    expect(loadPemKey(write(change(rsa))).secret, name).toBe(loadPemKey(write(rsa)).secret);
  }
  for (const read of TLS_READERS) {
    expect(read({ ...files, caFile: write(`${otherCa.replace(/^/gm, "# ")}\n${ca}`) }).ca).toBe(ca);
  }
});

it("names the file and the cause if a PEM file is unusable", async (context) => {
  const { cert, key, ca, otherCa, files, write } = tlsSetup(context);
  const locked = (type) =>
    createPrivateKey(key).export({ type, format: "pem", cipher: "aes-128-cbc", passphrase: "a" });
  const cases: [string, string | Buffer, RegExp][] = [
    ["caFile", "\n", /it is empty/],
    ["caFile", ca.slice(0, -60), /PEM block is incomplete/],
    ["certFile", cert + ca.slice(0, -60), /PEM block is incomplete/],
    ["caFile", otherCa + ca.replace("\nM", "\n"), /certificate 2 is damaged/],
    ["certFile", key, /no certificate, but a private key/],
    ["certFile", new X509Certificate(cert).raw, /binary file/],
    ["certFile", otherCa, /does not match/],
    ["keyFile", "", /it is empty/],
    ["keyFile", cert, /no private key, but a certificate/],
    ["keyFile", key.replaceAll("\n", "\\n"), /lost its line breaks/],
    ["keyFile", key.replace("\nM", "\n"), /key is damaged/],
    ["keyFile", locked("pkcs8"), /has a passphrase/],
    ["keyFile", locked("sec1"), /has a passphrase/],
  ];
  for (const [option, contents, cause] of cases) {
    const path = write(contents);
    const readers = [...TLS_READERS, ...(option === "keyFile" ? [() => loadPemKey(path)] : [])];
    for (const read of readers) {
      await expectRefusal(() => read({ ...files, [option]: path }), path, cause, key.slice(100));
    }
  }
});

it("uses the complete CAs of a bundle, and warns of an incomplete one", (context) => {
  const { ca, otherCa, files, write } = tlsSetup(context);
  for (const caFile of [ca + otherCa.slice(0, -60), `${otherCa.slice(0, -60)}\n${ca}`].map(write)) {
    const warnings = [];
    const log = { ...SILENT, warn: (message, { file }) => warnings.push([message, file]) };
    expect(new TlsIdentity({ flags: "--tls", ...files, caFile }, log).options.ca).toBe(ca);
    expect(warnings).toEqual([[expect.stringContaining("is incomplete"), caFile]]);
    expect(readTlsFiles({ ...files, caFile }).ca).toBe(ca);
  }
});

it("serves and connects with a bundle of files that lacked their last newline", async (context) => {
  const { cert, key, ca, otherCa, write } = tlsSetup(context);
  const [bundle, both] = [otherCa.trim() + ca, cert.trim() + key].map(write);
  const node = await startNode({
    flags: ["--tls-cert-file", both, "--tls-key-file", both, "--tls-ca-cert-file", bundle],
  });
  const tls = ["--cacert", bundle, "--cert", both, "--key", both];
  const { stdout, stderr } = await runRinglet(["cli", "-p", `${node.port}`, ...tls, "ping"]);
  expect(stdout + stderr).toBe("PONG\n");
});

it("names the file and the cause if ticket keys or a cluster secret are unusable", async () => {
  const write = writer();
  const cases: [string | Buffer, RegExp][] = [
    ["", /it is empty/],
    [`{"kty":"oct","k":${SECRET}}`, /not JSON/],
    [`# the key\n${SECRET}`, /remove any other text/],
    [`-----BEGIN PUBLIC KEY-----\n${SECRET}\n-----END PUBLIC KEY-----`, /convert a PEM key/],
    [utf16(SECRET), /save it as UTF-8/],
  ];
  for (const [contents, cause] of cases) {
    const path = write(contents);
    await expectRefusal(() => loadTicketKeys(path, [], SILENT), path, cause, SECRET);
  }
  const secretFile = write("\r\n");
  const read = () => readClusterFiles({ options: {}, secretFile });
  await expectRefusal(read, secretFile, /has 0 characters/, SECRET);
});

it("warns of a snapshot key that depends on how its file was saved, and keeps it", () => {
  const write = writer();
  const load = (contents: string | Buffer) => {
    const [path, warnings] = [write(contents), []];
    const log = { warn: (message) => warnings.push(message.includes(path)) };
    return { key: Buffer.from(loadEntropyCipher(path, write(SECRET), log).key), warnings };
  };
  const pem = `-----BEGIN KEY-----\n${SECRET}==\n-----END KEY-----\n`;
  for (const text of [`\ufeff${SECRET}`, `\n${SECRET}`, ` ${SECRET}`, utf16(`\ufeff${pem}`)]) {
    expect(load(text)).toEqual({ key: Buffer.from(text).subarray(0, 16), warnings: [true] });
  }
  for (const text of [`${SECRET}\r\n`, Buffer.alloc(16, 0x81).fill(10, 0, 1), `\ufeff ${pem}`]) {
    expect(load(text).warnings).toEqual([]);
  }
  expect(load(HARMLESS.cr(pem))).toEqual(load(pem));
});

it("warns if the file of a member's ticket has no ticket", async () => {
  const write = writer();
  const warnings = [];
  const log = { ...SILENT, warn: (message) => warnings.push(message) };
  const paths = ["\ufeffa.b.c\r\n", "", SECRET].map(write);
  for (const groupTicketFile of paths) {
    const settings = new Settings({ groupTicketFile, groupTicketKeysFile: write(SECRET) });
    await loadMemberTickets(settings, [], log);
  }
  expect(warnings).toEqual(paths.slice(1).map((path) => expect.stringContaining(path)));
});
